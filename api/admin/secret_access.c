/* Lists the principals that may read a secret in this region: the root, roles and users of its
 * account, and the other principals that the secret's own policy admits. */
#include "api/access/access_policies.h"
#include "api/access/secret_audit_access.h"
#include "api/admin/admin.h"
#include "api/admin/reader_check.h"
#include "api/iam/iam_directory.h"
#include "api/secretsmanager/list_page.h"
#include "base/metrics.h"
#include "model/policy_evaluate.h"
#include "storage/directory.h"

#include <stdio.h>

/* A page ends only when it is full, so that its cursor never names somebody without access. */
enum { PAGE_PRINCIPALS = 1000 };

#define IN(X) IN_SECRET(X, F_REQ) IN_AFTER(X)
OP_IN(IN)

/* `policy` is the ARN of a managed policy, the name of an inline policy, or the secret's ARN. */
#define GRANT(X) OUT_MEMBER(X, STR, policy) OUT_MEMBER(X, STR, group)
DECLARE_SHAPE_STRUCT(grant, GRANT)
#define GRANT_FIELD(...) OP_FIELD(struct grant, __VA_ARGS__)
OP_SHAPE(grant, struct grant, GRANT_FIELD, GRANT)

/* `kind` is "root", "user", "role", or "named" for another principal of the secret's policy, whose
 * own policies are not known. `access` is "allowed", "conditional" or "lacks_key". */
#define PRINCIPAL(X)                                                                               \
    OUT_MEMBER(X, STR, arn)                                                                        \
    OUT_MEMBER(X, STR, kind)                                                                       \
    OUT_MEMBER(X, STR, access)                                                                     \
    OUT_LIST(X, grants, grant_shape)                                                               \
    OUT_MEMBER(X, STRS, conditions) OUT_MEMBER(X, BOOL, key_conditions)
OP_PART(PRINCIPAL)

#define OUT(X) OUT_LIST(X, principals, part_shape) OUT_MEMBER(X, STR, next)
OP_OUT(OUT)

static const enum directory_kind kinds[] = {DIRECTORY_ROLE, DIRECTORY_USER};

struct listing {
    struct task *task;
    struct op_target target;
    /* Thousands of principals would push the policies of real callers out of the node's cache. */
    struct policy_cache *policies; /* owned */
    size_t kind;                   /* an index into `kinds` */
    struct directory_name after;
    struct list_turns turns;
    uint64_t turn_until_us;
    bool is_paused;
    enum errc code;
};

static void listing_fini(void *arg) {
    struct listing *listing = arg;

    list_turns_end(&listing->turns);
    policy_cache_free(listing->policies);
}

static enum errc add_principal(struct task *task, const char *arn, const char *kind,
                               const struct reader_verdict *verdict) {
    static const char *const words[] = {[READER_ALLOWED] = "allowed",
                                        [READER_CONDITIONAL] = "conditional",
                                        [READER_LACKS_KEY] = "lacks_key"};
    struct shape_list *list = &((struct out *)task->out)->principals;
    struct grant *grants = arena_alloc(task->arena, (verdict->n_grants + 1) * sizeof(*grants));
    const char **keys = arena_alloc(task->arena, (verdict->n_conditions + 1) * sizeof(*keys));

    if (grants == NULL || keys == NULL) {
        return ERR_NO_MEMORY;
    }
    for (size_t i = 0; i < verdict->n_grants; i++) {
        const struct simulated_policy *from = verdict->grants[i];

        grants[i].policy = arena_strdup(task->arena, from->name);
        grants[i].group = from->group != NULL ? arena_strdup(task->arena, from->group) : NULL;
    }
    for (size_t i = 0; i < verdict->n_conditions; i++) {
        keys[i] = arena_strdup(task->arena, verdict->conditions[i]);
    }
    ((struct part *)list->items)[list->n++] =
        (struct part){.arn = arena_strdup(task->arena, arn),
                      .kind = kind,
                      .access = words[verdict->access],
                      .grants = {.present = true, .items = grants, .n = verdict->n_grants},
                      .conditions = {.present = true, .items = keys, .n = verdict->n_conditions},
                      .key_conditions = op_bool(verdict->key_is_conditional)};
    return op_done(task->context);
}

