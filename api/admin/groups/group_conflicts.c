/* Lists, restores and discards the conflicts of failover groups. Each region keeps its own
 * conflicts, so a request that names another region is passed on to that region. */
#include "api/admin/groups/group_restore.h"
#include "api/admin/kept_secrets.h"
#include "api/secretsmanager/secret_value.h"
#include "state/commands/state.h"

#include <inttypes.h>

#define LIST_IN(X)    IN_REGION(X, F_NONE) IN_GROUP(X, F_NONE) IN_AFTER(X)
#define ONE_IN(X)     IN_REGION(X, F_NONE) IN_ID(X, id, F_REQ)
#define DISCARD_IN(X) ONE_IN(X) IN_FORCE(X)
#define RESOLVE_IN(X) IN_ID(X, id, F_REQ) IN_HOW(X, F_NONE) IN_FORCE(X) IN_CALLER(X)
#define IN(X)         LIST_IN(X) RESOLVE_IN(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(list, LIST_IN)
OP_IN_SUBSET(one, ONE_IN)
OP_IN_SUBSET(discard, DISCARD_IN)
OP_IN_SUBSET(resolve, RESOLVE_IN)

/* `kind` is "change" or "deletion". `version_id` is the kept AWSCURRENT version, and `missing`
 * counts the kept values that the secret of that name lacks in this region. */
#define ROW(X)                                                                                     \
    OUT_MEMBER(X, STR, id)                                                                         \
    OUT_MEMBER(X, STR, region)                                                                     \
    OUT_MEMBER(X, STR, group)                                                                      \
    OUT_MEMBER(X, STR, account)                                                                    \
    OUT_MEMBER(X, STR, name)                                                                       \
    OUT_MEMBER(X, STR, kind)                                                                       \
    OUT_MEMBER(X, INT, changed_ms)                                                                 \
    OUT_MEMBER(X, INT, kept_ms)                                                                    \
    OUT_MEMBER(X, STR, version_id)                                                                 \
    OUT_MEMBER(X, INT, values)                                                                     \
    OUT_MEMBER(X, INT, missing)
OP_PART(ROW)

#define OUT(X) OUT_MEMBER(X, STR, next) OUT_LIST(X, conflicts, part_shape)
OP_OUT(OUT)

static enum errc fill_row(struct task *task, const Redoubt__Overwritten *entry, void *ret) {
    const Redoubt__Secret *secret = entry->secret;
    const Redoubt__Version *current = secret_value_current(secret);
    AUTO(secret_release) Redoubt__Secret *present = NULL;
    const enum errc code = view_secret(task->view, entry->account, secret->name, &present);

    *(struct part *)ret =
        (struct part){.id = arena_printf(task->arena, "%016" PRIx64, entry->id),
                      .region = task->service->region,
                      .group = arena_strdup(task->arena, entry->group),
                      .account = arena_strdup(task->arena, entry->account),
                      .name = arena_strdup(task->arena, secret->name),
                      .kind = entry->is_deletion ? "deletion" : "change",
                      .changed_ms = {secret->has_changed_ms, secret->changed_ms},
                      .kept_ms = op_int(entry->overwritten_ms),
                      .version_id = current != NULL ? arena_strdup(task->arena, current->id) : NULL,
                      .values = kept_count_missing(entry, NULL),
                      .missing = kept_count_missing(entry, present)};
    return code == OK ? op_done(task->context) : code;
}

/* --- The list --- */

static bool is_wanted(const struct task *task, const Redoubt__Overwritten *entry) {
    return admin_filter_matches(((const struct in *)task->in)->group, entry->group);
}

static enum errc list_conflicts(struct task *task) {
    static const struct kept_list list = {true, &part_shape, is_wanted, fill_row};
    const struct in *in = task->in;
    struct out *out = task->out;

    return group_is_for_peer(task)
               ? group_relay_read(task)
               : kept_list_read(task, &list, in->after, &out->conflicts, &out->next);
}

const struct op op_admin_list_group_conflicts = {
    ADMIN_OP(READ, "ListGroupConflicts", "POST /v1/groups/conflicts",
             FOR_ADMINISTRATORS | VIA_PEER),
    .summary = "List the changes that failovers have lost and that this region, or the peer "
               "`region`, keeps as conflicts",
    .in = &list_shape,
    .out = &out_shape,
    .admin.site = RUNS_HERE,
    .admin.check = group_check_region,
    .admin.run = list_conflicts,
};

/* --- Restoring and discarding --- */

