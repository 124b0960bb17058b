/* AssumeRoleWithWebIdentity: issues temporary credentials of a role in exchange for a token of an
 * identity provider that the role's account trusts (api/access/web_identity.h). The request is not
 * signed: the token authenticates the caller. */
#include "api/access/condition_keys.h"
#include "api/access/web_identity.h"
#include "api/sts/sts_session.h"
#include "api/sts/web_session.h"
#include "base/shifted_world.h"
#include "model/policy_principal.h"

#define IN(X)                                                                                      \
    X(STR, role_arn, "RoleArn", F_REQ, 20, 2048, &sts_text_rule)                                   \
    X(STR, session_name, "RoleSessionName", F_REQ, 2, 64, &sts_name_rule)                          \
    X(SECRET, token, "WebIdentityToken", F_REQ, 4, LIMIT_WEB_TOKEN, NULL)                          \
    OP_OF(X, LIST, policy_arns, "PolicyArns", sts_policy_arn_shape)                                \
    X(STR, policy, "Policy", F_NONE, 1, 2048, &sts_policy_rule)                                    \
    X(INT, seconds, "DurationSeconds", F_NONE, 900, 43200, NULL)                                   \
    SHAPE_REFUSED(X, provider, "ProviderId") /* OAuth 2.0 providers only */                        \
    STS_TOKEN_SIZE(X)

#define OUT(X)                                                                                     \
    OP_OF(X, STRUCT, credentials, "Credentials", sts_credentials_shape)                            \
    OP_PLAIN(X, STR, subject, "SubjectFromWebIdentityToken")                                       \
    OP_OF(X, STRUCT, user, "AssumedRoleUser", sts_assumed_role_user_shape)                         \
    OP_PLAIN(X, INT, packed, "PackedPolicySize")                                                   \
    OP_PLAIN(X, STR, provider, "Provider")                                                         \
    OP_PLAIN(X, STR, audience, "Audience")                                                         \
    OP_PLAIN(X, STR, source_identity, "SourceIdentity")

OP_IN(IN)
OP_OUT(OUT)
OP_READS(in, out)

const struct op op_sts_assume_role_with_web_identity = {
    READS(sts, "AssumeRoleWithWebIdentity", in, out),
    .is_free = true, /* only the role's trust policy decides */
    .summary = "Temporary credentials of a role for a token of an identity provider",
    .gives_credentials = true,
    .is_unsigned = true,
    .resource = RESOURCE_ANY,
    .errors = ERRS(ERR_IAM_MALFORMED_POLICY, ERR_PACKED_POLICY, ERR_INVALID_IDENTITY_TOKEN,
                   ERR_EXPIRED_WEB_IDENTITY, ERR_REJECTED_CLAIM, ERR_IDP_COMMUNICATION),
};

/* A missing role gets this error too, so that callers cannot probe for roles. */
static enum errc refuse(struct op_context *context, const char *action) {
    return err_set(context->err, ERR_ACCESS_DENIED, "Not authorized to perform %s", action);
}

static void put(struct condition_keys *keys, const char *name, const char *const *values,
                size_t n) {
    if (n > 0) {
        keys->items[keys->n++] = (struct policy_key){.name = name, .values = values, .n = n};
    }
}

/* Returns the token's condition keys. The caller must check the arena for failure. */
static struct condition_keys keys_of(struct op_context *context,
                                     const struct web_identity *identity) {
    static const char *const answers[] = {"false", "true"};
    enum { OTHERS = 5 };
    const struct web_claims *claims = &identity->claims;
    const struct sts_tags *tags = &claims->tags;
    struct arena *arena = context->arena;
    const char **names = arena_alloc(arena, (tags->n + 1) * sizeof(*names));
    struct condition_keys keys = {
        .items =
            arena_alloc(arena, (tags->n + identity->conditions.n + OTHERS) * sizeof(*keys.items))};

    if (names == NULL || keys.items == NULL) {
        return keys;
    }
    put(&keys, "aws:FederatedProvider", &identity->provider, 1);
    put(&keys, "sts:RoleAuthorizedByIdp", &answers[claims->roles.present ? 1 : 0], 1);
    put(&keys, "sts:SourceIdentity", &claims->source_identity,
        claims->source_identity != NULL ? 1 : 0);
    put(&keys, "sts:TransitiveTagKeys", tags->transitive, tags->n_transitive);
    for (size_t i = 0; i < tags->n; i++) {
        names[i] = tags->items[i].key;
        put(&keys, arena_printf(arena, "aws:RequestTag/%s", names[i]), &tags->items[i].value, 1);
    }
    put(&keys, "aws:TagKeys", names, tags->n);
    for (size_t i = 0; i < identity->conditions.n; i++) {
        keys.items[keys.n++] = identity->conditions.keys[i];
    }
    return keys;
}

