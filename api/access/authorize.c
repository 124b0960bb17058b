#include "api/access/authorize.h"

#include "api/access/access_policies.h"
#include "api/access/access_target.h"
#include "api/access/admin_access.h"
#include "api/access/anywhere_access.h"
#include "api/access/assumed_origin.h"
#include "api/access/condition_keys.h"
#include "api/access/group_access.h"
#include "api/access/kms_key.h"
#include "api/access/policy_relax.h"
#include "api/access/secret_audit_access.h"
#include "model/access.h"
#include "model/function_arn.h"
#include "model/policy_principal.h"

#include <string.h>
#include <strings.h>

enum { REASON = 256 };

struct ruling {
    struct access_decision decision;
    const char *action; /* that the decision is about; an operation may need more than its own */
    const char *rule;   /* explains why that other action matters; NULL: it is the own action */
};

static const char *account_of(const struct op_context *context, const struct op_target *target) {
    return target->account != NULL ? target->account : context->caller->account;
}

static bool is_foreign(const struct op_context *context, const struct op_target *target) {
    return strcmp(account_of(context, target), context->caller->account) != 0;
}

bool authorize_principal(const struct caller *caller, struct policy_principal *ret) {
    if (!policy_principal_read(caller->arn, ret)) {
        return false;
    }
    ret->issuer = ret->kind == PRINCIPAL_FEDERATED_USER ? caller->issuer_arn : NULL;
    ret->user_id = caller->user_id;
    ret->issuer_id = caller->issuer_id;
    ret->has_boundary = caller->has_boundary;
    return true;
}

/* --- the decision --- */

static enum errc session_policies(struct op_context *context, struct access_policies *policies) {
    const struct caller *caller = context->caller;
    const struct policy **session =
        arena_alloc(context->arena, (caller->n_session_policies + 1) * sizeof(*session));

    if (session == NULL) {
        return op_no_memory(context);
    }
    policies->session = session;
    policies->n_session = caller->n_session_policies;
    for (size_t i = 0; i < caller->n_session_policies; i++) {
        enum errc rc = access_policy_of_text(context, POLICY_OF_IDENTITY,
                                             caller->session_policies[i], &session[i]);
        if (rc != OK) {
            return rc;
        }
    }
    return OK;
}

static enum errc gather(struct op_context *context, const struct op_target *target,
                        const struct policy_bundle **ret_own, struct access_policies *ret) {
    enum errc rc = access_policies_of_caller(context, ret_own);

    *ret = (struct access_policies){.n_identity = 0};
    if (rc == OK) {
        ret->identity = (const struct policy *const *)(*ret_own)->items;
        ret->n_identity = (*ret_own)->n;
        ret->boundary = (*ret_own)->boundary;
        rc = session_policies(context, ret);
    }
    if (rc == OK && target->policy != NULL) {
        rc = access_policy_of_text(context, target->use, target->policy, &ret->resource);
    }
    return rc;
}

/* --- aliases of a KMS key: to find them all of its account's are read, so only for who asks --- */

#define RESOURCE_ALIASES "kms:ResourceAliases"

static bool has_condition_on_aliases(const struct policy *policy) {
    for (size_t i = 0; policy != NULL && i < policy->n_statements; i++) {
        const struct policy_statement *statement = &policy->statements[i];
        for (size_t k = 0; k < statement->n_conditions; k++) {
            if (strcasecmp(statement->conditions[k].key, RESOURCE_ALIASES) == 0) {
                return true;
            }
        }
    }
    return false;
}

static bool ask_for_aliases(const struct access_policies *policies) {
    bool do_ask = has_condition_on_aliases(policies->boundary) ||
                  has_condition_on_aliases(policies->resource);

    for (size_t i = 0; i < policies->n_identity; i++) {
        do_ask = do_ask || has_condition_on_aliases(policies->identity[i]);
    }
    for (size_t i = 0; i < policies->n_session; i++) {
        do_ask = do_ask || has_condition_on_aliases(policies->session[i]);
    }
    return do_ask;
}

