/* ListGrants: lists the grants of a key, optionally filtered by grant id or grantee. */
#include "api/kms/op_kms_grants.h"
#include "model/partition.h"
#include "storage/related_keys.h"

#include <string.h>

#define IN(X)                                                                                      \
    KMS_PAGE(X)                                                                                    \
    KMS_KEY_OF_GRANT(X, F_REQ)                                                                     \
    KMS_GRANT_ID(X, F_NONE)                                                                        \
    KMS_PRINCIPAL(X, grantee, "GranteePrincipal", F_NONE)                                          \
    SHAPE_REFUSED(X, grantee_service, "GranteeServicePrincipal")

OP_IN(IN)
OP_READS(in, kms_grants_out)

const struct op op_kms_list_grants = {
    READS(kms, "ListGrants", in, kms_grants_out),
    .summary = "The grants of a key",
    .resource = RESOURCE_KEY,
    .errors = ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_INVALID_MARKER, ERR_KMS_INVALID_ARN),
};

struct walk {
    struct kms_page page;
    const Redoubt__Key *key;
    const struct in *in;
    enum errc code;
};

static bool add_grant(void *arg, const Redoubt__Grant *grant) {
    struct walk *walk = arg;
    const struct in *in = walk->in;
    struct kms_grant *entry;

    if (!key_has_grant(walk->key, grant) ||
        (in->grant_id != NULL && strcmp(in->grant_id, grant->id) != 0) ||
        (in->grantee != NULL && !arn_is_same(in->grantee, grant->grantee))) {
        return true;
    }
    entry = kms_page_add(&walk->page);
    if (entry == NULL) {
        return false;
    }
    struct op_context named = kms_as_named(walk->page.context, in->key_id);

    walk->code = kms_show_grant(&named, walk->key->id, grant, entry);
    walk->page.name = entry->id;
    return walk->code == OK;
}

static enum errc find_begin(struct op_context *context, const struct in *in,
                            char ret[GRANT_ID + 1]) {
    struct policy_principal principal;
    struct grant_who who;
    const char *id;
    enum errc code = OK;

    ret[0] = '\0';
    if (in->grantee != NULL) {
        code = kms_find_principal(context, in->grantee, &principal, &id);
    }
    if (code == OK && in->grantee != NULL) {
        CHECK(grant_who(&principal, &who));
        grant_id_begin(&who, ret);
    }
    if (code == OK && in->grant_id != NULL && grant_id_is_valid(in->grant_id)) {
        memcpy(ret, in->grant_id, GRANT_ID + 1);
    }
    return code;
}

static enum errc run(struct op_context *context, const struct in *in, struct kms_grants_out *out) {
    struct walk walk = {.in = in};
    char begin[GRANT_ID + 1];
    Redoubt__Key *key = NULL;
    enum errc code = kms_find_key(context, in, &key);

    if (code == OK) {
        code = find_begin(context, in, begin);
    }
    if (code == OK) {
        code = kms_open_grants(context, key->id, in->limit, in->marker, &walk.page);
    }
    if (code != OK) {
        return code;
    }
    walk.key = key;
    code = view_each_grant(context->view, context->account, key->id, begin, walk.page.from.name,
                           add_grant, &walk);
    if (code != OK || walk.code != OK) {
        return walk.code != OK ? walk.code : err_default(context->err, code);
    }
    return kms_page_close(&walk.page, &out->grants, &out->next_marker, &out->truncated);
}
