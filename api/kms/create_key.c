/* CreateKey: a key of the customer's own. Symmetric ones that seal and open, with material of this
 * server: other kinds are refused. */
#include "api/kms/op_kms_regions.h"
#include "net/test_controls.h"
#include "storage/groups/group_role.h"
#include "storage/groups/owned_keys.h"
#include "storage/vault.h"

#include <string.h>

#define IN(X)                                                                                      \
    KMS_POLICY(X, F_NONE)                                                                          \
    X(STR, description, "Description", F_NONE, 0, LIMIT_KEY_DESCRIPTION, NULL)                     \
    OP_OF(X, STR, usage, "KeyUsage", usage_rule)                                                   \
    OP_OF(X, STR, former_spec, "CustomerMasterKeySpec", former_spec_rule)                          \
    OP_OF(X, STR, spec, "KeySpec", spec_rule)                                                      \
    OP_OF(X, STR, origin, "Origin", origin_rule)                                                   \
    X(STR, key_store, "CustomKeyStoreId", F_NONE, 1, 64, NULL)                                     \
    OP_OF(X, LIST, tags, "Tags", kms_tag_shape)                                                    \
    OP_PLAIN(X, BOOL, multi_region, "MultiRegion")                                                 \
    SHAPE_REFUSED(X, external_key, "XksKeyId")

#define FORMER_SPECS                                                                               \
    "RSA_2048", "RSA_3072", "RSA_4096", "ECC_NIST_P256", "ECC_NIST_P384", "ECC_NIST_P521",         \
        "ECC_SECG_P256K1", "SYMMETRIC_DEFAULT", "HMAC_224", "HMAC_256", "HMAC_384", "HMAC_512",    \
        "SM2"

static const struct str_rule usage_rule = {
    .values = (const char *const[]){"SIGN_VERIFY", "ENCRYPT_DECRYPT", "GENERATE_VERIFY_MAC",
                                    "KEY_AGREEMENT", NULL}};
static const struct str_rule former_spec_rule = {.values =
                                                     (const char *const[]){FORMER_SPECS, NULL}};
static const struct str_rule spec_rule = {
    .values = (const char *const[]){FORMER_SPECS, "ML_DSA_44", "ML_DSA_65", "ML_DSA_87",
                                    "ECC_NIST_EDWARDS25519", NULL}};
static const struct str_rule origin_rule = {
    .values =
        (const char *const[]){"AWS_KMS", "EXTERNAL", "AWS_CLOUDHSM", "EXTERNAL_KEY_STORE", NULL}};

OP_IN(IN)
OP_WRITES(in)
static op_reply_fn reply;

const struct op op_kms_create_key = {
    WRITES(kms, "CreateKey", in),
    .iam_besides = BESIDES({.action = "kms:TagResource", .member = "Tags"}),
    .summary = "Create a key",
    .resource = RESOURCE_ANY,
    .out = &kms_key_metadata_out_shape,
    .errors =
        ERRS(ERR_KMS_MALFORMED_POLICY, ERR_KMS_UNSUPPORTED, ERR_KMS_LIMIT_EXCEEDED, ERR_KMS_TAG),
    .reply = reply,
};

/* Absent, or what this server has. */
static bool is_usual(const char *text, const char *usual) {
    return text == NULL || strcmp(text, usual) == 0;
}

static enum errc check_kind(struct op_context *context, const struct in *in) {
    if (in->spec != NULL && in->former_spec != NULL) {
        return err_set(context->err, ERR_VALIDATION,
                       "You can't specify both KeySpec and CustomerMasterKeySpec.");
    }
    if (!is_usual(in->spec, "SYMMETRIC_DEFAULT") ||
        !is_usual(in->former_spec, "SYMMETRIC_DEFAULT")) {
        return err_set(context->err, ERR_KMS_UNSUPPORTED,
                       "Only keys of the spec SYMMETRIC_DEFAULT are supported here.");
    }
    if (!is_usual(in->usage, "ENCRYPT_DECRYPT")) {
        return err_set(context->err, ERR_VALIDATION,
                       "KeyUsage %s is not compatible with KeySpec SYMMETRIC_DEFAULT", in->usage);
    }
    if (!is_usual(in->origin, "AWS_KMS") || in->key_store != NULL) {
        return err_set(context->err, ERR_KMS_UNSUPPORTED,
                       "Only keys of the origin AWS_KMS are supported here.");
    }
    return OK;
}

