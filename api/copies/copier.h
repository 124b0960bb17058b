/* Copies secrets to other accounts of the region. On the leader, a thread finds stale copies
 * (view_each_copying), re-encrypts the missing values under each copy's key, and proposes COPY_PUT.
 *
 * The list of stale copies is part of the replicated state, so a new leader continues the work. If
 * an API call changed the primary, that call has checked the permissions for the copy
 * (api/access/copy_access.h). Otherwise the copier checks them (copy_right.h). */
#ifndef API_COPIES_COPIER_H
#define API_COPIES_COPIER_H

#include "api/access/policy_cache.h"
#include "audit/trail.h"
#include "base/world.h"
#include "cluster/raft/node.h"
#include "cluster/raft/region_clock.h"
#include "crypto/keyring.h"
#include "storage/engine/engine.h"

struct copier;

/* All pointers are borrowed. */
struct copier_options {
    const char *region; /* this node's region */
    struct engine *engine;
    struct keyring *keyring;
    struct policy_cache *policies; /* may be NULL */
    struct trail *trail;           /* may be NULL */
    const struct world *world;
};

/* Does not start the thread. The caller owns the result. Returns NULL if memory runs out. */
struct copier *copier_new(const struct copier_options *options);
/* Starts the thread. Borrows `node` and `clock`. */
void copier_start(struct copier *copier, struct node *node, const struct region_clock *clock);
/* Signals that a copy has become stale. Any thread; never blocks. This and the functions below
 * accept NULL. */
void copier_wake(struct copier *copier);
/* Tells the thread to start no more work. Does not wait. */
void copier_stop(struct copier *copier);
/* Waits for the thread. Call after node_stop, which completes the pending proposals. */
void copier_join(struct copier *copier);
/* Joins the thread if necessary. Call when no thread can call copier_wake any more. */
void copier_free(struct copier *copier);

#endif
