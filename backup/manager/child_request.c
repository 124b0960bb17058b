#include "backup/manager/child_request.h"

#include "base/locked.h"
#include "net/aws/credential_fetch.h"

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

_Static_assert(sizeof(struct child_request) <= LIMIT_CHILD_INPUT,
               "the request must fit into the pipe");

static bool copy_text(char *out, size_t size, const char *text) {
    return (size_t)snprintf(out, size, "%s", text != NULL ? text : "") < size;
}

static enum errc fill(const struct backup_manager_options *options, const struct child_task *task,
                      struct child_request *ret, struct err *err) {
    if (!copy_text(ret->region, sizeof(ret->region), options->region) ||
        !copy_text(ret->target, sizeof(ret->target), options->target) ||
        !copy_text(ret->credentials, sizeof(ret->credentials), options->credentials) ||
        !copy_text(ret->folder, sizeof(ret->folder), task->folder) ||
        !copy_text(ret->backup, sizeof(ret->backup), task->backup)) {
        return err_set(err, ERR_IO, "the backup target or the path of its credentials is too long");
    }
    ret->is_keys_only = options->is_keys_only;
    ret->at_ms = task->at_ms;
    ret->disk_reserve = options->disk_reserve;
    ret->proxy = *proxy_settings();
    return keyring_export(options->keyring, &ret->keys) == OK ? OK : err_default(err, ERR_SEALED);
}

enum errc child_request_run(const struct backup_manager_options *options,
                            const struct child_task *task, struct secret *ret, struct err *err) {
    const char *const arguments[] = {task->command, NULL};
    struct child_request *request = locked_new(sizeof(*request));
    /* The child needs the server's environment, which may hold the credentials of a bucket. */
    const struct child_run run = {.path = options->program,
                                  .arguments = arguments,
                                  .input = request,
                                  .input_len = sizeof(*request),
                                  .output_max = task->output_max,
                                  .timeout_ms = task->timeout_ms,
                                  .is_cancelled = task->is_cancelled,
                                  .is_part_of_server = true};
    struct err why;
    enum errc code =
        request != NULL ? fill(options, task, request, err) : err_default(err, ERR_NO_MEMORY);

    if (code == OK && child_run(&run, ret, &why) != OK) {
        code = err_set(err, ERR_UNAVAILABLE, "the process that %s did not finish: %s",
                       task->purpose, why.message);
    }
    locked_free(request, sizeof(*request));
    return code;
}

struct child_request *child_request_receive(void) {
    struct child_request *request = locked_new(sizeof(*request));

    /* The whole request is in the pipe before the child starts. */
    if (request == NULL ||
        read(STDIN_FILENO, request, sizeof(*request)) != (ssize_t)sizeof(*request)) {
        locked_free(request, sizeof(*request));
        return NULL;
    }
    /* systemd signals every process of a service that it stops. The child ignores the signal and
     * lets the server end it, so that the server does not report a failure. */
    (void)signal(SIGTERM, SIG_IGN);
    proxy_follow_settings(request->proxy.proxy, request->proxy.no_proxy);
    credential_fetch_allow_prompts(false);
    return request;
}
