/* GetParameter reads one secret through a reference (api/ssm/secret_reference.h). */
#include "api/ssm/secret_reference.h"

#define IN(X)                                                                                      \
    X(STR, name, "Name", F_REQ, 1, PARAMETER_NAME_MAX, NULL)                                       \
    OP_PLAIN(X, BOOL, decrypts, "WithDecryption")
#define OUT(X) OP_OF(X, STRUCT, parameter, "Parameter", parameter_shape)

OP_IN(IN)
OP_OUT(OUT)
OP_READS(in, out)

static enum errc target(struct op_context *context, const void *in, struct op_target *ret) {
    return secret_reference_target(context, ((const struct in *)in)->name, ret);
}

static const char *secret_at(const void *in, size_t index, char room[LIMIT_SECRET_ID + 1]) {
    return index == 0 ? secret_reference_name(((const struct in *)in)->name, room) : NULL;
}

const struct op op_ssm_get_parameter = {
    READS(ssm, "GetParameter", in, out),
    .summary = "The value of a secret, named as /aws/reference/secretsmanager/NAME",
    .target = target,
    .secret_at = secret_at,
    .errors = ERRS(ERR_PARAMETER_NOT_FOUND),
    .each = "GetSecretValue",
};

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    out->parameter = arena_alloc(context->arena, sizeof(struct parameter));
    return out->parameter != NULL
               ? secret_reference_read(context, in->name, in->decrypts.value, out->parameter)
               : op_no_memory(context);
}
