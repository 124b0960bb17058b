/* Stops a node whose place has been taken: a new site has replaced its site, or its region has gone
 * on without it after `redoubt node recover` or a restore (cluster/REGION.md, "A replaced node").
 *
 * The node learns that from an answer to any of its calls, and records it in a file of its store's
 * folder. Later starts then fail at once, even if the node reaches nobody. Main thread. */
#ifndef SERVER_REPLACEMENT_H
#define SERVER_REPLACEMENT_H

#include "server/subsystems.h"

/* Reads the files, and sets the service's generation and dropped nodes. Fails for a node that was
 * replaced. Call this before the store is opened. */
MUSTCHECK enum errc replacement_check_start(struct parts *parts, struct err *err);
/* The callback for peer_client_on_replacement. Its argument is the struct parts. It sets
 * parts->is_replaced, and makes the main thread stop the subsystems. */
void replacement_note(void *parts, uint64_t generation);
/* Writes the file after that stop, and puts the reason for the exit into *ret. */
void replacement_record(const struct parts *parts, struct err *ret);
/* Forgets the dropped nodes that have become members again. */
void replacement_forget_members(struct parts *parts, const struct node_status *status);

#endif
