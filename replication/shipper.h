/* The sending side between regions: reads the outbox, ships the current state of dirty secrets,
 * records what was answered.
 *
 * Runs on the peer client's thread as its ticker, in the leader only. It keeps no state that
 * matters: after any crash the outbox says what is left to do. See PROTOCOL.md. */
#ifndef REPLICATION_SHIPPER_H
#define REPLICATION_SHIPPER_H

#include "base/errc.h"
#include "base/world.h"
#include "cluster/raft/node.h"
#include "cluster/scheduler/scheduler.h"
#include "crypto/keyring.h"
#include "net/peer_client.h"
#include "replication/region_event.h"
#include "replication/ship_board.h"
#include "storage/engine/engine.h"

struct held_changes;
struct region_verdict;
struct shipper;
struct test_holds;

struct shipper_options {
    const char *region;    /* own; copied */
    struct engine *engine; /* all borrowed for the shipper's life */
    struct keyring *keyring;
    struct node **node; /* *node is NULL until the node runs; then it stays until the last tick */
    struct peer_client *client;
    struct ship_board *board; /* NULL: nobody asks */
    const struct world *world;
    /* Counts the calls of this node's clients, for whose sake a backlog goes slowly; NULL: none. */
    const _Atomic uint64_t *client_calls;
    struct peer_regions *regions; /* may be NULL */
    struct scheduler *scheduler;  /* runs the job WATERMARKS; may be NULL */
    const char *identity_home;    /* borrowed; directory_follower_options.home
                                     (replication/identities/directory_follower.h) */
    /* Returns true while this node runs a rotation attempt for a secret under the prefix, which
     * delays a switchover. It is called on the peer client's thread, and may be NULL. */
    bool (*is_rotating)(void *arg, const char *account, const char *prefix);
    void *is_rotating_arg;
    struct region_auditor auditor;
    unsigned election_timeout_ms;   /* other regions wait longer for an election if it is high */
    const struct test_holds *holds; /* NULL except in a node of `redoubt dev --test` */
};

/* Returns owned; registers itself as the client's ticker. */
struct shipper *shipper_new(const struct shipper_options *options);
/* After peer_client_stop. Waits for proposals that the node still has, so the node must be stopped
 * before this or still run. Takes NULL too. */
void shipper_free(struct shipper *shipper);
/* The outbox towards `region` (NULL: any) has new entries. `arg` is the shipper. Any thread; for
 * node_options.dirty_cb. */
void shipper_dirty(void *arg, const char *region);
/* This entry of it is new or another one than before: it goes without a search. For
 * node_options.due_cb. */
void shipper_due(void *arg, const char *region, const struct outbox_key *key);
/* Returns true if the region is unreachable, or has more to receive than can be sent at once. Any
 * thread may call it. */
bool shipper_is_busy(struct shipper *shipper, const char *region);
/* The two functions below need options.holds. Any thread may call them. */
/* Ends all retry delays, and takes note of a change of options.holds. */
void shipper_resume(struct shipper *shipper);
/* The result is borrowed for the shipper's life. */
struct held_changes *shipper_held_changes(const struct shipper *shipper);
/* Makes the leader ask the home for new identities now. Any thread may call this function. */
void shipper_hurry_directory(struct shipper *shipper);
/* See group_detector_answer in replication/groups/group_detector.h. */
int shipper_answer_probe(struct shipper *shipper, const char *from, uint32_t known,
                         struct buf *out);
/* Reports whether this region keeps up with each group (see struct region_verdict). Only the
 * region's leader knows that, and other nodes get no rows. Any thread may call this function. */
void shipper_read_verdict(struct shipper *shipper, struct region_verdict *ret);

#endif