/* Makes the account's failover group the owner of a new key, if that group has --take-keys. */
static enum errc choose_owner(struct op_context *context, Redoubt__Key *key) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const enum errc code = view_groups(context->view, &groups);
    const Redoubt__Group *group = groups_find_keys(groups, context->account);

    if (code != OK) {
        return err_default(context->err, code);
    }
    if (group == NULL || !group_takes_key(group->config, key->multi_region != NULL)) {
        /* The group has changed since the request was routed. */
        return strcmp(kms_region(context), context->region) == 0
                   ? OK
                   : err_default(context->err, ERR_NOT_PRIMARY);
    }
    key->group = arena_alloc(context->arena, sizeof(*key->group));
    if (key->group == NULL) {
        return op_no_memory(context);
    }
    redoubt__key_group__init(key->group);
    FIELD_SET(key->group, id, group->id);
    key->group->home = op_lend(context->region);
    if (key->multi_region != NULL) {
        key->region = op_lend(kms_region(context));
    } else if (group->config->fixed_home != NULL) {
        key->group->origin = op_lend(kms_region(context));
    }
    return OK;
}

static enum errc new_single_region_key(struct op_context *context, Redoubt__Key **ret) {
    const enum errc code =
        vault_new_key(context->keyring, context->world, context->account, ret, context->err);

    return code != OK || op_keep(context->arena, *ret) ? code : op_no_memory(context);
}

/* A repeated call keeps its random key, because the seeded one exists already. */
static enum errc make_seeded(struct op_context *context, const char *alias, Redoubt__Key *key) {
    const struct test_key seeded = test_key_of(context->region, alias);
    const struct keyring_binding binding = {
        .account = context->account, .key_id = seeded.id, .key_number = 1};
    Redoubt__Key *present = NULL;
    AUTO(buf_fini) struct buf wrapped;
    Redoubt__KeyVersion *version = key->versions[0];

    buf_init(&wrapped, version->wrapped.len);
    enum errc code = view_key(context->view, context->account, seeded.id, &present);

    if (code == OK && present == NULL) {
        code = keyring_wrap_key(context->keyring, &binding, seeded.material, &wrapped,
                                version->root.data);
    }
    if (code == OK && present == NULL) {
        memcpy(key->id, seeded.id, sizeof(seeded.id));
        memcpy(version->wrapped.data, wrapped.data, wrapped.len);
    }
    redoubt__key__free_unpacked(present, NULL);
    return code == OK ? OK : err_default(context->err, code);
}

static enum errc new_primary_key(struct op_context *context, Redoubt__Key **ret) {
    const struct kms_site site = kms_site_of(context);
    unsigned level = 0;
    const enum errc code = view_level(context->view, &level);

    if (code != OK) {
        return err_default(context->err, code);
    }
    if (level < LEVEL_OF_MULTI_REGION_KEYS) {
        return err_set(context->err, ERR_KMS_UNSUPPORTED,
                       "A multi-Region key needs level %d, and %s is at level %u. Upgrade all "
                       "nodes of the region, then run: redoubt node raise-level",
                       LEVEL_OF_MULTI_REGION_KEYS, context->region, level);
    }
    return kms_regions_create(&site, context->caller->arn, ret);
}

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    Redoubt__Key *made = NULL;
    Redoubt__Key key;
    enum errc code = check_kind(context, in);

    if (code == OK) {
        code = in->multi_region.value ? new_primary_key(context, &made)
                                      : new_single_region_key(context, &made);
    }
    if (code == OK && context->holds != NULL && !in->multi_region.value &&
        in->description != NULL &&
        strncmp(in->description, TEST_KEY_DESCRIPTION, strlen(TEST_KEY_DESCRIPTION)) == 0) {
        code = make_seeded(context, in->description + strlen(TEST_KEY_DESCRIPTION), made);
    }
    if (code != OK) {
        return code;
    }
    key = *made;
    key.created_ms = context->now_ms;
    key.has_is_customers = true;
    key.is_customers = true;
    key.description = op_lend(in->description);
    key.policy = op_lend(in->policy);
    code = choose_owner(context, &key);
    code = code == OK ? kms_set_tags(context, &in->tags, &key) : code;
    if (code == OK && in->policy != NULL) {
        code = kms_check_policy(context, &key, in->policy, in->bypass.value);
    }
    return code == OK ? kms_put(context, &key, true, ret) : code;
}

static enum errc reply(struct op_context *context, const void *in, const Redoubt__Result *result,
                       void *out_any) {
    struct kms_key_metadata_out *out = out_any;

    struct kms_key_metadata *metadata = kms_metadata(context, result->key);

    if (metadata == NULL) {
        return op_no_memory(context);
    }
    out->metadata = metadata;
    context->target = metadata->arn; /* now there is one */
    return OK;
}
