#include "api/admin/explain_endpoint.h"

#include "api/access/access_policies.h"
#include "api/access/access_target.h"
#include "api/access/key_access.h"
#include "api/access/simulation.h"
#include "api/admin/admin_operation.h"
#include "api/secretsmanager/op_support.h"
#include "api/secretsmanager/secret_value.h"
#include "model/policy_evaluate.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define READ_VALUE "secretsmanager:GetSecretValue"

enum { STATEMENTS = 64, NAME = 256, REASON = 512 };

/* A statement that is about the request. */
struct said {
    char policy[NAME]; /* its name, or ARN */
    char kind[16];     /* "own", "group", "attached", "boundary", "resource" */
    char group[NAME];  /* whose own policy it is, with the kind "group" */
    char sid[NAME];
    uint64_t number; /* in the policy, from 1 */
    bool denies;
};
struct explanation {
    bool is_allowed;
    char reason[REASON]; /* of a refusal */
    /* What refuses: "deny", or what lacks an Allow: "identity", "boundary", "resource", "key" (of
     * KMS, under which the value is), "account" (it does not administer the region). */
    char lacks[16];
    struct said said[STATEMENTS];
    size_t n;
};

#define SELF struct said
static const struct json_member said_members[] = {
    {"policy", MEMBER_TEXT, NEEDED(policy)}, {"kind", MEMBER_TEXT, NEEDED(kind)},
    {"sid", MEMBER_TEXT, AT(sid)},           {"number", MEMBER_COUNT, NEEDED(number)},
    {"denies", MEMBER_BOOL, NEEDED(denies)}, {"group", MEMBER_TEXT, AT(group)},
};
static const struct json_struct said_json = JSON_STRUCT(said_members);
#undef SELF
#define SELF struct explanation
static const struct json_member explanation_members[] = {
    {"allowed", MEMBER_BOOL, NEEDED(is_allowed)},
    {"reason", MEMBER_TEXT, AT(reason)},
    {"lacks", MEMBER_TEXT, AT(lacks)},
    {"statements", MEMBER_LIST, NEEDED(said), COUNT(n), .of = &said_json},
};
const struct json_struct explanation_json = JSON_STRUCT(explanation_members);
#undef SELF

/* --- what policies say --- */

static const char *kind_of(const struct simulated_policy *policy) {
    if (policy->source != ACCESS_BY_IDENTITY) {
        return policy->source == ACCESS_BY_BOUNDARY ? "boundary" : "resource";
    }
    if (policy->owner_kind != NULL && strcmp(policy->owner_kind, "group") == 0) {
        return "group";
    }
    return policy->owner_kind != NULL ? "own" : "attached";
}

static void tell(const struct simulated_policy *from, const struct policy_request *request,
                 struct explanation *out) {
    for (size_t i = 0; i < from->policy->n_statements && out->n < STATEMENTS; i++) {
        const struct policy_statement *statement = &from->policy->statements[i];
        struct said *said = &out->said[out->n];
        if (!policy_statement_speaks(from->policy, statement, request)) {
            continue;
        }
        *said = (struct said){.number = i + 1, .denies = statement->effect == POLICY_DENY};
        (void)snprintf(said->policy, sizeof(said->policy), "%s", from->name);
        (void)snprintf(said->kind, sizeof(said->kind), "%s", kind_of(from));
        (void)snprintf(said->group, sizeof(said->group), "%s",
                       strcmp(said->kind, "group") == 0 ? from->owner : "");
        (void)snprintf(said->sid, sizeof(said->sid), "%s",
                       statement->sid != NULL ? statement->sid : "");
        out->n++;
    }
}

static void tell_reason(const struct simulated *made, struct explanation *out) {
    static const char *const sources[] = {[ACCESS_BY_IDENTITY] = "identity",
                                          [ACCESS_BY_BOUNDARY] = "boundary",
                                          [ACCESS_BY_SESSION] = "session",
                                          [ACCESS_BY_RESOURCE] = "resource"};
    const struct access_decision *decision = &made->decision;
    struct buf reason;

    (void)snprintf(out->lacks, sizeof(out->lacks), "%s",
                   decision->answer == ACCESS_DENIED ? "deny" : sources[decision->source]);

    buf_init(&reason, REASON - 1);
    if (made->is_guest) {
        (void)snprintf(out->lacks, sizeof(out->lacks), "account");
        buf_printf(&reason,
                   "because the account %s does not administer this region ([api] administrators)",
                   made->caller.account);
    } else {
        access_reason(&made->decision, made->request.action, &reason);
    }
    if (made->rule != NULL) {
        buf_printf(&reason, ". %s", made->rule);
    }
    (void)snprintf(out->reason, sizeof(out->reason), "%.*s", (int)reason.len,
                   reason.len > 0 ? (const char *)reason.data : "");
    buf_fini(&reason);
}

