#include "server/app/login_callback.h"

#include "base/buf.h"
#include "base/bytes.h"
#include "base/world.h"
#include "crypto/digest.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    CONNECTIONS = 16,      /* browsers open connections in advance, and leave them idle */
    HEAD_MAX = 256 * 1024, /* other programs on loopback may have set many cookies */
    PIECE = 4096,
    WORD = 256,
};

/* Decodes the first parameter called `name`, which must be printable ASCII. query_get cannot be
 * used, because a code is longer than its limit. */
static bool read_parameter(const char *query, size_t len, const char *name, char *out,
                           size_t size) {
    const char *at = query, *const end = query + len;
    const size_t name_len = strlen(name);
    size_t n = 0;

    while ((size_t)(end - at) <= name_len || memcmp(at, name, name_len) != 0 ||
           at[name_len] != '=') {
        at = memchr(at, '&', (size_t)(end - at));
        if (at == NULL) {
            return false;
        }
        at++;
    }
    for (at += name_len + 1; at < end && *at != '&'; at += *at == '%' ? 3 : 1) {
        uint8_t c = (uint8_t)*at;

        if ((c == '%' && (end - at < 3 || !hex_decode(at + 1, 2, &c, 1))) || c < ' ' || c > '~' ||
            n + 1 == size) {
            return false;
        }
        out[n++] = (char)c;
    }
    out[n] = '\0';
    return n > 0;
}

static enum errc read_query(const char *query, size_t len, const char *state,
                            char out[LOGIN_CODE_TEXT], struct err *err) {
    char word[WORD];

    if (!read_parameter(query, len, "state", word, sizeof(word)) || strlen(word) != strlen(state) ||
        !digest_equal(word, state, strlen(state))) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the code is incomplete, or belongs to another login");
    }
    if (read_parameter(query, len, "error", word, sizeof(word))) {
        return err_set(err, ERR_ACCESS_DENIED, "the login was declined in the browser (%s)", word);
    }
    return read_parameter(query, len, "code", out, LOGIN_CODE_TEXT)
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER, "the code is incomplete");
}

enum errc login_callback_decode(const struct secret *pasted, const char *state,
                                char out[LOGIN_CODE_TEXT], struct err *err) {
    AUTO(secret_fini) struct secret query = {NULL, 0};
    AUTO(buf_fini) struct buf text;

    buf_init(&text, pasted->len + 1);
    for (size_t i = 0; i < pasted->len; i++) {
        if (pasted->data[i] > ' ') {
            buf_append_u8(&text, pasted->data[i]);
        }
    }
    if (text.len == 0 || !secret_init(&query, text.len) ||
        !base64_decode((const char *)text.data, text.len, query.data, &query.len)) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the text is not the whole code that the browser shows");
    }
    return read_query((const char *)query.data, query.len, state, out, err);
}

struct waiting {
    struct pollfd fds[CONNECTIONS + 1]; /* the last is the listener */
    struct buf heads[CONNECTIONS];
    size_t next; /* the slot of the next connection, which replaces the oldest */
};

static void close_connection(struct waiting *waiting, size_t i) {
    if (waiting->fds[i].fd >= 0) {
        (void)close(waiting->fds[i].fd);
    }
    waiting->fds[i] = (struct pollfd){.fd = -1, .events = POLLIN};
    buf_fini(&waiting->heads[i]);
    buf_init(&waiting->heads[i], HEAD_MAX);
}

static void respond(int fd, enum errc code) {
    const char *text = code == OK ? "The login is approved. You can close this page, and return to "
                                    "the terminal.\n"
                       : code == ERR_ACCESS_DENIED ? "The login was declined.\n"
                                                   : "This request is not part of the login.\n";
    char response[PIECE];
    const int len =
        snprintf(response, sizeof(response),
                 "HTTP/1.1 %s\r\nContent-Type: text/plain; charset=utf-8\r\n"
                 "Cache-Control: no-store\r\nConnection: close\r\n"
                 "Content-Length: %zu\r\n\r\n%s",
                 code == ERR_INVALID_PARAMETER ? "400 Bad Request" : "200 OK", strlen(text), text);

    (void)send(fd, response, (size_t)len, MSG_NOSIGNAL);
}

/* Returns ERR_INVALID_PARAMETER unless the connection has decided the login. */
static enum errc serve(struct waiting *waiting, size_t i, const char *state,
                       char out[LOGIN_CODE_TEXT], struct err *err) {
    static const char start[] = "GET " LOGIN_CALLBACK_PATH "?";
    struct buf *head = &waiting->heads[i];
    uint8_t *room = buf_reserve(head, PIECE);
    const ssize_t n = room != NULL ? read(waiting->fds[i].fd, room, PIECE) : 0;
    enum errc code = ERR_INVALID_PARAMETER;

    head->len += n > 0 ? (size_t)n : 0;
    if (n > 0 ? memmem(head->data, head->len, "\r\n\r\n", 4) == NULL : n < 0 && errno == EAGAIN) {
        return code;
    }
    if (n > 0 && head->len > strlen(start) && memcmp(head->data, start, strlen(start)) == 0) {
        const char *query = (const char *)head->data + strlen(start);
        code = read_query(query, strcspn(query, " \r"), state, out, err);
    }
    if (n > 0) {
        respond(waiting->fds[i].fd, code);
    }
    close_connection(waiting, i);
    return code;
}

static void accept_connection(struct waiting *waiting) {
    const int fd = accept4(waiting->fds[CONNECTIONS].fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

    if (fd >= 0) {
        close_connection(waiting, waiting->next);
        waiting->fds[waiting->next].fd = fd;
        waiting->next = (waiting->next + 1) % CONNECTIONS;
    }
}

enum errc login_callback_wait(int listener, const char *state, char out[LOGIN_CODE_TEXT],
                              struct err *err) {
    const uint64_t end_ms =
        world_mono_ms(world_system()) + (uint64_t)LOGIN_WAIT_MINUTES * 60 * 1000;
    struct waiting waiting = {.next = 0};
    enum errc code = ERR_INVALID_PARAMETER;
    uint64_t now_ms;

    for (size_t i = 0; i < CONNECTIONS; i++) {
        waiting.fds[i].fd = -1;
        close_connection(&waiting, i);
    }
    waiting.fds[CONNECTIONS] = (struct pollfd){.fd = listener, .events = POLLIN};
    while (code == ERR_INVALID_PARAMETER && (now_ms = world_mono_ms(world_system())) < end_ms) {
        if (poll(waiting.fds, ARRAY_LEN(waiting.fds), (int)(end_ms - now_ms)) <= 0) {
            continue;
        }
        for (size_t i = 0; code == ERR_INVALID_PARAMETER && i < CONNECTIONS; i++) {
            code = waiting.fds[i].revents != 0 ? serve(&waiting, i, state, out, err) : code;
        }
        if (waiting.fds[CONNECTIONS].revents != 0) {
            accept_connection(&waiting);
        }
    }
    for (size_t i = 0; i < CONNECTIONS; i++) {
        close_connection(&waiting, i);
    }
    return code != ERR_INVALID_PARAMETER
               ? code
               : err_set(err, ERR_UNAVAILABLE,
                         "the login was not approved within %d minutes. If the browser runs on "
                         "another machine, use --remote",
                         LOGIN_WAIT_MINUTES);
}
