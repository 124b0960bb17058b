/* RevokeGrant: deletes a grant, with immediate effect. Policies decide who may revoke a grant. */
#include "api/kms/op_kms_grants.h"

#define IN(X)                                                                                      \
    KMS_KEY_OF_GRANT(X, F_REQ)                                                                     \
    KMS_GRANT_ID(X, F_REQ)                                                                         \
    OP_PLAIN(X, BOOL, dry_run, "DryRun")

OP_IN(IN)
OP_WRITES(in)

const struct op op_kms_revoke_grant = {
    WRITES(kms, "RevokeGrant", in),
    .summary = "Delete a grant of a key",
    .resource = RESOURCE_KEY,
    .errors = ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_INVALID_ARN, ERR_KMS_DRY_RUN),
};

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    Redoubt__Grant *grant = NULL;
    Redoubt__Key *key = NULL;
    enum errc code = kms_find_key(context, in, &key);

    if (code == OK) {
        code = kms_find_grant(context, key, in->grant_id, &grant);
    }
    if (code == OK && in->dry_run.value) {
        code = err_default(context->err, ERR_KMS_DRY_RUN);
    }
    return code == OK ? kms_end_grant(context, key->id, grant->id, ret) : code;
}
