/* Prepares a node's store before each start of its server, without an operator. The node takes its
 * id from its certificate. The first matching rule applies:
 *
 *   the node has a store           the store stays unchanged
 *   another node answers           the node joins as a learner, even if it was a voter before
 *   the node is first in `nodes`   the node founds the region, unless the founding record exists
 *   otherwise                      the node prints why it waits, and tries again
 *
 * Silence of the other nodes does not prove that the region is new, so only the founding record
 * prevents a second founding. Every step may be interrupted and repeated. */
#ifndef SERVER_NODE_PREPARE_H
#define SERVER_NODE_PREPARE_H

#include "server/config/config.h"

/* All pointers are borrowed. */
struct prepare_options {
    const char *nodes;  /* the peer listeners of all nodes, separated by commas */
    const char *record; /* see founding_record.h; without a record the node never founds a region */
    const char *hold;   /* The node waits while this file exists. May be NULL. */
    const char *claim;  /* see kubernetes_claim_grow; may be NULL */
    uint64_t generation; /* not 0 if the region replaces a lost site of the same name */
};

/* Blocks until the store is ready, or until SIGTERM or SIGINT arrives. Prints its progress. */
MUSTCHECK enum errc node_prepare(const struct config *config, const struct prepare_options *options,
                                 struct err *err);

#endif
