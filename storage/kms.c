#include "storage/kms.h"

#include "base/bytes.h"
#include "storage/groups/groups.h"
#include "storage/vault.h"

#include <stdlib.h>
#include <string.h>

enum { KMS_FORMAT = 1, HEAD_VERSION = 1, HEAD_ID_LEN = 5 };

static const int64_t DAY_MS = 24LL * 60 * 60 * 1000;

/* --- Rotation ----------------------------------------------------------------------------------
 */

bool kms_next_rotation(const Redoubt__Key *key, int64_t *ret_ms) {
    int64_t last_ms = key->created_ms;

    if (key->is_customers) {
        *ret_ms = key->next_rotation_ms;
        return key->has_next_rotation_ms;
    }
    if (key->n_rotations > 0) {
        last_ms = key->rotations[key->n_rotations - 1]->rotated_ms;
    }
    *ret_ms = last_ms + KMS_ROTATION_DAYS * DAY_MS;
    return true;
}

int64_t kms_material_ms(const Redoubt__Key *key) {
    const Redoubt__KeyVersion *version = key->n_versions > 0 ? vault_sealing_version(key) : NULL;

    if (version != NULL && version->has_started_ms) {
        return version->started_ms;
    }
    return key->n_rotations > 0 ? key->rotations[key->n_rotations - 1]->rotated_ms
                                : key->created_ms;
}

bool kms_is_exposed(const Redoubt__Key *key, int64_t before_ms, int64_t now_ms) {
    return kms_material_ms(key) < before_ms && before_ms <= now_ms &&
           key->n_versions < LIMIT_KEY_VERSIONS;
}

static bool note_rotation(Redoubt__Key *key, uint32_t number, int64_t now_ms, bool on_demand) {
    Redoubt__KeyRotation **rotations =
        reallocarray(key->rotations, key->n_rotations + 1, sizeof(*rotations));
    Redoubt__KeyRotation *rotation = malloc(sizeof(*rotation));

    if (rotations != NULL) {
        key->rotations = rotations;
    }
    if (rotations == NULL || rotation == NULL) {
        free(rotation);
        return false;
    }
    redoubt__key_rotation__init(rotation);
    rotation->has_version = 1;
    rotation->version = number;
    rotation->has_rotated_ms = 1;
    rotation->rotated_ms = now_ms;
    rotation->has_on_demand = on_demand;
    rotation->on_demand = on_demand;
    rotations[key->n_rotations++] = rotation;
    return true;
}

/* The versions of a group's key get random numbers. With a counter, a new primary would reuse the
 * number of a rotation that the failover has lost. */
static uint32_t next_number(const struct world *world, const Redoubt__Key *key) {
    uint32_t number = key->versions[key->n_versions - 1]->number;

    if (key->group == NULL) {
        return number + 1;
    }
    while (vault_key_version(key, number) != NULL) {
        world_random(world, &number, sizeof(number));
    }
    return number;
}

const Redoubt__KeyVersion *kms_awaited_version(const Redoubt__Key *key) {
    return key->group != NULL && key->group->has_pending_version
               ? vault_key_version(key, key->group->pending_version)
               : NULL;
}

enum errc kms_complete_rotation(Redoubt__Key *key, int64_t now_ms, struct err *err) {
    const Redoubt__KeyVersion *version = kms_awaited_version(key);

    key->group->has_pending_version = false;
    return note_rotation(key, version->number, now_ms, version->on_demand)
               ? OK
               : err_default(err, ERR_NO_MEMORY);
}

/* The regions of a multi-Region key compare its versions by fingerprints, which they need again if
 * the key's group is deleted. */
static enum errc add_fingerprint(struct keyring *keyring, const char *account, Redoubt__Key *key) {
    Redoubt__KeyVersion *version = key->versions[key->n_versions - 1];
    const struct keyring_binding binding = kms_binding(account, key, version);

