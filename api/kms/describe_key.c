/* DescribeKey: what a key is and in which state. Not its policy, tags and rotation. */
#include "api/kms/op_kms.h"

#define IN(X)                                                                                      \
    KMS_KEY(X)                                                                                     \
    KMS_GRANT_TOKENS(X)

OP_IN(IN)
OP_READS(in, kms_key_metadata_out)

const struct op op_kms_describe_key = {
    READS(kms, "DescribeKey", in, kms_key_metadata_out),
    .summary = "The metadata and state of a key",
    .resource = RESOURCE_KEY,
    .errors = ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_INVALID_ARN),
};

static enum errc run(struct op_context *context, const struct in *in,
                     struct kms_key_metadata_out *out) {
    Redoubt__Key *key = NULL;
    enum errc code = kms_find_key(context, in, &key);

    if (code != OK) {
        return code;
    }
    struct op_context named = kms_as_named(context, in->key_id);

    out->metadata = kms_metadata(&named, key);
    return out->metadata != NULL ? OK : op_no_memory(context);
}
