/* Lists, restores and discards secrets that `region return` or a forced replication overwrote. */
#include "api/admin/kept_secrets.h"
#include "api/service_event.h"
#include "base/node_id.h"
#include "base/shell.h"
#include "model/secret_id.h"
#include "state/commands/state.h"

#include <inttypes.h>
#include <string.h>

#define LIST_IN(X) IN_ACCOUNT(X) IN_SECRET(X, F_NONE) IN_AFTER(X)
#define ONE_IN(X)  IN_ID(X, id, F_REQ)
#define IN(X)      LIST_IN(X) ONE_IN(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(list, LIST_IN)
OP_IN_SUBSET(one, ONE_IN)

/* `missing` counts the overwritten values that are absent from the current secret of that name.
 * `primary_region` is set if the current secret is a replica. */
#define ROW(X)                                                                                     \
    OUT_MEMBER(X, STR, id)                                                                         \
    OUT_MEMBER(X, STR, account)                                                                    \
    OUT_MEMBER(X, STR, name)                                                                       \
    OUT_MEMBER(X, STR, suffix)                                                                     \
    OUT_MEMBER(X, STR, by_region)                                                                  \
    OUT_MEMBER(X, INT, overwritten_ms)                                                             \
    OUT_MEMBER(X, INT, expires_ms)                                                                 \
    OUT_MEMBER(X, INT, values)                                                                     \
    OUT_MEMBER(X, INT, missing)                                                                    \
    OUT_MEMBER(X, BOOL, name_is_taken)                                                             \
    OUT_MEMBER(X, STR, primary_region)
OP_PART(ROW)

#define OUT(X)                                                                                     \
    OUT_MEMBER(X, BOOL, is_keeping) OUT_MEMBER(X, STR, next) OUT_LIST(X, secrets, part_shape)
OP_OUT(OUT)

static enum errc fill_row(struct task *task, const Redoubt__Overwritten *entry, void *ret) {
    struct part *row = ret;
    const Redoubt__Secret *secret = entry->secret;
    AUTO(secret_release) Redoubt__Secret *present = NULL;
    const enum errc code = view_secret(task->view, entry->account, secret->name, &present);

    *row = (struct part){.id = arena_printf(task->arena, "%016" PRIx64, entry->id),
                         .account = arena_strdup(task->arena, entry->account),
                         .name = arena_strdup(task->arena, secret->name),
                         .suffix = arena_strdup(task->arena, secret->suffix),
                         .by_region = arena_strdup(task->arena, entry->by_region),
                         .overwritten_ms = op_int(entry->overwritten_ms),
                         .expires_ms = op_int(entry->expires_ms),
                         .values = kept_count_missing(entry, NULL),
                         .missing = kept_count_missing(entry, present),
                         .name_is_taken = op_bool(present != NULL)};
    if (present != NULL && present->replica_of != NULL) {
        row->primary_region = arena_strdup(task->arena, present->replica_of->region);
    }
    return code == OK ? op_done(task->context) : code;
}

/* --- The list --- */

static bool is_wanted(const struct task *task, const Redoubt__Overwritten *entry) {
    const struct in *in = task->in;

    return admin_filter_matches(in->account, entry->account) &&
           admin_filter_matches(in->secret, entry->secret->name);
}

static enum errc list_overwritten(struct task *task) {
    static const struct kept_list list = {false, &part_shape, is_wanted, fill_row};
    const struct in *in = task->in;
    struct out *out = task->out;
    unsigned level = 0;

    if (strchr(in->secret, ':') != NULL) {
        return err_set(task->err, ERR_MALFORMED,
                       "\"secret\" must be the name of a secret, not an ARN.");
    }
    const enum errc code = view_level(task->view, &level);
    out->is_keeping = op_bool(level >= LEVEL_OF_OVERWRITTEN);
    return code == OK ? kept_list_read(task, &list, in->after, &out->secrets, &out->next) : code;
}

