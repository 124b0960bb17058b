/* Envelope encryption: the root key of a region, KMS keys under it, data keys under those, values
 * under data keys.
 *
 * A keyring without a root key is sealed: whatever needs one is ERR_SEALED. While the region's root
 * key is changed it holds two: one is in force, what lies under either opens. Values' digests and
 * keys of tokens must outlive that: they derive from the region's origin, its first root key, which
 * is kept sealed under the one in force (storage/record.proto, Root).
 *
 * Every layer is AES-256-GCM, laid out as nonce (12), ciphertext, tag (16). Additional data bind a
 * KMS key to account, region, key id and number; a value and its data key to account, region, ARN,
 * version id and key id: a ciphertext that was moved does not open. What the keyring keeps, with a
 * bounded cache of opened KMS keys, is in memory of base/locked.h. Any thread. */
#ifndef CRYPTO_KEYRING_H
#define CRYPTO_KEYRING_H

#include "base/buf.h"
#include "base/errc.h"
#include "base/wipe.h"
#include "base/world.h"
#include "crypto/gcm.h"

#include <stdbool.h>
#include <stdint.h>

enum {
    KEYRING_KEY = GCM_KEY,
    KEYRING_NONCE = GCM_NONCE,
    KEYRING_OVERHEAD = GCM_OVERHEAD,
    KEYRING_ROOTS = 2, /* the one in force, and the one before or after it */
    KEYRING_ROOT_ID = 16,
    KEYRING_ORIGIN = KEYRING_KEY + GCM_OVERHEAD, /* sealed */
};

struct keyring;

/* Root keys as a node got them, in no order. To be wiped. */
struct root_keys {
    size_t n;
    uint8_t keys[KEYRING_ROOTS][KEYRING_KEY];
};
/* Tells root keys apart without telling anything about them. */
void keyring_root_id(const uint8_t root[KEYRING_KEY], uint8_t out[KEYRING_ROOT_ID]);

/* A sealed one. `region` is copied into every additional data. Returns owned; NULL without memory.
 */
struct keyring *keyring_new_sealed(const char *region, const struct world *world);
/* One with the region's first root key, for tests and the simulation. */
struct keyring *keyring_new(const uint8_t root[KEYRING_KEY], const char *region,
                            const struct world *world);
void keyring_free(struct keyring *keyring);

/* Takes these root keys in place of those it has; keys->keys[in_force] is the region's. `origin` is
 * as keyring_seal_origin made it; of length 0: that root key is the first. ERR_CRYPTO: the origin
 * does not open, and nothing has changed. */
MUSTCHECK enum errc keyring_unseal(struct keyring *keyring, const struct root_keys *keys,
                                   size_t in_force, const uint8_t *origin, size_t origin_len);
/* Forgets all keys. */
void keyring_forget(struct keyring *keyring);
/* NULL is. */
bool keyring_is_sealed(struct keyring *keyring);
/* The root keys it has; returns how many. *ret_in_force is a place in `ids`. */
size_t keyring_roots(struct keyring *keyring, uint8_t ids[KEYRING_ROOTS][KEYRING_ROOT_ID],
                     size_t *ret_in_force);
/* The origin under a root key that the keyring has, appended. ERR_INVALID_PARAMETER: it has not. */
MUSTCHECK enum errc keyring_seal_origin(struct keyring *keyring, const uint8_t id[KEYRING_ROOT_ID],
                                        struct buf *out);

/* The keys of a keyring, for a child process that runs the same executable. This is not a stable
 * format, and must never be stored. To be wiped. */
struct keyring_keys {
    size_t n_roots;
    uint8_t roots[KEYRING_ROOTS][KEYRING_ROOT_ID + 5 * KEYRING_KEY];
    uint8_t origin[KEYRING_KEY];
};
/* ERR_SEALED. */
MUSTCHECK enum errc keyring_export(struct keyring *keyring, struct keyring_keys *ret);
/* Replaces the keys of a keyring with those that a keyring of the same region has exported. */
void keyring_import(struct keyring *keyring, const struct keyring_keys *keys);

/* Fresh KMS key material, wrapped under the root key in force, appended to `out`; and which one
 * that is. */
MUSTCHECK enum errc keyring_wrap_new_key(struct keyring *keyring, const char *account,
                                         const char *key_id, uint32_t number, struct buf *out,
                                         uint8_t ret_root[KEYRING_ROOT_ID]);

/* The same material under the root key in force, appended; nothing where it lies under that
 * already. ERR_CRYPTO: no root key that the keyring has opens it. */
MUSTCHECK enum errc keyring_wrap_again(struct keyring *keyring, const char *account,
                                       const char *key_id, uint32_t number, const uint8_t *wrapped,
                                       size_t wrapped_len, struct buf *out);

/* What a ciphertext is bound to. */
struct keyring_binding {
    const char *account;
    const char *arn;
    const char *version_id;
    const char *key_id;
    const char *key_account; /* whose the key is; NULL: `account`'s */
    uint32_t key_number;
    const uint8_t *wrapped_key; /* the KMS key's material under the root key */
    size_t wrapped_key_len;
    bool is_multi_region; /* messages are not bound to this region; values of secrets still are */
    const char *message_region; /* messages are bound to this region; NULL: the keyring's own */
};

