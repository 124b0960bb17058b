/* CancelRotateSecret: turns rotation off until the next RotateSecret, but keeps the settings. An
 * unfinished rotation keeps its AWSPENDING label, and the reply contains that version's id. */
#include "api/secretsmanager/op_support.h"

#define OUT(X)                                                                                     \
    OP_ARN(X)                                                                                      \
    OP_NAME(X)                                                                                     \
    OP_VERSION_ID(X)

OP_IN(OP_SECRET_ID)
OP_CHANGED(OUT)
OP_WRITES(in)

const struct op op_secretsmanager_cancel_rotate_secret = {
    WRITES(secretsmanager, "CancelRotateSecret", in),
    .summary = "Turn rotation off",
    .resource = RESOURCE_SECRET,
    .out = &out_shape,
    .errors = ERRS(ERR_RESOURCE_NOT_FOUND, ERR_INVALID_PARAMETER, ERR_INTERNAL_SERVICE,
                   ERR_INVALID_REQUEST),
    .reply = op_changed_reply,
};

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    struct secret_id id;
    enum errc rc = op_secret_id(context, in->secret_id, &id);

    if (rc != OK) {
        return rc;
    }
    (void)op_command_about(context, COMMAND_ROTATION_CANCEL, id.name, id.suffix, ret);
    return op_done(context);
}
