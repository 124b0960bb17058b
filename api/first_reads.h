/* Deduplicates the commands that record a secret's first read of the day. While such a command is
 * in flight, other readers of the secret wait for it instead of proposing their own.
 *
 * A command stays in the table until it is applied. From then on, readers see the new
 * LastAccessedDate and propose nothing. Thread-safe. */
#ifndef API_FIRST_READS_H
#define API_FIRST_READS_H

#include "cluster/raft/node.h"

struct first_reads;

/* The caller owns the result. Returns NULL if memory runs out. */
struct first_reads *first_reads_new(void);
/* Call after node_stop, which completes the commands in flight. Accepts NULL. */
void first_reads_free(struct first_reads *reads);

/* Works like node_propose. If an identical command is in flight, the proposal only gets that
 * command's `code` and no result, and its done_cb may run on any thread. `reads` may be NULL. */
MUSTCHECK enum errc first_reads_propose(struct first_reads *reads, struct node *node,
                                        struct proposal *proposal);

#endif
