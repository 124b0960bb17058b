/* Lists, restores and discards the conflicts of failover groups. Each region keeps its own
 * conflicts, so a request that names another region is passed on to that region. */
#include "api/admin/group_restore.h"
#include "api/secretsmanager/secret_value.h"
#include "base/node_id.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/overwritten.h"

#include <inttypes.h>

#define LIST_IN(X)    IN_REGION(X, F_NONE) IN_GROUP(X, F_NONE) IN_AFTER(X)
#define ONE_IN(X)     IN_REGION(X, F_NONE) IN_ID(X, id, F_REQ)
#define RESOLVE_IN(X) IN_ID(X, id, F_REQ) IN_HOW(X, F_NONE) IN_CALLER(X)
#define IN(X)         LIST_IN(X) RESOLVE_IN(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(list, LIST_IN)
OP_IN_SUBSET(one, ONE_IN)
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

static bool has_value(const Redoubt__Secret *secret, const Redoubt__Version *version) {
    for (size_t i = 0; secret != NULL && i < secret->n_versions; i++) {
        if (version_has_digest(secret->versions[i], &version->digest)) {
            return true;
        }
    }
    return false;
}

static enum errc fill_row(struct task *task, const Redoubt__Overwritten *entry, struct part *row) {
    const Redoubt__Secret *secret = entry->secret;
    const Redoubt__Version *current = secret_value_current(secret);
    AUTO(secret_release) Redoubt__Secret *present = NULL;
    const enum errc code = view_secret(task->view, entry->account, secret->name, &present);

    *row =
        (struct part){.id = arena_printf(task->arena, "%016" PRIx64, entry->id),
                      .region = task->service->region,
                      .group = arena_strdup(task->arena, entry->group),
                      .account = arena_strdup(task->arena, entry->account),
                      .name = arena_strdup(task->arena, secret->name),
                      .kind = entry->is_deletion ? "deletion" : "change",
                      .changed_ms = {secret->has_changed_ms, secret->changed_ms},
                      .kept_ms = op_int(entry->overwritten_ms),
                      .version_id = current != NULL ? arena_strdup(task->arena, current->id) : NULL,
                      .values = op_int(0),
                      .missing = op_int(0)};
    for (size_t i = 0; i < secret->n_versions; i++) {
        if (secret->versions[i]->has_kind) {
            row->values.value++;
            row->missing.value += has_value(present, secret->versions[i]) ? 0 : 1;
        }
    }
    return code == OK ? op_done(task->context) : code;
}

/* Returns true if the request is for another region. */
static bool is_for_peer(const struct task *task) {
    return task->via != VIA_PEER &&
           !admin_filter_matches(((const struct in *)task->in)->region, task->service->region);
}

static enum errc check_region(struct task *task) {
    return is_for_peer(task) ? group_require_trust(task, ((const struct in *)task->in)->region)
                             : OK;
}

/* --- The list --- */

struct listing {
    struct task *task;
    unsigned scanned;
    enum errc code;
};

static bool list_entry(void *arg, const Redoubt__Overwritten *entry) {
    struct listing *listing = arg;
    const struct in *in = listing->task->in;
    struct out *out = listing->task->out;

    if (entry->group != NULL && admin_filter_matches(in->group, entry->group)) {
        listing->code = fill_row(listing->task, entry,
                                 (struct part *)out->conflicts.items + out->conflicts.n++);
    }
    if (out->conflicts.n < LIMIT_BATCH_ITEMS && ++listing->scanned < LIMIT_LIST_SCAN) {
        return listing->code == OK;
    }
    out->next = arena_printf(listing->task->arena, "%016" PRIx64, entry->id);
    return false;
}

static enum errc list_conflicts(struct task *task) {
    const struct in *in = task->in;
    struct out *out = task->out;
    struct listing listing = {.task = task};
    const uint64_t after = in->after[0] != '\0' ? admin_id(in->after) : OVERWRITTEN_CONFLICTS;
    const struct task_call spec = {.region = in->region,
                                   .op = &op_admin_list_group_conflicts,
                                   .in = in,
                                   .timeout_ms = GROUP_PATIENT_MS};

