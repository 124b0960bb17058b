/* The JSON that describes a node and its Raft group, as that node sees them. The functions have no
 * side effects. */
#ifndef API_STATUS_NODE_REPORT_H
#define API_STATUS_NODE_REPORT_H

#include "api/serving/health.h"
#include "cluster/raft/node.h"
#include "model/json_struct.h"

struct admin_status {
    char region[LIMIT_REGION_NAME + 1];
    struct node_status status;        /* `ready` has the meaning that it has for /readyz */
    char not_ready[SERVING_SENTENCE]; /* the reason, or ""; former releases send none */
};

extern const struct json_struct admin_status_json;

void admin_status_fill(struct admin_status *out, const struct service *service,
                       const struct node_status *status);

#endif
