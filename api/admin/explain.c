/* Explains whether a user or role may do something, and lists the statements that apply.
 *
 * The decision is the one that api/access/authorize.h would make now. There is no real request, so
 * the condition keys for its parameters, source address and time are missing. */
#include "api/access/access_policies.h"
#include "api/access/access_target.h"
#include "api/access/key_access.h"
#include "api/access/signed_key.h"
#include "api/access/simulation.h"
#include "api/admin/admin.h"
#include "api/secretsmanager/op_support.h"
#include "api/secretsmanager/secret_value.h"
#include "model/partition.h"
#include "model/policy_evaluate.h"
#include "state/commands/state.h"
#include "storage/groups/group_keys.h"

#include <string.h>
#include <strings.h>

enum { STATEMENTS = 64 };

#define IN(X)                                                                                      \
    IN_TEXT(X, principal, F_REQ, 511)                                                              \
    IN_TEXT(X, action, F_REQ, 127) IN_TEXT(X, resource, F_NONE, LIMIT_SECRET_ID)
OP_IN(IN)

/* `kind` is the kind of policy that holds the statement: "own", "group", "attached", "boundary" or
 * "resource". `number` is the statement's position in that policy, starting at 1. */
#define STATEMENT(X)                                                                               \
    OUT_MEMBER(X, STR, policy)                                                                     \
    OUT_MEMBER(X, STR, kind)                                                                       \
    OUT_MEMBER(X, STR, sid)                                                                        \
    OUT_MEMBER(X, INT, number) OUT_MEMBER(X, BOOL, denies) OUT_MEMBER(X, STR, group)
OP_PART(STATEMENT)

/* `lacks` tells why access is refused. It is "deny" for an explicit Deny, and "account" if the
 * caller's account does not administer the region. Otherwise it names the policy that has no Allow:
 * "identity", "boundary", "session", "resource", or "key" for the value's KMS key. */
#define OUT(X)                                                                                     \
    OUT_MEMBER(X, BOOL, allowed)                                                                   \
    OUT_MEMBER(X, STR, reason) OUT_MEMBER(X, STR, lacks) OUT_LIST(X, statements, part_shape)
OP_OUT(OUT)

static const char *kind_of(const struct simulated_policy *policy) {
    if (policy->source != ACCESS_BY_IDENTITY) {
        return policy->source == ACCESS_BY_BOUNDARY ? "boundary" : "resource";
    }
    if (policy->owner_kind != NULL && strcmp(policy->owner_kind, "group") == 0) {
        return "group";
    }
    return policy->owner_kind != NULL ? "own" : "attached";
}

static void list_statements(struct arena *arena, const struct simulated_policy *from,
                            const struct policy_request *request, struct shape_list *list) {
    const char *kind = kind_of(from);

    for (size_t i = 0; i < from->policy->n_statements && list->n < STATEMENTS; i++) {
        const struct policy_statement *statement = &from->policy->statements[i];
        const bool has_sid = statement->sid != NULL && statement->sid[0] != '\0';

        if (policy_statement_speaks(from->policy, statement, request)) {
            ((struct part *)list->items)[list->n++] = (struct part){
                .policy = arena_strdup(arena, from->name),
                .kind = kind,
                .sid = has_sid ? arena_strdup(arena, statement->sid) : NULL,
                .number = op_int((int64_t)i + 1),
                .denies = op_bool(statement->effect == POLICY_DENY),
                .group = strcmp(kind, "group") == 0 ? arena_strdup(arena, from->owner) : NULL};
        }
    }
}

static enum errc explain_refusal(struct task *task, const struct simulated *made) {
    static const char *const sources[] = {[ACCESS_BY_IDENTITY] = "identity",
                                          [ACCESS_BY_BOUNDARY] = "boundary",
                                          [ACCESS_BY_SESSION] = "session",
                                          [ACCESS_BY_RESOURCE] = "resource"};
    const struct access_decision *decision = &made->decision;
    struct out *out = task->out;
    struct buf reason;

    out->lacks = decision->answer == ACCESS_DENIED ? "deny" : sources[decision->source];
    buf_init(&reason, LIMIT_ADMIN_BODY);
    if (made->is_guest) {
        out->lacks = "account";
        buf_printf(&reason,
                   "because the account %s does not administer this region ([api] administrators)",
                   made->caller.account);
    } else {
        access_reason(decision, made->request.action, &reason);
    }
    if (made->rule != NULL) {
        buf_printf(&reason, ". %s", made->rule);
    }
    out->reason = task_keep_text(task, &reason);
    return out->reason != NULL ? OK : ERR_NO_MEMORY;
}

static enum errc check_write_key(struct op_context *context, const Redoubt__Secret *secret) {
    const struct vault_place place =
        op_place(context, secret->name, secret->suffix, KEY_CHECK_VERSION);
    AUTO(text_release) char *key_id = NULL;

    return vault_resolve_key_of(context->view, context->account, secret, &key_id, NULL) == OK
               ? key_access_to_seal(context, &place, key_id)
               : OK;
}

