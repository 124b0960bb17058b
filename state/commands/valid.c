#include "state/commands/valid.h"

#include "base/limits.h"
#include "crypto/digest.h"
#include "crypto/keyring.h"
#include "state/commands/command.h"
#include "storage/kms_regions.h"
#include "storage/related_keys.h"
#include "storage/vault.h"

#include <stdatomic.h>
#include <string.h>

enum { UTF8_MAX = 4, DIGEST_MAX = 64, WRAPPED_KEY_MAX = 1024 };

static const int64_t TIME_MAX_MS = 253402300799999; /* the end of the year 9999 */
static const int64_t DAY_MS = 24LL * 60 * 60 * 1000;

bool text_is_within(const char *text, size_t min, size_t max) {
    size_t len;

    if (text == NULL) {
        return false;
    }
    len = strnlen(text, max + 1);
    return len >= min && len <= max;
}

bool text_is_at_most(const char *text, size_t max) {
    return text == NULL || text_is_within(text, 0, max);
}

static bool texts_are_within(char *const *texts, size_t n, size_t max) {
    for (size_t i = 0; i < n; i++) {
        if (!text_is_within(texts[i], 1, max)) {
            return false;
        }
    }
    return true;
}

bool time_is_valid(protobuf_c_boolean has, int64_t ms) {
    return has && ms >= 0 && ms <= TIME_MAX_MS;
}

bool day_is_valid(protobuf_c_boolean has, int64_t day) {
    return has && day >= 0 && day <= TIME_MAX_MS / DAY_MS;
}

bool level_is_valid(protobuf_c_boolean has, uint32_t level) {
    return has && level > 0 && level <= command_levels.newest;
}

bool token_digest_is_valid(protobuf_c_boolean has, const ProtobufCBinaryData *digest) {
    return has && digest->len == DIGEST_SIZE;
}

bool suffix_is_valid(const char *suffix) {
    return text_is_within(suffix, LIMIT_ARN_SUFFIX, LIMIT_ARN_SUFFIX) &&
           strspn(suffix, "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ") ==
               LIMIT_ARN_SUFFIX;
}

bool ref_is_valid(const Redoubt__SecretRef *ref) {
    return ref != NULL && account_is_valid(ref->account) &&
           text_is_within(ref->name, 1, LIMIT_NAME) &&
           (ref->suffix == NULL || suffix_is_valid(ref->suffix));
}

bool refs_are_valid(Redoubt__SecretRef *const *refs, size_t n) {
    bool are_valid = n <= LIMIT_BATCH_ITEMS;

    for (size_t i = 0; are_valid && i < n; i++) {
        are_valid = ref_is_valid(refs[i]);
    }
    return are_valid;
}

bool renew_item_is_valid(const Redoubt__RenewItem *item) {
    return account_is_valid(item->account) && text_is_within(item->name, 1, LIMIT_NAME) &&
           suffix_is_valid(item->suffix) && item->has_generation;
}

static bool kind_is_valid(protobuf_c_boolean has, Redoubt__ValueKind kind) {
    return has &&
           (kind == REDOUBT__VALUE_KIND__VALUE_STRING || kind == REDOUBT__VALUE_KIND__VALUE_BINARY);
}

static bool bytes_are_within(protobuf_c_boolean has, const ProtobufCBinaryData *bytes, size_t max) {
    return has && bytes->len > 0 && bytes->len <= max;
}

/* Under one key: what it was sealed under before is the state's to know. */
static bool sealed_is_valid(const Redoubt__Sealed *sealed) {
    return sealed != NULL && sealed->n_others == 0 &&
           text_is_within(sealed->key_id, 1, LIMIT_KMS_KEY_ID) && sealed->has_key_version &&
           bytes_are_within(sealed->has_wrapped_key, &sealed->wrapped_key, WRAPPED_KEY_MAX) &&
           bytes_are_within(sealed->has_ciphertext, &sealed->ciphertext,
                            LIMIT_VALUE_MOST + KEYRING_OVERHEAD);
}

bool former_key_is_valid(const Redoubt__RegionalName *key) {
    return key == NULL ||
           (region_name_is_valid(key->region) && text_is_within(key->name, 1, LIMIT_KMS_KEY_ID));
}