struct aliases {
    struct arena *arena;
    const char *key_id;
    const char **items; /* NULL: they are being counted */
    size_t n;
};

static bool take_alias(void *arg, const char *alias, const char *key_id) {
    struct aliases *aliases = arg;

    if (strcmp(key_id, aliases->key_id) == 0) {
        if (aliases->items != NULL) {
            aliases->items[aliases->n] = arena_strdup(aliases->arena, alias);
        }
        aliases->n++;
    }
    return true;
}

/* The question with that key besides, where the KMS key has aliases. */
static enum errc add_aliases(struct op_context *context, struct access_question *question) {
    const struct op_target *target = &question->target;
    const char *at = target->arn != NULL ? strstr(target->arn, ":key/") : NULL;
    struct aliases aliases = {.arena = context->arena, .key_id = at != NULL ? at + 5 : ""};
    struct policy_key *more =
        arena_alloc(context->arena, (question->n_more + 1) * sizeof(struct policy_key));
    const char *region =
        target->key != NULL && target->key->group != NULL ? kms_client_region(context) : NULL;
    enum errc rc = view_each_alias_in(context->view, account_of(context, target), region, "",
                                      take_alias, &aliases);

    if (rc != OK || aliases.n == 0) {
        return rc != OK ? err_default(context->err, rc) : OK;
    }
    aliases.items = arena_alloc(context->arena, aliases.n * sizeof(*aliases.items));
    if (more == NULL || aliases.items == NULL) {
        return op_no_memory(context);
    }
    aliases.n = 0;
    rc = view_each_alias_in(context->view, account_of(context, target), region, "", take_alias,
                            &aliases);
    if (rc != OK || context->arena->failed) {
        return err_default(context->err, rc != OK ? rc : ERR_NO_MEMORY);
    }
    for (size_t i = 0; i < question->n_more; i++) {
        more[i] = question->more[i];
    }
    more[question->n_more] =
        (struct policy_key){.name = RESOURCE_ALIASES, .values = aliases.items, .n = aliases.n};
    question->more = more;
    question->n_more++;
    return OK;
}

static enum errc decide(struct op_context *context, const struct access_question *question,
                        struct ruling *ret) {
    const struct op_target *target = &question->target;
    struct access_question whole = *question;
    const struct policy_bundle *own;
    struct access_policies policies;
    struct policy_principal caller;
    struct condition_keys keys;
    struct policy_request request = {.action = question->action,
                                     .resource = target->arn,
                                     .caller = &caller,
                                     .scratch = context->arena};
    enum errc rc;

    *ret = (struct ruling){.decision = {.answer = ACCESS_ALLOWED}, .action = question->action};
    if (context->caller->kind == CALLER_ROOT && target->policy == NULL &&
        !is_foreign(context, target)) {
        return OK; /* nobody else has a say */
    }
    if (!authorize_principal(context->caller, &caller)) {
        return err_set(context->err, ERR_INTERNAL_SERVICE, "no principal of a policy: %s",
                       context->caller->arn);
    }
    rc = gather(context, target, &own, &policies);
    if (rc != OK) {
        return rc;
    }
    if (target->use == POLICY_OF_KEY && !target->is_elsewhere && ask_for_aliases(&policies)) {
        rc = add_aliases(context, &whole);
        if (rc != OK) {
            return rc;
        }
    }
    condition_keys_tell(context, &whole, own->arn, &keys);
    request.keys = keys.items;
    request.n_keys = keys.n;
    request.assumption = origin_assumption(context->origin);
    struct access_policies relaxed = policies;

    if (question->scope != ACCESS_EXACT) {
        policy_relax(context->arena, question, is_foreign(context, target), &relaxed);
    }
    ret->decision = access_decide(&relaxed, &request, account_of(context, target));
    rc = group_access_narrow(context, target, &relaxed, &request, &ret->decision);
    if (rc != OK) {
        return rc;
    }
    if (question->op == NULL) {
        ret->rule = anywhere_access_narrow(&policies, &request, &ret->decision);
    } else if (secret_audit_is_action(question->action)) {
        const struct secret_audit_question asked = {context, own->arn, &request, &policies,
                                                    &relaxed};

        ret->rule = secret_audit_decide(&asked, &ret->decision);
    } else {
        ret->rule = admin_access_narrow(question, &policies, &request, &ret->decision);
    }
    ret->action = request.action;
    return ret->decision.answer == ACCESS_NO_MEMORY ? op_no_memory(context) : OK;
}

