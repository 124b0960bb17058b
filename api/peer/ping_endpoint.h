/* Answers the link probes of other regions (api/status/link_probes.h). A probe says what the loss
 * of its sender would cost. The response lists the peers that this region knows, so that the sender
 * can introduce those that it lacks (api/peer/introductions.h). Former releases send no body, and
 * get only the region's name. Any thread may call these functions. */
#ifndef API_PEER_PING_ENDPOINT_H
#define API_PEER_PING_ENDPOINT_H

#include "api/request.h"
#include "model/json_struct.h"

#define LINK_PROBE_PATH "/v1/ping"
#define LINK_RETRY_PATH "/v1/ping/retry"

struct roster_entry {
    char region[LIMIT_REGION_NAME + 1];
    uint64_t generation;
    bool is_removed;
};

/* The list is empty if the region takes no introductions. */
struct roster {
    bool is_complete; /* a caller that is not trusted gets only its own entry */
    struct roster_entry entries[2 * LIMIT_PEERS];
    size_t n;
    uint64_t nodes_digest; /* see known_node_lists.h */
};

extern const struct json_struct roster_json;

void ping_handle(struct exchange *exchange, const struct service *service);

#endif
