/* A thread that keeps the multi-Region keys of this region in step with their related keys, while
 * this node leads ("Multi-Region keys" in replication/PROTOCOL.md). It also begins and completes
 * their rotations, and starts a primary key's waiting period when the last replica key is gone.
 *
 * The thread derives its work from the stored keys, so a new leader continues after any crash. */
#ifndef API_PEER_KEY_SYNCER_H
#define API_PEER_KEY_SYNCER_H

#include "api/request.h"

struct key_syncer;

/* Starts the thread. Borrows `service`. Returns owned, or NULL if memory runs out. */
struct key_syncer *key_syncer_start(const struct service *service);
/* Waits for the thread, and frees the syncer. The peer client must be closed and the node stopped
 * before, so that the thread's waits end. Accepts NULL. */
void key_syncer_free(struct key_syncer *syncer);

#endif
