/* AssumeRole: temporary credentials of a role, for whom its trust policy lets in.
 *
 * Nothing is written: the credentials' token holds the session (api/access/session.h), so any
 * region gives them out, also while the directory's home is away. */
#include "api/access/access_policies.h"
#include "api/access/authorize.h"
#include "api/access/condition_keys.h"
#include "api/access/lineage.h"
#include "api/access/session_tags.h"
#include "api/sts/sts_session.h"
#include "model/partition.h"

#include <string.h>

#define IN(X)                                                                                      \
    X(STR, role_arn, "RoleArn", F_REQ, 20, 2048, &sts_text_rule)                                   \
    X(STR, session_name, "RoleSessionName", F_REQ, 2, 64, &sts_name_rule)                          \
    OP_OF(X, LIST, policy_arns, "PolicyArns", sts_policy_arn_shape)                                \
    X(STR, policy, "Policy", F_NONE, 1, SHAPE_NO_MAX, &sts_policy_rule)                            \
    X(INT, seconds, "DurationSeconds", F_NONE, 900, 43200, NULL)                                   \
    X(LIST, tags, "Tags", F_NONE, 0, 50, &sts_tag_shape)                                           \
    X(STRS, transitive, "TransitiveTagKeys", F_NONE, 0, 50, &sts_tag_key_rule)                     \
    X(STR, external_id, "ExternalId", F_NONE, 2, 1224, &sts_external_id_rule)                      \
    STS_FACTOR(X)                                                                                  \
    X(STR, source_identity, "SourceIdentity", F_NONE, 2, 64, &sts_name_rule)                       \
    SHAPE_REFUSED(X, contexts, "ProvidedContexts")                                                 \
    STS_TOKEN_SIZE(X)

#define OUT(X)                                                                                     \
    OP_OF(X, STRUCT, credentials, "Credentials", sts_credentials_shape)                            \
    OP_OF(X, STRUCT, user, "AssumedRoleUser", sts_assumed_role_user_shape)                         \
    OP_PLAIN(X, INT, packed, "PackedPolicySize")                                                   \
    OP_PLAIN(X, STR, source_identity, "SourceIdentity")

OP_IN(IN)
OP_OUT(OUT)
OP_READS(in, out)

const struct op op_sts_assume_role = {
    READS(sts, "AssumeRole", in, out),
    .is_free = true, /* check_trust asks, with keys that only it knows */
    .summary = "Temporary credentials of a role",
    .gives_credentials = true,
    .resource = RESOURCE_ANY,
    .errors = ERRS(ERR_IAM_MALFORMED_POLICY, ERR_PACKED_POLICY),
};

/* The same for a role that is not there: nobody learns which there are. */
static enum errc refuse(struct op_context *context, const struct in *in, const char *action) {
    return err_set(context->err, ERR_ACCESS_DENIED,
                   "User: %s is not authorized to perform: %s on resource: %s",
                   context->caller->arn, action, in->role_arn);
}

/* --- trust --- */

/* The role has to let the caller in, whatever the caller's own policies allow. Where it does so by
 * the name of an account, or is of another one, those have to allow it too. */
static enum errc check_action(struct op_context *context, const struct in *in,
                              const Redoubt__Role *role, const char *action) {
    struct access_question question = {.action = action,
                                       .target = {.arn = in->role_arn,
                                                  .use = POLICY_OF_ROLE,
                                                  .account = role->account,
                                                  .policy = role->trust_policy,
                                                  .tags = role->tags,
                                                  .n_tags = role->n_tags},
                                       .shape = &in_shape,
                                       .in = in};
    const struct policy_bundle *own;
    struct condition_keys keys;
    struct sts_asker asker;
    enum errc code = access_policies_of_caller(context, &own);

    if (code != OK) {
        return code;
    }
    condition_keys_tell(context, &question, own->arn, &keys);
    asker = (struct sts_asker){.keys = keys.items, .n_keys = keys.n};
    if (!authorize_principal(context->caller, &asker.principal) ||
        !sts_role_admits(context, role, &asker, action)) {
        return refuse(context, in, action);
    }
    code = authorize(context, &question);
    return code == ERR_ACCESS_DENIED ? refuse(context, in, action) : code;
}

/* Tags and a source identity are permissions of their own. */
static enum errc check_trust(struct op_context *context, const struct in *in,
                             const Redoubt__Role *role, const Redoubt__Session *session) {
    const char *const actions[] = {"sts:AssumeRole", session->n_tags > 0 ? "sts:TagSession" : NULL,
                                   in->source_identity != NULL ? "sts:SetSourceIdentity" : NULL};
    enum errc code = role != NULL ? OK : refuse(context, in, actions[0]);

    for (size_t i = 0; code == OK && i < ARRAY_LEN(actions); i++) {
        code = actions[i] != NULL ? check_action(context, in, role, actions[i]) : OK;
    }
    return code;
}

/* --- the operation --- */

/* Somebody for whom a user vouched is no user, and a root would be bound by nothing before. */
static enum errc check_caller(struct op_context *context, const struct in *in) {
    const struct caller *caller = context->caller;

    if (arn_behind_partition(in->role_arn) == NULL) {
        return err_set(context->err, ERR_VALIDATION, "%s is invalid", in->role_arn);
    }
    if (caller->kind == CALLER_ROOT) {
        return err_set(context->err, ERR_ACCESS_DENIED,
                       "Roles may not be assumed by root accounts.");
    }
    if (caller->kind == CALLER_USER && caller->session_name != NULL) {
        return refuse(context, in, "sts:AssumeRole");
    }
    if (in->source_identity != NULL && caller->source_identity != NULL &&
        strcmp(in->source_identity, caller->source_identity) != 0) {
        return refuse(context, in, "sts:SetSourceIdentity");
    }
    return sts_check_factor(context, in->device, in->code);
}

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    Redoubt__Session session = REDOUBT__SESSION__INIT;
    const Redoubt__Role *role = NULL;
    struct sts_issued *issued = NULL;
    const char *source =
        in->source_identity != NULL ? in->source_identity : context->caller->source_identity;
    const struct sts_tags tags = {in->tags.items, in->tags.n, in->transitive.items,
                                  in->transitive.n};
    int64_t seconds = 0;
    enum errc code = check_caller(context, in);

    context->target = in->role_arn;
    session.source_identity = op_lend(source);
    code = code == OK ? sts_find_role(context, in->role_arn, &role, &session) : code;
    code = code == OK ? sts_tags_fill(context, &tags, &session) : code;
    code = code == OK ? check_trust(context, in, role, &session) : code;
    code = code == OK ? sts_role_seconds(context, role, in->seconds, &seconds) : code;
    code = code == OK ? sts_narrow(context, role->account, in->policy, &in->policy_arns, &session)
                      : code;
    if (code != OK) {
        return code;
    }
    session.name = op_lend(in->session_name);
    code = lineage_derive(context, &session);
    code = code == OK ? sts_issue(context, &session, seconds, &issued) : code;
    if (code == OK) {
        out->credentials = &issued->credentials;
        out->packed = issued->packed;
        out->user = sts_assumed(context, role, in->session_name);
        out->source_identity = source;
    }
    return code;
}
