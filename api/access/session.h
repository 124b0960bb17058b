/* Temporary credentials without a memory of them: the session's token holds all that a server must
 * know (session.proto), sealed under a session key of the directory. So every region that has the
 * directory opens it, and none can be asked for a list.
 *
 * A token is the base64 of: version (1 byte), number of the session key (4, little endian),
 * ciphertext (crypto/gcm.h), bound to the access key's id. The version is 2 for a login and
 * for a session that began with an enrolled machine, and otherwise 1. Worker threads. */
#ifndef API_ACCESS_SESSION_H
#define API_ACCESS_SESSION_H

#include "api/access/session.pb-c.h"
#include "api/operations/op.h"
#include "crypto/digest.h"

/* `entry` of a session for which the account's root vouches. No entry of the directory has this
 * name, so a release that does not know such sessions refuses them. */
#define SESSION_OF_ROOT "root"

struct session_credentials {
    const char *access_key_id; /* ASIA... */
    const char *token;
    unsigned packed_percent; /* of the room that policies and tags have */
};

/* Gives the session its secret, and seals it; all in the request's arena. ERR_PACKED_POLICY: it
 * does not fit into a token. ERR_UNAVAILABLE: the directory has no session key yet. */
MUSTCHECK enum errc session_seal(struct op_context *context, Redoubt__Session *session,
                                 struct session_credentials *ret);

/* Returns ERR_PACKED_POLICY if session_seal would. The session must not have its secret yet. */
MUSTCHECK enum errc session_check_size(struct op_context *context, const Redoubt__Session *session);

/* *ret lives in the arena. ERR_UNRECOGNIZED_CLIENT for whatever is no token of this access key, and
 * for one whose session key is gone; whether the session has ended is the caller's question. */
MUSTCHECK enum errc session_open(const struct view *view, struct keyring *keyring,
                                 const char *access_key_id, const char *token, size_t len,
                                 struct arena *arena, const Redoubt__Session **ret);

/* Encrypts other data under the session key, and appends the result to `out`. Only the same `label`
 * decrypts it, and it is never a session token. Sets context->err. */
MUSTCHECK enum errc session_seal_bytes(struct op_context *context, const char *label,
                                       const void *data, size_t len, struct buf *out);
/* *ret lives in the arena. Returns ERR_UNRECOGNIZED_CLIENT unless the bytes were sealed with this
 * label, under a session key that still exists. */
MUSTCHECK enum errc session_open_bytes(const struct view *view, struct keyring *keyring,
                                       const char *label, const uint8_t *sealed, size_t len,
                                       struct arena *arena, uint8_t **ret, size_t *ret_len);

/* Derives a key for one purpose from a session key, so that all regions that share their identities
 * have it. If *number is 0, it is set to the current session key, or ERR_UNAVAILABLE is returned.
 * Otherwise ERR_UNRECOGNIZED_CLIENT means that this key does not exist. The caller wipes `out`. */
MUSTCHECK enum errc session_derive_key(struct op_context *context, const char *label,
                                       uint32_t *number, uint8_t out[DIGEST_SIZE]);

#endif
