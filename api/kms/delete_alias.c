/* DeleteAlias: a name less for a key, which stays as it is. */
#include "api/kms/op_kms.h"

#define IN(X) KMS_ALIAS(X, F_KEY)

OP_IN(IN)
OP_WRITES(in)

const struct op op_kms_delete_alias = {
    WRITES(kms, "DeleteAlias", in),
    .summary = "Remove an alias",
    .resource = RESOURCE_KEY,
    .errors = ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_INVALID_STATE),
};

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    Redoubt__AliasDelete *alias = arena_alloc(context->arena, sizeof(*alias));
    Redoubt__Key *key = NULL;
    enum errc code = kms_check_alias(context, in, in->alias);

    if (code == OK) {
        code = kms_find_key(context, in, &key);
    }
    if (code != OK) {
        return code;
    }
    if (alias == NULL) {
        return op_no_memory(context);
    }
    redoubt__alias_delete__init(alias);
    alias->account = arena_strdup(context->arena, context->account);
    alias->alias = arena_strdup(context->arena, in->alias);
    alias->region = kms_other_region(context);
    alias->has_now_ms = true;
    alias->now_ms = context->now_ms;
    return op_propose(context, COMMAND_ALIAS_DELETE, &alias->base, ret);
}
