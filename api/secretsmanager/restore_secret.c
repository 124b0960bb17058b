/* RestoreSecret: cancels a scheduled deletion. Succeeds if no deletion is scheduled. */
#include "api/secretsmanager/op_support.h"

#define OUT(X)                                                                                     \
    OP_ARN(X)                                                                                      \
    OP_NAME(X)

OP_IN(OP_SECRET_ID)
OP_CHANGED(OUT)
OP_WRITES(in)
static op_event_fn event;

const struct op op_secretsmanager_restore_secret = {
    WRITES(secretsmanager, "RestoreSecret", in),
    .summary = "Cancel a scheduled deletion",
    .resource = RESOURCE_SECRET,
    .out = &out_shape,
    .errors = ERRS(ERR_RESOURCE_NOT_FOUND, ERR_INVALID_PARAMETER, ERR_INVALID_REQUEST,
                   ERR_INTERNAL_SERVICE),
    .reply = op_changed_reply,
    .event = event,
};

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    struct secret_id id;
    enum errc rc = op_secret_id(context, in->secret_id, &id);

    if (rc != OK) {
        return rc;
    }
    (void)op_command_about(context, COMMAND_SECRET_RESTORE, id.name, id.suffix, ret);
    return op_done(context);
}

static const char *event(const void *in) {
    (void)in;
    return "CancelSecretVersionDelete";
}
