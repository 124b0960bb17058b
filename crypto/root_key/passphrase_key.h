/* Derives a key from a passphrase with scrypt. The scrypt parameters, the salt and a check value
 * form one line of text, which can be stored with the encrypted data. Each call takes some tenths
 * of a second. Any thread may call these functions. */
#ifndef CRYPTO_ROOT_KEY_PASSPHRASE_KEY_H
#define CRYPTO_ROOT_KEY_PASSPHRASE_KEY_H

#include "base/buf.h"
#include "base/errc.h"
#include "base/wipe.h"
#include "base/world.h"
#include "crypto/keyring.h"

#include <stdint.h>

enum { PASSPHRASE_LINE = 256 };

/* Appends a parameter line with a fresh salt, including its newline. Returns ERR_INVALID_PARAMETER
 * if the passphrase is too short. */
MUSTCHECK enum errc root_passphrase_line(const struct secret *passphrase, const struct world *world,
                                         struct buf *out, struct err *err);
/* Derives the key into `out`, which the caller wipes. Returns ERR_INVALID_PARAMETER if the
 * passphrase is wrong, and ERR_CORRUPT if the line is malformed. */
MUSTCHECK enum errc passphrase_key_open(const char *line, const struct secret *passphrase,
                                        uint8_t out[KEYRING_KEY], struct err *err);

#endif
