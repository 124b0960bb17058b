/* Finds the secrets whose resource policy locks everybody out, and removes such policies. */
#include "api/access/lockout.h"
#include "api/admin/admin.h"
#include "model/json_text.h"
#include "model/secret_id.h"
#include "replication/compare_report.h"
#include "storage/view_names.h"

#include <stdio.h>
#include <string.h>

/* The maximum number of secrets scanned for one page. Each may need its policy compiled. */
enum { PAGE_SCAN = 500 };

#define LIST_IN(X)   IN_ACCOUNT(X) IN_AFTER(X)
#define REMOVE_IN(X) IN_ACCOUNT(X) IN_SECRET(X, F_REQ)
#define IN(X)        LIST_IN(X) IN_SECRET(X, F_REQ)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(list, LIST_IN)
OP_IN_SUBSET(remove, REMOVE_IN)

#define ROW(X)                                                                                     \
    OUT_MEMBER(X, STR, account)                                                                    \
    OUT_MEMBER(X, STR, name)                                                                       \
    OUT_MEMBER(X, STR, primary_region)                                                             \
    OUT_MEMBER(X, BOOL, denies_reads)                                                              \
    OUT_MEMBER(X, STR, why)
OP_PART(ROW)

#define PAGE_OUT(X) OUT_MEMBER(X, STR, next) OUT_LIST(X, secrets, part_shape)
#define REMOVAL_OUT(X)                                                                             \
    OUT_MEMBER(X, STR, account)                                                                    \
    OUT_MEMBER(X, STR, name) OUT_MEMBER(X, STR, suffix) OUT_MEMBER(X, STR, policy)
#define OUT(X) PAGE_OUT(X) REMOVAL_OUT(X)
DECLARE_SHAPE_STRUCT(out, OUT)
OP_OUT_SUBSET(page, PAGE_OUT)
OP_OUT_SUBSET(removal, REMOVAL_OUT)

struct listing {
    struct task *task;
    struct lockout_checker checker;
    unsigned scanned;
    enum errc code;
};

static bool list_secret(void *arg, const struct name_place *place, const Redoubt__Secret *secret) {
    struct listing *listing = arg;
    struct arena *arena = listing->task->arena;
    const struct in *in = listing->task->in;
    struct out *out = listing->task->out;
    struct lockout lockout = {.kind = LOCKOUT_NONE};

    if (admin_filter_matches(in->account, place->account)) {
        listing->code =
            lockout_check(&listing->checker, listing->task->view, place->account, secret, &lockout);
    }
    if (lockout.kind != LOCKOUT_NONE) {
        ((struct part *)out->secrets.items)[out->secrets.n++] = (struct part){
            .account = arena_strdup(arena, place->account),
            .name = arena_strdup(arena, place->name),
            .primary_region =
                secret->replica_of != NULL ? arena_strdup(arena, secret->replica_of->region) : NULL,
            .denies_reads = op_bool(lockout.kind == LOCKOUT_READS),
            .why = arena_strdup(arena, lockout.why)};
    }
    if (out->secrets.n < LIMIT_BATCH_ITEMS && ++listing->scanned < PAGE_SCAN) {
        return listing->code == OK;
    }
    out->next = arena_printf(arena, "%s/%s", place->account, place->name);
    return false;
}

static enum errc list_locked_secrets(struct task *task) {
    const struct service *service = task->service;
    const struct in *in = task->in;
    struct out *out = task->out;
    struct listing listing = {
        .task = task,
        .checker = {.region = service->region, .principals.credentials = service->credentials}};
    struct name_place after;

    if (!compare_place_of(in->after, &after)) {
        return admin_bad_cursor(task);
    }
    enum errc code = admin_list_new(task, &out->secrets, &part_shape, LIMIT_BATCH_ITEMS);
    if (code == OK) {
        view_spare_cache(task->view);
        code =
            view_each_name(task->view, in->after[0] != '\0' ? &after : NULL, list_secret, &listing);
    }
    lockout_checker_fini(&listing.checker);
    return code == OK ? listing.code : code;
}

const struct op op_admin_list_locked_secrets = {
    ADMIN_OP(READ, "ListLockedSecrets", "POST /v1/resource-policies/lockouts", FOR_ADMINISTRATORS),
    .summary = "List the secrets whose resource policy denies an action to everybody. A page can "
               "be empty and have a `next`",
    .in = &list_shape,
    .out = &page_shape,
    .admin.run = list_locked_secrets,
};

/* The audit record includes the removed policy, unless it is very long, so it can be put back. */
static enum errc record_removal(struct task *task) {
    const struct out *out = task->out;
    struct buf *result = &task->record.results;
    char arn[ARN_MAX];

    secret_arn(arn, sizeof(arn), task->service->region, out->account, out->name, out->suffix);
    buf_printf(result, "{\"arn\":\"%s\",\"hadPolicy\":%s", arn,
               out->policy != NULL ? "true" : "false");
    if (out->policy != NULL && strlen(out->policy) <= LIMIT_POLICY) {
        json_text_behind(result, ",\"resourcePolicy\":", out->policy, strlen(out->policy));
    }
    buf_append_str(result, "}\n");
    return OK;
}

static enum errc remove_resource_policy(struct task *task) {
    struct in *in = task->in;
    Redoubt__SecretRef ref = REDOUBT__SECRET_REF__INIT;
    Redoubt__PolicySet command = REDOUBT__POLICY_SET__INIT;
    Redoubt__Secret *secret = NULL;
    const enum errc code = admin_find_secret(task, in->secret, &in->account, &secret);

    if (code != OK) {
        return code;
    }
    *(struct out *)task->out = (struct out){.account = in->account,
                                            .name = secret->name,
                                            .suffix = secret->suffix,
                                            .policy = secret->policy};
    task->record.account = ref.account = op_lend(in->account);
    ref.name = secret->name;
    ref.suffix = secret->suffix;
    command.ref = &ref;
    command.has_now_ms = true;
    command.now_ms = task->context->now_ms;
    return secret->policy != NULL
               ? task_propose(task, COMMAND_POLICY_SET, &command.base, record_removal)
               : record_removal(task);
}

const struct op op_admin_remove_resource_policy = {
    ADMIN_OP(WRITE, "RemoveResourcePolicy", "POST /v1/resource-policies/remove", FOR_SOCKET),
    .summary = "Remove a secret's resource policy, even if the policy forbids that",
    .in = &remove_shape,
    .out = &removal_shape,
    .admin.needs_audit_sink = true,
    .admin.run = remove_resource_policy,
};