/* --- the key of a value --- */

/* Who may read a secret may also have to be allowed the KMS key that its value is under. */
static enum errc check_key(struct op_context *context, const struct op_target *target,
                           struct explanation *out) {
    const Redoubt__Version *version = secret_value_current(target->secret);
    Redoubt__Sealed *sealed = NULL;
    Redoubt__Sealed allowed;
    struct vault_place place;
    enum errc code;

    if (version == NULL) {
        return OK; /* there is no value to read yet */
    }
    place = op_place(context, target->secret->name, target->secret->suffix, version->id);
    code = view_value(context->view, context->account, target->secret->name, version->id, &sealed);
    if (code == OK && sealed != NULL) {
        code = key_access_to_open(context, &place, sealed, &allowed);
    }
    redoubt__sealed__free_unpacked(sealed, NULL);
    if (code != ERR_ACCESS_DENIED) {
        return code == OK ? OK : err_default(context->err, code);
    }
    out->is_allowed = false;
    (void)snprintf(out->lacks, sizeof(out->lacks), "key");
    (void)snprintf(out->reason, sizeof(out->reason),
                   "because nothing allows the kms:Decrypt action on the KMS key of the value");
    return OK;
}

/* --- the answer --- */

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

/* Without a resource, an administrative operation is about the region that answers, as it is in a
 * real request that names none. */
static enum errc find_target(struct op_context *context, const struct admin_ask *ask,
                             struct op_target *ret) {
    const struct op *op = context->administration.of_action != NULL
                              ? context->administration.of_action(ask->action)
                              : NULL;

    if (ask->resource[0] != '\0') {
        return access_target_of_secret(context, ask->resource, ret);
    }
    return op != NULL ? op->target(context, &(struct admin_in){.id = NULL}, ret) : OK;
}

static enum errc explain(struct op_context *context, const struct admin_ask *ask,
                         struct explanation *out) {
    const Redoubt__DirectoryEntry *entry = NULL;
    struct access_question question = {.action = ask->action};
    struct simulation simulation = {.context = context};
    struct simulated made;
    struct caller caller;
    enum errc code = simulation_caller(context, ask->principal, &caller, &entry);

    if (code != OK) {
        return code;
    }
    context->caller = &caller;
    context->account = caller.account;
    simulation.role_arn = caller.issuer_arn;
    code = find_target(context, ask, &question.target);
    if (code == OK && entry != NULL) {
        code = simulation_add_entry(&simulation, entry);
    }
    if (code == OK) {
        code = add_resource(&simulation, &question.target);
    }
    if (code == OK) {
        code = simulation_decide(&simulation, &question, &made);
    }
    if (code != OK) {
        return code;
    }
    for (size_t i = 0; i < simulation.n; i++) {
        tell(&simulation.policies[i], &made.request, out);
    }
    out->is_allowed = made.decision.answer == ACCESS_ALLOWED;
    if (!out->is_allowed) {
        tell_reason(&made, out);
        return OK;
    }
    if (question.target.secret == NULL || strcmp(ask->action, READ_VALUE) != 0) {
        return OK;
    }
    context->account = question.target.account != NULL ? question.target.account : caller.account;
    return check_key(context, &question.target, out);
}

static void answer(struct admin_request *admin) {
    struct view *view = view_new(admin->service->engine);
    struct explanation *out = calloc(1, sizeof(*out));
    struct arena arena;
    struct err err;
    enum errc code = ERR_NO_MEMORY;

    arena_init(&arena, LIMIT_REQUEST_ARENA);
    if (view != NULL && out != NULL) {
        struct op_context context = admin_context(admin, view, &arena, &err);
        context.administration = administration_of(admin->service);
        code = explain(&context, &admin->ask, out);
    } else {
        (void)err_default(&err, code);
    }
    if (code == OK) {
        admin_reply_json(admin, &explanation_json, out);
    } else {
        admin_fail(admin, code, "%s", err.message);
    }
    arena_fini(&arena);
    view_free(view);
    free(out);
}

void explain_read(struct admin_request *admin) {
    admin_read(admin, answer);
}
