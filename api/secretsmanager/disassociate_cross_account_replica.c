/* DisassociateCrossAccountReplica: stops replication to a secret's copy in another account. The
 * copy keeps its content, and stays read-only until its owner promotes it. */
#include "api/secretsmanager/cross_account.h"

#define IN(X)                                                                                      \
    OP_SECRET_ID(X)                                                                                \
    OP_COPY_ARN(X)

#define OUT(X)                                                                                     \
    OP_ARN(X)                                                                                      \
    OP_COPY_ARN_OUT(X)

OP_IN(IN)
OP_OUT(OUT)
OP_WRITES(in)
static op_reply_fn reply;

const struct op op_secretsmanager_disassociate_cross_account_replica = {
    WRITES(secretsmanager, "DisassociateCrossAccountReplica", in),
    .summary = "Stop replicating a secret to its copy in another account",
    .resource = RESOURCE_SECRET,
    .out = &out_shape,
    .errors = ERRS(ERR_INTERNAL_SERVICE, ERR_INVALID_PARAMETER, ERR_INVALID_REQUEST,
                   ERR_RESOURCE_NOT_FOUND),
    .reply = reply,
};

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    const Redoubt__Secret *secret = NULL;
    struct op_context there = *context;
    Redoubt__CopyUnlink *unlink;
    struct secret_id id;
    enum errc code = copy_find_primary(context, in->secret_id, &secret);

    if (code == OK) { /* a group's secret can have a copy in each member */
        code = copy_read_arn(context, in->copy_arn, "replica",
                             secret->group != NULL ? NULL : context->signed_region, &id);
    }
    if (code != OK) {
        return code;
    }
    unlink = op_command_about(context, COMMAND_COPY_UNLINK, secret->name, secret->suffix, ret);
    there.account = id.account;
    there.signed_region = arena_strdup(context->arena, id.region);
    if (unlink != NULL && there.signed_region != NULL) {
        unlink->copy = op_ref(&there, id.name, id.suffix);
    }
    return op_done(context);
}

static enum errc reply(struct op_context *context, const void *in_any,
                       const Redoubt__Result *result, void *out_any) {
    const struct in *in = in_any;

    *(struct out *)out_any = (struct out){.arn = op_arn(context, result->name, result->suffix),
                                          .copy_arn = in->copy_arn};
    return op_done(context);
}