/* The same question about a thing that is not there: its answer tells nothing of one that is, nor
 * of what members of the request name beside it. */
static struct access_question as_of_nothing(const struct access_question *question) {
    const struct op_target *target = &question->target;
    struct access_question other = *question;

    other.target = (struct op_target){.arn = target->shown != NULL ? target->shown : target->arn,
                                      .account = target->account};
    other.shape = NULL;
    other.in = NULL;
    other.op = NULL; /* secret_audit_decide() could allow what the first decision has refused */
    return other;
}

enum errc authorize_would_allow(struct op_context *context, const struct access_question *question,
                                bool *ret) {
    struct ruling ruling;
    enum errc rc = decide(context, question, &ruling);

    *ret = rc == OK && ruling.decision.answer == ACCESS_ALLOWED;
    return rc;
}

/* --- the question as it is asked --- */

static enum errc refuse(struct op_context *context, const struct access_question *question,
                        const struct ruling *ruling) {
    const struct access_decision *decision = &ruling->decision;
    const struct op_target *target = &question->target;
    const char *shown = target->shown != NULL ? target->shown : target->arn;
    struct buf reason;

    if (is_foreign(context, target) && decision->source == ACCESS_BY_RESOURCE &&
        strncmp(question->action, "kms:", 4) == 0) {
        return err_set(context->err, ERR_ACCESS_DENIED, KMS_NOT_ALLOWED_THERE, context->caller->arn,
                       question->action);
    }
    buf_init(&reason, REASON);
    access_reason(decision, ruling->action, &reason);
    if (ruling->rule != NULL) {
        buf_printf(&reason, ". %s", ruling->rule);
    }
    buf_append_u8(&reason, '\0');
    (void)err_set(context->err, ERR_ACCESS_DENIED,
                  "User: %s is not authorized to perform: %s%s%s %s", context->caller->arn,
                  question->action, shown != NULL ? " on resource: " : "",
                  shown != NULL ? shown : "", reason.failed ? "" : (const char *)reason.data);
    buf_fini(&reason);
    return ERR_ACCESS_DENIED;
}

enum errc authorize(struct op_context *context, const struct access_question *question) {
    struct access_question asked = *question;
    struct ruling ruling;
    enum errc rc = decide(context, question, &ruling);

    CHECK(question->scope == ACCESS_EXACT);
    if (rc == OK && ruling.decision.answer != ACCESS_ALLOWED &&
        is_foreign(context, &question->target)) {
        asked = as_of_nothing(question);
        rc = decide(context, &asked, &ruling);
        CHECK(rc != OK || ruling.decision.answer != ACCESS_ALLOWED); /* no policy lets them in */
    }
    if (rc != OK) {
        return rc;
    }
    return ruling.decision.answer == ACCESS_ALLOWED ? OK : refuse(context, &asked, &ruling);
}

enum errc authorize_unless_denied(struct op_context *context,
                                  const struct access_question *question) {
    struct ruling ruling;
    enum errc rc = decide(context, question, &ruling);

    return rc == OK && ruling.decision.answer == ACCESS_DENIED ? refuse(context, question, &ruling)
                                                               : rc;
}

/* A function may be named without its region and account; policies speak of ARNs. */
static const char *resource_named(const struct op_context *context, const struct op_target *target,
                                  const char *text, char room[FUNCTION_ARN_ROOM]) {
    return function_arn_complete(text, context->signed_region, account_of(context, target), room)
               ? room
               : text;
}

typedef enum errc authorize_fn(struct op_context *context, const struct access_question *question);

