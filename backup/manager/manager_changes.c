/* Answers "what has changed since then?" for the console. A child process runs the dry run of
 * `redoubt backup undo`, and a thread waits for it. That thread exists from the first request on.
 */
#include "backup/manager/child_request.h"
#include "backup/manager/manager_internal.h"
#include "base/folder.h"

enum {
    TIMEOUT_MS = 30 * 60 * 1000,
    FRESH_MS = 10 * 1000, /* an older result no longer describes the present */
    REST_MS = 60 * 60 * 1000,
};

static uint64_t compare(void *arg) {
    struct backup_manager *manager = arg;
    struct child_task task = {.command = CHANGES_CHILD,
                              .purpose = "reads the backups",
                              .folder = manager->options.data,
                              .output_max = CHANGES_OUTPUT_MAX,
                              .timeout_ms = TIMEOUT_MS,
                              .is_cancelled = &manager->changes_ticker.is_stopping};
    struct manager_changes done = {.state = CHANGES_DONE};
    char folder[PATH_MAX];
    struct err ignored;

    manager_lock(manager);
    const bool is_due = manager->changes.state == CHANGES_RUNNING;

    done.at_ms = task.at_ms = manager->changes.at_ms;
    manager_unlock(manager);
    if (!is_due) {
        return REST_MS;
    }
    done.err.code = child_request_run(&manager->options, &task, &done.output, &done.err);
    if (done.err.code != OK &&
        folder_path(folder, task.folder, CHANGES_FOLDER, NULL, &ignored) == OK) {
        (void)(folder_remove(folder, &ignored) == OK);
    }
    done.done_ms = world_mono_ms(manager->options.world);
    manager_lock(manager);
    manager->changes = done;
    manager_unlock(manager);
    return REST_MS;
}

static enum errc take_result(const struct manager_changes *changes, struct buf *out,
                             struct err *err) {
    const struct secret *output = &changes->output;

    if (changes->err.code != OK) {
        return err_set(err, changes->err.code, "The comparison has failed, because %s.",
                       changes->err.message);
    }
    if (output->len == 0 || output->data[0] != '{') {
        return err_set(err, ERR_INVALID_REQUEST, "The comparison has failed: %.*s",
                       (int)output->len, output->len > 0 ? (const char *)output->data : "");
    }
    buf_append(out, output->data, output->len);
    return OK;
}

static enum errc poll_changes(struct backup_manager *manager, int64_t at_ms, struct buf *out,
                              struct err *err) {
    struct manager_changes *changes = &manager->changes;

    if (changes->state == CHANGES_RUNNING) {
        return changes->at_ms == at_ms
                   ? OK
                   : err_set(err, ERR_BUSY,
                             "Another point in time is being compared. Try again in a moment.");
    }
    const bool is_ready = changes->state == CHANGES_DONE && changes->at_ms == at_ms &&
                          world_mono_ms(manager->options.world) - changes->done_ms < FRESH_MS;
    const enum errc code = is_ready ? take_result(changes, out, err) : OK;

    secret_fini(&changes->output);
    *changes = (struct manager_changes){.state = is_ready ? CHANGES_IDLE : CHANGES_RUNNING,
                                        .at_ms = at_ms};
    if (manager->changes_ticker.is_there) {
        ticker_wake(&manager->changes_ticker);
    } else {
        ticker_start(&manager->changes_ticker, "backup-changes", 0, compare, manager);
    }
    return code;
}

enum errc backup_manager_changes(struct backup_manager *manager, int64_t at_ms, struct buf *out,
                                 struct err *err) {
    if (manager->options.target == NULL || manager->options.program == NULL) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "%s has no backups to compare with. Set [backup] target.",
                       manager->options.region);
    }
    manager_lock(manager);
    const enum errc code =
        manager->is_stopping
            ? err_set(err, ERR_UNAVAILABLE, "The backups are stopping or moving. Try again.")
            : poll_changes(manager, at_ms, out, err);

    manager_unlock(manager);
    return code;
}
