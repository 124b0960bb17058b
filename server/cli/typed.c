#include "server/cli/typed.h"

#include "base/locked.h"
#include "base/print.h"
#include "base/text_file.h"
#include "base/wipe.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/signalfd.h>
#include <termios.h>
#include <unistd.h>

/* Normalizes typed->text with text_decode, and removes trailing newlines. Returns false if the
 * input is not text, is empty or is too long. */
static bool read_meant(struct typed *typed) {
    struct secret text = {NULL, 0};
    bool is_good =
        secret_init_copy(&text, typed->text, typed->len) && text_decode(&text, NULL) == OK;

    while (text.len > 0 && text.data[text.len - 1] == '\n') {
        text.len--;
    }
    is_good = is_good && text.len > 0 && text.len < sizeof(typed->text);
    if (is_good) {
        memcpy(typed->text, text.data, text.len);
        typed->text[text.len] = '\0';
        typed->len = text.len;
    }
    secret_fini(&text);
    return is_good;
}

/* Reads a line from a terminal, or all of any other input. Stdio is avoided, because its buffer
 * would keep a copy of the secret. */
static enum errc read_text(int fd, struct typed *ret, struct err *err) {
    const bool is_line = isatty(fd) != 0;
    ssize_t n;

    ret->len = 0;
    do {
        n = read(fd, ret->text + ret->len, sizeof(ret->text) - ret->len);
        ret->len += n > 0 ? (size_t)n : 0;
    } while ((n < 0 && errno == EINTR) || (n > 0 && !is_line && ret->len < sizeof(ret->text)));
    if (n < 0) {
        return err_set(err, ERR_IO, "cannot read the passphrase or key: %s", strerror(errno));
    }
    return ret->len < sizeof(ret->text) && read_meant(ret)
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER,
                         "the passphrase or key must be text of 1 to %d characters",
                         LIMIT_ROOT_TEXT);
}

/* Waits until a line is typed. Returns false if one of `signals`, which the caller has blocked,
 * arrives first. That signal stays pending. */
static bool wait_for_line(const sigset_t *signals) {
    struct pollfd fds[] = {{.fd = STDIN_FILENO, .events = POLLIN},
                           {.fd = signalfd(-1, signals, SFD_CLOEXEC), .events = POLLIN}};

    if (fds[1].fd >= 0) {
        (void)poll(fds, ARRAY_LEN(fds), -1);
        (void)close(fds[1].fd);
    }
    return fds[1].revents == 0;
}

/* Signals are blocked while echo is off, so that Ctrl-C cannot leave the terminal without echo. */
struct quiet {
    struct termios usual; /* filled by the caller */
    sigset_t signals, before;
};

static void quiet_begin(struct quiet *quiet, const char *prompt, bool is_canonical) {
    struct termios modes = quiet->usual;

    (void)sigemptyset(&quiet->signals);
    (void)sigaddset(&quiet->signals, SIGINT);
    (void)sigaddset(&quiet->signals, SIGQUIT);
    (void)sigaddset(&quiet->signals, SIGTERM);
    (void)sigaddset(&quiet->signals, SIGTSTP);
    (void)sigprocmask(SIG_BLOCK, &quiet->signals, &quiet->before);
    (void)sigdelset(&quiet->signals, SIGTSTP);
    modes.c_lflag &= ~(tcflag_t)ECHO;
    if (!is_canonical) {
        modes.c_lflag &= ~(tcflag_t)ICANON;
        modes.c_cc[VMIN] = 1;
        modes.c_cc[VTIME] = 0;
    }
    (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &modes);
    print(stderr, "%s: ", prompt);
}

static void quiet_end(const struct quiet *quiet) {
    (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &quiet->usual);
    print(stderr, "\n");
    (void)sigprocmask(SIG_SETMASK, &quiet->before, NULL);
}

enum errc typed_read(const char *prompt, struct typed *ret, struct err *err) {
    struct quiet quiet;
    enum errc code;