bool new_value_is_valid(const Redoubt__NewValue *value) {
    return value != NULL && former_key_is_valid(value->former_key) &&
           text_is_within(value->version_id, 1, LIMIT_TOKEN) &&
           kind_is_valid(value->has_kind, value->kind) &&
           bytes_are_within(value->has_digest, &value->digest, DIGEST_MAX) &&
           sealed_is_valid(value->sealed);
}

bool copied_value_is_valid(const Redoubt__NewValue *value) {
    if (value == NULL || value->sealed == NULL || value->sealed->n_others > LIMIT_FORMER_KEYS) {
        return false;
    }
    Redoubt__Sealed first = *value->sealed;
    Redoubt__NewValue alone = *value;

    first.n_others = 0;
    alone.sealed = &first;
    bool is_valid = new_value_is_valid(&alone);

    for (size_t i = 0; is_valid && i < value->sealed->n_others; i++) {
        is_valid = sealed_is_valid(value->sealed->others[i]);
    }
    return is_valid;
}

bool reseal_is_valid(const Redoubt__Reseal *reseal) {
    return text_is_within(reseal->version_id, 1, LIMIT_TOKEN) &&
           bytes_are_within(reseal->has_digest, &reseal->digest, DIGEST_MAX) &&
           sealed_is_valid(reseal->sealed);
}

bool tags_are_valid(Redoubt__Tag *const *tags, size_t n) {
    if (n > LIMIT_TAGS_MOST) {
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        if (!text_is_within(tags[i]->key, 1, UTF8_MAX * LIMIT_TAG_KEY) ||
            !text_is_at_most(tags[i]->value, UTF8_MAX * LIMIT_TAG_VALUE)) {
            return false;
        }
    }
    return true;
}

bool tag_keys_are_valid(char *const *keys, size_t n) {
    return n <= LIMIT_LIST_ELEMENTS && texts_are_within(keys, n, UTF8_MAX * LIMIT_TAG_KEY);
}

bool policy_is_valid(const char *policy) {
    return policy == NULL || text_is_within(policy, 1, UTF8_MAX * LIMIT_POLICY_MOST);
}

bool labels_are_valid(char *const *labels, size_t n) {
    return n <= LIMIT_STAGES_MOST && texts_are_within(labels, n, UTF8_MAX * LIMIT_STAGE);
}

bool external_metadata_is_valid(Redoubt__Tag *const *items, size_t n) {
    if (n > LIMIT_EXTERNAL_ITEMS) {
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        if (!text_is_within(items[i]->key, 1, UTF8_MAX * LIMIT_EXTERNAL_KEY) ||
            !text_is_within(items[i]->value, 0, UTF8_MAX * LIMIT_EXTERNAL_VALUE)) {
            return false;
        }
    }
    return true;
}

static int64_t quota_of(bool has, uint64_t asked, int64_t usual, int64_t most) {
    if (!has) {
        return usual;
    }
    return asked < (uint64_t)most ? (int64_t)asked : most;
}

void quotas_read(const Redoubt__Quotas *message, struct quotas *ret) {
    const struct quotas *usual = &quotas_default;
    const struct quotas *most = &quotas_most;

    *ret = *usual;
    if (message == NULL) {
        return;
    }
    atomic_init(&ret->secrets,
                quota_of(message->has_secrets, message->secrets, usual->secrets, most->secrets));
    atomic_init(&ret->versions_kept, quota_of(message->has_versions_kept, message->versions_kept,
                                              usual->versions_kept, most->versions_kept));
    atomic_init(&ret->labels,
                quota_of(message->has_labels, message->labels, usual->labels, most->labels));
    atomic_init(&ret->tags, quota_of(message->has_tags, message->tags, usual->tags, most->tags));
}

