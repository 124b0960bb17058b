/* A thread that stores when access keys were used. On every node it stores the node's own table
 * (api/access/used_keys.h) through the leader. On the leader it also copies the uses that the peer
 * regions know, and records which peers it cannot hear (replication/key_use_page.h). */
#ifndef API_PEER_KEY_USE_RECORDER_H
#define API_PEER_KEY_USE_RECORDER_H

#include "api/request.h"

struct key_use_recorder;

/* Starts the thread. Borrows `service`. Returns owned, or NULL if memory runs out. */
struct key_use_recorder *key_use_recorder_start(const struct service *service);
/* Tries once to store all of the node's uses, and waits for the outcome. A node that is about to
 * stop calls this function. */
void key_use_recorder_flush(const struct service *service);
/* Waits for the thread, and frees the recorder. The peer client must be closed and the node stopped
 * before, so that the thread's waits end. Accepts NULL. */
void key_use_recorder_free(struct key_use_recorder *recorder);

#endif
