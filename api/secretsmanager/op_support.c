#include "api/secretsmanager/op_support.h"

#include "api/access/key_access.h"
#include "api/access/remote_keys.h"
#include "api/access/signed_key.h"
#include "api/secretsmanager/op_group.h"
#include "api/secretsmanager/secret_value.h"
#include "model/partition.h"
#include "model/tags.h"
#include "net/test_holds.h"
#include "state/commands/link_message.h"
#include "state/commands/replica_key.h"
#include "state/commands/state.h"
#include "storage/account_link.h"
#include "storage/groups/owned_keys.h"
#include "storage/lives.h"
#include "storage/related_keys.h"
#include "storage/vault.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { VALUE_DIGEST = 32 };

/* --- Which secret ------------------------------------------------------------------------- */

enum errc op_secret_id_any_region(struct op_context *context, const char *text,
                                  struct secret_id *ret) {
    enum errc rc = secret_id_parse(text, ret, context->err);

    if (rc != OK) {
        return rc;
    }
    if (strlen(ret->name) > LIMIT_NAME ||
        (ret->is_arn && (!partition_fits_region(ret->partition, ret->region) ||
                         strcmp(ret->account, context->account) != 0))) {
        return err_default(context->err, ERR_RESOURCE_NOT_FOUND);
    }
    return OK;
}

enum errc op_secret_id(struct op_context *context, const char *text, struct secret_id *ret) {
    enum errc rc = op_secret_id_any_region(context, text, ret);

    return rc == OK ? op_group_check_id(context, ret) : rc;
}

enum errc op_find_secret(struct op_context *context, const char *text,
                         const Redoubt__Secret **ret) {
    UNZEROED struct secret_id id;
    enum errc rc = op_secret_id(context, text, &id);

    if (rc != OK) {
        return rc;
    }
    if (context->secret == NULL) {
        return err_default(context->err, ERR_RESOURCE_NOT_FOUND);
    }
    *ret = context->secret;
    return OK;
}

enum errc op_check_own(struct op_context *context, const Redoubt__Secret *secret) {
    if (secret->replica_of != NULL) {
        return err_set(context->err, ERR_INVALID_PARAMETER, OP_SENTENCE_REPLICA);
    }
    if (secret->has_deletion_ms) {
        return err_set(context->err, ERR_INVALID_REQUEST, OP_SENTENCE_MARKED);
    }
    return OK;
}

enum errc op_check_writable(struct op_context *context, const Redoubt__Secret *secret) {
    enum errc rc = op_check_own(context, secret);

    if (rc == OK && secret->account_origin != NULL) {
        return err_set(context->err, ERR_INVALID_REQUEST, ACCOUNT_COPY_IS_READ_ONLY);
    }
    return rc;
}

Redoubt__SecretRef *op_ref(struct op_context *context, const char *name, const char *suffix) {
    struct arena *arena = context->arena;
    Redoubt__SecretRef *ref = arena_alloc(arena, sizeof(*ref));

    if (ref == NULL) {
        return NULL;
    }
    redoubt__secret_ref__init(ref);
    ref->account = arena_strdup(arena, context->account);
    ref->name = arena_strdup(arena, name);
    if (suffix != NULL && suffix[0] != '\0') {
        ref->suffix = arena_strdup(arena, suffix);
    }
    if (op_is_for_other_member(context)) {
        ref->signed_region = op_lend(context->signed_region);
    }
    return arena->failed ? NULL : ref;
}

char *op_new_suffix(struct op_context *context) {
    unsigned char random[32];
    char suffix[LIMIT_ARN_SUFFIX + 1];

    world_random(context->world, random, sizeof(random));
    secret_suffix(random, suffix);
    return arena_strdup(context->arena, suffix);
}

const char *op_arn(struct op_context *context, const char *name, const char *suffix) {
    UNZEROED char arn[ARN_MAX + 1];

    secret_arn(arn, sizeof(arn), context->signed_region, context->account, name, suffix);
    return arena_strdup(context->arena, arn);
}

/* --- Values and keys ---------------------------------------------------------------------- */

