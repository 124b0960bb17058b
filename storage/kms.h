/* KMS keys as their owners use them: rotation, and the ciphertexts that Encrypt hands out
 * (FORMAT.md). What seals secrets is storage/vault.h.
 *
 * Nothing here asks for a key's state: who may do what to which key is the callers'. Any thread.
 * Plaintext goes in and out as struct secret only. */
#ifndef STORAGE_KMS_H
#define STORAGE_KMS_H

#include "base/errc.h"
#include "base/limits.h"
#include "base/wipe.h"
#include "crypto/keyring.h"
#include "storage/record.pb-c.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { KMS_ROTATION_DAYS = 365 }; /* unless the key's owner wants another period */

/* Returns true if the key is scheduled for deletion, even if its waiting period has not begun. */
static inline bool kms_is_scheduled(const Redoubt__Key *key) {
    return key->state == REDOUBT__KEY_STATE__KEY_PENDING_DELETION ||
           key->state == REDOUBT__KEY_STATE__KEY_PENDING_REPLICA_DELETION;
}

/* --- Rotation: a new version seals, the former ones open for ever ------------------------------
 */

/* When the key is due to be rotated by itself; false: never. The service's own are each year. */
MUSTCHECK bool kms_next_rotation(const Redoubt__Key *key, int64_t *ret_ms);
/* Returns when the material that encrypts now was created. */
int64_t kms_material_ms(const Redoubt__Key *key);
/* Returns true if the key must be rotated now, in whatever state it is, because a thief may have
 * all material from before `before_ms` (storage/incident.h). */
bool kms_is_exposed(const Redoubt__Key *key, int64_t before_ms, int64_t now_ms);
/* Gives the record, which the caller owns, a new version. A rotation that was due sets the date of
 * the next one. The new version of a group's key encrypts only after kms_complete_rotation. Returns
 * ERR_KMS_LIMIT_EXCEEDED if the key has no room for another version. */
MUSTCHECK enum errc kms_rotate(struct keyring *keyring, const struct world *world,
                               const char *account, Redoubt__Key *key, int64_t now_ms,
                               bool on_demand, struct err *err);
/* Returns the version of a group's key that waits for kms_complete_rotation, or NULL. */
const Redoubt__KeyVersion *kms_awaited_version(const Redoubt__Key *key);
/* Makes the awaited version the one that encrypts. The caller owns the record. */
MUSTCHECK enum errc kms_complete_rotation(Redoubt__Key *key, int64_t now_ms, struct err *err);

/* --- Ciphertexts -------------------------------------------------------------------------------
 */

enum {
    KMS_HEAD = 6, /* format, version, length of the id */
    KMS_OVERHEAD_MAX = KMS_HEAD + LIMIT_ALIAS + KEYRING_MESSAGE_OVERHEAD
};

/* What a ciphertext tells without its key. */
struct kms_ciphertext {
    char key_id[LIMIT_ALIAS + 1];
    uint32_t version;
    const uint8_t *message; /* borrowed */
    size_t len;
};

/* Describes a version of a key for the keyring. The result borrows from the arguments. */
struct keyring_binding kms_binding(const char *account, const Redoubt__Key *key,
                                   const Redoubt__KeyVersion *version);
/* False: it is none of ours. */
MUSTCHECK bool kms_ciphertext_read(const uint8_t *data, size_t len, struct kms_ciphertext *ret);
/* Seal under vault_sealing_version(), bound to `context`. Appends. ERR_CRYPTO, ERR_NO_MEMORY. */
MUSTCHECK enum errc kms_encrypt(struct keyring *keyring, const char *account,
                                const Redoubt__Key *key, const char *context,
                                const struct secret *plain, struct buf *out);
/* ERR_CRYPTO when anything does not match. *ret is owned by the caller (secret_fini). */
MUSTCHECK enum errc kms_decrypt(struct keyring *keyring, const char *account,
                                const Redoubt__Key *key, const char *context,
                                const struct kms_ciphertext *ciphertext, struct secret *ret);

#endif