static bool shipped_version_is_valid(const Redoubt__Version *version) {
    return text_is_within(version->id, 1, LIMIT_TOKEN) &&
           labels_are_valid(version->stages, version->n_stages) &&
           time_is_valid(version->has_created_ms, version->created_ms) &&
           (!version->has_kind || (kind_is_valid(version->has_kind, version->kind) &&
                                   version->has_revision && version->revision > 0)) &&
           former_key_is_valid(version->former_key) &&
           text_is_at_most(version->key_id, LIMIT_KMS_KEY_ID) && version->digest.len <= DIGEST_MAX;
}

static bool time_is_absent_or_valid(protobuf_c_boolean has, int64_t ms) {
    return !has || time_is_valid(has, ms);
}

/* Only to be shown: what it says of schedule and function is not followed here. */
static bool shipped_rotation_is_valid(const Redoubt__Rotation *rotation) {
    return rotation == NULL ||
           (text_is_at_most(rotation->function_arn, LIMIT_FUNCTION_ARN) &&
            text_is_at_most(rotation->external_role_arn, LIMIT_ROLE_ARN) &&
            external_metadata_is_valid(rotation->external_metadata,
                                       rotation->n_external_metadata) &&
            text_is_at_most(rotation->schedule_expression, LIMIT_SCHEDULE) &&
            text_is_at_most(rotation->duration, LIMIT_SCHEDULE) &&
            (!rotation->has_automatically_after_days ||
             (rotation->automatically_after_days >= 1 &&
              rotation->automatically_after_days <= LIMIT_ROTATION_DAYS)) &&
            time_is_absent_or_valid(rotation->has_last_rotated_ms, rotation->last_rotated_ms) &&
            time_is_absent_or_valid(rotation->has_next_rotation_ms, rotation->next_rotation_ms) &&
            time_is_absent_or_valid(rotation->has_counts_from_ms, rotation->counts_from_ms));
}

/* Every id once. */
static bool shipped_versions_are_distinct(const Redoubt__Secret *secret) {
    for (size_t i = 0; i < secret->n_versions; i++) {
        for (size_t k = 0; k < i; k++) {
            if (strcmp(secret->versions[i]->id, secret->versions[k]->id) == 0) {
                return false;
            }
        }
    }
    return true;
}

/* As many labels as a secret may have, each once. */
static bool shipped_labels_are_distinct(const Redoubt__Secret *secret) {
    const char *seen[LIMIT_STAGES_MOST];
    size_t n = 0;

    for (size_t i = 0; i < secret->n_versions; i++) {
        const Redoubt__Version *version = secret->versions[i];
        for (size_t k = 0; k < version->n_stages; k++) {
            for (size_t j = 0; j < n; j++) {
                if (strcmp(seen[j], version->stages[k]) == 0) {
                    return false;
                }
            }
            if (n == LIMIT_STAGES_MOST) {
                return false;
            }
            seen[n++] = version->stages[k];
        }
    }
    return true;
}

bool shipped_secret_is_valid(const Redoubt__Secret *secret) {
    if (secret == NULL || secret->n_versions > LIMIT_VERSIONS || secret->has_deletion_ms ||
        secret->replica_of != NULL || secret->account_link != NULL ||
        secret->account_origin != NULL ||
        !text_is_at_most(secret->description, UTF8_MAX * LIMIT_DESCRIPTION) ||
        !text_is_at_most(secret->type, UTF8_MAX * LIMIT_TYPE) ||
        !text_is_at_most(secret->kms_key_id, LIMIT_KMS_KEY_ID) ||
        !tags_are_valid(secret->tags, secret->n_tags) || !policy_is_valid(secret->policy) ||
        !time_is_valid(secret->has_created_ms, secret->created_ms) ||
        !time_is_valid(secret->has_changed_ms, secret->changed_ms) ||
        !shipped_rotation_is_valid(secret->rotation)) {
        return false;
    }
    for (size_t i = 0; i < secret->n_versions; i++) {
        if (!shipped_version_is_valid(secret->versions[i])) {
            return false;
        }
    }
    return shipped_versions_are_distinct(secret) && shipped_labels_are_distinct(secret);
}

bool kms_name_is_valid(const char *name) {
    return text_is_within(name, 1, LIMIT_ALIAS);
}