/* The answer describes the conflict as it was before the change. */
static enum errc resolve_here(struct task *task, bool is_restore, const char *caller) {
    const struct in *in = task->in;
    Redoubt__OverwrittenPurge command = REDOUBT__OVERWRITTEN_PURGE__INIT;
    Redoubt__Overwritten *entry = NULL;
    enum errc code = kept_conflict_read(task, in->id, &entry);

    if (code != OK) {
        return code;
    }
    task->record.account = entry->account;
    code = fill_row(task, entry, task->out);
    if (code != OK || is_restore) {
        return code != OK ? code : group_restore(task, entry, caller, task_done);
    }
    const int64_t missing = ((const struct part *)task->out)->missing.value;
    if (missing > 0 && !in->force.value) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "The conflict was not discarded, because it may have the only copy of a "
                       "value: the secret %s lacks %" PRId64 " of the kept values. To destroy "
                       "them, run the command on a node, with --config and --force.",
                       entry->secret->name, missing);
    }
    buf_printf(&task->record.results, "{\"name\":\"%s\",\"missing\":%" PRId64 "}\n",
               entry->secret->name, missing);
    FIELD_SET(&command, id, entry->id);
    FIELD_SET(&command, now_ms, task->context->now_ms);
    FIELD_SET(&command, is_early, true);
    return task_propose(task, COMMAND_OVERWRITTEN_PURGE, &command.base, task_done);
}

static enum errc resolve(struct task *task, bool is_restore) {
    const struct in *in = task->in;
    const struct in passed = {.id = in->id,
                              .how = is_restore ? "restore" : "discard",
                              .force = in->force,
                              .caller = group_caller(task)};

    if (passed.caller == NULL) {
        return ERR_NO_MEMORY;
    }
    return group_is_for_peer(task)
               ? group_call_once(task, in->region, &op_admin_resolve_group_conflict, &passed,
                                 group_relay_answer)
               : resolve_here(task, is_restore, passed.caller);
}

/* The primary stores the value. The request does not name the group, so any peer may be that. */
static enum errc check_restore(struct task *task) {
    const enum errc code = group_authorize(task, "", "");

    return code == OK ? group_check_region(task) : code;
}

static enum errc restore_conflict(struct task *task) {
    return resolve(task, true);
}

/* The operation writes a value, and may create a secret with its resource policy, without any
 * permission of Secrets Manager or KMS. It therefore equals root. */
const struct op op_admin_restore_group_conflict = {
    ADMIN_OP(WRITE, "RestoreGroupConflict", "POST /v1/groups/restore", FOR_ADMINISTRATORS),
    .summary = "Make the AWSCURRENT value of a conflict the current value of its secret. The "
               "conflict stays until it is discarded",
    .in = &one_shape,
    .out = &part_shape,
    .equals_root = true,
    .effects = EFFECTS(ON_ANY("PutSecretValue", NULL), ON_ANY("CreateSecret", NULL)),
    .admin.check = check_restore,
    .admin.run = restore_conflict,
};

/* No action of IAM destroys a value that nobody could read, so only the socket may do that. */
static enum errc check_discard(struct task *task) {
    return task->signer != NULL && ((const struct in *)task->in)->force.value
               ? err_set(task->err, ERR_ACCESS_DENIED,
                         "\"force\" is refused for all signed requests, because it can destroy "
                         "the only copy of a value. Run the command on a node, with --config.")
               : group_check_region(task);
}

static enum errc discard_conflict(struct task *task) {
    return resolve(task, false);
}

const struct op op_admin_discard_group_conflict = {
    ADMIN_OP(WRITE, "DiscardGroupConflict", "POST /v1/groups/discard", FOR_ADMINISTRATORS),
    .summary =
        "Delete a conflict for good. A conflict with `missing` values needs `force`, which only "
        "a node's socket accepts",
    .in = &discard_shape,
    .out = &part_shape,
    .effects = EFFECTS(ON_ANY("DeleteSecret", NULL)),
    .admin.check = check_discard,
    .admin.run = discard_conflict,
};

static enum errc resolve_for_peer(struct task *task) {
    const struct in *in = task->in;
    const bool is_restore = strcmp(in->how, "restore") == 0;

    return is_restore || strcmp(in->how, "discard") == 0
               ? resolve_here(task, is_restore, in->caller)
               : err_set(task->err, ERR_MALFORMED, "\"how\" must be restore or discard.");
}

const struct op op_admin_resolve_group_conflict = {
    ADMIN_OP(WRITE, "ResolveGroupConflict", "POST /v1/groups/resolve", FOR_PEERS),
    .summary = "Restore or discard a conflict of this region for a trusted peer",
    .in = &resolve_shape,
    .out = &part_shape,
    .admin.check = group_admit_caller,
    .admin.run = resolve_for_peer,
};