/* Checks `named` if it is not NULL, and else the account's own principal `arn`. Each check has an
 * arena of its own, so that memory does not grow with the number of principals. */
static enum errc check_principal(struct listing *listing, const char *arn, const char *kind,
                                 const struct policy_principal *named) {
    struct op_context context = *listing->task->context;
    struct reader_verdict verdict;
    struct arena scratch;

    arena_init(&scratch, LIMIT_ADMIN_ARENA);
    context.op = NULL;
    context.arena = &scratch;
    context.policies = listing->policies;
    context.account = listing->target.account;
    enum errc code = named != NULL ? reader_check_named(&context, &listing->target, named, &verdict)
                                   : reader_check_own(&context, &listing->target, arn, &verdict);
    if (code == OK && verdict.access != READER_REFUSED) {
        code = add_principal(listing->task, arn, kind, &verdict);
    }
    arena_fini(&scratch);
    return code;
}

/* --- the principals of the secret's own policy --- */

static bool is_listed(const struct listing *listing, const char *arn) {
    const struct shape_list *list = &((struct out *)listing->task->out)->principals;

    for (size_t i = 0; i < list->n; i++) {
        if (strcmp(((const struct part *)list->items)[i].arn, arn) == 0) {
            return true;
        }
    }
    return false;
}

/* The users and roles of the secret's account are checked with their policies, later on. */
static bool needs_check(const struct listing *listing, const struct policy_principal *principal) {
    const enum policy_principal_kind kind = principal->kind;

    if (kind == PRINCIPAL_ACCOUNT || kind == PRINCIPAL_USER || kind == PRINCIPAL_ROLE) {
        return strcmp(principal->account, listing->target.account) != 0;
    }
    return kind == PRINCIPAL_SESSION || kind == PRINCIPAL_FEDERATED_USER;
}

/* An Allow for everybody can have conditions on any property of a caller, so it is not evaluated.
 */
static enum errc add_everybody(struct listing *listing, const struct policy_statement *statement) {
    struct reader_verdict verdict = {.access = listing->target.secret->kms_key_id != NULL
                                                   ? READER_CONDITIONAL
                                                   : READER_LACKS_KEY,
                                     .key_is_conditional = true};

    for (size_t i = 0; i < statement->n_conditions && i < READER_CONDITIONS; i++) {
        verdict.conditions[verdict.n_conditions++] = statement->conditions[i].key;
    }
    return is_listed(listing, "*") ? OK : add_principal(listing->task, "*", "named", &verdict);
}

static enum errc add_named(struct listing *listing, const struct policy *policy) {
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < policy->n_statements; i++) {
        const struct policy_statement *statement = &policy->statements[i];

        if (statement->effect != POLICY_ALLOW ||
            !policy_statement_is_about(statement, "secretsmanager:GetSecretValue")) {
            continue;
        }
        for (size_t k = 0; code == OK && k < statement->n_principals; k++) {
            const struct policy_principal *principal = &statement->principals[k];

            if (statement->not_principal || principal->kind == PRINCIPAL_ANYBODY) {
                code = add_everybody(listing, statement);
            } else if (needs_check(listing, principal) && !is_listed(listing, principal->text)) {
                code = check_principal(listing, principal->text, "named", principal);
            }
        }
    }
    return code;
}

/* --- the users and roles of the secret's account --- */

static bool visit_entry(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    struct listing *listing = arg;
    struct task *task = listing->task;
    struct out *out = task->out;
    const bool is_role = entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ROLE;
    const char *kind = is_role ? "role" : "user";
    const char *arn = iam_arn(task->context, listing->target.account, kind,
                              is_role ? entry->role->path : entry->user->path,
                              is_role ? entry->role->name : entry->user->name);
    const size_t n_before = out->principals.n;

    listing->code = arn != NULL ? check_principal(listing, arn, kind, NULL) : ERR_NO_MEMORY;
    (void)snprintf(listing->after.text, sizeof(listing->after.text), "%s", name);
    if (out->principals.n > n_before && out->principals.n >= PAGE_PRINCIPALS) {
        out->next = arena_printf(task->arena, "%s/%s", kind, strrchr(arn, '/') + 1);
        return false;
    }
    listing->is_paused = metric_clock_us() >= listing->turn_until_us;
    return listing->code == OK && !listing->is_paused;
}

