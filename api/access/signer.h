/* Whose an access key of the directory is, and what it signs with: keys of users and roots, and
 * those of sessions (api/access/session.h).
 *
 * Reads the state that is here, and waits for nobody: a key that was turned off, or a user who was
 * deleted, is known to a node as soon as it has applied that. A request that waits for a newer
 * state asks again in that one. Worker threads. */
#ifndef API_ACCESS_SIGNER_H
#define API_ACCESS_SIGNER_H

#include "api/access/session.pb-c.h"
#include "api/operations/caller.h"
#include "base/arena.h"
#include "base/errc.h"
#include "crypto/keyring.h"
#include "crypto/sigv4/credentials.h"
#include "crypto/sigv4/signing_cache.h"
#include "storage/engine/engine.h"
#include "storage/view.h"

struct op_context;

/* Where keys are looked up. Borrowed. */
struct signers {
    struct credentials *credentials; /* the file, which comes first */
    struct engine *engine;
    struct keyring *keyring;
    struct signing_cache *cache;
    int64_t clock_shift_ms; /* sessions expire by a clock that is this far ahead of real time */
};

/* The caller, in the arena, and the key that the claim's signature is made with. Nothing of it is
 * to be believed before that signature was checked. ERR_UNRECOGNIZED_CLIENT: no such key, not an
 * active one, or its token is none of it. ERR_EXPIRED_TOKEN. */
MUSTCHECK enum errc signer_find(const struct signers *signers, const struct sigv4_claim *claim,
                                int64_t now_ms, struct arena *arena, const struct caller **ret,
                                uint8_t ret_key[32]);
/* Finds the caller that the credentials of a login would have now, with the errors of signer_find.
 * It does not check the session's expiry. *ret is set whenever the session's user or role exists,
 * so that the audit trail can name the person whose login was refused. */
MUSTCHECK enum errc signer_resume(const struct op_context *context, const Redoubt__Session *session,
                                  const struct caller **ret);
/* Whether the directory has changed since signer_find found this caller: then the key may be
 * revoked. False for callers who are not of the directory. */
MUSTCHECK enum errc signer_may_differ(const struct view *view, const struct caller *caller,
                                      bool *ret);

/* Returns true if this region knows that the permanent access key has been deactivated or deleted.
 * It returns false for a key that may not have arrived yet, and if the store cannot be read. */
bool signer_is_revoked(struct engine *engine, const char *access_key_id);
/* Returns true if this region has applied a deletion of the key, but its list of deactivations has
 * no record of that deletion. A full list forgets records, and release 0.4.0 sends none in a
 * group's pages. A recorded deletion is left to signer_is_revoked(), because only the list shows
 * whether it was undone. The call reads up to LIMIT_DIRECTORY_DELETIONS rows. */
bool signer_was_deleted_without_record(struct engine *engine, const char *access_key_id);

#endif
