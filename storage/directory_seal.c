/* Chooses the AEAD associated data for the secret of a directory entry (storage/FORMAT.md). */
#include "storage/directory_seal.h"

#include "base/limits.h"

#include <stdio.h>
#include <string.h>

#define OWNED_KEY "access key with owner"

enum { OWNER_TEXT = 2 * LIMIT_DIRECTORY_NAME };

static bool is_access_key(const Redoubt__DirectoryEntry *entry) {
    return entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY;
}

/* Returns false if the text does not fit, which cannot happen for a valid key. */
static bool write_owner(const Redoubt__AccessKey *key, char out[OWNER_TEXT]) {
    return key->id != NULL && key->account != NULL &&
           snprintf(out, OWNER_TEXT, "%s/%s/%s%s", key->id, key->account,
                    key->user != NULL ? "user/" : "root",
                    key->user != NULL ? key->user : "") < OWNER_TEXT;
}

enum errc directory_secret_seal(struct keyring *keyring, unsigned level,
                                const Redoubt__DirectoryEntry *entry, const struct secret *value,
                                struct buf *out) {
    struct directory_secret secret;
    char owner[OWNER_TEXT];

    CHECK(directory_secret(entry, &secret));
    if (!is_access_key(entry) || level < LEVEL_OF_OWNED_KEYS) {
        return keyring_seal_own(keyring, secret.what, secret.id, value, out);
    }
    return write_owner(entry->access_key, owner)
               ? keyring_seal_own(keyring, OWNED_KEY, owner, value, out)
               : ERR_MALFORMED;
}

/* Decrypts the entry's secret, trying both forms of the associated data. Sets *ret_is_owned to
 * whether the form that includes the access key's owner was the one that worked. */
static enum errc open_either(struct keyring *keyring, const Redoubt__DirectoryEntry *entry,
                             struct secret *ret, bool *ret_is_owned) {
    struct directory_secret secret;
    char owner[OWNER_TEXT];
    enum errc code = ERR_CRYPTO;

    CHECK(directory_secret(entry, &secret));
    if (is_access_key(entry) && write_owner(entry->access_key, owner)) {
        code = keyring_open_own(keyring, OWNED_KEY, owner, secret.sealed->data, secret.sealed->len,
                                ret);
    }
    *ret_is_owned = code == OK;
    return code == ERR_CRYPTO ? keyring_open_own(keyring, secret.what, secret.id,
                                                 secret.sealed->data, secret.sealed->len, ret)
                              : code;
}

enum errc directory_secret_open(struct keyring *keyring, const Redoubt__DirectoryEntry *entry,
                                struct secret *ret) {
    bool is_owned = false;

    return open_either(keyring, entry, ret, &is_owned);
}

static bool is_under_root_in_force(struct keyring *keyring, const ProtobufCBinaryData *sealed) {
    uint8_t ids[KEYRING_ROOTS][KEYRING_ROOT_ID];
    size_t in_force = 0;

    return keyring_roots(keyring, ids, &in_force) > 0 && sealed->len >= KEYRING_OWN_OVERHEAD &&
           memcmp(sealed->data, ids[in_force], KEYRING_ROOT_ID) == 0;
}

enum errc directory_secret_renew(struct keyring *keyring, unsigned level,
                                 const Redoubt__DirectoryEntry *entry, struct buf *out) {
    const bool wants_owner = is_access_key(entry) && level >= LEVEL_OF_OWNED_KEYS;
    struct directory_secret secret;
    struct secret value = {NULL, 0};
    bool is_owned = false;
    bool is_current = false;
    enum errc code = OK;

    if (!directory_secret(entry, &secret) || secret.sealed->len == 0) {
        return OK;
    }
    is_current = is_under_root_in_force(keyring, secret.sealed);
    if (is_current && !wants_owner) {
        return OK;
    }
    code = open_either(keyring, entry, &value, &is_owned);
    if (code == OK && !(is_current && is_owned)) {
        code = directory_secret_seal(keyring, level, entry, &value, out);
    }
    secret_fini(&value);
    return code;
}
