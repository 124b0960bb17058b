/* Decrypt: what Encrypt or GenerateDataKey sealed, under whichever material the key had then. */
#include "api/kms/op_kms.h"

#define IN(X)                                                                                      \
    X(BLOB, ciphertext, "CiphertextBlob", F_REQ | F_CIPHERTEXT, 1, LIMIT_KMS_CIPHERTEXT, NULL)     \
    KMS_CONTEXT(X)                                                                                 \
    X(STR, key_id, "KeyId", F_KEY | F_ACROSS, 1, LIMIT_KMS_KEY_ID, NULL)                           \
    KMS_ALGORITHM(X, algorithm, "EncryptionAlgorithm")                                             \
    KMS_USE(X)                                                                                     \
    KMS_RECIPIENT(X)                                                                               \
    KMS_DRY_RUN_MODIFIERS(X)

#define OUT(X)                                                                                     \
    OP_PLAIN(X, STR, key_id, "KeyId")                                                              \
    OP_PLAIN(X, BLOB, plain, "Plaintext")                                                          \
    OP_PLAIN(X, STR, algorithm, "EncryptionAlgorithm")                                             \
    OP_PLAIN(X, STR, material_id, "KeyMaterialId")

OP_IN(IN)
OP_OUT(OUT)
OP_READS(in, out)

const struct op op_kms_decrypt = {
    READS(kms, "Decrypt", in, out),
    .summary = "Decrypt a ciphertext",
    .resource = RESOURCE_KEY,
    .errors = ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_DISABLED, ERR_KMS_INVALID_KEY_USAGE,
                   ERR_KMS_INVALID_GRANT_TOKEN, ERR_KMS_INVALID_STATE, ERR_KMS_DRY_RUN,
                   ERR_KMS_INVALID_CIPHERTEXT, ERR_KMS_INCORRECT_KEY),
};

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    struct secret *plain = NULL;
    Redoubt__Key *key = NULL;
    enum errc code = kms_find_key(context, in, &key);

    if (code == OK) {
        code = kms_check_use(context, key, in->algorithm, &in->grant_tokens, false);
    }
    if (code == OK) {
        code = kms_open(context, key, &in->context, in->ciphertext, &plain);
    }
    if (code == OK && in->dry_run.value) {
        code = err_default(context->err, ERR_KMS_DRY_RUN);
    }
    if (code != OK) {
        return code;
    }
    out->key_id = kms_named_arn(context, in, key->id);
    out->plain = plain;
    out->algorithm = "SYMMETRIC_DEFAULT";
    out->material_id = kms_material_id_of(context, key, in->ciphertext);
    return op_done(context);
}
