/* Sealing and opening the values of records: the meeting of keys (crypto/keyring) and key records
 * (view).
 *
 * Any thread. Plaintext goes in and out as struct secret only. */
#ifndef STORAGE_VAULT_H
#define STORAGE_VAULT_H

#include "base/errc.h"
#include "base/wipe.h"
#include "crypto/keyring.h"
#include "storage/view.h"

#include <stdbool.h>

#define VAULT_DEFAULT_ALIAS "alias/aws/secretsmanager"

/* The key id that `kms_key_id` (NULL, "", id, ARN or alias) names in this region.
 * ERR_RESOURCE_NOT_FOUND: the default alias has no key yet; ERR_INVALID_PARAMETER with AWS's
 * sentence: nothing of that name. *ret owned (free). */
MUSTCHECK enum errc vault_resolve_key(const struct view *view, const char *account,
                                      const char *kms_key_id, char **ret, struct err *err);

/* Works like vault_resolve_key for a caller who signs for `region`. NULL is this region. */
MUSTCHECK enum errc vault_resolve_key_in(const struct view *view, const char *account,
                                         const char *kms_key_id, const char *region, char **ret,
                                         struct err *err);
/* Returns the region for which a caller has named the secret's key, if a failover group owns that
 * key. Returns NULL otherwise. */
const char *vault_naming_region(const Redoubt__Secret *secret);
/* Works like vault_resolve_any_key for the key of the secret's next value. */
MUSTCHECK enum errc vault_resolve_key_of(const struct view *view, const char *account,
                                         const Redoubt__Secret *secret, char **ret,
                                         struct err *err);

/* Works like vault_resolve_key, and finds another account's key where `kms_key_id` is an ARN of it.
 * *ret is its name in records: see vault_key_of(). Who may use it is for the caller to ask. */
MUSTCHECK enum errc vault_resolve_any_key(const struct view *view, const char *account,
                                          const char *kms_key_id, char **ret, struct err *err);

/* The account of a KMS ARN; false: it is none. */
MUSTCHECK bool vault_account_of(const char *arn, char ret[LIMIT_ACCOUNT + 1]);
/* Returns false, and leaves `ret` as it is, unless `arn` is the ARN of a key or an alias. */
bool vault_region_of(const char *arn, char ret[LIMIT_REGION_NAME + 1]);
/* What records call a KMS key: its id, and one of another account than the record's by its ARN.
 * Returns the id, borrowed, and whose it is. */
const char *vault_key_of(const char *account, const char *name,
                         char ret_account[LIMIT_ACCOUNT + 1]);

/* A new key record with wrapped material, for KeyCreate. Returns owned. */
MUSTCHECK enum errc vault_new_key(struct keyring *keyring, const struct world *world,
                                  const char *account, Redoubt__Key **ret, struct err *err);

/* Appends a version with fresh material. The caller owns the record. */
MUSTCHECK enum errc vault_add_version(struct keyring *keyring, const char *account,
                                      Redoubt__Key *key, uint32_t number, struct err *err);
/* NULL: the key has no version of this number. */
const Redoubt__KeyVersion *vault_key_version(const Redoubt__Key *key, uint32_t number);
/* Returns the version that encrypts. The key must have a version. A key that regions share may have
 * newer versions that the other regions have not stored yet. */
const Redoubt__KeyVersion *vault_sealing_version(const Redoubt__Key *key);

/* What a value is bound to. */
struct vault_place {
    const char *region; /* this region's name */
    const char *account;
    const char *name;
    const char *suffix;
    const char *version_id;
};

/* Seal under the key of this name (vault_key_of). *ret owned (redoubt__sealed__free_unpacked); the
 * digest recognises equal content. ERR_ENCRYPTION_FAILURE: the key is not usable. */
MUSTCHECK enum errc vault_seal(struct keyring *keyring, const struct view *view,
                               const struct vault_place *place, const char *key_name,
                               Redoubt__ValueKind kind, const struct secret *value,
                               Redoubt__Sealed **ret, uint8_t ret_digest[32], struct err *err);
/* The digest alone, which needs no KMS key: is this what a version holds? */
MUSTCHECK enum errc vault_digest(struct keyring *keyring, const struct vault_place *place,
                                 Redoubt__ValueKind kind, const struct secret *value,
                                 uint8_t ret_digest[32]);
/* Open: by the key that it is sealed under, or by one of its former ones (`others`), in order. *ret
 * owned (secret_fini). ERR_DECRYPTION_FAILURE: none of the keys is usable, or the ciphertext is not
 * this place's. */
MUSTCHECK enum errc vault_open(struct keyring *keyring, const struct view *view,
                               const struct vault_place *place, const Redoubt__Sealed *sealed,
                               struct secret *ret, struct err *err);
/* These two functions copy a value between regions, and accept a failover group's key in any state.
 * `arriving` is used if this region lacks the key, and may be NULL. The results and the errors are
 * those of vault_seal and vault_open. */
MUSTCHECK enum errc vault_seal_copy(struct keyring *keyring, const struct view *view,
                                    const struct vault_place *place, const char *key_name,
                                    const Redoubt__Key *arriving, const struct secret *value,
                                    Redoubt__Sealed **ret);
MUSTCHECK enum errc vault_open_copy(struct keyring *keyring, const struct view *view,
                                    const struct vault_place *place, const Redoubt__Sealed *sealed,
                                    struct secret *ret);
/* These two functions copy a value that is under a former key (former_keys.h). They accept any key
 * in any state, because a retired key is often disabled. */
MUSTCHECK enum errc vault_seal_former(struct keyring *keyring, const struct view *view,
                                      const struct vault_place *place, const char *key_name,
                                      const struct secret *value, Redoubt__Sealed **ret);
MUSTCHECK enum errc vault_open_former(struct keyring *keyring, const struct view *view,
                                      const struct vault_place *place,
                                      const Redoubt__Sealed *sealed, struct secret *ret);
/* One of the keys that it is sealed under is enabled: else it opens for nobody, and nothing is
 * wrong with it. */
MUSTCHECK enum errc vault_has_key(const struct view *view, const char *account,
                                  const Redoubt__Sealed *sealed, bool *ret);
/* Does this key seal and open values of this secret? As the service looks at a key that a caller
 * names: by doing both. `place` has a version id that no version has. ERR_ENCRYPTION_FAILURE,
 * ERR_DECRYPTION_FAILURE. */
MUSTCHECK enum errc vault_check_key(struct keyring *keyring, const struct view *view,
                                    const struct vault_place *place, const char *key_name,
                                    struct err *err);

#endif
