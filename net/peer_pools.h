/* Divides the peer client's connections into pools, so that one kind of call never waits behind
 * another. Probes and forwarded requests have a pool each, and all other calls share a third one.
 * The first few forwarded requests use the shared pool too, whose connections are usually open.
 *
 * A pool has LIMIT_PEER_CONNECTIONS connections to one address, which bounds a burst of handshakes.
 * A forwarded request keeps its connection for a round trip to another region, or until a majority
 * of regions has its write. Each such slow request therefore raises the limit by one. An optional
 * call does not: it is slow because the leader is busy, and more handshakes would make that worse.
 */
#ifndef NET_PEER_POOLS_H
#define NET_PEER_POOLS_H

#include "net/peer_transfer.h"

/* All zero before peer_pools_init. Only the peer client's thread may use it. */
struct peer_pools {
    CURLM *multi; /* borrowed; its own cache is the shared pool */
    CURLSH *probes, *forwards;
    size_t growth_max;
    size_t limit;                      /* the most connections to one address */
    const atomic_bool *one_connection; /* while this is true, the limit is 1; may be NULL */
};

/* Returns the most by which the limit rises. It is a small part of the limit of open files. */
size_t peer_pools_growth_max(void);

/* Returns false if memory runs out. peer_pools_fini must be called in either case. */
bool peer_pools_init(struct peer_pools *pools, CURLM *multi, const atomic_bool *one_connection);
/* All transfers must have been freed. */
void peer_pools_fini(struct peer_pools *pools);

/* Makes the transfer use the pool of its call. It is not among the `n` active transfers yet.
 * Returns false if libcurl refuses. */
bool peer_pools_assign(const struct peer_pools *pools, const struct transfer *transfer,
                       struct transfer *const *active, size_t n);
/* Adjusts the limit to the slow requests among the active transfers. */
void peer_pools_adjust(struct peer_pools *pools, struct transfer *const *active, size_t n);

#endif