enum errc op_check_token(struct op_context *context, const char *token) {
    if (strlen(token) <= LIMIT_TOKEN) {
        return OK;
    }
    return err_set(context->err, ERR_VALIDATION,
                   "1 validation error detected: Value '%s' at 'clientRequestToken' failed to "
                   "satisfy constraint: Member must have length less than or equal to %d",
                   token, LIMIT_TOKEN);
}

enum errc op_value_pick(struct op_context *context, const char *token, const struct secret *string,
                        const struct secret *binary, struct op_value *ret) {
    enum errc rc = op_check_token(context, token);

    if (rc != OK) {
        return rc;
    }
    if (string != NULL && binary != NULL) {
        return err_set(context->err, ERR_INVALID_PARAMETER, OP_SENTENCE_BOTH_VALUES);
    }
    *ret = (struct op_value){
        .bytes = string != NULL ? string : binary,
        .kind =
            string != NULL ? REDOUBT__VALUE_KIND__VALUE_STRING : REDOUBT__VALUE_KIND__VALUE_BINARY,
    };
    return OK;
}

const char *op_kms_key_id(const char *kms_key_id) {
    static const char arn_tail[] = ":" VAULT_DEFAULT_ALIAS;
    size_t len = kms_key_id != NULL ? strlen(kms_key_id) : 0;
    size_t tail = sizeof(arn_tail) - 1;

    if (len == 0 || strcmp(kms_key_id, VAULT_DEFAULT_ALIAS) == 0) {
        return NULL;
    }
    if (strncmp(kms_key_id, "arn:", 4) == 0 && len > tail &&
        strcmp(kms_key_id + len - tail, arn_tail) == 0) {
        return NULL;
    }
    return kms_key_id;
}

/* The prerequisite that makes the account's default key. */
static enum errc resolve_key_prerequisite(struct op_context *context, struct op_command *ret) {
    const char *account = context->account;
    Redoubt__KeyCreate *create = arena_alloc(context->arena, sizeof(*create));
    Redoubt__Key *key;
    enum errc rc;

    if (create == NULL) {
        return op_no_memory(context);
    }
    rc = vault_new_key(context->keyring, context->world, account, &key, context->err);
    if (rc != OK) {
        return rc;
    }
    if (!op_keep(context->arena, key)) {
        return op_no_memory(context);
    }
    redoubt__key_create__init(create);
    create->account = op_lend(account);
    create->alias = op_lend(VAULT_DEFAULT_ALIAS);
    create->key = key;
    *ret = (struct op_command){
        .type = COMMAND_KEY_CREATE, .message = &create->base, .prerequisite = true};
    return OK;
}

static bool is_foreign_key(const struct op_context *context, const char *kms_key_id) {
    char account[LIMIT_ACCOUNT + 1];

    return kms_key_id != NULL && vault_account_of(kms_key_id, account) &&
           strcmp(account, context->account) != 0;
}

/* Sets *ret to the region that resolves `name`, or to NULL for this region. The key of a group is
 * resolved where the caller has named it, whichever member is the primary. */
static enum errc find_naming_region(struct op_context *context, const char *name,
                                    const char **ret) {
    const Redoubt__Secret *secret = context->secret;
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    AUTO(key_release) Redoubt__Key *key = NULL;
    enum errc rc = OK;

    if (secret != NULL && name == secret->kms_key_id) {
        *ret = vault_naming_region(secret);
    } else if (name != NULL && op_is_for_other_member(context) && context->local_in == NULL) {
        rc = view_groups(context->view, &groups);
        rc = rc == OK ? view_common_key(context->view, groups_find_keys(groups, context->account),
                                        name, context->signed_region, &key)
                      : rc;
        *ret = key != NULL ? context->signed_region : NULL;
    }
    return rc == OK ? OK : err_default(context->err, rc);
}

static enum errc resolve_key(struct op_context *context, const char *name, char **ret) {
    const char *region = NULL;
    char in_arn[LIMIT_REGION_NAME + 1];
    const enum errc rc = find_naming_region(context, name, &region);

