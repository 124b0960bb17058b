#include "api/access/kms_key.h"

#include "api/access/authorize.h"
#include "api/access/condition_keys.h"
#include "api/access/key_grants.h"
#include "model/partition.h"
#include "state/commands/state.h"
#include "storage/groups/group_role.h"
#include "storage/groups/owned_keys.h"
#include "storage/kms.h"
#include "storage/kms_regions.h"
#include "storage/related_keys.h"
#include "storage/vault.h"

#include <stdlib.h>
#include <string.h>

/* --- Names ---------------------------------------------------------------------------------- */

const char *kms_region(const struct op_context *context) {
    return context->op != NULL && context->op->service == AWS_KMS ? context->signed_region
                                                                  : context->region;
}

const char *kms_key_arn(struct op_context *context, const char *key_id) {
    return arena_printf(context->arena, "arn:%s:kms:%s:%s:key/%s",
                        partition_of_region(kms_region(context)), kms_region(context),
                        context->account, key_id);
}

const char *kms_alias_arn(struct op_context *context, const char *alias) {
    return arena_printf(context->arena, "arn:%s:kms:%s:%s:%s",
                        partition_of_region(kms_region(context)), kms_region(context),
                        context->account, alias);
}

enum errc kms_refuse(struct op_context *context, enum errc code, const Redoubt__Key *key,
                     const char *what) {
    const char *arn = kms_key_arn(context, key->id);

    return arn != NULL ? err_set(context->err, code, "%s %s", arn, what) : op_no_memory(context);
}

enum errc kms_refuse_joining(struct err *err, const char *region, const char *group) {
    return err_set(err, ERR_NOT_PRIMARY,
                   "The multi-Region key of %s is joining the failover group %s. Try again. If "
                   "`redoubt protect` was interrupted, run it again.",
                   region, group);
}

static bool begins_with(const char *text, const char *start) {
    return strncmp(text, start, strlen(start)) == 0;
}

static enum errc not_allowed_there(struct op_context *context) {
    return err_set(context->err, ERR_ACCESS_DENIED, KMS_NOT_ALLOWED_THERE, context->caller->arn,
                   context->op->iam_action);
}

/* The field up to the next ':', moving behind it; false: there is none, or it is longer. */
static bool take_field(const char **text, char *out, size_t size) {
    size_t len = strcspn(*text, ":");

    if ((*text)[len] != ':' || len >= size) {
        return false;
    }
    memcpy(out, *text, len);
    out[len] = '\0';
    *text += len + 1;
    return true;
}

enum errc kms_is_owned(struct op_context *context, const Redoubt__Key *key, bool *ret) {
    const enum errc code = view_key_is_owned(context->view, key, ret);

    return code == OK ? OK : err_default(context->err, code);
}

/* Selects the related key of `region`. A region that was lost before its key could join the group
 * gets another region's. Returns false if the region has none. */
static bool select_related(const Redoubt__Group *group, Redoubt__Key *key, const char *region) {
    return key_select(key, key_awaits_part(key, region) && group != NULL &&
                                   group_keeps_name(group->config, region)
                               ? key_region_for_secrets(key, region)
                               : region);
}

/* Sets *ret to true if `resource` names a key of a group that has the name `region`. The ARN of a
 * multi-Region key is valid only in its own region. */
static enum errc is_known_in(struct op_context *context, const char *account, const char *resource,
                             const char *region, bool *ret) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    AUTO(key_release) Redoubt__Key *key = NULL;
    enum errc code = view_groups(context->view, &groups);
    const Redoubt__Group *group = groups_find_keys(groups, account);

    if (code == OK && group != NULL && group_has_name(group->config, region)) {
        code = view_owned_key(context->view, group,
                              begins_with(resource, "key/") ? resource + strlen("key/") : resource,
                              region, &key);
    }
    *ret = key != NULL && (key->region == NULL || strcmp(region, kms_region(context)) == 0);
    return code == OK ? OK : err_default(context->err, code);
}

struct op_context kms_as_named(const struct op_context *context, const char *text) {
    struct op_context named = *context;
    char field[32];
    char region[LIMIT_REGION_NAME + 1];

    if (text != NULL && begins_with(text, "arn:") && take_field(&text, field, sizeof(field)) &&
        take_field(&text, field, sizeof(field)) && take_field(&text, field, sizeof(field)) &&
        take_field(&text, region, sizeof(region))) {
        const char *copy = arena_strdup(context->arena, region);

        named.signed_region = copy != NULL ? copy : named.signed_region;
    }
    return named;
}

