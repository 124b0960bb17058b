/* Lists the former members that `redoubt node recover` or a restore has left behind. They still
 * have a majority of the former group, and would overwrite this node's log if it listened to them.
 * The main thread writes the list, and any thread may read it. */
#ifndef CLUSTER_RAFT_TRANSPORT_DROPPED_H
#define CLUSTER_RAFT_TRANSPORT_DROPPED_H

#include "base/limits.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct dropped_nodes {
    _Atomic uint64_t ids[LIMIT_PEERS]; /* 0 marks a free slot */
};

/* Accepts NULL. */
static inline bool dropped_nodes_have(const struct dropped_nodes *dropped, uint64_t node) {
    for (size_t i = 0; dropped != NULL && node != 0 && i < LIMIT_PEERS; i++) {
        if (atomic_load(&dropped->ids[i]) == node) {
            return true;
        }
    }
    return false;
}

#endif
