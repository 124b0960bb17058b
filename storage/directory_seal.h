/* Encrypts and decrypts the secrets of directory entries under the region's root key. Any thread
 * may call these functions.
 *
 * From region level LEVEL_OF_OWNED_KEYS on, the associated data of an access key includes its
 * account and user, so decryption fails if the owner was changed in the store. Below that level it
 * has only the key's id, because nodes of former releases must decrypt the secret. Both forms have
 * the same length and decrypt at every level. A region that receives a secret from another region
 * encrypts it in the form that its own level requires. */
#ifndef STORAGE_DIRECTORY_SEAL_H
#define STORAGE_DIRECTORY_SEAL_H

#include "crypto/keyring.h"
#include "model/levels.h"
#include "storage/directory.h"

/* The entry must be of a kind that has a secret (directory_secret). Appends to `out`. */
MUSTCHECK enum errc directory_secret_seal(struct keyring *keyring, unsigned level,
                                          const Redoubt__DirectoryEntry *entry,
                                          const struct secret *value, struct buf *out);
/* Decrypts the entry's secret. The entry's kind must have one. Release *ret with secret_fini.
 * Returns ERR_CRYPTO if the ciphertext belongs to another entry or its root key is unavailable. */
MUSTCHECK enum errc directory_secret_open(struct keyring *keyring,
                                          const Redoubt__DirectoryEntry *entry, struct secret *ret);
/* Encrypts the entry's secret again, with the current root key and the associated data that `level`
 * requires, and appends it to `out`. Appends nothing if the secret is stored that way already, or
 * if the entry has no secret. */
MUSTCHECK enum errc directory_secret_renew(struct keyring *keyring, unsigned level,
                                           const Redoubt__DirectoryEntry *entry, struct buf *out);

#endif