    FIELD_SET(version, fingerprint, ((ProtobufCBinaryData){KEYRING_TAG, malloc(KEYRING_TAG)}));
    return version->fingerprint.data != NULL
               ? keyring_key_tag(keyring, &binding, "fingerprint", version->fingerprint.data)
               : ERR_NO_MEMORY;
}

enum errc kms_rotate(struct keyring *keyring, const struct world *world, const char *account,
                     Redoubt__Key *key, int64_t now_ms, bool on_demand, struct err *err) {
    if (key->n_versions >= LIMIT_KEY_VERSIONS) {
        return err_set(err, ERR_KMS_LIMIT_EXCEEDED, "A key can't have more than %d versions.",
                       LIMIT_KEY_VERSIONS);
    }
    const uint32_t number = next_number(world, key);
    enum errc code = vault_add_version(keyring, account, key, number, err);

    if (code == OK && key->multi_region != NULL) {
        code = add_fingerprint(keyring, account, key);
        code = code == OK ? OK : err_default(err, code);
    }
    if (code != OK) {
        return code;
    }
    if (key->group != NULL) {
        FIELD_SET(key->group, pending_version, number);
        FIELD_SET(key->versions[key->n_versions - 1], started_ms, now_ms);
        FIELD_SET(key->versions[key->n_versions - 1], on_demand, on_demand);
    } else if (!note_rotation(key, number, now_ms, on_demand)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (!on_demand && key->has_next_rotation_ms) {
        key->next_rotation_ms = now_ms + key->rotation_days * DAY_MS;
    }
    return OK;
}

/* --- Ciphertexts -------------------------------------------------------------------------------
 */

struct keyring_binding kms_binding(const char *account, const Redoubt__Key *key,
                                   const Redoubt__KeyVersion *version) {
    return (struct keyring_binding){
        .account = account,
        .key_id = key->id,
        .key_number = version->number,
        .wrapped_key = version->wrapped.data,
        .wrapped_key_len = version->wrapped.len,
        .is_multi_region = key->multi_region != NULL,
        .message_region = key->group != NULL ? key->group->home : NULL,
    };
}

bool kms_ciphertext_read(const uint8_t *data, size_t len, struct kms_ciphertext *ret) {
    size_t id_len = len > KMS_HEAD ? data[HEAD_ID_LEN] : 0;

    if (id_len == 0 || data[0] != KMS_FORMAT ||
        len < KMS_HEAD + id_len + KEYRING_MESSAGE_OVERHEAD ||
        memchr(data + KMS_HEAD, '\0', id_len) != NULL) {
        return false;
    }
    ret->version = get_le32(data + HEAD_VERSION);
    memcpy(ret->key_id, data + KMS_HEAD, id_len);
    ret->key_id[id_len] = '\0';
    ret->message = data + KMS_HEAD + id_len;
    ret->len = len - KMS_HEAD - id_len;
    return true;
}

enum errc kms_encrypt(struct keyring *keyring, const char *account, const Redoubt__Key *key,
                      const char *context, const struct secret *plain, struct buf *out) {
    const Redoubt__KeyVersion *version;
    struct keyring_binding binding;
    size_t id_len = strlen(key->id);

    if (key->n_versions == 0 || id_len > UINT8_MAX) {
        return ERR_CRYPTO;
    }
    version = vault_sealing_version(key);
    binding = kms_binding(account, key, version);
    buf_append_u8(out, KMS_FORMAT);
    buf_append_le32(out, version->number);
    buf_append_u8(out, (uint8_t)id_len);
    buf_append(out, key->id, id_len);
    return keyring_encrypt(keyring, &binding, context, plain, out);
}

enum errc kms_decrypt(struct keyring *keyring, const char *account, const Redoubt__Key *key,
                      const char *context, const struct kms_ciphertext *ciphertext,
                      struct secret *ret) {
    const Redoubt__KeyVersion *version = vault_key_version(key, ciphertext->version);
    struct keyring_binding binding;

    if (version == NULL) {
        return ERR_CRYPTO;
    }
    binding = kms_binding(account, key, version);
    return keyring_decrypt(keyring, &binding, context, ciphertext->message, ciphertext->len, ret);
}
