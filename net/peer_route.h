/* Where calls of the peer client go: the address of each node of the own region, and what an
 * address of another one (net/peer_regions.h) is made into. */
#ifndef NET_PEER_ROUTE_H
#define NET_PEER_ROUTE_H

#include "base/check.h"
#include "base/errc.h"
#include "base/limits.h"

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct route_node {
    uint64_t id;
    char address[LIMIT_ADDRESS + 1];
};

struct routes {
    char own_region[LIMIT_REGION_NAME + 1];
    /* Any thread, under the lock. */
    pthread_mutex_t lock;
    struct route_node nodes[LIMIT_PEERS];
    size_t n_nodes;
};

enum {
    ROUTE_NAME = LIMIT_REGION_NAME + 64, /* the longest is that of a witness's generation */
    ROUTE_ADDRESS = LIMIT_ADDRESS + 1,
};

/* One way to the other side: the name that its certificate must have, and the listener. */
struct route {
    char name[ROUTE_NAME];
    char host[ROUTE_ADDRESS]; /* IPv6 in brackets */
    unsigned port;
};

MUSTCHECK enum errc routes_init(struct routes *routes, const char *own_region, struct err *err);
void routes_fini(struct routes *routes);
/* "host:port" or "[v6]:port". */
bool route_address_is_valid(const char *address);
/* The address was looked at when it came. */
void route_to_region(const char *label, uint64_t generation, const char *address,
                     struct route *ret);

/* False: the table is full, or it is no address; nothing changed. NULL forgets the node. */
MUSTCHECK bool routes_set_node(struct routes *routes, uint64_t node, const char *address);
/* False: unknown. */
MUSTCHECK bool routes_to_node(struct routes *routes, uint64_t node, struct route *ret);

#endif
