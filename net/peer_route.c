#include "net/peer_route.h"

#include "crypto/tls/tls.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* "host:port" or "[v6]:port". */
static bool split_address(const char *address, size_t *ret_host_len, unsigned *ret_port) {
    const char *colon = strrchr(address, ':');
    char *end;
    unsigned long port;

    if (colon == NULL || colon == address || colon[1] < '0' || colon[1] > '9' ||
        strlen(address) > LIMIT_ADDRESS) {
        return false;
    }
    port = strtoul(colon + 1, &end, 10);
    if (*end != '\0' || port == 0 || port > 65535) {
        return false;
    }
    /* A bare IPv6 address would be cut at the wrong colon. */
    if (address[0] == '[' ? colon[-1] != ']' : strchr(address, ':') != colon) {
        return false;
    }
    *ret_host_len = (size_t)(colon - address);
    *ret_port = (unsigned)port;
    return true;
}

/* The address was looked at when it came. */
static void fill_address(const char *address, struct route *ret) {
    size_t host_len = 0;

    CHECK(split_address(address, &host_len, &ret->port));
    (void)snprintf(ret->host, sizeof(ret->host), "%.*s", (int)host_len, address);
}

enum errc routes_init(struct routes *routes, const char *own_region, struct err *err) {
    if (pthread_mutex_init(&routes->lock, NULL) != 0) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (own_region != NULL) {
        (void)snprintf(routes->own_region, sizeof(routes->own_region), "%s", own_region);
    }
    return OK;
}

void routes_fini(struct routes *routes) {
    (void)pthread_mutex_destroy(&routes->lock);
}

bool route_address_is_valid(const char *address) {
    size_t host_len;
    unsigned port;

    return split_address(address, &host_len, &port);
}

void route_to_region(const char *label, uint64_t generation, const char *address,
                     struct route *ret) {
    if (generation != 0) {
        (void)snprintf(ret->name, sizeof(ret->name), "%" PRIu64 ".%s" TLS_SITE_SUFFIX, generation,
                       label);
    } else {
        (void)snprintf(ret->name, sizeof(ret->name), "%s.redoubt", label);
    }
    fill_address(address, ret);
}

/* Under the lock. */
static struct route_node *find_node(struct routes *routes, uint64_t node) {
    for (size_t i = 0; i < routes->n_nodes; i++) {
        if (routes->nodes[i].id == node) {
            return &routes->nodes[i];
        }
    }
    return NULL;
}

/* Under the lock. */
static bool put_node(struct routes *routes, uint64_t node, const char *address) {
    struct route_node *entry = find_node(routes, node);

    if (entry == NULL) {
        if (routes->n_nodes == LIMIT_PEERS) {
            return false;
        }
        entry = &routes->nodes[routes->n_nodes++];
    }
    entry->id = node;
    (void)snprintf(entry->address, sizeof(entry->address), "%s", address);
    return true;
}

bool routes_set_node(struct routes *routes, uint64_t node, const char *address) {
    size_t host_len;
    unsigned port;
    bool good = true;

    if (address != NULL && (node == 0 || !split_address(address, &host_len, &port))) {
        return false;
    }
    (void)pthread_mutex_lock(&routes->lock);
    if (address != NULL) {
        good = put_node(routes, node, address);
    } else {
        struct route_node *entry = find_node(routes, node);
        if (entry != NULL) {
            *entry = routes->nodes[--routes->n_nodes];
        }
    }
    (void)pthread_mutex_unlock(&routes->lock);
    return good;
}

bool routes_to_node(struct routes *routes, uint64_t node, struct route *ret) {
    const struct route_node *entry;

    (void)pthread_mutex_lock(&routes->lock);
    entry = find_node(routes, node);
    if (entry != NULL) {
        fill_address(entry->address, ret);
    }
    (void)pthread_mutex_unlock(&routes->lock);
    if (entry == NULL || routes->own_region[0] == '\0') {
        return false;
    }
    (void)snprintf(ret->name, sizeof(ret->name), "%016" PRIx64 ".%s.redoubt", node,
                   routes->own_region);
    return true;
}
