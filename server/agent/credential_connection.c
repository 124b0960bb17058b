#include "server/agent/credential_connection.h"

#include "base/folder.h"
#include "net/aws/machine_folder.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

enum { SYSTEMD_CREDENTIAL_MAX = 1024 * 1024 };

_Static_assert((int)LIMIT_VALUE_MOST <= (int)SYSTEMD_CREDENTIAL_MAX, "a value is not a refusal");

/* Sending has no timeout, because systemd would accept the part that it had read by then. */
static void send_refusal(int fd) {
    static const char zeros[4096];

    for (size_t sent = 0; sent <= SYSTEMD_CREDENTIAL_MAX; sent += sizeof(zeros)) {
        if (!file_write_all(fd, zeros, sizeof(zeros))) {
            return;
        }
    }
}

static enum errc read_request(int fd, struct credential_request *ret, struct err *err) {
    const socklen_t start = offsetof(struct sockaddr_un, sun_path);
    struct sockaddr_un address = {.sun_family = AF_UNSPEC};
    socklen_t len = sizeof(address);
    const bool is_known = getpeername(fd, (struct sockaddr *)&address, &len) == 0 &&
                          address.sun_family == AF_UNIX && len > start && len <= sizeof(address);

    return credential_request_parse(address.sun_path, is_known ? len - start : 0, ret, err);
}

/* A second enrolment gives the machine another identity. A running client would keep the session
 * of the former one. */
static void drop_outdated_client(struct credential_responder *responder) {
    char path[PATH_MAX];
    struct stat file;

    if (folder_path(path, machine_folder(NULL), MACHINE_SETTINGS_FILE, NULL, NULL) == OK &&
        stat(path, &file) == 0 &&
        (file.st_mtim.tv_sec != responder->settings.tv_sec ||
         file.st_mtim.tv_nsec != responder->settings.tv_nsec)) {
        responder->settings = file.st_mtim;
        app_client_release(&responder->client);
    }
}

static enum errc fetch(struct credential_responder *responder, const char *name,
                       struct credential_value *ret, struct err *err) {
    AUTO(secret_value_fini) struct secret_value whole = {.about = NULL};
    struct app_options options = responder->options->client;
    struct secret_reference reference;
    enum errc code = credential_resolve(&responder->options->aliases, name, &reference, err);

    /* The agent keeps no values, so a unit could not start if only an older version is left. */
    reference.may_go_back = true;
    options.is_cancelled = &responder->is_cancelled;
    drop_outdated_client(responder);
    if (code == OK && responder->client == NULL) {
        code = app_client_new(&options, &responder->client, err);
    }
    code = code == OK ? secret_value_fetch(responder->client, &reference, &whole, err) : code;
    if (code != OK) {
        /* The next client reads the settings again: the machine may be enrolled by then. */
        app_client_release(&responder->client);
        return code;
    }
    return credential_value_select(&whole, &reference, ret, err);
}

/* The delivery is recorded before it is sent, so that no unit has a value that is not followed. */
static enum errc prepare(struct credential_responder *responder,
                         const struct credential_request *request, bool is_followed,
                         struct credential_value *ret, struct err *err) {
    struct unit_state state;
    struct err why;
    enum errc code = systemd_query_unit(responder->options->systemctl, request->unit,
                                        &responder->is_cancelled, &state, &why);

    if (code != OK && !atomic_load(&responder->is_cancelled)) {
        agent_report(LOG_LEVEL_WARN, request->unit, "The agent cannot query the state of %s: %s",
                     request->unit, why.message);
    }
    code = deliveries_find_reserved(responder->deliveries, request, state.invocation, ret)
               ? OK
               : fetch(responder, request->name, ret, err);
    if (code != OK) {
        return code;
    }
    /* A start that has been abandoned must not replace the records of the unit's next start. */
    if (atomic_load(&responder->is_cancelled)) {
        return err_default(err, ERR_UNAVAILABLE);
    }
    code = deliveries_note(responder->deliveries, request, state.invocation, is_followed, ret, err);
    follower_update(responder->follower);
    return code;
}

static void report_refusal(const struct credential_request *request, const char *reason) {
    agent_report(LOG_LEVEL_ERROR, request->unit, "%s cannot start without the credential %s: %s",
                 request->unit, request->name, reason);
}

void credential_connection_answer(struct credential_responder *responder, int fd,
                                  bool is_followed) {
    struct credential_value value = {.bytes = {NULL, 0}};
    struct credential_request request;
    struct err why;

    if (read_request(fd, &request, &why) != OK) {
        agent_report(LOG_LEVEL_WARN, NULL, "Refused a connection, because %s.", why.message);
        send_refusal(fd);
    } else if (prepare(responder, &request, is_followed, &value, &why) != OK) {
        report_refusal(&request, atomic_load(&responder->is_cancelled)
                                     ? "no server had answered when the unit or the agent was "
                                       "stopped"
                                     : why.message);
        send_refusal(fd);
    } else if (file_write_all(fd, value.bytes.data, value.bytes.len)) {
        agent_report(LOG_LEVEL_INFO, NULL, "Gave %s to %s.", request.name, request.unit);
    } else {
        send_refusal(fd);
    }
    secret_fini(&value.bytes);
    /* Closing would not end the connection, because systemd holds a copy of the descriptor. */
    (void)shutdown(fd, SHUT_RDWR);
}

void credential_connection_abandon(int fd) {
    struct credential_request request;

    if (read_request(fd, &request, NULL) == OK) {
        report_refusal(&request, "the agent was killed before it had answered. Start the unit "
                                 "again");
    }
    send_refusal(fd);
    (void)shutdown(fd, SHUT_RDWR);
}