    context->sealing_region = region != NULL ? region : context->region;
    if (name != NULL && vault_region_of(name, in_arn)) {
        context->sealing_region = arena_strdup(context->arena, in_arn);
    }
    if (rc != OK || context->sealing_region == NULL) {
        return rc != OK ? rc : op_no_memory(context);
    }
    return region != NULL
               ? vault_resolve_key_in(context->view, context->account, name, region, ret,
                                      context->err)
               : vault_resolve_any_key(context->view, context->account, name, ret, context->err);
}

enum errc op_resolve_key(struct op_context *context, const char *kms_key_id,
                         const char **ret_key_id, struct op_command *ret) {
    const char *asked = op_kms_key_id(kms_key_id);
    char *found = NULL;
    enum errc rc = resolve_key(context, asked, &found);

    if (rc == ERR_RESOURCE_NOT_FOUND && asked == NULL) {
        rc = resolve_key_prerequisite(context, ret);
        if (rc == OK) {
            *ret_key_id = NULL;
        }
        return rc;
    }
    if (rc != OK && errc_http_status(rc) < 500 && is_foreign_key(context, asked)) {
        /* As if the caller may not use it: which keys other accounts have is not told. */
        return err_set(context->err, ERR_ACCESS_DENIED, KEY_NOT_ALLOWED);
    }
    if (rc != OK) {
        return rc;
    }
    if (!arena_at_end(context->arena, free, found)) {
        return op_no_memory(context);
    }
    *ret_key_id = found;
    return OK;
}

struct vault_place op_place(const struct op_context *context, const char *name, const char *suffix,
                            const char *version_id) {
    return (struct vault_place){
        .region = context->region,
        .account = context->account,
        .name = name,
        .suffix = suffix,
        .version_id = version_id,
    };
}

enum errc op_check_key(struct op_context *context, const Redoubt__SecretRef *ref,
                       const char *key_id) {
    const struct vault_place place = op_place(context, ref->name, ref->suffix, KEY_CHECK_VERSION);
    enum errc rc = key_access_to_seal(context, &place, key_id);

    if (rc != OK) {
        return rc;
    }
    return vault_check_key(context->keyring, context->view, &place, key_id, context->err);
}

enum errc op_named_key_outcome(struct op_context *context, const char *key_id, enum errc code) {
    AUTO(key_release) Redoubt__Key *key = NULL;
    char account[LIMIT_ACCOUNT + 1];
    const char *id =
        code == ERR_ENCRYPTION_FAILURE ? vault_key_of(context->account, key_id, account) : NULL;

    if (id == NULL || view_key(context->view, account, id, &key) != OK || key == NULL) {
        return code;
    }
    const Redoubt__Key *part =
        key->region != NULL ? key_part_of(key, key_region_for_secrets(key, context->sealing_region))
                            : key;

    return part != NULL && part->state == REDOUBT__KEY_STATE__KEY_DISABLED
               ? err_set(context->err, ERR_INVALID_PARAMETER,
                         "The operation failed because the specified KMS key is disabled.")
               : code;
}

enum errc op_seal_own(struct op_context *context, const Redoubt__SecretRef *ref,
                      const char *version_id, const char *key_id, struct op_value value,
                      Redoubt__NewValue **ret) {
    struct arena *arena = context->arena;
    const struct vault_place place = op_place(context, ref->name, ref->suffix, version_id);
    Redoubt__NewValue *new_value = arena_alloc(arena, sizeof(*new_value));
    uint8_t *digest = arena_alloc(arena, VALUE_DIGEST);
    char *id = arena_strdup(arena, version_id);
    Redoubt__Sealed *sealed;
    enum errc rc;

    if (new_value == NULL || digest == NULL || id == NULL) {
        return op_no_memory(context);
    }
    rc = vault_seal(context->keyring, context->view, &place, key_id, value.kind, value.bytes,
                    &sealed, digest, context->err);
    if (rc != OK) {
        return rc;
    }
    if (!op_keep(arena, sealed)) {
        return op_no_memory(context);
    }
    redoubt__new_value__init(new_value);
    new_value->version_id = id;
    new_value->has_kind = true;
    new_value->kind = value.kind;
    new_value->sealed = sealed;
    new_value->has_digest = true;
    new_value->digest = (ProtobufCBinaryData){.len = VALUE_DIGEST, .data = digest};
    *ret = new_value;
    return OK;
}

