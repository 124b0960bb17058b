/* Makes the writes of one node take turns if they depend on the same directory entry or KMS key.
 *
 * Such a command is refused with ERR_OUTDATED if the record has changed since the command was
 * prepared. Of many concurrent commands only one would succeed in each round, and an unlucky
 * request would never win. With turns, they go in the order of their arrival, and writes to
 * different records stay concurrent. Correctness does not depend on turns, because the state
 * machine still checks every revision. Thread-safe. */
#ifndef API_WRITE_TURNS_H
#define API_WRITE_TURNS_H

#include "cluster/raft/node.h"

struct write_turns;
struct write_turn;

/* Returns owned, or NULL if memory runs out. */
struct write_turns *write_turns_new(void);
/* Lets every turn begin, now and later. Call this before the workers stop: a worker that leaves its
 * turn must not wake one that has ended. */
void write_turns_stop(struct write_turns *turns);
/* Call this after the workers have stopped. Accepts NULL. */
void write_turns_free(struct write_turns *turns);

/* Returns an owned turn for the records that the proposal depends on. Returns NULL if the command
 * needs no turn, if memory runs out, or if `turns` is NULL. */
struct write_turn *write_turn_new(struct write_turns *turns, const struct proposal *proposal);
/* Queues the turn. Returns true if it begins at once. Otherwise `begin_cb` runs when the earlier
 * turns for the same records have been left, on any thread and under the queue's lock. */
bool write_turn_enter(struct write_turn *turn, void (*begin_cb)(void *arg), void *arg);
/* Ends a turn that has begun, and frees it. */
void write_turn_leave(struct write_turn *turn);

#endif