const struct op op_admin_list_overwritten_secrets = {
    ADMIN_OP(READ, "ListOverwrittenSecrets", "POST /v1/overwritten/list", FOR_ADMINISTRATORS),
    .summary =
        "List the secrets that `region return` or a forced replication has overwritten in this "
        "region",
    .in = &list_shape,
    .out = &out_shape,
    .admin.run = list_overwritten,
};

/* --- Restoring and discarding --- */

/* The answer describes the entry as it was before the change. */
static enum errc load_row(struct task *task) {
    const struct in *in = task->in;
    struct part *row = task->out;
    AUTO(overwritten_release) Redoubt__Overwritten *entry = NULL;
    enum errc code = task_require_level(task, LEVEL_OF_OVERWRITTEN, "Keeping overwritten secrets");

    code = code == OK ? view_overwritten(task->view, admin_id(in->id), &entry) : code;
    if (code == OK && entry == NULL) {
        return err_set(task->err, ERR_RESOURCE_NOT_FOUND,
                       "No overwritten secret has the id %s. To see the ids: redoubt overwritten "
                       "list",
                       in->id);
    }
    code = code == OK ? fill_row(task, entry, row) : code;
    task->record.account = row->account;
    return code;
}

static enum errc record_change(struct task *task) {
    const struct part *row = task->out;
    char arn[ARN_MAX];

    secret_arn(arn, sizeof(arn), task->service->region, row->account, row->name, row->suffix);
    buf_printf(&task->record.results, "{\"arn\":\"%s\"}\n", arn);
    service_event_rotations(&task->record.events, task->service, task->result);
    return OK;
}

static enum errc restore_overwritten(struct task *task) {
    const struct in *in = task->in;
    Redoubt__OverwrittenRestore command = REDOUBT__OVERWRITTEN_RESTORE__INIT;
    Redoubt__Quotas quotas;
    const enum errc code = load_row(task);

    command_quotas(task->context->quotas, &quotas);
    command.has_id = command.has_now_ms = true;
    command.id = admin_id(in->id);
    command.now_ms = task->context->now_ms;
    command.quotas = &quotas;
    return code == OK
               ? task_propose(task, COMMAND_OVERWRITTEN_RESTORE, &command.base, record_change)
               : code;
}

const struct op op_admin_restore_overwritten_secret = {
    ADMIN_OP(WRITE, "RestoreOverwrittenSecret", "POST /v1/overwritten/restore", FOR_SOCKET),
    .summary = "Restore an overwritten secret, and keep a copy of the secret that it replaces",
    .in = &one_shape,
    .out = &part_shape,
    .admin.run = restore_overwritten,
};

static enum errc discard_overwritten(struct task *task) {
    const struct in *in = task->in;
    Redoubt__OverwrittenPurge command = REDOUBT__OVERWRITTEN_PURGE__INIT;
    const enum errc code =
        admin_id(in->id) > OVERWRITTEN_CONFLICTS
            ? err_set(task->err, ERR_INVALID_REQUEST,
                      "%s is the id of a failover group's conflict. To discard it: redoubt "
                      "failover-group conflicts --discard %s",
                      in->id, SHELL(in->id))
            : load_row(task);

    command.has_id = command.has_now_ms = command.has_is_early = command.is_early = true;
    command.id = admin_id(in->id);
    command.now_ms = task->context->now_ms;
    return code == OK ? task_propose(task, COMMAND_OVERWRITTEN_PURGE, &command.base, record_change)
                      : code;
}

const struct op op_admin_discard_overwritten_secret = {
    ADMIN_OP(WRITE, "DiscardOverwrittenSecret", "POST /v1/overwritten/discard", FOR_SOCKET),
    .summary = "Delete an overwritten secret before it expires",
    .in = &one_shape,
    .out = &part_shape,
    .admin.run = discard_overwritten,
};
