/* GetFederationToken: a user or root user issues temporary credentials for a federated user. The
 * session gets the intersection of the issuer's permissions and the session policies. */
#include "api/access/lineage.h"
#include "api/access/managed_policy.h"
#include "api/access/session_tags.h"
#include "api/operations/op.h"
#include "api/sts/sts_session.h"

#define IN(X)                                                                                      \
    X(STR, name, "Name", F_REQ, 2, 32, &sts_name_rule)                                             \
    X(STR, policy, "Policy", F_NONE, 1, 2048, &sts_policy_rule)                                    \
    OP_OF(X, LIST, policy_arns, "PolicyArns", sts_policy_arn_shape)                                \
    X(INT, seconds, "DurationSeconds", F_NONE, 900, LIMIT_SESSION_S, NULL)                         \
    X(LIST, tags, "Tags", F_NONE, 0, 50, &sts_tag_shape)                                           \
    STS_TOKEN_SIZE(X)

#define FEDERATED_USER(X)                                                                          \
    OP_PLAIN(X, STR, id, "FederatedUserId")                                                        \
    OP_PLAIN(X, STR, arn, "Arn")

#define OUT(X)                                                                                     \
    OP_OF(X, STRUCT, credentials, "Credentials", sts_credentials_shape)                            \
    OP_OF(X, STRUCT, user, "FederatedUser", part_shape)                                            \
    OP_PLAIN(X, INT, packed, "PackedPolicySize")

OP_IN(IN)
OP_PART(FEDERATED_USER)
OP_OUT(OUT)
OP_READS(in, out)
static op_target_fn target;

const struct op op_sts_get_federation_token = {
    READS(sts, "GetFederationToken", in, out),
    .iam_besides = BESIDES({.action = "sts:TagSession", .member = "Tags"}),
    .summary = "Temporary credentials for a federated user",
    .gives_credentials = true,
    .resource = RESOURCE_ANY,
    .target = target,
    .errors = ERRS(ERR_IAM_MALFORMED_POLICY, ERR_PACKED_POLICY),
};

static const char *user_arn(struct op_context *context, const char *name) {
    return arena_printf(context->arena, "arn:%s:sts::%s:federated-user/%s", op_partition(context),
                        context->caller->account, name);
}

static enum errc fill_reply(struct op_context *context, const char *name, struct sts_issued *issued,
                            struct out *out) {
    const char *account = context->caller->account;
    struct part *user = arena_alloc(context->arena, sizeof(*user));

    if (user == NULL) {
        return op_no_memory(context);
    }
    user->id = arena_printf(context->arena, "%s:%s", account, name);
    user->arn = user_arn(context, name);
    out->user = user;
    out->credentials = &issued->credentials;
    out->packed = issued->packed;
    return OK;
}

static enum errc target(struct op_context *context, const void *in_any, struct op_target *ret) {
    const struct in *in = in_any;

    ret->arn = user_arn(context, in->name);
    return ret->arn != NULL ? OK : op_no_memory(context);
}

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    const struct caller *caller = context->caller;
    const bool is_root = caller->kind == CALLER_ROOT;
    const struct sts_tags tags = {.items = in->tags.items, .n = in->tags.n};
    Redoubt__Session session = REDOUBT__SESSION__INIT;
    struct sts_issued *issued = NULL;
    enum errc code;

    if (caller->is_temporary) {
        return err_set(context->err, ERR_ACCESS_DENIED,
                       "Cannot call GetFederationToken with session credentials");
    }
    code = sts_narrow(context, caller->account, in->policy, &in->policy_arns, &session);
    code = code == OK ? sts_tags_fill(context, &tags, &session) : code;
    if (code != OK) {
        return code;
    }
    session.account = op_lend(caller->account);
    session.entry = op_lend(is_root ? SESSION_OF_ROOT : caller->entry);
    session.entry_id = op_lend(caller->user_id);
    session.name = op_lend(in->name);
    if (session.policy == NULL && session.n_policy_arns == 0) {
        session.policy = op_lend(MANAGED_POLICY_GONE); /* without a policy, it has no permissions */
    }
    code = lineage_note_key(context, &session);
    code = code == OK ? sts_issue(context, &session, sts_own_seconds(context, in->seconds), &issued)
                      : code;
    return code == OK ? fill_reply(context, in->name, issued, out) : code;
}
