/* Starts backups and reports on them (backup/manager/backup_manager.h). */
#include "api/admin/admin.h"
#include "api/serving/verdict.h"
#include "api/status/backup_report.h"

#include <string.h>

/* `target` makes the node write to any folder or bucket, which is too dangerous to allow through an
 * IAM policy. F_LOCAL therefore makes the server ignore this member in signed requests. */
#define CREATE_IN(X)  IN_TEXT(X, target, F_LOCAL, LIMIT_BACKUP_TARGET - 1)
#define JOB_IN(X)     IN_ID(X, backup, F_REQ) IN_ID(X, id, F_NONE)
#define CHANGES_IN(X) X(INT, at_ms, "at_ms", F_REQ, 0, SHAPE_NO_MAX, NULL)
#define IN(X)         CREATE_IN(X) JOB_IN(X) CHANGES_IN(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(create, CREATE_IN)
OP_IN_SUBSET(job, JOB_IN)
OP_IN_SUBSET(changes, CHANGES_IN)

/* These shapes only serve the documentation, because a child process writes the JSON. */
#define CHANGE(X)                                                                                  \
    OUT_MEMBER(X, STR, kind)                                                                       \
    OUT_MEMBER(X, STR, account)                                                                    \
    OUT_MEMBER(X, STR, name) OUT_MEMBER(X, STR, outcome) OUT_MEMBER(X, STRS, details)
OP_PART(CHANGE)
#define OUT(X)                                                                                     \
    OUT_MEMBER(X, BOOL, done)                                                                      \
    OUT_MEMBER(X, INT, moment_ms)                                                                  \
    OUT_MEMBER(X, STRS, warnings) OUT_MEMBER(X, INT, count) OUT_LIST(X, changes, part_shape)
OP_OUT(OUT)

enum { CHANGES_POLL_MS = 50, CHANGES_POLLS = 100 };

static enum errc read_backup_status(struct task *task) {
    backup_manager_status(task->service->backups, task->out);
    return OK;
}

const struct op op_admin_read_backup_status = {
    ADMIN_OP(READ, "ReadBackupStatus", "GET /v1/backup/status", FOR_ADMINISTRATORS),
    .summary =
        "Show the last backup, the last verification, and how far the archived log lags behind",
    .in = &op_nothing_shape,
    .admin.report = &backup_status_json,
    .admin.site = RUNS_AT_LEADER_IF_ANY,
    .admin.skips_barrier = true,
    .admin.run = read_backup_status,
};

/* The leader runs backups to the configured target. A backup to any other target runs on the node
 * that received the request. */
static enum errc choose_node(struct task *task) {
    const struct in *in = task->in;
    struct backup_status status;

    backup_manager_status(task->service->backups, &status);
    if (in->target[0] != '\0' && strcmp(in->target, status.target) != 0) {
        task->site = RUNS_HERE;
    }
    return OK;
}

static enum errc create_backup(struct task *task) {
    const struct in *in = task->in;
    struct backup_begun *begun = task->out;
    const struct obstacle *obstacle =
        task->site != RUNS_HERE ? serving_verdict(task->service, NULL, HOLDS_JOBS) : NULL;

    if (obstacle != NULL && obstacle->reason != REASON_UNCONFIRMED) {
        return err_set(
            task->err, ERR_UNAVAILABLE,
            "A backup would supersede more complete ones, because %s. See `redoubt status`.",
            obstacle->sentence);
    }
    begun->node = task_status(task)->id;
    return backup_manager_create(task->service->backups, admin_text_or_null(in->target),
                                 &begun->backup, task->err);
}

const struct op op_admin_create_backup = {
    ADMIN_OP(WRITE, "CreateBackup", "POST /v1/backup/create", FOR_ADMINISTRATORS),
    .summary = "Start a backup to the region's target",
    .in = &create_shape,
    .admin.report = &backup_begun_json,
    .admin.skips_barrier = true,
    .admin.check = choose_node,
    .admin.run = create_backup,
};

static enum errc read_backup(struct task *task) {
    const struct in *in = task->in;

    return backup_manager_job(task->service->backups, admin_id(in->backup), task->out)
               ? OK
               : err_set(task->err, ERR_RESOURCE_NOT_FOUND,
                         "This node has no record of that backup. The node has restarted, or has "
                         "taken other backups since.");
}

const struct op op_admin_read_backup = {
    ADMIN_OP(READ, "ReadBackup", "POST /v1/backup/job", FOR_ADMINISTRATORS),
    .summary = "Show the progress or the result of a backup that CreateBackup started on the node "
               "in `id`",
    .in = &job_shape,
    .admin.report = &backup_job_json,
    .admin.site = RUNS_AT_NAMED_NODE,
    .admin.skips_barrier = true,
    .admin.run = read_backup,
};

static enum errc poll_changes(struct task *task) {
    unsigned *polls = task->work;
    const enum errc code = backup_manager_changes(
        task->service->backups, ((const struct in *)task->in)->at_ms.value, task->body, task->err);

    ((struct out *)task->out)->done = op_bool(false);
    return code == OK && task->body->len == 0 && ++*polls < CHANGES_POLLS
               ? task_pause(task, CHANGES_POLL_MS, poll_changes)
               : code;
}

static enum errc list_changes_since(struct task *task) {
    const struct opt_int at_ms = ((const struct in *)task->in)->at_ms;

    if (!at_ms.present || at_ms.value > task->context->now_ms) {
        return err_set(task->err, ERR_INVALID_PARAMETER,
                       "\"at_ms\" must be a time in the past, in milliseconds since 1970.");
    }
    return task_work_new(task, sizeof(unsigned), NULL) != NULL ? poll_changes(task) : ERR_NO_MEMORY;
}

/* The answer has the policies of all accounts, and the names of all their secrets. */
const struct op op_admin_list_changes_since = {
    ADMIN_OP(READ, "ListChangesSince", "POST /v1/backup/changes", FOR_ADMINISTRATORS),
    .summary = "Compare the backups at `at_ms` with the present, like `redoubt backup undo "
               "--dry-run`. Repeat the request until `done` is true",
    .in = &changes_shape,
    .out = &out_shape,
    .equals_root = true,
    .admin.run = list_changes_since,
};
