/* Follows the secrets that running units have received. Its thread waits on the change feed, and
 * checks the units that are due. */
#ifndef SERVER_AGENT_FOLLOWER_H
#define SERVER_AGENT_FOLLOWER_H

#include "server/agent/deliveries.h"

struct follower;

/* Borrows both arguments. The caller owns *ret. */
MUSTCHECK enum errc follower_start(const struct agent_options *options,
                                   struct deliveries *deliveries, struct follower **ret,
                                   struct err *err);
/* Any thread calls this after deliveries_note. */
void follower_update(struct follower *follower);
/* Waits for the threads, and frees the follower. Accepts NULL. */
void follower_stop(struct follower *follower);

#endif