const char *kms_named_arn(const struct op_context *context, const void *in, const char *key_id) {
    struct op_context named = kms_as_named(context, shape_text(context->op->in, in, F_KEY));

    return kms_key_arn(&named, key_id);
}

/* *ret: what stands behind the account in arn:PARTITION:kms:REGION:ACCOUNT:..., borrowed. */
static enum errc resource_of_arn(struct op_context *context, const char *arn, const char **ret) {
    char field[32];
    char region[LIMIT_REGION_NAME + 1];
    char account[LIMIT_ACCOUNT + 1];
    const char *at = arn;

    if (!take_field(&at, field, sizeof(field)) || !take_field(&at, field, sizeof(field)) ||
        !take_field(&at, field, sizeof(field)) || strcmp(field, "kms") != 0 ||
        !take_field(&at, region, sizeof(region)) || !take_field(&at, account, sizeof(account)) ||
        !(begins_with(at, "key/") || begins_with(at, "alias/"))) {
        return err_set(context->err, ERR_KMS_NOT_FOUND, "Invalid arn %s", arn);
    }
    bool is_known = strcmp(region, kms_region(context)) == 0;
    const enum errc code = is_known ? OK : is_known_in(context, account, at, region, &is_known);

    if (code != OK || !is_known) {
        return code != OK ? code
                          : err_set(context->err, ERR_KMS_NOT_FOUND, "Invalid arn %s", region);
    }
    if (strcmp(account, context->account) != 0) {
        return not_allowed_there(context);
    }
    *ret = at;
    return OK;
}

/* The id of a single-Region key has 8-4-4-4-12 digits. */
static bool is_key_id(const char *text) {
    static const char form[] = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";

    for (size_t i = 0; i < sizeof(form); i++) {
        bool is_digit = text[i] != '\0' && strchr("0123456789abcdef", text[i]) != NULL;
        if (form[i] == 'x' ? !is_digit : text[i] != form[i]) {
            return false;
        }
    }
    return true;
}

enum errc kms_is_visible(struct op_context *context, const char *account, const char *key_id,
                         bool *ret) {
    *ret = strcmp(kms_region(context), context->region) == 0;
    return *ret ? OK : is_known_in(context, account, key_id, kms_region(context), ret);
}

/* Sets *key to NULL if the signing region has none of the key's related keys. */
static enum errc take_related(struct op_context *context, Redoubt__Key **key) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const enum errc code = view_groups(context->view, &groups);
    const Redoubt__Group *group = groups_find_owner(groups, *key);
    const char *region = kms_region(context);

    if (code != OK || select_related(group, *key, region)) {
        return code == OK ? OK : err_default(context->err, code);
    }
    const bool is_awaited = key_awaits_part(*key, region) && group != NULL &&
                            group_find_member(group->config, region) != NULL;

    *key = NULL;
    return is_awaited ? kms_refuse_joining(context->err, region, group->config->name) : OK;
}

enum errc kms_read_key(struct op_context *context, const char *key_id, Redoubt__Key **ret) {
    Redoubt__Key *key = NULL;
    bool is_visible = false;
    enum errc code = kms_is_visible(context, context->account, key_id, &is_visible);

    code =
        code == OK && is_visible ? view_key(context->view, context->account, key_id, &key) : code;
    if (code != OK) {
        return err_default(context->err, code);
    }
    if (key != NULL && !op_keep(context->arena, key)) {
        return op_no_memory(context);
    }
    *ret = key;
    return key != NULL && key->region != NULL && context->op != NULL &&
                   context->op->service == AWS_KMS
               ? take_related(context, ret)
               : OK;
}

static enum errc find_id(struct op_context *context, const char *key_id, Redoubt__Key **ret) {
    enum errc code;

    if (!is_key_id(key_id) && !kms_id_is_multi_region(key_id)) {
        return err_set(context->err, ERR_KMS_NOT_FOUND, "Invalid keyId '%s'", key_id);
    }
    code = kms_read_key(context, key_id, ret);
    if (code != OK || *ret != NULL) {
        return code;
    }
    return err_set(context->err, ERR_KMS_NOT_FOUND, "Key 'arn:%s:kms:%s:%s:key/%s' does not exist",
                   partition_of_region(kms_region(context)), kms_region(context), context->account,
                   key_id);
}

