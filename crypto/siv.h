/* AES-256-SIV (RFC 5297): authenticated encryption without a nonce. Equal inputs give equal
 * ciphertexts, so a ciphertext can serve as a name. Any thread may call these functions. */
#ifndef CRYPTO_SIV_H
#define CRYPTO_SIV_H

#include "base/errc.h"
#include "crypto/digest.h"

enum { SIV_KEY = 64, SIV_OVERHEAD = 16 };

/* Encrypts `plain` into `out`, which needs plain.len + SIV_OVERHEAD bytes. `binding` is the
 * associated data. Returns ERR_CRYPTO if either input is empty. */
MUSTCHECK enum errc siv_seal(const uint8_t key[SIV_KEY], struct digest_piece binding,
                             struct digest_piece plain, uint8_t *out);
/* Decrypts `sealed` into `out`, which needs sealed.len - SIV_OVERHEAD bytes. Returns ERR_CRYPTO if
 * the ciphertext was changed, or was created with another key or binding. */
MUSTCHECK enum errc siv_open(const uint8_t key[SIV_KEY], struct digest_piece binding,
                             struct digest_piece sealed, uint8_t *out);

#endif
