/* GenerateRandom: returns cryptographically secure random bytes. */
#include "api/kms/op_kms.h"

#define IN(X)                                                                                      \
    X(INT, bytes, "NumberOfBytes", F_NONE, 1, LIMIT_KMS_RANDOM, NULL)                              \
    X(STR, key_store, "CustomKeyStoreId", F_NONE, 1, 64, NULL)                                     \
    KMS_RECIPIENT(X)

#define OUT(X) OP_PLAIN(X, BLOB, plain, "Plaintext")

OP_IN(IN)
OP_OUT(OUT)
OP_READS(in, out)

const struct op op_kms_generate_random = {
    READS(kms, "GenerateRandom", in, out),
    .summary = "Random bytes",
    .stateless = true,
    .resource = RESOURCE_ANY,
    .errors = ERRS(ERR_KMS_UNSUPPORTED),
};

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    if (!in->bytes.present) {
        return err_set(context->err, ERR_VALIDATION, "NumberOfBytes is required.");
    }
    if (in->key_store != NULL) {
        return err_set(context->err, ERR_KMS_UNSUPPORTED,
                       "Custom key stores are not supported here.");
    }
    out->plain = op_new_secret(context->arena, (size_t)in->bytes.value);
    if (out->plain == NULL) {
        return op_no_memory(context);
    }
    world_random(context->world, out->plain->data, out->plain->len);
    return OK;
}
