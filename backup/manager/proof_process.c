#include "backup/manager/proof_process.h"

#include "backup/manager/child_request.h"
#include "base/folder.h"
#include "base/locked.h"
#include "storage/engine/full_disk.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PROOF_TIMEOUT_MS = 24 * 60 * 60 * 1000 };

/* The child writes this struct as it is, so the struct must contain no pointer. */
struct response {
    enum errc code;
    struct err err;
    struct proof proof;
};

/* --- in the server --- */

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
    const struct child_task task = {.command = PROOF_CHILD,
                                    .purpose = "verifies the backup",
                                    .folder = verify->scratch,
                                    .backup = verify->backup,
                                    .output_max = sizeof(struct response),
                                    .timeout_ms = PROOF_TIMEOUT_MS,
                                    .is_cancelled = verify->is_cancelled};
    struct secret output = {NULL, 0};
    enum errc code = child_request_run(options, &task, &output, err);

    *ret = (struct proof){.secrets = 0};
    if (code == OK) {
        code = read_response(&output, ret, err);
    }
    secret_fini(&output);
    return code;
}

/* --- in the child --- */

static enum errc verify_request(struct child_request *request, struct proof *ret, struct err *err) {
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
                                     .scratch = request->folder,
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
    struct child_request *request = child_request_receive();

    if (request == NULL) {
        return EXIT_FAILURE;
    }
    full_disk_set_handler(respond_disk_full);
    response.code = verify_request(request, &response.proof, &response.err);
    locked_free(request, sizeof(*request));
    return respond(&response);
}