/* Session tags and a source identity each need their own action in the trust policy. */
static enum errc check_trust(struct op_context *context, const struct in *in,
                             const Redoubt__Role *role, const struct web_identity *identity) {
    const struct web_claims *claims = &identity->claims;
    const char *const actions[] = {
        context->op->iam_action, claims->tags.n > 0 ? "sts:TagSession" : NULL,
        claims->source_identity != NULL ? "sts:SetSourceIdentity" : NULL};
    const struct condition_keys told = keys_of(context, identity);

    if (context->arena->failed) {
        return op_no_memory(context);
    }
    if (role == NULL) {
        return refuse(context, actions[0]);
    }
    for (size_t i = 0; i < ARRAY_LEN(actions); i++) {
        struct access_question question = {.action = actions[i],
                                           .shape = context->op->in,
                                           .in = in,
                                           .more = told.items,
                                           .n_more = told.n};
        struct sts_asker asker = {
            .principal = {.kind = PRINCIPAL_FEDERATED, .text = identity->provider}};
        struct condition_keys keys;
        if (actions[i] == NULL) {
            continue;
        }
        question.target = (struct op_target){.arn = in->role_arn,
                                             .account = role->account,
                                             .tags = role->tags,
                                             .n_tags = role->n_tags};
        condition_keys_tell(context, &question, NULL, &keys);
        asker.keys = keys.items;
        asker.n_keys = keys.n;
        if (!sts_role_admits(context, role, &asker, question.action)) {
            return refuse(context, actions[i]);
        }
    }
    return OK;
}

/* Verifies the token, and checks that its roles claim, if any, lists the requested role. */
static enum errc identify(struct op_context *context, const struct in *in,
                          struct web_identity *ret) {
    struct policy_principal asked;
    enum errc code;

    if (!policy_principal_read(in->role_arn, &asked) || asked.kind != PRINCIPAL_ROLE) {
        return err_set(context->err, ERR_VALIDATION, "Request ARN is invalid");
    }
    /* The provider dates its tokens in real time. */
    const int64_t now_ms =
        world_is_shifted(context->world) ? world_real_ms(context->world) : context->now_ms;

    code = web_identity_check(context->web_providers, context->view, asked.account, in->token,
                              now_ms, context->arena, ret, context->err);
    if (code != OK) {
        context->awaits_arrival = code == ERR_IDP_COMMUNICATION;
        return code;
    }
    context->vouched = ret;
    return web_claims_admit(&ret->claims, in->role_arn)
               ? OK
               : err_set(context->err, ERR_INVALID_IDENTITY_TOKEN,
                         "The target role ARN is not present in the roles claim of the identity "
                         "token");
}

/* Finds the role and asks its trust policy. */
static enum errc admit(struct op_context *context, const struct in *in,
                       const struct web_identity *identity, const Redoubt__Role **ret,
                       Redoubt__Session *session) {
    enum errc code = sts_find_role(context, in->role_arn, ret, session);

    code = code == OK ? sts_tags_fill(context, &identity->claims.tags, session) : code;
    return code == OK ? check_trust(context, in, *ret, identity) : code;
}

static void name_session(const struct web_identity *identity, const char *name,
                         Redoubt__Session *session) {
    session->name = op_lend(name);
    session->provider = op_lend(identity->provider);
    session->web_subject = op_lend(identity->subject);
    session->web_audience = op_lend(identity->audience);
    session->web_methods = (char **)(uintptr_t)identity->conditions.methods;
    session->n_web_methods = identity->conditions.n_methods;
    session->source_identity = op_lend(identity->claims.source_identity);
}

enum errc web_session_prepare(const struct op_context *outer, const struct web_identity *identity,
                              const char *role_arn, const char *name, struct web_session *ret) {
    const struct in in = {.role_arn = role_arn, .session_name = name};
    struct op_context context = *outer;
    const Redoubt__Role *role = NULL;

    context.op = &op_sts_assume_role_with_web_identity;
    redoubt__session__init(&ret->session);
    if (!web_claims_admit(&identity->claims, role_arn)) {
        return refuse(&context, context.op->iam_action);
    }
    const enum errc code = admit(&context, &in, identity, &role, &ret->session);
    if (code != OK) {
        return code;
    }
    name_session(identity, name, &ret->session);
    return sts_role_seconds(&context, role,
                            (struct opt_int){.present = role->has_max_session_seconds,
                                             .value = role->max_session_seconds},
                            &ret->seconds);
}

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    Redoubt__Session session = REDOUBT__SESSION__INIT;
    const Redoubt__Role *role = NULL;
    struct web_identity *identity = arena_alloc(context->arena, sizeof(*identity));
    struct sts_issued *issued = NULL;
    int64_t seconds = 0;
    enum errc code;

    if (identity == NULL) {
        return op_no_memory(context);
    }
    context->target = in->role_arn;
    code = identify(context, in, identity);
    code = code == OK ? admit(context, in, identity, &role, &session) : code;
    code = code == OK ? sts_role_seconds(context, role, in->seconds, &seconds) : code;
    code = code == OK ? sts_narrow(context, role->account, in->policy, &in->policy_arns, &session)
                      : code;
    if (code != OK) {
        return code;
    }
    name_session(identity, in->session_name, &session);
    code = sts_issue(context, &session, seconds, &issued);
    if (code == OK) {
        *out = (struct out){.credentials = &issued->credentials,
                            .subject = identity->subject,
                            .user = sts_assumed(context, role, in->session_name),
                            .packed = issued->packed,
                            .provider = identity->provider,
                            .audience = identity->audience,
                            .source_identity = identity->claims.source_identity};
    }
    return code;
}
