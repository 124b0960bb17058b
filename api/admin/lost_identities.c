/* Lists the changes of identities that a takeover has undone, and ends their report in `status`. */
#include "api/admin/admin.h"
#include "storage/groups/groups.h"

#define IN(X) IN_HOW(X, F_NONE)
OP_IN(IN)

/* `change` is "created", "changed" or "deleted". */
#define ROW(X) OUT_MEMBER(X, STR, entry) OUT_MEMBER(X, STR, change)
OP_PART(ROW)

/* `count` also counts the changes that are not listed. */
#define OUT(X) OUT_MEMBER(X, STR, region) OUT_MEMBER(X, INT, count) OUT_LIST(X, changes, part_shape)
OP_OUT(OUT)

static enum errc acknowledge(struct task *task) {
    AUTO(lost_changes_release) Redoubt__LostChanges *lost = NULL;
    Redoubt__LostChanges command = REDOUBT__LOST_CHANGES__INIT;
    struct out *out = task->out;
    enum errc code = view_lost_changes(task->view, &lost);

    code = code == OK
               ? admin_list_new(task, &out->changes, &part_shape, lost != NULL ? lost->n_items : 1)
               : code;
    out->region = task->service->region;
    out->count = op_int(lost != NULL ? (int64_t)lost->count : 0);
    task->record.is_skipped = admin_how_has(((const struct in *)task->in)->how, "dry-run");
    for (size_t i = 0; code == OK && lost != NULL && i < lost->n_items; i++) {
        const Redoubt__LostChange *change = lost->items[i];

        ((struct part *)out->changes.items)[out->changes.n++] = (struct part){
            arena_strdup(task->arena, change->name), change->is_deletion   ? "deleted"
                                                     : change->is_creation ? "created"
                                                                           : "changed"};
    }
    code = code == OK ? op_done(task->context) : code;
    if (code != OK || lost == NULL || task->record.is_skipped) {
        return code;
    }
    FIELD_SET(&command, count, lost->count);
    return task_propose(task, COMMAND_LOST_CHANGES_CLEAR, &command.base, task_done);
}

static enum errc check(struct task *task) {
    return admin_check_how(task, ((const struct in *)task->in)->how, "dry-run");
}

const struct op op_admin_acknowledge_lost_identities = {
    ADMIN_OP(WRITE, "AcknowledgeLostIdentities", "POST /v1/identities/lost", FOR_ADMINISTRATORS),
    .summary = "List the changes of identities that this region has lost in a move of their home, "
               "and stop reporting them. If `how` is "
               "dry-run, only list them",
    .in = &in_shape,
    .out = &out_shape,
    .admin.check = check,
    .admin.run = acknowledge,
};
