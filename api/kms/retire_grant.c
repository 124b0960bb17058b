/* RetireGrant: deletes a grant on behalf of its retiring principal, its grantee, the account that
 * created it, or the account that owns the key. */
#include "api/access/group_access.h"
#include "api/access/key_grants.h"
#include "api/kms/op_kms_grants.h"
#include "model/partition.h"

#include <string.h>

#define IN(X)                                                                                      \
    X(STR, token, "GrantToken", F_UNTOLD, 1, 8192, NULL)                                           \
    KMS_KEY_OF_GRANT(X, F_NONE)                                                                    \
    KMS_GRANT_ID(X, F_NONE)                                                                        \
    OP_PLAIN(X, BOOL, dry_run, "DryRun")

OP_IN(IN)
OP_WRITES(in)
static op_target_fn target;

const struct op op_kms_retire_grant = {
    WRITES(kms, "RetireGrant", in),
    .summary = "Delete a grant as its retiring principal or grantee",
    .resource = RESOURCE_KEY,
    .target = target,
    .errors =
        ERRS(ERR_KMS_INVALID_ARN, ERR_KMS_INVALID_GRANT_TOKEN, ERR_KMS_NOT_FOUND, ERR_KMS_DRY_RUN),
};

struct found {
    struct op_context there; /* a copy of the context for the key's account */
    Redoubt__Key *key;
    Redoubt__Grant *grant;
};

static enum errc find_by_token(struct op_context *context, const char *token, struct found *ret) {
    struct grant_place place;
    enum errc code = kms_read_grant_token(context, token, &place);

    ret->there = *context;
    if (code != OK) {
        return code;
    }
    ret->there.account = arena_strdup(context->arena, place.account);
    if (ret->there.account == NULL) {
        return op_no_memory(context);
    }
    code = kms_find_named(&ret->there, place.key_id, F_NO_ALIAS, &ret->key);
    return code == OK ? kms_find_grant(&ret->there, ret->key, place.grant_id, &ret->grant) : code;
}

static enum errc find(struct op_context *context, const struct in *in, struct found *ret) {
    enum errc code;

    if ((in->token != NULL) == (in->key_id != NULL && in->grant_id != NULL)) {
        return err_set(context->err, ERR_VALIDATION,
                       "You must specify either a grant token, or a key ID and a grant ID.");
    }
    if (in->token != NULL) {
        return find_by_token(context, in->token, ret);
    }
    ret->there = kms_context_of(context, in->key_id);
    if (ret->there.account == NULL) {
        return op_no_memory(context);
    }
    code = kms_find_named(&ret->there, in->key_id, F_NO_ALIAS, &ret->key);
    return code == OK ? kms_find_grant(&ret->there, ret->key, in->grant_id, &ret->grant) : code;
}

/* Returns the principal that entitles the caller to retire the grant, or NULL. */
static const char *principal_of(const struct found *found) {
    const struct caller *caller = found->there.caller;
    const Redoubt__Grant *grant = found->grant;

    if (grant->retiring != NULL && key_grant_means(grant->retiring, grant->retiring_id, caller)) {
        return grant->retiring;
    }
    if (grant_has_operation(grant, "RetireGrant") &&
        key_grant_means(grant->grantee, grant->grantee_id, caller)) {
        return grant->grantee;
    }
    if (strcmp(grant->issuer, caller->account) == 0 ||
        strcmp(found->there.account, caller->account) == 0) {
        return arena_printf(found->there.arena, "arn:%s:iam::%s:root",
                            partition_of_region(found->there.region), caller->account);
    }
    return NULL;
}

/* Builds the authorization target for RetireGrant, which ignores the key policy. The key is treated
 * as a resource of the caller's account, with a synthetic policy that allows the principal returned
 * by principal_of(). If that principal is a user or role, it needs no identity policy. If it is an
 * account, the account's IAM policies decide. */
static enum errc target(struct op_context *context, const void *in_any, struct op_target *ret) {
    const struct in *in = in_any;
    struct found found = {.key = NULL};
    enum errc code = find(context, in, &found);
    const char *principal = code == OK ? principal_of(&found) : NULL;

    if (code != OK && errc_http_status(code) >= 500) {
        return code;
    }
    context->err->code = OK; /* prepare() reports a missing key or grant */
    *ret = (struct op_target){.arn = in->key_id, .use = POLICY_OF_KEY};
    if (principal == NULL) {
        ret->account = found.there.account;
        return op_done(context);
    }
    ret->arn = kms_key_arn(&found.there, found.key->id);
    ret->is_group_key = found.key->group != NULL && !found.key->group->is_released &&
                        !group_key_is_at_home(found.key, kms_region(context));
    ret->tags = found.key->tags;
    ret->n_tags = found.key->n_tags;
    ret->policy = key_grant_policy(context->arena, principal, "kms:RetireGrant");
    return op_done(context);
}

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    struct found found = {.key = NULL};
    enum errc code = find(context, in, &found);

    if (code == OK && in->dry_run.value) {
        code = err_default(context->err, ERR_KMS_DRY_RUN);
    }
    return code == OK ? kms_end_grant(&found.there, found.key->id, found.grant->id, ret) : code;
}