enum errc op_seal(struct op_context *context, const Redoubt__SecretRef *ref, const char *version_id,
                  const char *key_id, struct op_value value, Redoubt__NewValue **ret) {
    const struct vault_place place = op_place(context, ref->name, ref->suffix, version_id);
    enum errc rc = key_access_to_seal(context, &place, key_id);

    if (rc == OK && context->secret != NULL && op_is_for_other_member(context)) {
        rc = remote_key_of_signed_region(context, context->secret,
                                         secret_value_current(context->secret));
    }
    return rc == OK ? op_seal_own(context, ref, version_id, key_id, value, ret) : rc;
}

enum errc op_seal_next(struct op_context *context, const Redoubt__SecretRef *ref,
                       const char *version_id, const char *key_id, struct op_value value,
                       Redoubt__NewValue **ret) {
    const struct vault_place place = op_place(context, ref->name, ref->suffix, version_id);
    bool is_decided = false;
    const enum errc rc = signed_key_check(context, context->secret, &place,
                                          REDOUBT__KEY_PURPOSE__KEY_TO_SEAL, &is_decided);

    return rc == OK
               ? (is_decided ? op_seal_own : op_seal)(context, ref, version_id, key_id, value, ret)
               : rc;
}

/* --- Into commands ------------------------------------------------------------------------ */

static Redoubt__Quotas *quotas_in(struct op_context *context) {
    Redoubt__Quotas *out = arena_alloc(context->arena, sizeof(*out));

    if (out != NULL) {
        command_quotas(context->quotas, out);
        if (context->is_early) {
            /* The leader's jobs prune what is over, when it is time. The state machine allows no
             * more than this. */
            out->versions_kept = (uint32_t)quotas_most.versions_kept;
        }
    }
    return out;
}

/* Commands about secrets call alike what they have in common. Nothing for one without it. */
static void set_member(ProtobufCMessage *message, const char *name, const void *value, size_t len) {
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(message->descriptor, name);

    if (field != NULL) {
        memcpy((char *)message + field->offset, value, len);
        if (field->quantifier_offset != 0) { /* of a number: that it is there */
            *(protobuf_c_boolean *)((char *)message + field->quantifier_offset) = true;
        }
    }
}

void *op_command_about(struct op_context *context, enum command_type type, const char *name,
                       const char *suffix, struct op_command *ret) {
    const ProtobufCMessageDescriptor *descriptor = command_kind_find((uint16_t)type)->descriptor;
    ProtobufCMessage *message = arena_alloc(context->arena, descriptor->sizeof_message);
    const Redoubt__SecretRef *ref = op_ref(context, name, suffix);
    const Redoubt__Quotas *quotas = quotas_in(context);

    if (context->arena->failed) {
        return NULL;
    }
    protobuf_c_message_init(descriptor, message);
    set_member(message, "ref", &ref, sizeof(ref));
    set_member(message, "now_ms", &context->now_ms, sizeof(context->now_ms));
    set_member(message, "quotas", &quotas, sizeof(quotas));
    *ret = (struct op_command){.type = type, .message = message};
    return message;
}

enum errc op_check_tag_key(struct op_context *context, const char *key) {
    if (tag_key_is_reserved(key)) {
        return err_set(context->err, ERR_INVALID_PARAMETER,
                       "You can't modify system tags. Tag key: '%s'.", key);
    }
    return OK;
}

static enum errc tags_in_check_text(struct op_context *context, const char *what,
                                    const char *text) {
    if (text == NULL || tag_text_is_valid(text)) {
        return OK;
    }
    return err_set(context->err, ERR_INVALID_PARAMETER,
                   "Invalid tag %s. Must be a valid tag %s containing letters, digits, white "
                   "space, or any of the following: _.:/=+-@",
                   what, what);
}

static enum errc tags_in_check(struct op_context *context, const struct op_tag *tags, size_t i) {
    const char *key = tags[i].key;
    enum errc rc;

