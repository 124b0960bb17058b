#include "net/clone_gate.h"

#include <stdio.h>

static bool applies(const struct clone_gate *gate, const struct peer_call *call) {
    return gate->is_closed != NULL && atomic_load(gate->is_closed) && call->node == 0;
}

static bool is_query(const struct clone_gate *gate, const struct peer_call *call) {
    return strncmp(call->path, gate->query_path, strlen(gate->query_path)) == 0;
}

/* Returns the region's row or a free row. Returns NULL if the table is full. */
static struct clone_query_failure *find_row(struct clone_gate *gate, const char *region) {
    for (size_t i = 0; i < LIMIT_PEERS; i++) {
        struct clone_query_failure *row = &gate->failures[i];

        if (row->region[0] == '\0' || strcmp(row->region, region) == 0) {
            return row;
        }
    }
    return NULL;
}

const char *clone_gate_refusal(struct clone_gate *gate, struct peer_regions *regions,
                               const struct peer_call *call) {
    if (!applies(gate, call) || is_query(gate, call) ||
        !(peer_regions_trust(regions, call->region) ||
          peer_regions_have_witness(regions, call->region))) {
        return NULL;
    }
    const struct clone_query_failure *row = find_row(gate, call->region);

    return row != NULL && row->error[0] != '\0'
               ? row->error
               : "no peer has answered since this node started with other addresses";
}

void clone_gate_note(struct clone_gate *gate, const struct peer_call *call) {
    struct clone_query_failure *row =
        applies(gate, call) && is_query(gate, call) ? find_row(gate, call->region) : NULL;

    if (row != NULL) {
        (void)snprintf(row->region, sizeof(row->region), "%s", call->region);
        (void)snprintf(row->error, sizeof(row->error), "%s", call->code != OK ? call->error : "");
    }
}
