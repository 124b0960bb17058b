/* GetCallerIdentity: returns the identity that signed the request. Clients use it to find their
 * account or to test a key. It needs no permission. */
#include "api/operations/op.h"

#define OUT(X)                                                                                     \
    OP_PLAIN(X, STR, user_id, "UserId")                                                            \
    OP_PLAIN(X, STR, account, "Account")                                                           \
    OP_PLAIN(X, STR, arn, "Arn")

OP_OUT(OUT)
OP_READS(op_nothing, out)

const struct op op_sts_get_caller_identity = {
    READS(sts, "GetCallerIdentity", op_nothing, out),
    .is_free = true,
    .summary = "The identity that signed the request",
    .stateless = true,
    .resource = RESOURCE_ANY,
    .errors = ERRS_NONE,
};

static enum errc run(struct op_context *context, const struct op_nothing *in, struct out *out) {
    *out = (struct out){
        .user_id = context->caller->user_id,
        .account = context->caller->account,
        .arn = context->caller->arn,
    };
    return OK;
}