static enum errc find_alias(struct op_context *context, const char *alias, const char *region,
                            Redoubt__Key **ret) {
    char *key_id = NULL;
    bool is_visible = false;
    enum errc code = kms_is_visible(context, context->account, alias, &is_visible);

    code = code == OK && is_visible
               ? view_alias_in(context->view, context->account, alias, region, &key_id)
               : code;
    if (code != OK) {
        return err_default(context->err, code);
    }
    if (key_id == NULL) {
        return err_set(context->err, ERR_KMS_NOT_FOUND, "Alias arn:%s:kms:%s:%s:%s is not found.",
                       partition_of_region(kms_region(context)), kms_region(context),
                       context->account, alias);
    }
    if (!arena_at_end(context->arena, free, key_id)) {
        return op_no_memory(context);
    }
    return find_id(context, key_id, ret);
}

enum errc kms_find_named(struct op_context *context, const char *text, unsigned flags,
                         Redoubt__Key **ret) {
    const char *name = text;
    enum errc code = begins_with(text, "arn:") ? resource_of_arn(context, text, &name) : OK;

    if (code != OK) {
        return code;
    }
    if (!begins_with(name, "alias/")) {
        return find_id(context, name == text ? name : name + strlen("key/"), ret);
    }
    if ((flags & F_NO_ALIAS) != 0) {
        return err_set(context->err, ERR_KMS_INVALID_ARN,
                       "Key Aliases are not supported for this operation.");
    }
    char region[LIMIT_REGION_NAME + 1];

    return find_alias(context, name, vault_region_of(text, region) ? region : kms_region(context),
                      ret);
}

/* What a ciphertext names is told to nobody who has no right to it. */
static enum errc find_sealing(struct op_context *context, const struct secret *ciphertext,
                              Redoubt__Key **ret) {
    struct kms_ciphertext head;
    enum errc code;

    if (!kms_ciphertext_read(ciphertext->data, ciphertext->len, &head)) {
        return err_default(context->err, ERR_KMS_INVALID_CIPHERTEXT);
    }
    code = kms_read_key(context, head.key_id, ret);
    if (code != OK || *ret != NULL) {
        return code;
    }
    return err_set(context->err, ERR_ACCESS_DENIED,
                   "The ciphertext refers to a customer master key that does not exist, does not "
                   "exist in this region, or you are not allowed to access.");
}

/* The first member with this flag that the request has; *ret_at: where it lies. */
static const struct field *member_with(const struct shape *shape, const void *in, unsigned flag,
                                       const void **ret_at) {
    for (size_t i = 0; i < shape->n_fields; i++) {
        const struct field *field = &shape->fields[i];
        const void *at = (const char *)in + field->offset;
        if ((field->flags & flag) != 0 && field_is_present(field, at)) {
            *ret_at = at;
            return field;
        }
    }
    return NULL;
}

enum errc kms_find_key(struct op_context *context, const void *in, Redoubt__Key **ret) {
    const struct shape *shape = context->op->in;
    const void *at = NULL;
    const struct field *name = member_with(shape, in, F_KEY, &at);

    if (name != NULL) {
        return kms_find_named(context, *(const char *const *)at, name->flags, ret);
    }
    if (member_with(shape, in, F_CIPHERTEXT, &at) != NULL) {
        return find_sealing(context, *(struct secret *const *)at, ret);
    }
    return err_default(context->err, ERR_KMS_NOT_FOUND);
}

/* --- Whose it is ---------------------------------------------------------------------------- */

struct op_context kms_context_of(const struct op_context *context, const char *text) {
    struct op_context there = *context;
    char account[LIMIT_ACCOUNT + 1];

    there.account = text != NULL && vault_account_of(text, account)
                        ? arena_strdup(context->arena, account)
                        : context->caller->account;
    return there;
}

bool kms_is_same_key(struct op_context *context, const void *in, const char *text) {
    struct op_context here = kms_context_of(context, shape_text(context->op->in, in, F_KEY));
    struct op_context there = kms_context_of(context, text);
    Redoubt__Key *key = NULL;
    Redoubt__Key *other = NULL;
    bool is_same =
        here.account != NULL && there.account != NULL && strcmp(here.account, there.account) == 0 &&
        kms_find_key(&here, in, &key) == OK && kms_find_named(&there, text, F_NONE, &other) == OK &&
        strcmp(key->id, other->id) == 0;

    context->err->code = OK; /* that there is no such key is for the operation to say */
    return is_same;
}

/* --- What policies see ---------------------------------------------------------------------- */

/* What every key begins with: the account's own policies decide. */
static const char *default_policy(struct op_context *context) {
    return arena_printf(context->arena,
                        "{\n"
                        "  \"Version\" : \"2012-10-17\",\n"
                        "  \"Id\" : \"key-default-1\",\n"
                        "  \"Statement\" : [ {\n"
                        "    \"Sid\" : \"Enable IAM User Permissions\",\n"
                        "    \"Effect\" : \"Allow\",\n"
                        "    \"Principal\" : {\n"
                        "      \"AWS\" : \"arn:%s:iam::%s:root\"\n"
                        "    },\n"
                        "    \"Action\" : \"kms:*\",\n"
                        "    \"Resource\" : \"*\"\n"
                        "  } ]\n"
                        "}",
                        partition_of_region(kms_region(context)), context->account);
}

