/* Encrypt: a small secret under a key. The ciphertext tells the key, so Decrypt needs no name of
 * it.
 */
#include "api/kms/op_kms.h"

#define IN(X)                                                                                      \
    KMS_KEY(X)                                                                                     \
    X(BLOB, plain, "Plaintext", F_REQ, 1, LIMIT_KMS_PLAINTEXT, NULL)                               \
    KMS_CONTEXT(X)                                                                                 \
    KMS_ALGORITHM(X, algorithm, "EncryptionAlgorithm")                                             \
    KMS_USE(X)

#define OUT(X)                                                                                     \
    X(BLOB, ciphertext, "CiphertextBlob", F_CIPHERTEXT, 0, SHAPE_NO_MAX, NULL)                     \
    OP_PLAIN(X, STR, key_id, "KeyId")                                                              \
    OP_PLAIN(X, STR, algorithm, "EncryptionAlgorithm")

OP_IN(IN)
OP_OUT(OUT)
OP_READS(in, out)

const struct op op_kms_encrypt = {
    READS(kms, "Encrypt", in, out),
    .summary = "Encrypt up to 4096 bytes under a key",
    .resource = RESOURCE_KEY,
    .errors = ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_DISABLED, ERR_KMS_INVALID_KEY_USAGE,
                   ERR_KMS_INVALID_GRANT_TOKEN, ERR_KMS_INVALID_STATE, ERR_KMS_DRY_RUN),
};

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    Redoubt__Key *key = NULL;
    enum errc code = kms_find_key(context, in, &key);

    if (code == OK) {
        code = kms_check_use(context, key, in->algorithm, &in->grant_tokens, in->dry_run.value);
    }
    if (code == OK) {
        code = kms_seal(context, key, &in->context, in->plain, &out->ciphertext);
    }
    if (code != OK) {
        return code;
    }
    out->key_id = kms_named_arn(context, in, key->id);
    out->algorithm = "SYMMETRIC_DEFAULT";
    return out->key_id != NULL ? OK : op_no_memory(context);
}
