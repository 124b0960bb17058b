/* Answers the probes of another region's failure detector (replication/groups/group_detector.h).
 *
 *   POST /v1/groups/probe       from another region, without a body
 *   POST /v1/groups/probe/for   from a follower to its leader; the body is that region's name
 *
 * Only the leader has an opinion. A follower answers with 503 if it does not reach a leader at
 * once, which tells the other region that this one is alive. The handlers run on a worker thread.
 */
#ifndef API_PEER_PROBE_ENDPOINT_H
#define API_PEER_PROBE_ENDPOINT_H

#include "api/request.h"
#include "replication/groups/group_detector.h"

#define GROUP_PROBE_FOR_PATH GROUP_PROBE_PATH "/for"

void probe_handle(struct exchange *exchange, const struct service *service);
void probe_for_handle(struct exchange *exchange, const struct service *service);

#endif
