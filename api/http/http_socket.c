#include "api/http/http_socket.h"

#include "base/wipe.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

enum { RECORD_MAX = 16 * 1024 }; /* the plaintext of one TLS record */

/* The connection bounds both buffers: it stops reading when enough input waits, and it handles no
 * further request while an answer is unsent. */
#define BUFFER_MAX (SIZE_MAX / 4)

void http_socket_init(struct http_socket *socket, int fd, bool has_tls) {
    *socket = (struct http_socket){.fd = fd, .awaits_hello = has_tls};
    buf_init(&socket->input, BUFFER_MAX);
    buf_init(&socket->output, BUFFER_MAX);
}

void http_socket_fini(struct http_socket *socket) {
    tls_stream_free(socket->tls);
    buf_fini(&socket->input);
    buf_fini(&socket->output);
    (void)close(socket->fd);
}

static bool is_transient(int error) {
    return error == EAGAIN || error == EINTR;
}

/* --- output --- */

bool http_socket_flush(struct http_socket *socket) {
    struct buf *output = &socket->output;

    if (output->failed || output->len == 0) {
        return !output->failed;
    }
    const ssize_t sent = send(socket->fd, output->data + socket->output_sent,
                              output->len - socket->output_sent, MSG_NOSIGNAL);
    if (sent < 0) {
        return is_transient(errno);
    }
    socket->output_sent += (size_t)sent;
    if (socket->output_sent == output->len) {
        buf_fini(output);
        socket->output_sent = 0;
    }
    return true;
}

static bool send_plain(struct http_socket *socket, struct iovec pieces[2]) {
    size_t sent = 0;

    if (!http_socket_has_output(socket)) {
        const struct msghdr message = {.msg_iov = pieces, .msg_iovlen = 2};
        const ssize_t n = sendmsg(socket->fd, &message, MSG_NOSIGNAL);
        if (n < 0 && !is_transient(errno)) {
            return false;
        }
        sent = n > 0 ? (size_t)n : 0;
    }
    for (size_t i = 0; i < 2; i++) {
        const size_t skip = sent < pieces[i].iov_len ? sent : pieces[i].iov_len;
        sent -= skip;
        if (skip < pieces[i].iov_len) {
            buf_append(&socket->output, (const uint8_t *)pieces[i].iov_base + skip,
                       pieces[i].iov_len - skip);
        }
    }
    return !socket->output.failed;
}

/* Moves up to `size` bytes from the front of `piece` to `out`, and returns their number. */
static size_t take(struct iovec *piece, uint8_t *out, size_t size) {
    const size_t len = piece->iov_len < size ? piece->iov_len : size;

    if (len > 0) {
        memcpy(out, piece->iov_base, len);
        *piece = (struct iovec){(uint8_t *)piece->iov_base + len, piece->iov_len - len};
    }
    return len;
}

/* Packs the HTTP head and body into the same TLS records, so that a small response needs only one.
 */
static bool send_encrypted(struct http_socket *socket, struct iovec head, struct iovec body) {
    uint8_t record[RECORD_MAX];
    enum errc code = OK;
    struct err err;

    while (code == OK && head.iov_len + body.iov_len > 0) {
        size_t len = take(&head, record, sizeof(record));
        len += take(&body, record + len, sizeof(record) - len);
        code = tls_stream_write(socket->tls, record, len, &err);
        code = code == OK ? tls_stream_send(socket->tls, &socket->output) : code;
        wipe(record, len);
    }
    return code == OK && http_socket_flush(socket);
}

bool http_socket_send(struct http_socket *socket, struct iovec pieces[2]) {
    return socket->tls != NULL ? send_encrypted(socket, pieces[0], pieces[1])
                               : send_plain(socket, pieces);
}

void http_socket_end_output(struct http_socket *socket) {
    if (socket->tls != NULL && !http_socket_has_output(socket) && tls_stream_close(socket->tls) &&
        tls_stream_send(socket->tls, &socket->output) == OK) {
        (void)!http_socket_flush(socket);
    }
}

/* --- input --- */

void http_socket_consume(struct http_socket *socket, size_t len) {
    CHECK(len <= http_socket_unread(socket));
    if (len == http_socket_unread(socket)) {
        buf_fini(&socket->input);
        socket->input_used = 0;
    } else {
        wipe(socket->input.data + socket->input_used, len);
        socket->input_used += len;
    }
}

/* Appends `bytes` to the input and wipes them. A client that pipelines may never leave the input
 * empty, so the consumed part is dropped first. */
static enum errc add_input(struct http_socket *socket, uint8_t *bytes, size_t len) {
    struct buf *input = &socket->input;

    if (socket->input_used > 0) {
        const size_t unread = http_socket_unread(socket);
        memmove(input->data, http_socket_input(socket), unread);
        wipe(input->data + unread, socket->input_used);
        input->len = unread;
        socket->input_used = 0;
    }
    buf_append(input, bytes, len);
    wipe(bytes, len);
    return input->failed ? ERR_NO_MEMORY : OK;
}

/* Decrypts `bytes` into the input buffer, and sends any handshake message, ticket or alert that TLS
 * produces in response. */
static enum errc decrypt(struct http_socket *socket, const uint8_t *bytes, size_t len,
                         struct err *err) {
    uint8_t record[RECORD_MAX];
    const size_t unsent = tls_stream_is_established(socket->tls) ? socket->output.len : 0;
    enum errc code = tls_stream_receive(socket->tls, bytes, len, err);

    for (size_t got = 1; code == OK && got > 0 && tls_stream_has_input(socket->tls);) {
        code = tls_stream_read(socket->tls, record, sizeof(record), &got, err);
        code = code == OK ? add_input(socket, record, got) : code;
    }
    const enum errc queued = tls_stream_send(socket->tls, &socket->output);

    /* A client could pile up warning alerts by asking for renegotiations without ever reading. */
    if (unsent > 0 && socket->output.len > unsent) {
        return ERR_IO;
    }
    socket->awaits_hello = socket->awaits_hello && !http_socket_has_output(socket);
    const bool is_sent = queued == OK && http_socket_flush(socket);

    return code != OK || is_sent ? code : ERR_IO;
}

enum errc http_socket_receive(struct http_socket *socket, struct err *err) {
    UNZEROED uint8_t bytes[RECORD_MAX];
    const ssize_t got = recv(socket->fd, bytes, sizeof(bytes), 0);

    if (got <= 0) {
        return got == 0 ? ERR_UNAVAILABLE : is_transient(errno) ? OK : ERR_IO;
    }
    return socket->tls == NULL || socket->awaits_hello ? add_input(socket, bytes, (size_t)got)
                                                       : decrypt(socket, bytes, (size_t)got, err);
}

enum errc http_socket_greet(struct http_socket *socket, struct tls_context *context,
                            struct err *err) {
    AUTO(buf_fini) struct buf hello = socket->input;
    const size_t used = socket->input_used;

    CHECK(socket->awaits_hello);
    buf_init(&socket->input, BUFFER_MAX);
    socket->input_used = 0;
    if (socket->tls == NULL) {
        socket->tls = tls_stream_accept(context);
    }
    return socket->tls != NULL ? decrypt(socket, hello.data + used, hello.len - used, err)
                               : ERR_NO_MEMORY;
}
