/* Decides whether to trust data that another node of this region forwards: an administrator's
 * change, the time and address of a client's request, or a replication batch. The node must send
 * proof that it has the root key (net/node_proof.h). Runs on worker threads. */
#ifndef API_NODE_TRUST_H
#define API_NODE_TRUST_H

#include "api/request.h"
#include "model/levels.h"

enum node_trust {
    NODE_TRUSTED,
    /* The region's level does not require a proof yet, but the node reports that it is sealed. */
    NODE_REPORTS_SEALED,
    /* The node has sent a proof, but this node is sealed and cannot verify it. */
    NODE_UNVERIFIABLE,
    NODE_UNTRUSTED,
};

/* `exchange` must be an HTTP request from another node of this region. */
enum node_trust node_trust_of(const struct exchange *exchange, const struct service *service);
/* Checks the sender of a relayed request. If the region's level requires proof of the root key and
 * the request has no valid proof, sends an error response and returns false. */
MUSTCHECK bool node_trust_admit(struct exchange *exchange, const struct service *service);

#endif
