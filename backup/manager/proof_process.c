#include "backup/manager/proof_process.h"

#include "base/child.h"
#include "base/folder.h"
#include "base/locked.h"
#include "net/aws/credential_fetch.h"
#include "net/proxy.h"
#include "storage/engine/full_disk.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PROOF_TIMEOUT_MS = 24 * 60 * 60 * 1000 };

/* Parent and child run the same executable file, even after an upgrade has replaced it on disk.
 * They can therefore exchange these structs as they are. Neither struct may contain a pointer. */
struct request {
    char region[LIMIT_REGION_NAME + 1];
    char target[LIMIT_BACKUP_TARGET];
    char credentials[PATH_MAX];
    bool is_keys_only;
    char scratch[PATH_MAX];
    char backup[NUMBERED_NAME];
    struct proxy_settings proxy;
    struct keyring_keys keys;
};

struct response {
    enum errc code;
    struct err err;
    struct proof proof;
};

_Static_assert(sizeof(struct request) <= LIMIT_CHILD_INPUT, "the request must fit into the pipe");

/* --- in the server --- */

static bool copy_text(char *out, size_t size, const char *text) {
    return (size_t)snprintf(out, size, "%s", text != NULL ? text : "") < size;
}

static enum errc fill_request(const struct backup_manager_options *options,
                              const struct verify_options *verify, struct request *ret,
                              struct err *err) {
    if (!copy_text(ret->region, sizeof(ret->region), verify->region) ||
        !copy_text(ret->target, sizeof(ret->target), options->target) ||
        !copy_text(ret->credentials, sizeof(ret->credentials), options->credentials) ||
        !copy_text(ret->scratch, sizeof(ret->scratch), verify->scratch) ||
        !copy_text(ret->backup, sizeof(ret->backup), verify->backup)) {
        return err_set(err, ERR_IO, "the backup target or the path of its credentials is too long");
    }
    ret->is_keys_only = options->is_keys_only;
    ret->proxy = *proxy_settings();
    return keyring_export(verify->keyring, &ret->keys) == OK ? OK : err_default(err, ERR_SEALED);
}

static enum errc read_response(const struct secret *output, struct proof *ret, struct err *err) {
    struct response response;

    if (output->len != sizeof(response)) {
        return err_set(err, ERR_UNAVAILABLE,
                       "the process that verifies the backup ended without a result");
    }
    memcpy(&response, output->data, sizeof(response));
    *ret = response.proof;
    return response.code == OK ? OK : err_set(err, response.code, "%s", response.err.message);
}

enum errc proof_process_run(const struct backup_manager_options *options,
                            const struct verify_options *verify, struct proof *ret,
                            struct err *err) {
    static const char *const arguments[] = {PROOF_CHILD, NULL};
    struct request *request = locked_new(sizeof(*request));
    /* The child needs the server's environment, which may hold the credentials of a bucket. */
    const struct child_run run = {.path = options->program,
                                  .arguments = arguments,
                                  .input = request,
                                  .input_len = sizeof(*request),
                                  .output_max = sizeof(struct response),
                                  .timeout_ms = PROOF_TIMEOUT_MS,
                                  .is_cancelled = verify->is_cancelled,
                                  .is_part_of_server = true};
    struct secret output = {NULL, 0};
    struct err why;
    enum errc code;

    *ret = (struct proof){.secrets = 0};
    if (request == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    code = fill_request(options, verify, request, err);
    if (code == OK && child_run(&run, &output, &why) != OK) {
        code = err_set(err, ERR_UNAVAILABLE,
                       "the process that verifies the backup did not finish: %s", why.message);
    }
    locked_free(request, sizeof(*request));
    if (code == OK) {
        code = read_response(&output, ret, err);
    }
    secret_fini(&output);
    return code;
}

/* --- in the child --- */

static enum errc verify_request(struct request *request, struct proof *ret, struct err *err) {
    struct keyring *keyring = keyring_new_sealed(request->region, world_system());
    const struct repository_options source = {
        .target = {.place = request->target,
                   .credentials = request->credentials[0] != '\0' ? request->credentials : NULL,
                   .is_keys_only = request->is_keys_only},
        .region = request->region,
        .keyring = keyring,
        .world = world_system(),
    };
    struct verify_options options = {.region = request->region,
                                     .keyring = keyring,
                                     .scratch = request->scratch,
                                     .backup = request->backup[0] != '\0' ? request->backup : NULL};
    enum errc code;

    if (keyring == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    keyring_import(keyring, &request->keys);
    wipe(&request->keys, sizeof(request->keys));
    code = repository_open(&source, &options.repository, err);
    if (code == OK) {
        code = backup_verify(&options, ret, err);
    }
    repository_close(options.repository);
    keyring_free(keyring);
    return code;
}

static int respond(const struct response *response) {
    return file_write_all(STDOUT_FILENO, response, sizeof(*response)) ? EXIT_SUCCESS : EXIT_FAILURE;
}

static void respond_disk_full(const struct err *err) {
    const struct response response = {.code = ERR_DISK_FULL, .err = *err};

    _exit(respond(&response));
}

int proof_child_run(void) {
    static struct response response;
    struct request *request = locked_new(sizeof(*request));
    bool has_request;

    if (request == NULL) {
        return EXIT_FAILURE;
    }
    /* The whole request is in the pipe before the child starts. */
    has_request = read(STDIN_FILENO, request, sizeof(*request)) == (ssize_t)sizeof(*request);
    if (has_request) {
        /* systemd signals every process of a service that it stops. The child ignores the signal
         * and lets the server end it, so that the server does not report a failed verification. */
        (void)signal(SIGTERM, SIG_IGN);
        proxy_follow_settings(request->proxy.proxy, request->proxy.no_proxy);
        credential_fetch_allow_prompts(false);
        full_disk_set_handler(respond_disk_full);
        response.code = verify_request(request, &response.proof, &response.err);
    }
    locked_free(request, sizeof(*request));
    return has_request ? respond(&response) : EXIT_FAILURE;
}