    if (key == NULL) {
        return err_set(context->err, ERR_INVALID_PARAMETER, "A tag must have a key.");
    }
    rc = op_check_tag_key(context, key);
    if (rc == OK) {
        rc = tags_in_check_text(context, "key", key);
    }
    if (rc == OK) {
        rc = tags_in_check_text(context, "value", tags[i].value);
    }
    for (size_t j = 0; rc == OK && j < i; j++) {
        if (strcmp(tags[j].key, key) == 0) {
            rc = err_set(context->err, ERR_INVALID_PARAMETER,
                         "You can't use the same tag key more than once. Tag key: '%s'.", key);
        }
    }
    return rc;
}

enum errc op_tags_in(struct op_context *context, const struct shape_list *tags, Redoubt__Tag ***ret,
                     size_t *ret_n) {
    const struct op_tag *items = tags->items;
    Redoubt__Tag **out;

    if ((int64_t)tags->n > context->quotas->tags) {
        return err_set(context->err, ERR_INVALID_PARAMETER,
                       "A secret can't have more than %" PRId64 " tags.", context->quotas->tags);
    }
    out = arena_alloc(context->arena, tags->n * sizeof(*out));
    for (size_t i = 0; out != NULL && i < tags->n; i++) {
        enum errc rc = tags_in_check(context, items, i);

        if (rc != OK) {
            return rc;
        }
        out[i] =
            op_new_tag(context->arena, items[i].key, items[i].value != NULL ? items[i].value : "");
    }
    *ret = out;
    *ret_n = tags->n;
    return op_done(context);
}

static enum errc targets_in_check(struct op_context *context,
                                  const struct op_replica_region *regions, size_t i) {
    const char *region = regions[i].region;

    if (region == NULL || strcmp(region, context->signed_region) == 0 ||
        (strcmp(region, context->region) != 0 && !peer_regions_know(context->regions, region))) {
        return err_set(context->err, ERR_INVALID_PARAMETER, "Invalid replica region.");
    }
    for (size_t j = 0; j < i; j++) {
        if (strcmp(regions[j].region, region) == 0) {
            return err_set(context->err, ERR_INVALID_PARAMETER,
                           "You can't specify the replica region %s more than once.", region);
        }
    }
    /* The key itself is looked at where the replica is written. */
    if (regions[i].kms_key_id != NULL && strlen(regions[i].kms_key_id) > LIMIT_KMS_KEY_ID) {
        return err_set(context->err, ERR_INVALID_PARAMETER,
                       "The operation failed because of an invalid KMS key: Invalid keyId");
    }
    return OK;
}

enum errc op_targets_in(struct op_context *context, const struct shape_list *regions,
                        Redoubt__ReplicaTarget ***ret, size_t *ret_n) {
    const struct op_replica_region *items = regions->items;
    struct arena *arena = context->arena;
    Redoubt__ReplicaTarget **out = NULL;

    if (regions->n > LIMIT_REPLICAS) {
        return err_set(context->err, ERR_INVALID_PARAMETER,
                       "A secret can be replicated to at most %d regions.", LIMIT_REPLICAS);
    }
    for (size_t i = 0; i < regions->n; i++) {
        enum errc rc = targets_in_check(context, items, i);

        if (rc != OK) {
            return rc;
        }
    }
    out = arena_alloc(arena, regions->n * sizeof(*out));
    for (size_t i = 0; out != NULL && i < regions->n; i++) {
        out[i] = arena_alloc(arena, sizeof(*out[i]));
        if (out[i] != NULL) {
            redoubt__replica_target__init(out[i]);
            out[i]->region = op_lend(items[i].region);
            out[i]->kms_key_id = op_lend(op_kms_key_id(items[i].kms_key_id));
        }
    }
    *ret = out;
    *ret_n = regions->n;
    return op_done(context);
}

/* --- Into replies --------------------------------------------------------------------------- */

struct opt_int op_day(bool present, int64_t day) {
    return (struct opt_int){.present = present, .value = present ? day * OP_DAY_MS : 0};
}

struct str_list op_strings_out(struct op_context *context, char *const *items, size_t n) {
    const char **out = arena_alloc(context->arena, n * sizeof(const char *));

    if (out == NULL || n == 0) {
        return (struct str_list){0};
    }
    for (size_t i = 0; i < n; i++) {
        out[i] = arena_strdup(context->arena, items[i]);
    }
    return (struct str_list){.present = true, .items = out, .n = n};
}