/* The service's own key: its account uses it by way of the service, and may look at it. */
static const char *own_policy(struct op_context *context) {
    return arena_printf(context->arena,
                        "{\"Version\":\"2012-10-17\",\"Id\":\"auto-secretsmanager-2\","
                        "\"Statement\":[{\"Sid\":\"Allow access through AWS Secrets Manager for "
                        "all principals in the account that are authorized to use AWS Secrets "
                        "Manager\",\"Effect\":\"Allow\",\"Principal\":{\"AWS\":\"*\"},\"Action\":"
                        "[\"kms:Encrypt\",\"kms:Decrypt\",\"kms:ReEncrypt*\","
                        "\"kms:GenerateDataKey*\",\"kms:DescribeKey\"],\"Resource\":\"*\","
                        "\"Condition\":{\"StringEquals\":{\"kms:CallerAccount\":\"%s\","
                        "\"kms:ViaService\":\"secretsmanager.%s.amazonaws.com\"}}},{\"Sid\":"
                        "\"Allow direct access to key metadata to the account\",\"Effect\":"
                        "\"Allow\",\"Principal\":{\"AWS\":\"arn:%s:iam::%s:root\"},\"Action\":"
                        "[\"kms:Describe*\",\"kms:Get*\",\"kms:List*\"],\"Resource\":\"*\"}]}",
                        context->account, kms_region(context),
                        partition_of_region(kms_region(context)), context->account);
}

const char *kms_policy(struct op_context *context, const Redoubt__Key *key) {
    if (!key->is_customers) {
        return own_policy(context);
    }
    return key->policy != NULL ? arena_strdup(context->arena, key->policy)
                               : default_policy(context);
}

struct op_target kms_target_of(struct op_context *context, const Redoubt__Key *key) {
    return (struct op_target){.arn = kms_key_arn(context, key->id),
                              .account = context->account,
                              .policy = kms_policy(context, key),
                              .use = POLICY_OF_KEY,
                              .tags = key->tags,
                              .n_tags = key->n_tags,
                              .key = key};
}

static bool is_foreign(const struct op_context *there) {
    return strcmp(there->account, there->caller->account) != 0;
}

/* `found` is what the search for `key` gave, by the name `text`. Of a key that is not there, the
 * operation itself says so. */
static enum errc tell_target(struct op_context *there, enum errc found, const Redoubt__Key *key,
                             const char *text, const struct access_question *question,
                             struct op_target *ret) {
    if (found != OK && errc_http_status(found) >= 500) {
        return found;
    }
    there->err->code = OK;
    *ret = (struct op_target){.arn = text, .account = there->account, .use = POLICY_OF_KEY};
    if (found != OK) {
        return OK;
    }
    *ret = kms_target_of(there, key);
    ret->shown = is_foreign(there) ? text : NULL;
    return there->arena->failed
               ? op_no_memory(there)
               : key_grants_add(there, key, question, condition_encryption(question), ret);
}

enum errc kms_target(struct op_context *context, const void *in, struct op_target *ret) {
    const char *text = shape_text(context->op->in, in, F_KEY);
    const struct access_question question = {
        .action = context->op->iam_action, .shape = context->op->in, .in = in};
    struct op_context there = kms_context_of(context, text);
    Redoubt__Key *key = NULL;
    enum errc code = ERR_KMS_NOT_FOUND;

    if (there.account == NULL) {
        return op_no_memory(context);
    }
    /* Some things nobody does to another account's key, whatever its policy says. */
    if (!is_foreign(&there) || shape_text(context->op->in, in, F_ACROSS) != NULL) {
        code = kms_find_key(&there, in, &key);
    }
    return tell_target(&there, code, key, text, &question, ret);
}

enum errc kms_authorize(struct op_context *context, const void *in, const char *action,
                        const char *text) {
    struct op_context there = kms_context_of(context, text);
    struct access_question question = {.action = action, .shape = context->op->in, .in = in};
    Redoubt__Key *key = NULL;
    enum errc code;

    if (there.account == NULL) {
        return op_no_memory(context);
    }
    code = kms_find_named(&there, text, F_NONE, &key);
    code = tell_target(&there, code, key, text, &question, &question.target);
    return code == OK ? authorize(context, &question) : code;
}