static enum errc authorize_besides(struct op_context *context, const struct op *op,
                                   const struct access_question *question, authorize_fn *check) {
    for (const struct op_besides *besides = op->iam_besides;
         besides != NULL && besides->action != NULL; besides++) {
        struct access_question other = *question;
        const char *text = NULL;
        char arn[FUNCTION_ARN_ROOM];
        enum errc rc;

        if (!condition_member_is_sent(question, besides->member, &text)) {
            continue;
        }
        other.action = besides->action;
        if (besides->is_resource) {
            other.target =
                (struct op_target){.arn = resource_named(context, &question->target, text, arn)};
        }
        rc = check(context, &other);
        if (rc != OK) {
            return rc;
        }
    }
    return OK;
}

enum errc authorize_credentials(struct op_context *context, const struct op *op) {
    /* A trust anchor would turn a stolen session into permanent access. */
    if (op->service == AWS_ROLESANYWHERE && op->class == OP_WRITE &&
        context->caller->is_restricted) {
        return err_set(context->err, ERR_ACCESS_DENIED,
                       "Credentials from GetSessionToken or GetFederationToken cannot perform %s. "
                       "Use an access key or a role.",
                       op->iam_action);
    }
    return OK;
}

enum errc authorize_operation(struct op_context *context, const struct op *op, const void *in) {
    struct access_question question = {.action = op->iam_action,
                                       .shape = op->in,
                                       .in = in,
                                       .op = op->service == AWS_REDOUBT ? op : NULL};
    enum errc rc;

    if (op->is_free) {
        return OK;
    }
    rc = authorize_credentials(context, op);
    if (rc != OK) {
        return rc;
    }
    rc = access_target_find(context, op, in, &question.target);
    context->target = question.target.arn;
    context->secret = question.target.secret;
    if (rc == OK) {
        rc = authorize(context, &question);
    }
    if (op->resource == RESOURCE_SECRET) {
        if (question.target.secret == NULL && question.target.shown != NULL) {
            context->target = question.target.shown; /* audit events show the name as it was sent */
        }
        rc = group_access_check(context, shape_text(op->in, in, F_SECRET_ID), &question.target, rc);
    }
    if (rc == OK) {
        rc = authorize_besides(context, op, &question, authorize);
    }
    if (rc == OK && op->iam_also != NULL) {
        question.action = op->iam_also;
        rc = authorize(context, &question);
    }
    if (rc == OK) {
        context->account = account_of(context, &question.target);
    }
    return rc;
}

enum errc authorize_as_primary(struct op_context *context, const struct op *op, const void *in,
                               const char *secret_name) {
    struct access_question question = {.action = op->iam_action,
                                       .shape = op->in,
                                       .in = context->local_in != NULL ? context->local_in : in};
    struct op_context here = *context;
    bool is_fixed = false;
    enum errc rc = group_access_is_fixed(context, context->account, secret_name, &is_fixed);

    if (rc != OK || (is_fixed && context->local_in == NULL)) {
        return rc;
    }
    rc = access_target_find(context, op, in, &question.target);
    here.key_region = context->signed_region;
    here.signed_region = here.region;
    rc = rc == OK ? authorize_unless_denied(&here, &question) : rc;
    return rc == OK ? authorize_besides(&here, op, &question, authorize_unless_denied) : rc;
}

enum errc authorize_secret(struct op_context *context, const char *action, const char *secret_id,
                           const char *selector) {
    struct policy_key key = {.values = &selector, .n = 1};
    struct access_question question = {
        .action = action, .more = &key, .n_more = selector != NULL ? 1 : 0};
    enum errc rc = access_target_of_secret(context, secret_id, &question.target);

    key.name = access_target_has_version(question.target.secret, selector)
                   ? "secretsmanager:VersionId"
                   : "secretsmanager:VersionStage";
    context->secret = question.target.secret;
    if (rc == OK) {
        rc =
            group_access_check(context, secret_id, &question.target, authorize(context, &question));
    }
    if (rc == OK) {
        context->account = account_of(context, &question.target);
    }
    return rc;
}
