/* The keys that session tokens are sealed under (session.h) come and go by themselves: one every
 * LIMIT_SESSION_KEY_DAYS, and those that no living session can need any more are deleted. Part of
 * the leader's jobs. Or an administrator replaces them at once (identity_endpoint.h). Any thread.
 */
#ifndef API_ACCESS_SESSION_KEYS_H
#define API_ACCESS_SESSION_KEYS_H

#include "base/world.h"
#include "cluster/raft/node.h"
#include "crypto/keyring.h"
#include "storage/view.h"

/* All borrowed. */
struct session_keys_maker {
    const char *region;
    const char *identity_home; /* the setting [identity] home, or NULL */
    struct keyring *keyring;
    const struct world *world;
};

/* Returns false also if the store cannot be read. */
bool session_keys_exist(const struct view *view);
/* The command that brings them up to date; *ret is owned by the caller, NULL: nothing is to be done
 * (here: another region may be the directory's home). */
MUSTCHECK enum errc session_keys_propose(const struct session_keys_maker *maker,
                                         const struct view *view, int64_t now_ms,
                                         struct proposal **ret);
/* The command that puts a new key in the place of all others: sessions that were given out until
 * then end, and whoever has found a key can make none any more. *ret as above. */
MUSTCHECK enum errc session_keys_replace(const struct session_keys_maker *maker,
                                         const struct view *view, int64_t now_ms,
                                         struct proposal **ret);

#endif
