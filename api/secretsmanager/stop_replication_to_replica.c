/* StopReplicationToReplica: turns this region's replica, or a copy of another account's secret,
 * into a standalone secret.
 *
 * It works while the primary region is down. SecretId may be the primary's ARN, because the name
 * and suffix are the same (C-28 of docs/reference/aws.md). */
#include "api/access/access_target.h"
#include "api/access/authorize.h"
#include "api/secretsmanager/cross_account.h"

OP_IN(OP_SECRET_ID)
OP_CHANGED(OP_ARN)
OP_WRITES(in)

const struct op op_secretsmanager_stop_replication_to_replica = {
    WRITES(secretsmanager, "StopReplicationToReplica", in),
    .summary = "Make the replica in this region a standalone secret",
    .begins_in_signed_region = true,
    .resource = RESOURCE_SECRET,
    .out = &out_shape,
    .errors = ERRS(ERR_RESOURCE_NOT_FOUND, ERR_INVALID_REQUEST, ERR_INVALID_PARAMETER,
                   ERR_INTERNAL_SERVICE),
    .reply = op_changed_reply,
};

/* Promoting a copy removes its replication policy, which requires DeleteResourcePolicy. */
static enum errc check_policy(struct op_context *context, const struct in *in) {
    static const char *const name = COPY_POLICY;
    const struct policy_key key = {.name = "secretsmanager:PolicyName", .values = &name, .n = 1};
    struct access_question question = {
        .action = "secretsmanager:DeleteResourcePolicy", .more = &key, .n_more = 1};
    enum errc rc = OK;

    if (context->secret != NULL && context->secret->account_origin != NULL) {
        rc = access_target_of_secret(context, in->secret_id, &question.target);
        rc = rc == OK ? authorize(context, &question) : rc;
    }
    return rc;
}

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    struct secret_id id;
    enum errc rc = op_secret_id_any_region(context, in->secret_id, &id);

    if (rc == OK) {
        rc = check_policy(context, in);
    }
    if (rc != OK) {
        return rc;
    }
    (void)op_command_about(context, COMMAND_SECRET_PROMOTE, id.name, id.suffix, ret);
    return op_done(context);
}