static bool key_versions_are_valid(const Redoubt__Key *key) {
    bool is_valid = key->n_versions > 0 && key->n_versions <= LIMIT_KEY_VERSIONS &&
                    key->n_rotations < key->n_versions;

    for (size_t i = 0; is_valid && i < key->n_versions; i++) {
        const Redoubt__KeyVersion *version = key->versions[i];
        is_valid = version->has_number &&
                   bytes_are_within(version->has_wrapped, &version->wrapped, WRAPPED_KEY_MAX) &&
                   (!version->has_root || version->root.len == KEYRING_ROOT_ID) &&
                   (i == 0 || key->multi_region != NULL || key->group != NULL ||
                    version->number > key->versions[i - 1]->number);
    }
    for (size_t i = 0; is_valid && i < key->n_rotations; i++) {
        const Redoubt__KeyRotation *rotation = key->rotations[i];
        is_valid =
            rotation->has_version && time_is_valid(rotation->has_rotated_ms, rotation->rotated_ms);
    }
    return is_valid;
}

static bool key_group_is_valid(const Redoubt__Key *key) {
    const Redoubt__KeyGroup *group = key->group;
    bool is_valid =
        key->is_customers && group->has_id &&
        (group->origin == NULL || region_name_is_valid(group->origin)) &&
        region_name_is_valid(group->home) &&
        (!group->has_pending_version || vault_key_version(key, group->pending_version) != NULL);

    for (size_t i = 0; is_valid && i < key->n_rotations; i++) {
        is_valid = vault_key_version(key, key->rotations[i]->version) != NULL;
    }
    return is_valid;
}

static bool key_part_is_valid(const Redoubt__Key *key, const Redoubt__Key *part) {
    return part->has_state && part->state >= REDOUBT__KEY_STATE__KEY_ENABLED &&
           part->state <= (key->multi_region != NULL
                               ? REDOUBT__KEY_STATE__KEY_PENDING_REPLICA_DELETION
                               : REDOUBT__KEY_STATE__KEY_PENDING_DELETION) &&
           (part->state == REDOUBT__KEY_STATE__KEY_PENDING_DELETION) == part->has_deletion_ms &&
           time_is_valid(part->has_created_ms, part->created_ms) &&
           time_is_absent_or_valid(part->has_deletion_ms, part->deletion_ms) &&
           text_is_at_most(part->description, UTF8_MAX * LIMIT_KEY_DESCRIPTION) &&
           text_is_at_most(part->policy, UTF8_MAX * LIMIT_KEY_POLICY) &&
           part->n_tags <= LIMIT_KEY_TAGS && tags_are_valid(part->tags, part->n_tags);
}

static bool key_parts_are_valid(const Redoubt__Key *key) {
    const bool has_parts =
        key->multi_region != NULL && key->group != NULL && !key->group->is_released;
    bool is_valid =
        has_parts ? key->n_related < LIMIT_KEY_REGIONS : key->region == NULL && key->n_related == 0;

    for (size_t i = 0; is_valid && i < key_count_parts(key); i++) {
        const Redoubt__Key *part = key_part_at(key, i);

        is_valid = key_part_is_valid(key, part) &&
                   (!has_parts ||
                    (region_name_is_valid(part->region) && key_part_of(key, part->region) == part &&
                     part->pending_window_days >= 0 && part->pending_window_days <= INT16_MAX));
    }
    return is_valid;
}

bool kms_key_is_valid(const Redoubt__Key *key) {
    return key != NULL && kms_name_is_valid(key->id) &&
           (key->group == NULL || key_group_is_valid(key)) &&
           (key->multi_region == NULL || kms_shared_is_valid(key)) && key_parts_are_valid(key) &&
           time_is_absent_or_valid(key->has_next_rotation_ms, key->next_rotation_ms) &&
           key_versions_are_valid(key);
}

bool writer_is_valid(const Redoubt__Writer *writer) {
    bool is_valid = account_is_valid(writer->account) && writer->arn != NULL &&
                    writer->user_id != NULL && region_name_is_valid(writer->signed_region);

    for (size_t i = 0; is_valid && i < writer->n_tags; i++) {
        is_valid = writer->tags[i]->key != NULL && writer->tags[i]->value != NULL;
    }
    return is_valid;
}
