/* AssociateCrossAccountReplica: links a secret to its copy in another account. If the two are
 * already linked, the call retries a failed replication.
 *
 * The copy's policies must allow the caller, and the caller needs permission for the KMS keys of
 * both secrets. All accounts of a deployment are treated as members of one AWS organization.
 *
 * In a failover group only the copy's region can check this. That region passes the request to the
 * primary after its state machine has refused the command (api/routing/request_coverage.c). */
#include "api/access/access_target.h"
#include "api/access/authorize.h"
#include "api/access/copy_access.h"
#include "api/access/key_access.h"
#include "api/access/policy_join.h"
#include "api/secretsmanager/cross_account.h"
#include "api/secretsmanager/op_group.h"
#include "state/commands/account_links.h"
#include "storage/account_link.h"

#include <string.h>

static const struct str_rule restriction_rule = {
    .values = (const char *const[]){"SameOrg", "NoRestriction", NULL}};

#define IN(X)                                                                                      \
    OP_SECRET_ID(X)                                                                                \
    OP_COPY_ARN(X)                                                                                 \
    X(STR, restriction, "ReplicaRestriction", F_NONE, 0, SHAPE_NO_MAX, &restriction_rule)          \
    X(STR, role_arn, "ReplicationRoleARN", F_NONE, 20, LIMIT_ROLE_ARN, NULL)

#define OUT(X)                                                                                     \
    OP_ARN(X)                                                                                      \
    OP_COPY_ARN_OUT(X)                                                                             \
    OP_PLAIN(X, STR, status, "ReplicationStatus")

OP_IN(IN)
OP_OUT(OUT)
OP_WRITES(in)
static op_reply_fn reply;
static op_event_fn event;

const struct op op_secretsmanager_associate_cross_account_replica = {
    WRITES(secretsmanager, "AssociateCrossAccountReplica", in),
    .iam_also = "secretsmanager:GetSecretValue",
    .iam_besides =
        BESIDES({.action = "iam:PassRole", .member = "ReplicationRoleARN", .is_resource = true}),
    .summary = "Replicate a secret to its copy in another account",
    .begins_in_signed_region = true,
    .resource = RESOURCE_SECRET,
    .out = &out_shape,
    .errors = ERRS(ERR_INTERNAL_SERVICE, ERR_INVALID_PARAMETER, ERR_INVALID_REQUEST,
                   ERR_LIMIT_EXCEEDED, ERR_RESOURCE_NOT_FOUND),
    .reply = reply,
    .event = event,
};

static const char *event(const void *in) {
    return "ReplicationStarted";
}

/* Merges the copy's own resource policy with its cross-account replication policy. */
static enum errc join_policies(struct op_context *context, const Redoubt__Secret *copy,
                               const char **ret) {
    const char *own = copy->policy;
    const char *other = copy_policy(context, copy);

    *ret = other != NULL ? other : own; /* a secret that is not a copy is refused later */
    if (own == NULL || other == NULL) {
        return op_done(context);
    }
    *ret = policy_join(context->arena, own, other);
    return *ret != NULL ? OK : op_no_memory(context);
}

/* Checks that the copy's policies allow the caller to replicate to it. This is an ordinary
 * cross-account authorization, so a denial does not reveal whether the copy exists. */
static enum errc ask_copy(struct op_context *context, const Redoubt__Secret *secret,
                          const char *copy_arn, const Redoubt__Secret **ret) {
    static const char *const by = COPY_SERVICE, *const yes = "true";
    const char *const arn = op_arn(context, secret->name, secret->suffix);
    const struct policy_key keys[] = {
        {.name = "aws:InvokedBy", .values = &by, .n = 1},
        {.name = "aws:CalledVia", .values = &by, .n = 1},
        {.name = "aws:CalledViaFirst", .values = &by, .n = 1},
        {.name = "aws:CalledViaLast", .values = &by, .n = 1},
        {.name = "aws:ViaAWSService", .values = &yes, .n = 1},
        {.name = "secretsmanager:CrossAccountPrimaryARN", .values = &arn, .n = 1},
    };
    struct access_question question = {.action = "secretsmanager:AcceptCrossAccountReplication",
                                       .more = keys,
                                       .n_more = ARRAY_LEN(keys)};
    enum errc code = access_target_of_secret(context, copy_arn, &question.target);

    *ret = question.target.secret;
    if (code == OK && *ret != NULL) {
        code = join_policies(context, *ret, &question.target.policy);
    }
    return code == OK ? authorize(context, &question) : code;
}

static enum errc check_role(struct op_context *context, const char *role) {
    const char *account = role != NULL ? strstr(role, ":iam::") : NULL;

    if (role == NULL) {
        return OK;
    }
    if (account == NULL || strstr(account, ":role/") == NULL) {
        return err_set(context->err, ERR_INVALID_PARAMETER, "Invalid ReplicationRoleARN.");
    }
    account += strlen(":iam::");
    if (strncmp(account, context->account, strlen(context->account)) != 0) {
        return err_set(context->err, ERR_ACCESS_DENIED, "Cross-account pass role is not allowed");
    }
    return OK;
}

static enum errc check_copy(struct op_context *context, const struct in *in,
                            const Redoubt__Secret *secret, const char *account) {
    const Redoubt__Secret *copy = NULL;
    enum errc code = ask_copy(context, secret, in->copy_arn, &copy);

    if (code == OK) { /* the copy's policy allowed the caller, so the copy exists */
        CHECK(copy != NULL);
        code = copy_access_ask_both(context, secret, account, copy);
    }
    code = code == OK ? key_access_past_guard(context, secret) : code;
    if (code != OK) {
        return code;
    }
    /* The state machine repeats this check only if the group's primary is the copy's region. */
    if (secret->group != NULL && !account_copy_is_made_for(copy, context->account, secret)) {
        return err_set(context->err, ERR_INVALID_REQUEST, ACCOUNT_COPY_HAS_OTHER_PRIMARY);
    }
    context->accepted = in->copy_arn;
    return OK;
}

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    const Redoubt__Secret *secret = NULL;
    struct op_context there = *context;
    Redoubt__CopyLink *link;
    struct secret_id id;
    enum errc code = copy_find_primary(context, in->secret_id, &secret);

    if (code == OK) {
        code = copy_read_arn(context, in->copy_arn, "replica", context->signed_region, &id);
    }
    if (code == OK) {
        code = check_role(context, in->role_arn);
    }
    if (code == OK && !op_is_for_other_member(context)) {
        code = check_copy(context, in, secret, id.account);
    }
    if (code != OK) {
        return code;
    }
    link = op_command_about(context, COMMAND_COPY_LINK, secret->name, secret->suffix, ret);
    there.account = id.account;
    if (link != NULL) {
        link->copy = op_ref(&there, id.name, id.suffix);
        link->role_arn = op_lend(in->role_arn);
    }
    return op_done(context);
}

static enum errc reply(struct op_context *context, const void *in_any,
                       const Redoubt__Result *result, void *out_any) {
    const struct in *in = in_any;

    *(struct out *)out_any = (struct out){.arn = op_arn(context, result->name, result->suffix),
                                          .copy_arn = in->copy_arn,
                                          .status = "InProgress"};
    return op_done(context);
}
