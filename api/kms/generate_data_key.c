/* GenerateDataKey: returns a random key, both as plaintext and encrypted under a KMS key.
 * GenerateDataKeyWithoutPlaintext returns only the encrypted form. */
#include "api/kms/op_kms.h"

#include <string.h>

#define SEALED_IN(X)                                                                               \
    KMS_KEY(X)                                                                                     \
    KMS_CONTEXT(X)                                                                                 \
    X(INT, bytes, "NumberOfBytes", F_NONE, 1, LIMIT_KMS_RANDOM, NULL)                              \
    OP_OF(X, STR, spec, "KeySpec", kms_data_key_spec_rule)                                         \
    KMS_USE(X)
#define IN(X)                                                                                      \
    SEALED_IN(X)                                                                                   \
    KMS_RECIPIENT(X)

#define SEALED_OUT(X)                                                                              \
    X(BLOB, ciphertext, "CiphertextBlob", F_CIPHERTEXT, 0, SHAPE_NO_MAX, NULL)                     \
    OP_PLAIN(X, STR, key_id, "KeyId") OP_PLAIN(X, STR, material_id, "KeyMaterialId")
#define OUT(X)                                                                                     \
    X(BLOB, ciphertext, "CiphertextBlob", F_CIPHERTEXT, 0, SHAPE_NO_MAX, NULL)                     \
    OP_PLAIN(X, BLOB, plain, "Plaintext")                                                          \
    OP_PLAIN(X, STR, key_id, "KeyId") OP_PLAIN(X, STR, material_id, "KeyMaterialId")

OP_IN(IN)
OP_OUT(OUT)
OP_SHAPE(sealed_in, struct in, OP_FIELD_IN, SEALED_IN)
OP_SHAPE(sealed_out, struct out, OP_FIELD_OUT, SEALED_OUT)
OP_READS(in, out)

#define ERRORS                                                                                     \
    ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_DISABLED, ERR_KMS_INVALID_KEY_USAGE,                           \
         ERR_KMS_INVALID_GRANT_TOKEN, ERR_KMS_INVALID_STATE, ERR_KMS_DRY_RUN)

const struct op op_kms_generate_data_key = {
    READS(kms, "GenerateDataKey", in, out),
    .summary = "Generate a data key and return it both as plaintext and encrypted",
    .resource = RESOURCE_KEY,
    .errors = ERRORS,
};
const struct op op_kms_generate_data_key_without_plaintext = {
    READS(kms, "GenerateDataKeyWithoutPlaintext", sealed_in, sealed_out),
    .summary = "Generate a data key and return only its encrypted form",
    .resource = RESOURCE_KEY,
    .errors = ERRORS,
};

static enum errc find_size(struct op_context *context, const struct in *in, size_t *ret) {
    if ((in->spec != NULL) == in->bytes.present) {
        return err_set(context->err, ERR_VALIDATION,
                       "Please specify either number of bytes or key spec.");
    }
    if (in->bytes.present) {
        *ret = (size_t)in->bytes.value;
    } else {
        *ret = strcmp(in->spec, "AES_128") == 0 ? 16 : 32;
    }
    return OK;
}

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    Redoubt__Key *key = NULL;
    size_t size = 0;
    enum errc code = find_size(context, in, &size);

    if (code == OK) {
        code = kms_find_key(context, in, &key);
    }
    if (code == OK) {
        code = kms_check_use(context, key, NULL, &in->grant_tokens, in->dry_run.value);
    }
    if (code != OK) {
        return code;
    }
    out->plain = op_new_secret(context->arena, size);
    out->key_id = kms_named_arn(context, in, key->id);
    out->material_id = kms_current_material_id(context, key);
    if (out->plain == NULL || context->arena->failed) {
        return op_no_memory(context);
    }
    world_random(context->world, out->plain->data, out->plain->len);
    return kms_seal(context, key, &in->context, out->plain, &out->ciphertext);
}