    if (after < OVERWRITTEN_CONFLICTS) {
        return admin_bad_cursor(task);
    }
    if (is_for_peer(task)) {
        return task_call(task, &spec, group_relay_answer);
    }
    enum errc code = admin_list_new(task, &out->conflicts, &part_shape, LIMIT_BATCH_ITEMS);
    code = code == OK ? view_each_overwritten(task->view, after, list_entry, &listing) : code;
    return code == OK ? listing.code : code;
}

const struct op op_admin_list_group_conflicts = {
    ADMIN_OP(READ, "ListGroupConflicts", "POST /v1/groups/conflicts",
             FOR_ADMINISTRATORS | VIA_PEER),
    .summary = "List the changes that failovers have lost and that this region, or the peer "
               "`region`, keeps as conflicts",
    .in = &list_shape,
    .out = &out_shape,
    .admin.site = RUNS_HERE,
    .admin.check = check_region,
    .admin.run = list_conflicts,
};

/* --- Restoring and discarding --- */

/* The answer describes the conflict as it was before the change. */
static enum errc resolve_here(struct task *task, bool is_restore, const char *caller) {
    const struct in *in = task->in;
    Redoubt__OverwrittenPurge command = REDOUBT__OVERWRITTEN_PURGE__INIT;
    Redoubt__Overwritten *entry = NULL;
    enum errc code = view_overwritten(task->view, admin_id(in->id), &entry);

    if (code != OK || (entry != NULL && !op_keep(task->arena, entry))) {
        return code != OK ? code : ERR_NO_MEMORY;
    }
    if (entry == NULL || entry->group == NULL) {
        return err_set(task->err, ERR_RESOURCE_NOT_FOUND,
                       "%s keeps no conflict with the id %s. To see the ids: redoubt "
                       "failover-group conflicts",
                       task->service->region, in->id);
    }
    task->record.account = entry->account;
    code = fill_row(task, entry, task->out);
    if (code != OK || is_restore) {
        return code != OK ? code : group_restore(task, entry, caller, task_done);
    }
    buf_printf(&task->record.results, "{\"name\":\"%s\"}\n", entry->secret->name);
    FIELD_SET(&command, id, entry->id);
    FIELD_SET(&command, now_ms, task->context->now_ms);
    FIELD_SET(&command, is_early, true);
    return task_propose(task, COMMAND_OVERWRITTEN_PURGE, &command.base, task_done);
}

static enum errc resolve(struct task *task, bool is_restore) {
    const struct in *in = task->in;
    const struct in passed = {
        .id = in->id, .how = is_restore ? "restore" : "discard", .caller = group_caller(task)};

    if (passed.caller == NULL) {
        return ERR_NO_MEMORY;
    }
    return is_for_peer(task) ? group_call_once(task, in->region, &op_admin_resolve_group_conflict,
                                               &passed, group_relay_answer)
                             : resolve_here(task, is_restore, passed.caller);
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
    .admin.check = check_region,
    .admin.run = restore_conflict,
};

static enum errc discard_conflict(struct task *task) {
    return resolve(task, false);
}

const struct op op_admin_discard_group_conflict = {
    ADMIN_OP(WRITE, "DiscardGroupConflict", "POST /v1/groups/discard", FOR_ADMINISTRATORS),
    .summary = "Delete a conflict with its values for good",
    .in = &one_shape,
    .out = &part_shape,
    .effects = EFFECTS(ON_ANY("DeleteSecret", NULL)),
    .admin.check = check_region,
    .admin.run = discard_conflict,
};

static enum errc resolve_for_peer(struct task *task) {
    const struct in *in = task->in;
    const bool is_restore = strcmp(in->how, "restore") == 0;

    return is_restore || strcmp(in->how, "discard") == 0
               ? resolve_here(task, is_restore, in->caller)
               : err_set(task->err, ERR_MALFORMED, "\"how\" must be restore or discard.");
}

static enum errc check_peer(struct task *task) {
    struct in *in = task->in;

    return group_admit_peer(task, &in->principal, in->caller);
}

const struct op op_admin_resolve_group_conflict = {
    ADMIN_OP(WRITE, "ResolveGroupConflict", "POST /v1/groups/resolve", FOR_PEERS),
    .summary = "Restore or discard a conflict of this region for a trusted peer",
    .in = &resolve_shape,
    .out = &part_shape,
    .admin.check = check_peer,
    .admin.run = resolve_for_peer,
};