static enum errc load_secret(struct task *task, struct listing *listing) {
    const struct in *in = task->in;
    const enum errc code = secret_audit_target(task->context, in, &listing->target);

    if (code == OK && listing->target.secret == NULL) {
        return err_set(task->err, ERR_RESOURCE_NOT_FOUND, "%s has no secret %s.",
                       task->service->region, in->secret);
    }
    return code;
}

static enum errc list_turn(struct task *task) {
    struct listing *listing = task->work;
    const struct out *out = task->out;
    enum errc code = OK;

    listing->turn_until_us = metric_clock_us() + list_turns_us(&listing->turns);
    listing->is_paused = false;
    for (; code == OK && listing->kind < ARRAY_LEN(kinds); listing->kind++) {
        const struct directory_name after = listing->after;
        struct directory_name prefix;

        if (!directory_prefix(&prefix, kinds[listing->kind], listing->target.account)) {
            return ERR_INTERNAL_SERVICE;
        }
        code = view_each_directory_entry(task->view, prefix.text, after.text, visit_entry, listing);
        code = code == OK ? listing->code : code;
        if (code != OK || out->next != NULL) {
            return code;
        }
        if (listing->is_paused) {
            list_turns_share(&listing->turns);
            return task_pause(task, 0, list_turn);
        }
        listing->after.text[0] = '\0';
    }
    return code;
}

/* The cursor is "role/NAME" or "user/NAME", for the last principal of the previous page. */
static bool read_cursor(struct listing *listing, const char *cursor) {
    const size_t len = strlen("role/");
    const bool is_role = strncmp(cursor, "role/", len) == 0;

    listing->kind = is_role ? 0 : 1;
    return (is_role || strncmp(cursor, "user/", len) == 0) &&
           directory_name(&listing->after, kinds[listing->kind], listing->target.account,
                          cursor + len);
}

static enum errc audit_secret_access(struct task *task) {
    const struct in *in = task->in;
    struct out *out = task->out;
    struct listing *listing = task_work_new(task, sizeof(*listing), listing_fini);
    const struct policy *policy = NULL;
    size_t room = PAGE_PRINCIPALS + 2;
    struct secret_id id;

    if (listing == NULL) {
        return ERR_NO_MEMORY;
    }
    listing->task = task;
    listing->policies = policy_cache_new();
    enum errc code = secret_audit_parse(in->secret, &id, task->err);
    code = code == OK ? load_secret(task, listing) : code;
    if (code == OK && listing->target.policy != NULL) {
        code =
            access_policy_of_text(task->context, POLICY_OF_SECRET, listing->target.policy, &policy);
    }
    for (size_t i = 0; policy != NULL && i < policy->n_statements; i++) {
        room += policy->statements[i].n_principals;
    }
    code = code == OK ? admin_list_new(task, &out->principals, &part_shape, room) : code;
    if (code != OK) {
        return code;
    }
    if (in->after[0] != '\0') {
        return read_cursor(listing, in->after) ? list_turn(task) : admin_bad_cursor(task);
    }
    const char *root =
        arena_printf(task->arena, "arn:%s:iam::%s:root", op_partition(task->context), id.account);
    code = root != NULL ? check_principal(listing, root, "root", NULL) : ERR_NO_MEMORY;
    code = code == OK && policy != NULL ? add_named(listing, policy) : code;
    return code == OK ? list_turn(task) : code;
}

const struct op op_admin_audit_secret_access = {
    ADMIN_OP(READ, "AuditSecretAccess", "POST /v1/access/readers", FOR_ADMINISTRATORS),
    .summary = "List the principals that may read the secret with the ARN `secret`, and the "
               "policies that allow it ([audit.md](reference/audit.md#one-secret))",
    .in = &in_shape,
    .out = &out_shape,
    .admin.site = RUNS_HERE,
    .admin.run = audit_secret_access,
};
