/* Stores the region's root keys in the target, sealed to the public recovery key. The private
 * recovery key and the target are then enough to restore the region. See FORMAT.md. */
#ifndef BACKUP_RECOVERY_H
#define BACKUP_RECOVERY_H

#include "backup/repository.h"
#include "cluster/root_key/root_key_manager.h"
#include "crypto/digest.h"

#include <stddef.h>
#include <stdint.h>

#define KEYS_FOLDER "keys/"

/* The sealed root keys that this node has written to the target, with their SHA-256. The server
 * cannot decrypt them, so only the hash shows whether one is damaged. */
struct recovery_written {
    size_t n;
    struct {
        char object[64];
        uint8_t digest[DIGEST_SIZE];
    } keys[KEYRING_ROOTS];
};

/* The caller sets the first four members, which are borrowed, and zeroes the others. */
struct recovery {
    struct repository *repository;
    struct root_key_manager *manager;
    struct keyring *keyring;
    const char *key_path; /* path of the public key; NULL or "" if none is configured */
    struct recovery_written written;
    size_t n_kept;
    uint8_t kept[KEYRING_ROOTS][KEYRING_ROOT_ID];
    /* The monotonic time after which recovery_keep replaces the sealed keys that it found in the
     * target, or 0 if it found none. */
    uint64_t renew_ms;
};
/* Ensures that all of this node's root keys are in the target. If they already are, the call is
 * cheap enough to make before every upload of the log. Otherwise it blocks on the root key manager
 * and the target. Returns ERR_CRYPTO or ERR_IO if the recovery key is unusable. May also return
 * ERR_SEALED or ERR_UNAVAILABLE. */
MUSTCHECK enum errc recovery_keep(struct recovery *recovery, struct err *err);

/* Returns whether recovery_keep has put all root keys of the keyring into the target. */
MUSTCHECK bool recovery_is_kept(const struct recovery *recovery, struct keyring *keyring);

/* Returns whether a name in KEYS_FOLDER has the form that sealed root keys use. */
MUSTCHECK bool recovery_is_key_name(const char *name);
/* Checks a sealed root key as far as possible without the private key. The header must be valid. If
 * `written` (which may be NULL) records a digest for the object, the digest must match. Otherwise
 * the length must equal `size`, unless `size` is 0. */
MUSTCHECK bool recovery_looks_intact(const struct recovery_written *written, const char *object,
                                     const struct buf *content, uint64_t size);

enum { RECOVERED_MAX = 128 };
/* Allocate this struct with base/locked.h, because it holds plaintext root keys. */
struct recovered {
    size_t n;
    struct {
        uint8_t id[KEYRING_ROOT_ID];
        uint8_t key[KEYRING_KEY];
    } roots[RECOVERED_MAX];
};
/* Unseals all of the region's root keys that the target holds for this private key. Returns
 * ERR_RESOURCE_NOT_FOUND if the target holds none. */
MUSTCHECK enum errc recovery_read(struct repository *repository, const struct recovery_key *key,
                                  struct recovered *ret, struct err *err);

#endif