static struct shape_list op_tags_out(struct op_context *context, const Redoubt__Secret *secret) {
    struct op_tag *out;

    if (secret->n_tags == 0) {
        return (struct shape_list){.present = secret->tags_were_set};
    }
    out = arena_alloc(context->arena, secret->n_tags * sizeof(*out));
    if (out == NULL) {
        return (struct shape_list){0};
    }
    for (size_t i = 0; i < secret->n_tags; i++) {
        out[i].key = arena_strdup(context->arena, secret->tags[i]->key);
        if (secret->tags[i]->value != NULL) {
            out[i].value = arena_strdup(context->arena, secret->tags[i]->value);
        }
    }
    return (struct shape_list){.present = true, .items = out, .n = secret->n_tags};
}

static struct stage_map op_stages_out(struct op_context *context, const Redoubt__Secret *secret) {
    struct stage_map_row *rows =
        arena_alloc(context->arena, secret->n_versions * sizeof(struct stage_map_row));
    size_t n = 0;

    if (rows == NULL) {
        return (struct stage_map){0};
    }
    for (size_t i = 0; i < secret->n_versions; i++) {
        const Redoubt__Version *version = secret->versions[i];

        if (version->n_stages > 0) {
            rows[n].version_id = arena_strdup(context->arena, version->id);
            rows[n].labels = op_strings_out(context, version->stages, version->n_stages);
            n++;
        }
    }
    return (struct stage_map){.present = n > 0, .rows = rows, .n = n};
}

static const char *text_out(struct op_context *context, const char *text) {
    return text != NULL ? arena_strdup(context->arena, text) : NULL;
}

static void rules_out(struct op_context *context, const Redoubt__Rotation *rotation,
                      struct op_summary *out) {
    struct op_rotation_rules *rules;

    if (!rotation->has_automatically_after_days && rotation->schedule_expression == NULL &&
        rotation->duration == NULL) {
        return;
    }
    rules = arena_alloc(context->arena, sizeof(*rules));
    if (rules != NULL) {
        rules->days = (struct opt_int){.present = rotation->has_automatically_after_days,
                                       .value = rotation->automatically_after_days};
        rules->duration = text_out(context, rotation->duration);
        rules->expression = text_out(context, rotation->schedule_expression);
        out->rules = rules;
    }
}

static void rotation_out(struct op_context *context, const Redoubt__Rotation *rotation,
                         struct op_summary *out) {
    struct op_external_metadata *metadata;
    size_t n = rotation->n_external_metadata;

    out->rotation_enabled = (struct opt_bool){.present = true, .value = rotation->enabled};
    out->function_arn = text_out(context, rotation->function_arn);
    rules_out(context, rotation, out);
    out->external_role_arn = text_out(context, rotation->external_role_arn);
    out->rotated = op_time(rotation->has_last_rotated_ms, rotation->last_rotated_ms);
    out->next_rotation =
        op_time(rotation->enabled && rotation->has_next_rotation_ms, rotation->next_rotation_ms);
    metadata = n > 0 ? arena_alloc(context->arena, n * sizeof(*metadata)) : NULL;
    for (size_t i = 0; metadata != NULL && i < n; i++) {
        metadata[i].key = text_out(context, rotation->external_metadata[i]->key);
        metadata[i].value = text_out(context, rotation->external_metadata[i]->value);
    }
    out->external_metadata =
        (struct shape_list){.present = metadata != NULL, .items = metadata, .n = n};
}

enum errc op_summary(struct op_context *context, const Redoubt__Secret *secret,
                     struct op_summary *ret) {
    ret->arn = op_arn(context, secret->name, secret->suffix);
    ret->name = text_out(context, secret->name);
    ret->type = text_out(context, secret->type);
    ret->description = text_out(context, secret->description);
    ret->kms_key_id = text_out(context, secret->kms_key_id);
    ret->changed = op_time(secret->has_changed_ms, secret->changed_ms);
    ret->accessed = op_day(secret->has_last_accessed_day, secret->last_accessed_day);
    ret->deleted = op_time(secret->has_deletion_ms, secret->deletion_ms);
    ret->created = op_time(secret->has_created_ms, secret->created_ms);
    ret->tags = op_tags_out(context, secret);
    ret->stages = op_stages_out(context, secret);
    if (secret->rotation != NULL) {
        rotation_out(context, secret->rotation, ret);
    }
    if (secret->replica_of != NULL) {
        ret->primary_region = text_out(context, secret->replica_of->region);
    }
    const enum errc rc = op_group_shown_key(context, secret, &ret->kms_key_id);
    return rc == OK ? op_done(context) : rc;
}

