/* The place where one attempt of a request runs. A step decides the route with one of the functions
 * below, and a retry begins with route_here(). */
#ifndef API_ROUTING_ROUTE_H
#define API_ROUTING_ROUTE_H

#include "api/access/directory_position.h"
#include "crypto/sigv4/sigv4.h"

#include <stdint.h>
#include <stdio.h>

enum route_kind {
    ROUTE_HERE,
    ROUTE_NODE,           /* another node of this region, usually the leader */
    ROUTE_REGION,         /* the region that the signature or the request names */
    ROUTE_REGION_OR_HERE, /* the signed member of a group; this region answers if the call fails */
    ROUTE_HOME,           /* the home of the identities */
    ROUTE_PRIMARY,        /* the primary of the secret's group */
};

struct route {
    enum route_kind kind;
    char region[SIGV4_SCOPE_MAX + 1]; /* "" unless the route leaves this region */
    uint64_t node;                    /* 0 except for ROUTE_NODE */
    uint64_t deposed_ms; /* when this node saw the target fall silent or lose its role, or 0 */
    /* This member does not accept the caller's credentials, and asks the signing region in case
     * that region has newer identities. The position is that of this member's identities. */
    struct directory_position refused_at;
    uint64_t vouch;       /* goes to the primary with a linearizable read, unless it is 0 */
    bool has_tried_vouch; /* this attempt has waited for the read barrier that a vouch needs */
};

static inline struct route route_here(void) {
    return (struct route){.kind = ROUTE_HERE};
}

static inline struct route route_to_node(uint64_t node) {
    return (struct route){.kind = ROUTE_NODE, .node = node};
}

static inline struct route route_to_region(enum route_kind kind, const char *region) {
    struct route route = {.kind = kind};

    (void)snprintf(route.region, sizeof(route.region), "%.*s", SIGV4_SCOPE_MAX, region);
    return route;
}

static inline bool route_leaves_region(const struct route *route) {
    return route->kind != ROUTE_HERE && route->kind != ROUTE_NODE;
}

#endif
