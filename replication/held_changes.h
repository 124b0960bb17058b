/* Keeps the changes of held secrets apart, so that a test can deliver them one at a time ("Holding
 * replication" in docs/reference/test-mode.md). Only a node of `redoubt dev --test` has such a
 * list.
 *
 * The outbox knows only a secret's latest state. So the leader keeps a view of the store for each
 * change of a held secret, and a step sends the item that this view yields. The replica cannot tell
 * that item from one that the network has delayed, so the rules of PROTOCOL.md apply unchanged.
 *
 * Any thread may call these functions. */
#ifndef REPLICATION_HELD_CHANGES_H
#define REPLICATION_HELD_CHANGES_H

#include "net/test_holds.h"
#include "replication/outgoing.h"

/* A node keeps at most this many changes, counted once for each region that waits for them. A
 * change that is not kept is delivered together with the next change that is. */
enum { HELD_CHANGES_MAX = 1000 };

struct held_changes;

/* Borrows the arguments. Returns owned, or NULL if memory runs out. */
struct held_changes *held_changes_new(const struct test_holds *table, struct engine *engine,
                                      const struct world *world);
/* Accepts NULL. */
void held_changes_free(struct held_changes *held);

/* Keeps the present state of an outbox entry, if its secret is held. The Raft thread must call this
 * function before it applies the next change. */
void held_changes_note(struct held_changes *held, const char *region, const struct outbox_key *key);
/* Calls held_changes_note for every entry of every outbox. */
void held_changes_scan(struct held_changes *held);
/* Forgets the changes that are no longer held, or that the replica has received otherwise. */
void held_changes_prune(struct held_changes *held);

/* The progress of one step. */
struct held_step {
    uint64_t number;
    size_t n_waiting; /* the changes whose verdicts are not recorded yet */
    uint32_t refusal; /* a Verdict if a replica refused its change, or 0 */
    bool is_blocked;
    char region[LIMIT_REGION_NAME + 1]; /* the region that has refused, is blocked or is awaited */
};

/* Lets the oldest held change of the secret through for each of `regions`, which are bits as in
 * the table. If such a change is for one of the `blocked` regions, it lets nothing through and sets
 * ret->is_blocked. The caller must then wake the shipper. */
void held_changes_step(struct held_changes *held, const char *name, uint32_t regions,
                       uint32_t blocked, struct held_step *ret);
void held_changes_progress(struct held_changes *held, uint64_t number, struct held_step *ret);

/* Builds a batch with one change that a step has let through to request->to. If there is none, *ret
 * has no items. The rules of outgoing_build apply. */
MUSTCHECK enum errc held_changes_build(struct held_changes *held,
                                       const struct outgoing_request *request, struct outgoing *ret,
                                       struct err *err);
/* Reports that the verdicts of these items have been recorded. */
void held_changes_record(struct held_changes *held, const char *region,
                         const struct outgoing_list *list);

#endif