/* The next three functions serve keys that several regions share. Of the binding, only the KMS key
 * counts. */

/* Decrypts the key's material for a transfer to another region. The caller wipes `out`. */
MUSTCHECK enum errc keyring_unwrap_key(struct keyring *keyring,
                                       const struct keyring_binding *binding,
                                       uint8_t out[KEYRING_KEY]);
/* Appends `material`, wrapped under the root key in force. `wrapped_key` is ignored. */
MUSTCHECK enum errc keyring_wrap_key(struct keyring *keyring, const struct keyring_binding *binding,
                                     const uint8_t material[KEYRING_KEY], struct buf *out,
                                     uint8_t ret_root[KEYRING_ROOT_ID]);
/* Computes a tag of `text` that only a holder of the key's material can compute. */
enum { KEYRING_TAG = 16 };
MUSTCHECK enum errc keyring_key_tag(struct keyring *keyring, const struct keyring_binding *binding,
                                    const char *text, uint8_t out[KEYRING_TAG]);

/* A fresh data key, wrapped, and the value under it. Appends to both. */
MUSTCHECK enum errc keyring_seal(struct keyring *keyring, const struct keyring_binding *binding,
                                 const struct secret *value, struct buf *ret_wrapped_data_key,
                                 struct buf *ret_ciphertext);
/* ERR_CRYPTO when anything does not match. *ret is owned by the caller (secret_fini). */
MUSTCHECK enum errc keyring_open_value(struct keyring *keyring,
                                       const struct keyring_binding *binding,
                                       const uint8_t *wrapped_data_key, size_t wrapped_len,
                                       const uint8_t *ciphertext, size_t ciphertext_len,
                                       struct secret *ret);

/* What the owner of a KMS key seals under it, and keeps elsewhere: 16 random bytes, which make the
 * key of this one message out of the KMS key, then nonce, ciphertext, tag. Of the binding only the
 * KMS key counts; `context` is what the owner binds the message to besides. Appends. */
enum { KEYRING_SALT = 16, KEYRING_MESSAGE_OVERHEAD = KEYRING_SALT + KEYRING_OVERHEAD };
MUSTCHECK enum errc keyring_encrypt(struct keyring *keyring, const struct keyring_binding *binding,
                                    const char *context, const struct secret *plain,
                                    struct buf *out);
/* ERR_CRYPTO when anything does not match. *ret is owned by the caller (secret_fini). */
MUSTCHECK enum errc keyring_decrypt(struct keyring *keyring, const struct keyring_binding *binding,
                                    const char *context, const uint8_t *message, size_t len,
                                    struct secret *ret);

/* Recognises equal content without keeping it: HMAC of kind, account, ARN and value under a key
 * derived from the origin. ERR_SEALED. */
MUSTCHECK enum errc keyring_value_digest(struct keyring *keyring, const char *account,
                                         const char *arn, int kind, const struct secret *value,
                                         uint8_t out[32]);
/* A key for authenticating tokens that we hand out (NextToken), derived from the origin. To be
 * wiped. ERR_SEALED. */
MUSTCHECK enum errc keyring_token_key(struct keyring *keyring, uint8_t out[32]);
/* Replaces that key by one that also depends on `salt`. Zeros stand for no salt. */
void keyring_set_token_salt(struct keyring *keyring, const uint8_t salt[KEYRING_SALT]);

/* One key encrypts backups. With the other, nodes prove to each other that they have a root key. */
enum keyring_purpose { KEYRING_FOR_BACKUPS, KEYRING_FOR_NODE_PROOFS };

/* Gets a key that is derived from the root key `id`, or from the current root key if `id` is NULL.
 * The caller wipes `out`. `ret_id` may be NULL. Returns ERR_CRYPTO if the keyring lacks that root
 * key, or ERR_SEALED. */
MUSTCHECK enum errc keyring_derived_key(struct keyring *keyring, enum keyring_purpose purpose,
                                        const uint8_t *id, uint8_t ret_id[KEYRING_ROOT_ID],
                                        uint8_t out[KEYRING_KEY]);

/* Small secrets of this server itself (of access keys, for session tokens) at rest: under a key
 * derived from the root key in force, whose id comes first, then nonce, ciphertext, tag. Bound to
 * the region, to `what` they are and to whose. Appends. */
enum { KEYRING_OWN_OVERHEAD = KEYRING_ROOT_ID + KEYRING_OVERHEAD };
MUSTCHECK enum errc keyring_seal_own(struct keyring *keyring, const char *what, const char *id,
                                     const struct secret *value, struct buf *out);
/* ERR_CRYPTO when anything does not match. *ret is owned by the caller (secret_fini). */
MUSTCHECK enum errc keyring_open_own(struct keyring *keyring, const char *what, const char *id,
                                     const uint8_t *sealed, size_t len, struct secret *ret);

#endif
