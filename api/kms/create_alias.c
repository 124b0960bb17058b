/* CreateAlias: another name for a key, which secrets and requests can use in its place. */
#include "api/access/key_questions.h"
#include "api/kms/op_kms.h"
#include "model/partition.h"
#include "storage/groups/owned_keys.h"
#include "storage/key_copies.h"

#include <string.h>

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

/* Asks the member whether it has a regional alias of this name. This region's copy of that member's
 * keys lags, so it counts only if the member does not answer. */
static enum errc is_taken_in(struct op_context *context, const char *region, const char *alias,
                             bool *ret) {
    AUTO(key_copies_release) Redoubt__KeyCopies *copies = NULL;
    const Redoubt__KeyQuestion question = {.purpose = REDOUBT__KEY_PURPOSE__KEY_TO_NAME,
                                           .account = op_lend(context->account),
                                           .key = op_lend(alias)};
    enum key_answer answer = KEY_SILENT;
    enum errc code = key_questions_ask(context, region, &question, &answer);

    *ret = answer == KEY_REFUSED;
    if (code != OK || answer == KEY_REFUSED || answer == KEY_ALLOWED) {
        return code;
    }
    code = view_key_copies(context->view, region, &copies);
    if (code == OK && (copies == NULL || copies->is_too_large)) {
        return err_set(
            context->err, ERR_REGION_UNREACHABLE,
            "Region %s does not answer, and %s has no list of that region's aliases. Try "
            "again when it is back, or has been removed from the failover group.",
            region, context->region);
    }
    *ret = key_copies_find(copies, context->account, alias) != NULL;
    return code == OK ? OK : err_default(context->err, code);
}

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
        const char *region = group->config->members[i]->region;
        bool is_taken = false;

        code = strcmp(region, context->region) != 0
                   ? is_taken_in(context, region, in->alias, &is_taken)
                   : OK;
        *ret = is_taken ? arena_strdup(context->arena, region) : *ret;
    }
    return code == OK ? op_done(context) : code;
}

/* Sets *ret to true if the caller may give an existing alias a target for the signing region. If
 * that region has used the alias's default so far, this amounts to an update. */
static enum errc may_add_target(struct op_context *context, const struct in *in,
                                const struct alias_targets *targets, bool *ret) {
    const struct alias_target *present = alias_targets_resolve(targets, kms_region(context));
    Redoubt__Key *key = NULL;
    enum errc code = kms_find_key(context, in, &key);

    code = code == OK ? kms_is_owned(context, key, ret) : code;
    *ret = present == NULL || (*ret && alias_targets_are_regional(targets) &&
                               strcmp(present->region, kms_region(context)) != 0);
    if (code == OK && *ret && present != NULL) {
        code = kms_authorize_alias(context, in, "kms:UpdateAlias", in->alias);
        code = code == OK ? kms_authorize(context, in, "kms:UpdateAlias", in->alias) : code;
    }
    if (code != OK && errc_http_status(code) < 500) {
        *ret = present == NULL;
        code = context->err->code = OK;
    }
    return code;
}

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    struct alias_targets targets;
    bool is_free = true;
    enum errc code = kms_check_alias(context, in, in->alias);

    if (code != OK) {
        return code;
    }
    code = view_alias_targets(context->view, context->account, in->alias, &targets);
    if (code != OK) {
        return err_default(context->err, code);
    }
    code = targets.n > 0 ? may_add_target(context, in, &targets, &is_free) : OK;
    const char *region = is_free ? NULL : kms_region(context);

    code = code == OK && is_free ? find_in_members(context, in, &region) : code;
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
