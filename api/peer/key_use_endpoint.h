/* The peer listener's endpoints for the uses of access keys (jobs/key_use_recorder.h). */
#ifndef API_PEER_KEY_USE_ENDPOINT_H
#define API_PEER_KEY_USE_ENDPOINT_H

#include "api/request.h"
#include "replication/key_use_page.h"

#define KEY_USES_STORE_PATH "/v1/key-uses/store"

/* Serves a page of this region's uses to a peer region. */
void key_uses_page_handle(struct exchange *exchange, const struct service *service);
/* Stores the uses that a follower has sent to this leader. The status 200 means committed. */
void key_uses_store_handle(struct exchange *exchange, const struct service *service);

#endif
