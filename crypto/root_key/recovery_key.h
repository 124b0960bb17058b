/* The recovery key is an RSA key pair whose private key is kept offline. Root keys are sealed to
 * the public key with RSA-OAEP and SHA-256, so they can safely be stored beside the backups that
 * they decrypt. Any thread may call these functions. */
#ifndef CRYPTO_ROOT_KEY_RECOVERY_KEY_H
#define CRYPTO_ROOT_KEY_RECOVERY_KEY_H

#include "base/buf.h"
#include "base/errc.h"
#include "crypto/keyring.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    /* A key's id is the first RECOVERY_KEY_ID bytes of the SHA-256 hash of its public key. */
    RECOVERY_KEY_ID = 8,
    RECOVERY_SEALED_MAX = 2048 /* fits a 16384-bit key, the largest that OpenSSL generates */
};

struct recovery_key;

/* Reads a public or private key from a PEM file. Other users must not be able to read a private
 * key's file. The caller owns *ret. Returns ERR_CRYPTO unless the file holds an RSA key of at least
 * 2048 bits. */
MUSTCHECK enum errc recovery_key_open(const char *path, bool is_private, struct recovery_key **ret,
                                      struct err *err);
/* Accepts NULL. */
void recovery_key_free(struct recovery_key *key);
/* The public and the private key have the same id. */
void recovery_key_id(const struct recovery_key *key, uint8_t out[RECOVERY_KEY_ID]);
/* Encrypts a region's root key and appends the ciphertext to `out`. */
MUSTCHECK enum errc recovery_key_seal(const struct recovery_key *key, const char *region,
                                      const uint8_t root[KEYRING_KEY], struct buf *out);
/* Decrypts a root key into `out`, which the caller wipes. Needs the private key. Returns ERR_CRYPTO
 * if the ciphertext is damaged, or belongs to another recovery key or region. */
MUSTCHECK enum errc recovery_key_unseal(const struct recovery_key *key, const char *region,
                                        const uint8_t *sealed, size_t len,
                                        uint8_t out[KEYRING_KEY]);

#endif