static const char *link_message(struct op_context *context, enum link_status status,
                                const char *failure) {
    switch (status) {
    case LINK_IN_SYNC:
        return LINK_MESSAGE_IN_SYNC;
    case LINK_FAILED:
        return failure != NULL ? arena_strdup(context->arena, failure) : NULL;
    case LINK_IN_PROGRESS:
        break;
    }
    return NULL;
}

struct op_replication_status op_status_out(struct op_context *context, const char *region,
                                           const char *kms_key_id, enum link_status status,
                                           const char *failure) {
    return (struct op_replication_status){
        .region = arena_strdup(context->arena, region),
        .kms_key_id =
            arena_strdup(context->arena, kms_key_id != NULL ? kms_key_id : VAULT_DEFAULT_ALIAS),
        .status = link_status_name(status),
        .message = link_message(context, status, failure),
    };
}

void op_status_show_fault(struct op_context *context, const char *from,
                          struct op_replication_status *status) {
    char message[TEST_FAILURE_TEXT + 1];

    if (context->holds != NULL && status->region != NULL &&
        test_holds_failure(context->holds, from, status->region, message)) {
        status->status = link_status_name(LINK_FAILED);
        status->message = arena_strdup(context->arena, message);
    }
}

struct op_replication_status op_link_out(struct op_context *context, const Redoubt__Secret *secret,
                                         const Redoubt__Link *link) {
    char failure[LINK_MESSAGE + 1];
    struct op_replication_status out;

    link_failure_message(secret->name, link, failure);
    out = op_status_out(context, link->region, link_key_name(link),
                        view_link_status(context->view, secret, link), failure);
    out.last_accessed =
        op_day(link->has_replica_last_accessed_day, link->replica_last_accessed_day);
    op_status_show_fault(context, context->region, &out);
    return out;
}

struct shape_list op_links_out(struct op_context *context, const Redoubt__Secret *secret,
                               const struct view_links *links) {
    struct op_replication_status *out = arena_alloc(context->arena, links->n * sizeof(*out));

    if (out == NULL) {
        return (struct shape_list){0};
    }
    for (size_t i = 0; i < links->n; i++) {
        out[i] = op_link_out(context, secret, links->items[i]);
    }
    return (struct shape_list){.present = true, .items = out, .n = links->n};
}

static struct shape_list link_results_out(struct op_context *context,
                                          const Redoubt__Result *result) {
    struct op_replication_status *out = arena_alloc(context->arena, result->n_links * sizeof(*out));

    if (out == NULL) {
        return (struct shape_list){0};
    }
    for (size_t i = 0; i < result->n_links; i++) {
        const Redoubt__LinkStatus *link = result->links[i];

        out[i] = op_status_out(context, link->region, link->kms_key_id,
                               (enum link_status)link->status, link->message);
        out[i].last_accessed = op_day(link->has_last_accessed_day, link->last_accessed_day);
        op_status_show_fault(context, context->region, &out[i]);
    }
    return (struct shape_list){.present = true, .items = out, .n = result->n_links};
}

enum errc op_changed_reply(struct op_context *context, const void *in,
                           const Redoubt__Result *result, void *out) {
    *(struct op_changed *)out = (struct op_changed){
        .arn = op_arn(context, result->name, result->suffix),
        .name = arena_strdup(context->arena, result->name),
        .version_id = text_out(context, result->version_id),
        .stages = op_strings_out(context, result->stages, result->n_stages),
        .deletion = op_time(result->has_deletion_ms, result->deletion_ms),
        .replication = link_results_out(context, result),
        .policy_name = context->made,
    };
    return op_done(context);
}
