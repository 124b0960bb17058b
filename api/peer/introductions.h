/* Tells a peer of the invited regions and replaced sites that it lacks. A peer misses them if it is
 * down during `redoubt invite`, or goes back to an earlier state. A removed region is never
 * introduced again. */
#ifndef API_PEER_INTRODUCTIONS_H
#define API_PEER_INTRODUCTIONS_H

#include "api/peer/ping_endpoint.h"

#define INTRODUCE_PATH "/v1/regions/introduce"

/* Runs in a job for one peer. `roster` is that peer's answer to a probe.
 * Returns false if the peer has refused an introduction, which it would do again. */
bool introductions_make(struct job *job, const struct service *service,
                        const struct roster *roster);

#endif
