/* ReEncrypt: from one key, or one encryption context, to another, without showing what it is. */
#include "api/kms/op_kms.h"

#define IN(X)                                                                                      \
    X(BLOB, ciphertext, "CiphertextBlob", F_REQ | F_CIPHERTEXT, 1, LIMIT_KMS_CIPHERTEXT, NULL)     \
    OP_PLAIN(X, TEXTS, source_context, "SourceEncryptionContext")                                  \
    X(STR, source_key_id, "SourceKeyId", F_KEY | F_ACROSS, 1, LIMIT_KMS_KEY_ID, NULL)              \
    X(STR, key_id, "DestinationKeyId", F_REQ, 1, LIMIT_KMS_KEY_ID, NULL)                           \
    OP_PLAIN(X, TEXTS, context, "DestinationEncryptionContext")                                    \
    KMS_ALGORITHM(X, source_algorithm, "SourceEncryptionAlgorithm")                                \
    KMS_ALGORITHM(X, algorithm, "DestinationEncryptionAlgorithm")                                  \
    KMS_USE(X)                                                                                     \
    KMS_DRY_RUN_MODIFIERS(X)

#define OUT(X)                                                                                     \
    X(BLOB, ciphertext, "CiphertextBlob", F_CIPHERTEXT, 0, SHAPE_NO_MAX, NULL)                     \
    OP_PLAIN(X, STR, source_key_id, "SourceKeyId")                                                 \
    OP_PLAIN(X, STR, key_id, "KeyId")                                                              \
    OP_PLAIN(X, STR, source_algorithm, "SourceEncryptionAlgorithm")                                \
    OP_PLAIN(X, STR, algorithm, "DestinationEncryptionAlgorithm")                                  \
    OP_PLAIN(X, STR, source_material_id, "SourceKeyMaterialId")                                    \
    OP_PLAIN(X, STR, material_id, "DestinationKeyMaterialId")

OP_IN(IN)
OP_OUT(OUT)
OP_READS(in, out)

const struct op op_kms_re_encrypt = {
    .name = "ReEncrypt",
    .service = AWS_KMS,
    .iam_action = "kms:ReEncryptFrom",
    .class = OP_READ,
    .in = &in_shape,
    .out = &out_shape,
    .read = run_any,
    .summary = "Re-encrypt a ciphertext under another key or encryption context",
    .resource = RESOURCE_KEY,
    .errors = ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_DISABLED, ERR_KMS_INVALID_KEY_USAGE,
                   ERR_KMS_INVALID_GRANT_TOKEN, ERR_KMS_INVALID_STATE, ERR_KMS_DRY_RUN,
                   ERR_KMS_INVALID_CIPHERTEXT, ERR_KMS_INCORRECT_KEY),
};

static enum errc open_source(struct op_context *context, const struct in *in, struct out *out,
                             struct secret **ret_plain) {
    Redoubt__Key *key = NULL;
    enum errc code = kms_find_key(context, in, &key);

    if (code == OK) {
        code = kms_check_use(context, key, in->source_algorithm, &in->grant_tokens, false);
    }
    if (code == OK) {
        code = kms_open(context, key, &in->source_context, in->ciphertext, ret_plain);
    }
    if (code != OK) {
        return code;
    }
    out->source_key_id = kms_named_arn(context, in, key->id);
    out->source_material_id = kms_material_id_of(context, key, in->ciphertext);
    return op_done(context);
}

/* `there`: the account of the other key. */
static enum errc seal(struct op_context *there, const struct in *in, const struct secret *plain,
                      struct out *out) {
    Redoubt__Key *key = NULL;
    enum errc code = kms_find_named(there, in->key_id, F_NONE, &key);

    if (code == OK) {
        code = kms_check_use(there, key, in->algorithm, &in->grant_tokens, in->dry_run.value);
    }
    if (code == OK) {
        code = kms_seal(there, key, &in->context, plain, &out->ciphertext);
    }
    if (code != OK) {
        return code;
    }
    struct op_context named = kms_as_named(there, in->key_id);

    out->key_id = kms_key_arn(&named, key->id);
    out->material_id = kms_current_material_id(there, key);
    return op_done(there);
}

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    struct op_context there = kms_context_of(context, in->key_id);
    struct secret *plain = NULL;
    enum errc code = there.account != NULL
                         ? kms_authorize(context, in, "kms:ReEncryptTo", in->key_id)
                         : op_no_memory(context);

    if (code == OK) {
        code = open_source(context, in, out, &plain);
    }
    if (code == OK) {
        code = seal(&there, in, plain, out);
    }
    out->source_algorithm = "SYMMETRIC_DEFAULT";
    out->algorithm = "SYMMETRIC_DEFAULT";
    return code;
}
