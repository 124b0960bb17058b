/* Starts backups and reports on them (backup/manager/backup_manager.h). */
#include "api/admin/admin.h"
#include "api/serving/verdict.h"
#include "api/status/backup_report.h"

#include <string.h>

/* `target` makes the node write to any folder or bucket, which is too dangerous to allow through an
 * IAM policy. F_LOCAL therefore makes the server ignore this member in signed requests. */
#define CREATE_IN(X) IN_TEXT(X, target, F_LOCAL, LIMIT_BACKUP_TARGET - 1)
#define JOB_IN(X)    IN_ID(X, backup, F_REQ) IN_ID(X, id, F_NONE)
#define IN(X)        CREATE_IN(X) JOB_IN(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(create, CREATE_IN)
OP_IN_SUBSET(job, JOB_IN)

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