    if (isatty(STDIN_FILENO) == 0 || tcgetattr(STDIN_FILENO, &quiet.usual) != 0) {
        return read_text(STDIN_FILENO, ret, err);
    }
    quiet_begin(&quiet, prompt, true);
    code = wait_for_line(&quiet.signals) ? read_text(STDIN_FILENO, ret, err)
                                         : err_set(err, ERR_UNAVAILABLE, "interrupted");
    quiet_end(&quiet);
    return code;
}

/* The terminal's own line editing would silently cut a line at 4095 bytes. */
static enum errc edit_line(const struct quiet *quiet, struct buf *line, struct err *err) {
    const cc_t *keys = quiet->usual.c_cc;
    uint8_t c = 0;

    while (wait_for_line(&quiet->signals) && read(STDIN_FILENO, &c, 1) == 1) {
        if (c == '\n' || c == keys[VEOF]) {
            return OK;
        }
        if (c == keys[VKILL]) {
            buf_reset(line);
        } else if (c == keys[VERASE] || c == '\b') {
            while (line->len > 0 && (line->data[--line->len] & 0xc0) == 0x80) {
            }
        } else {
            buf_append_u8(line, c);
        }
    }
    return err_set(err, ERR_UNAVAILABLE, "interrupted");
}

/* Consumes the rest of a paste, which the shell would otherwise run. Returns true if it had text.
 */
static bool drain_paste(void) {
    enum { PASTE_GAP_MS = 100, PASTE_MAX = 1024 * 1024 };
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    bool has_text = false;
    uint8_t c = 0;

    for (size_t n = 0;
         n < PASTE_MAX && poll(&input, 1, PASTE_GAP_MS) > 0 && read(STDIN_FILENO, &c, 1) == 1;
         n++) {
        has_text |= c > ' ';
    }
    return has_text;
}

enum errc typed_line(const char *prompt, size_t max, struct secret *ret, struct err *err) {
    AUTO(buf_fini) struct buf line;
    struct quiet quiet;
    enum errc code;

    buf_init(&line, max);
    if (tcgetattr(STDIN_FILENO, &quiet.usual) != 0) {
        return err_set(err, ERR_IO, "cannot use the terminal: %s", strerror(errno));
    }
    quiet_begin(&quiet, prompt, false);
    code = edit_line(&quiet, &line, err);
    if (code == OK && drain_paste()) {
        code =
            err_set(err, ERR_INVALID_PARAMETER,
                    "the prompt takes only one line. Give several lines through a pipe or a file");
    } else if (code == OK && line.failed) {
        code = err_set(err, ERR_INVALID_PARAMETER, "the line is longer than %zu bytes", max);
    }
    quiet_end(&quiet);
    if (code == OK) {
        buf_take(&line, &ret->data, &ret->len);
    }
    return code;
}

/* Reads a new passphrase. On a terminal it must be typed twice, because data encrypted under a
 * mistyped passphrase could not be recovered. */
static enum errc read_new(struct typed *ret, struct err *err) {
    enum errc code = typed_read("New passphrase", ret, err);
    struct typed *again;

    if (code != OK || isatty(STDIN_FILENO) == 0) {
        return code;
    }
    again = locked_new(sizeof(*again));
    if (again == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    code = typed_read("Repeat the passphrase", again, err);
    if (code == OK && strcmp(ret->text, again->text) != 0) {
        code = err_set(err, ERR_INVALID_PARAMETER, "the two passphrases differ");
    }
    locked_free(again, sizeof(*again));
    return code;
}

enum errc typed_passphrase(const char *place, struct typed *ret, struct err *err) {
    enum errc code;
    int fd;

    if (strcmp(place, "-") == 0) {
        return read_new(ret, err);
    }
    fd = open(place, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    if (fd < 0) {
        return err_set(err, ERR_IO, "cannot open %s: %s", place, strerror(errno));
    }
    code = read_text(fd, ret, err);
    (void)close(fd);
    return code;
}

bool typed_yes(const char *question) {
    char answer[16];

    (void)fflush(stdout);
    print(stderr, "%s [y/N] ", question);
    return fgets(answer, sizeof(answer), stdin) != NULL && (answer[0] == 'y' || answer[0] == 'Y');
}
