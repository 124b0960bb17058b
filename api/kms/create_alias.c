/* CreateAlias: another name for a key, which secrets and requests can use in its place. */
#include "api/kms/op_kms.h"
#include "model/partition.h"
#include "storage/groups/owned_keys.h"
#include "storage/key_copies.h"

#include <stdlib.h>

#define IN(X)                                                                                      \
    KMS_ALIAS(X, F_NONE)                                                                           \
    KMS_ALIAS_TARGET(X)

OP_IN(IN)
OP_WRITES(in)

const struct op op_kms_create_alias = {
    WRITES(kms, "CreateAlias", in),
    .summary = "Create an alias for a key",
    .resource = RESOURCE_KEY,
    .errors = ERRS(ERR_KMS_ALREADY_EXISTS, ERR_KMS_NOT_FOUND, ERR_KMS_LIMIT_EXCEEDED,
                   ERR_KMS_INVALID_STATE),
};

/* A group's alias would replace a member's regional alias of the same name, and so give the
 * caller's key the secrets that use that alias. Sets *ret to such a member, or leaves it as it is.
 */
static enum errc find_in_members(struct op_context *context, const struct in *in,
                                 const char **ret) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    Redoubt__Key *key = NULL;
    enum errc code = kms_find_key(context, in, &key);

    code = code == OK ? view_groups(context->view, &groups) : code;
    const Redoubt__Group *group = groups_find_owner(groups, key);

    for (size_t i = 0; code == OK && group != NULL && i < group->config->n_members; i++) {
        AUTO(key_copies_release) Redoubt__KeyCopies *copies = NULL;

        code = view_key_copies(context->view, group->config->members[i]->region, &copies);
        if (key_copies_find(copies, context->account, in->alias) != NULL) {
            *ret = arena_strdup(context->arena, copies->region);
        }
    }
    return code == OK ? op_done(context) : code;
}

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    char *present = NULL;
    enum errc code = kms_check_alias(context, in, in->alias);

    if (code != OK) {
        return code;
    }
    code = view_alias(context->view, context->account, in->alias, &present);
    if (code != OK) {
        return err_default(context->err, code);
    }
    const char *region = present != NULL ? kms_region(context) : NULL;

    free(present);
    code = region == NULL ? find_in_members(context, in, &region) : OK;
    if (code != OK) {
        return code;
    }
    if (region != NULL) {
        return err_set(context->err, ERR_KMS_ALREADY_EXISTS,
                       "An alias with the name arn:%s:kms:%s:%s:%s already exists",
                       partition_of_region(region), region, context->account, in->alias);
    }
    return kms_put_alias(context, in, in->alias, true, ret);
}
