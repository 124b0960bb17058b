#include "server/agent/systemd.h"

#include "base/child.h"
#include "base/print.h"

#include <stdarg.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

enum {
    PASSED_MAX = 1024,
    SEND_SECONDS = 5,
    SYSTEMCTL_MS = 30 * 1000,
    SYSTEMCTL_OUTPUT_MAX = 4096,
    REPORT_TEXT = ERR_MESSAGE_MAX + 512,
    REPORT_MAX = 8 * REPORT_TEXT, /* an escape takes six bytes */
};

static long number_variable(const char *name) {
    const char *text = getenv(name);

    return text != NULL ? strtol(text, NULL, 10) : 0;
}

int systemd_count_passed(void) {
    const long n = number_variable("LISTEN_FDS");

    return number_variable("LISTEN_PID") == getpid() && n > 0 && n <= PASSED_MAX ? (int)n : 0;
}

/* `path` starts with "@" for an abstract address. `fd` is sent along unless it is negative. */
static bool send_datagram(const char *path, const void *data, size_t len, int fd) {
    const struct timeval timeout = {.tv_sec = SEND_SECONDS};
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct iovec piece = {.iov_base = (void *)(uintptr_t)data, .iov_len = len};
    struct msghdr message = {.msg_name = &address, .msg_iov = &piece, .msg_iovlen = 1};
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))] = {0};
    bool is_sent;
    int sender;

    if (path == NULL || strlen(path) >= sizeof(address.sun_path)) {
        return false;
    }
    memcpy(address.sun_path, path, strlen(path));
    if (path[0] == '@') {
        address.sun_path[0] = '\0';
    }
    message.msg_namelen = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(path));
    if (fd >= 0) {
        const struct cmsghdr header = {
            .cmsg_len = CMSG_LEN(sizeof(fd)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};

        memcpy(control, &header, sizeof(header));
        memcpy(control + CMSG_LEN(0), &fd, sizeof(fd));
        message.msg_control = control;
        message.msg_controllen = sizeof(control);
    }
    sender = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (sender < 0) {
        return false;
    }
    is_sent = setsockopt(sender, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) == 0 &&
              sendmsg(sender, &message, MSG_NOSIGNAL) >= 0;
    (void)close(sender);
    return is_sent;
}

static void notify(const char *text, int fd) {
    (void)send_datagram(getenv("NOTIFY_SOCKET"), text, strlen(text), fd);
}

void systemd_notify_alive(void) {
    notify("WATCHDOG=1", -1);
}

void systemd_notify_ready(void) {
    notify("READY=1", -1);
}

void systemd_store_connection(int fd) {
    notify("FDSTORE=1\nFDNAME=connection", fd);
}

/* --- the journal --- */

static bool stderr_is_journal(void) {
    const char *stream = getenv("JOURNAL_STREAM");
    char ours[64];
    struct stat file;

    if (stream == NULL || fstat(STDERR_FILENO, &file) != 0) {
        return false;
    }
    (void)snprintf(ours, sizeof(ours), "%ju:%ju", (uintmax_t)file.st_dev, (uintmax_t)file.st_ino);
    return strcmp(stream, ours) == 0;
}

/* journalctl shows an entry with the unit that OBJECT_SYSTEMD_UNIT names, if root has sent it. */
static bool send_to_journal(enum log_level level, const char *unit, const char *text) {
    static const int priorities[] = {
        [LOG_LEVEL_DEBUG] = 7, [LOG_LEVEL_INFO] = 6, [LOG_LEVEL_WARN] = 4, [LOG_LEVEL_ERROR] = 3};
    AUTO(buf_fini) struct buf entry;

    buf_init(&entry, REPORT_MAX);
    buf_printf(&entry, "SYSLOG_IDENTIFIER=redoubt-agent\nPRIORITY=%d\n", priorities[level]);
    if (unit != NULL) {
        buf_printf(&entry, "OBJECT_SYSTEMD_UNIT=%s\n", unit);
    }
    buf_append_str(&entry, "MESSAGE=");
    print_append(&entry, text, strlen(text));
    buf_append_u8(&entry, '\n');
    return !entry.failed && send_datagram("/run/systemd/journal/socket", entry.data, entry.len, -1);
}

void agent_report(enum log_level level, const char *unit, const char *fmt, ...) {
    char text[REPORT_TEXT];
    va_list arguments;

    va_start(arguments, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, arguments);
    va_end(arguments);
    if (!stderr_is_journal() || !send_to_journal(level, unit, text)) {
        flockfile(stderr);
        print(stderr, "%s\n", text);
        funlockfile(stderr);
    }
}

/* --- systemctl --- */

/* `ret` may be NULL. */
static enum errc run_systemctl(const char *systemctl, const char *const *arguments,
                               const atomic_bool *is_cancelled, struct secret *ret,
                               struct err *err) {
    const struct child_run run = {.path = systemctl,
                                  .arguments = arguments,
                                  .output_max = ret != NULL ? SYSTEMCTL_OUTPUT_MAX : 0,
                                  .timeout_ms = SYSTEMCTL_MS,
                                  .is_cancelled = is_cancelled};
    struct err why;
    const enum errc code = child_run(&run, ret, &why);

    return code == OK
               ? OK
               : err_set(err, code, "%.300s %s: %.300s", systemctl, arguments[0], why.message);
}

/* Copies the value of the line that starts with `prefix`. */
static bool find_property(const struct secret *output, const char *prefix,
                          char out[INVOCATION_TEXT]) {
    char text[SYSTEMCTL_OUTPUT_MAX + 1];
    const char *value;

    (void)snprintf(text, sizeof(text), "%.*s", (int)output->len,
                   output->len > 0 ? (const char *)output->data : "");
    value = strstr(text, prefix);
    if (value == NULL) {
        return false;
    }
    value += strlen(prefix);
    (void)snprintf(out, INVOCATION_TEXT, "%.*s",
                   (int)strspn(value, "0123456789abcdefghijklmnopqrstuvwxyz"), value);
    return true;
}

enum errc systemd_query_unit(const char *systemctl, const char *unit,
                             const atomic_bool *is_cancelled, struct unit_state *ret,
                             struct err *err) {
    const char *const arguments[] = {"show", "--property=ActiveState,InvocationID", "--", unit,
                                     NULL};
    AUTO(secret_fini) struct secret output = {NULL, 0};
    char state[INVOCATION_TEXT];
    const enum errc code = run_systemctl(systemctl, arguments, is_cancelled, &output, err);

    *ret = (struct unit_state){.is_running = false};
    if (code != OK) {
        return code;
    }
    if (!find_property(&output, "ActiveState=", state)) {
        return err_set(err, ERR_MALFORMED, "%.300s show did not print the unit's state", systemctl);
    }
    (void)find_property(&output, "InvocationID=", ret->invocation);
    ret->is_starting = strcmp(state, "activating") == 0;
    ret->is_running = strcmp(state, "inactive") != 0 && strcmp(state, "failed") != 0;
    return OK;
}

enum errc systemd_restart_unit(const char *systemctl, const char *unit,
                               const atomic_bool *is_cancelled, struct err *err) {
    const char *const arguments[] = {"try-restart", "--no-block", "--", unit, NULL};

    return run_systemctl(systemctl, arguments, is_cancelled, NULL, err);
}
