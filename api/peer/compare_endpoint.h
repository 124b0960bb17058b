/* Serves COMPARE_PATH of the peer listener (replication/compare.h). The response lists this
 * region's replicas of the calling region's secrets. Any node can answer. */
#ifndef API_PEER_COMPARE_ENDPOINT_H
#define API_PEER_COMPARE_ENDPOINT_H

#include "api/request.h"

void compare_handle(struct exchange *exchange, const struct service *service);

#endif
