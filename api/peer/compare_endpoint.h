/* Serves COMPARE_PATH of the peer listener (replication/compare.h). Any node lists the replicas
 * that it has of the asking region's secrets. */
#ifndef API_PEER_COMPARE_ENDPOINT_H
#define API_PEER_COMPARE_ENDPOINT_H

#include "api/request.h"

void compare_handle(struct exchange *exchange, const struct service *service);

#endif
