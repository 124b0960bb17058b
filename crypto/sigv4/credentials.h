/* Who may sign: access keys with their secrets, and the signing keys derived from them, cached by
 * day.
 *
 * Read from a file (0600) of lines
 *
 *     access_key_id secret_access_key account [session_token [expires]]
 *
 * '#' begins a comment. With a token the key is a temporary one, until `expires`
 * (YYYY-MM-DDTHH:MM:SSZ) where that is given. Every key there is the root of its account. Any
 * thread after loading. */
#ifndef CRYPTO_SIGV4_CREDENTIALS_H
#define CRYPTO_SIGV4_CREDENTIALS_H

#include "base/errc.h"
#include "base/world.h"
#include "crypto/sigv4/sigv4.h"

struct credentials;

struct identity {
    const char *access_key_id;
    const char *account;
};

/* Returns owned. Refuses a file that others can read, and a bad line by its number (never its
 * text). */
MUSTCHECK enum errc credentials_load(const char *path, struct credentials **ret, struct err *err);
/* Like credentials_load, from a text in memory. Messages call the text `name`. */
MUSTCHECK enum errc credentials_read(const char *name, const struct secret *text,
                                     struct credentials **ret, struct err *err);
/* Credentials without any key, for a node that has no file. They still name `account`, which may be
 * NULL. Returns owned; NULL without memory. */
struct credentials *credentials_new_empty(const char *account);
/* credentials_first may be called only if this is true. */
bool credentials_have_keys(const struct credentials *credentials);
void credentials_free(struct credentials *credentials);
/* Whether both hold the same keys, with the same first one. */
bool credentials_equal(const struct credentials *a, const struct credentials *b);
/* A new file with one random key pair for `account`; never overwrites. */
MUSTCHECK enum errc credentials_create(const char *path, const char *account,
                                       const struct world *world, struct err *err);
/* The first key of the file, for `dev` to print: borrowed until credentials_free. *ret_token: NULL
 * for a long-term key. */
void credentials_first(const struct credentials *credentials, const char **ret_id,
                       const struct secret **ret_secret, const struct secret **ret_token);

/* NULL for an unknown key. Borrowed. */
const struct identity *credentials_find(const struct credentials *credentials,
                                        const char *access_key_id);
/* Has a key of this account's root? */
bool credentials_have_account(const struct credentials *credentials, const char *account);
/* Whose all of the keys are; NULL: they are of several accounts. */
const char *credentials_account(const struct credentials *credentials);
/* The session's token that the request carries against the key's own, in constant time: a long-term
 * key has none, a temporary one must come with it. ERR_UNRECOGNIZED_CLIENT, ERR_EXPIRED_TOKEN; the
 * right token is asked for before anything is told of its end. `identity` came from
 * credentials_find. */
MUSTCHECK enum errc credentials_check_session(const struct credentials *credentials,
                                              const struct identity *identity,
                                              const struct sigv4_claim *claim, int64_t now_ms,
                                              struct err *err);
/* A value that changes when the key gets another secret, and that reveals nothing about the secret.
 * `identity` came from credentials_find. */
void credentials_fingerprint(const struct credentials *credentials, const struct identity *identity,
                             uint8_t out[32]);
/* Sets *ret to the start of the fingerprint of the key at `index`. Returns false past the last key.
 */
MUSTCHECK bool credentials_mark(const struct credentials *credentials, size_t index, uint64_t *ret);
/* The signing key of `claim`'s scope, cached. `identity` came from credentials_find. */
void credentials_signing_key(struct credentials *credentials, const struct identity *identity,
                             const struct sigv4_claim *claim, uint8_t out[32]);

#endif
