/* Keeps a node that may be a clone from calling its trusted peers and witnesses, except for the
 * query that would reveal a clone (cluster/REGION.md, "A copy of a node"). Only the peer client's
 * thread uses a gate. */
#ifndef NET_CLONE_GATE_H
#define NET_CLONE_GATE_H

#include "net/peer_client.h"

struct clone_gate {
    const atomic_bool *is_closed; /* borrowed; NULL: the gate is always open */
    const char *query_path;       /* borrowed */
    /* A refused call gets the error of the last query to its region, which names the cause. */
    struct clone_query_failure {
        char region[LIMIT_REGION_NAME + 1];
        char error[PEER_CALL_ERROR];
    } failures[LIMIT_PEERS];
};

/* Returns the error with which the call must fail, or NULL if it may be sent. */
const char *clone_gate_refusal(struct clone_gate *gate, struct peer_regions *regions,
                               const struct peer_call *call);
/* Call this for every call that has ended. */
void clone_gate_note(struct clone_gate *gate, const struct peer_call *call);

#endif