/* Some actions also need permissions on the secret's KMS keys. */
static enum errc check_key(struct op_context *context, const char *action,
                           const Redoubt__Secret *secret, struct out *out) {
    const Redoubt__Version *current = secret_value_current(secret);
    const char *reason =
        "because nothing allows the kms:Decrypt action on the KMS key of the value";
    enum errc code = OK;

    if (strcasecmp(action, "secretsmanager:GetSecretValue") == 0 && current != NULL) {
        const struct vault_place place =
            op_place(context, secret->name, secret->suffix, current->id);
        const Redoubt__RegionKey *guard = grouped_guard(secret->group, context->signed_region);
        bool is_decided = false;

        if (guard != NULL) { /* ReplicationStatus may no longer show this key */
            reason = arena_printf(context->arena,
                                  "because nothing allows the kms:Decrypt action on the KMS key "
                                  "%s, which guards the secret in %s",
                                  guard->id, context->signed_region);
        }
        code = signed_key_check(context, secret, &place, REDOUBT__KEY_PURPOSE__KEY_TO_OPEN,
                                &is_decided);
        code = code == OK && !is_decided ? key_access_to_version(context, secret, current) : code;
    } else if (strcasecmp(action, "secretsmanager:ReplicateSecretToRegions") == 0) {
        code = key_access_to_copy(context, secret, true);
        code = code == OK ? key_access_past_guard(context, secret) : code;
    } else if (strcasecmp(action, "secretsmanager:PutSecretValue") == 0) {
        code = check_write_key(context, secret);
        reason = "because nothing allows both kms:GenerateDataKey and kms:Decrypt on the KMS key "
                 "of the secret";
    }
    if (code != ERR_ACCESS_DENIED) {
        return code;
    }
    out->allowed.value = false;
    out->lacks = "key";
    out->reason = reason;
    return reason != NULL ? OK : ERR_NO_MEMORY;
}

static enum errc add_resource(struct simulation *simulation, const struct op_target *target) {
    struct simulated_policy policy = {
        .document = target->policy, .source = ACCESS_BY_RESOURCE, .name = target->arn};
    enum errc code;

    if (target->policy == NULL) {
        return OK;
    }
    code = access_policy_of_text(simulation->context, target->use, target->policy, &policy.policy);
    return code == OK ? simulation_add(simulation, &policy) : code;
}

/* If no resource is given, an administrative action is checked against this region's ARN. */
static enum errc find_target(struct op_context *context, const struct in *in,
                             struct op_target *ret) {
    static const char prefix[] = "redoubt:";

    /* CreateSecret is checked against the future ARN, whose suffix is still unknown. */
    if (in->resource[0] != '\0' && strpbrk(in->resource, ":*") == NULL &&
        strcasecmp(in->action, "secretsmanager:CreateSecret") == 0) {
        ret->arn = arena_printf(context->arena, "arn:%s:secretsmanager:%s:%s:secret:%s-??????",
                                partition_of_region(context->region), context->region,
                                context->account, in->resource);
        return op_done(context);
    }
    if (in->resource[0] != '\0') {
        return access_target_of_secret(context, in->resource, ret);
    }
    context->op =
        strncasecmp(in->action, prefix, strlen(prefix)) == 0
            ? op_find_signed(context->administration.ops, in->action + strlen(prefix), true)
            : NULL;
    return context->op != NULL ? admin_target(context, NULL, ret) : OK;
}

static enum errc explain_access(struct task *task) {
    const struct in *in = task->in;
    struct out *out = task->out;
    struct op_context context = *task->context;
    const Redoubt__DirectoryEntry *entry = NULL;
    struct access_question question = {.action = in->action};
    struct simulation simulation = {.context = &context};
    struct simulated made;
    struct caller caller;

    context.op = NULL;
    context.origin = NULL;
    enum errc code = simulation_caller(&context, in->principal, &caller, &entry);
    if (code != OK) {
        return code;
    }
    context.caller = &caller;
    context.account = caller.account;
    simulation.role_arn = caller.issuer_arn;
    code = find_target(&context, in, &question.target);
    code = code == OK && entry != NULL ? simulation_add_entry(&simulation, entry) : code;
    code = code == OK ? add_resource(&simulation, &question.target) : code;
    code = code == OK ? simulation_decide(&simulation, &question, &made) : code;
    code = code == OK ? admin_list_new(task, &out->statements, &part_shape, STATEMENTS) : code;
    if (code != OK) {
        return code;
    }
    for (size_t i = 0; i < simulation.n; i++) {
        list_statements(task->arena, &simulation.policies[i], &made.request, &out->statements);
    }
    out->allowed = op_bool(made.decision.answer == ACCESS_ALLOWED);
    if (!out->allowed.value) {
        return explain_refusal(task, &made);
    }
    if (question.target.secret == NULL) {
        return OK;
    }
    context.account = question.target.account != NULL ? question.target.account : caller.account;
    return check_key(&context, in->action, question.target.secret, out);
}

const struct op op_admin_explain_access = {
    ADMIN_OP(READ, "ExplainAccess", "POST /v1/access/explain", FOR_ADMINISTRATORS),
    .summary = "Decide whether a user or role may do something, and list the statements that apply",
    .in = &in_shape,
    .out = &out_shape,
    .admin.site = RUNS_HERE,
    .admin.run = explain_access,
};
