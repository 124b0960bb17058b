#include "server/dev/test/front_routing.h"

#include <string.h>

static void lock(struct routing *routing) {
    CHECK(pthread_mutex_lock(&routing->lock) == 0);
}

static void unlock(struct routing *routing) {
    CHECK(pthread_mutex_unlock(&routing->lock) == 0);
}

enum errc routing_init(struct routing *routing, const struct dev *dev, struct err *err) {
    struct resolved loopback;
    struct err why;
    const enum errc code =
        resolver_wait(dev->loopback, LIMIT_LISTEN_NAME_MS, NULL, &loopback, &why);

    if (code != OK) {
        return err_set(err, code, "cannot find the address of %s: %s", dev->loopback, why.message);
    }
    *routing = (struct routing){
        .n_regions = dev->n_serving, .n_nodes = dev->n_nodes, .address = loopback.addresses[0]};
    CHECK(pthread_mutex_init(&routing->lock, NULL) == 0);
    for (size_t i = 0; i < dev->n_serving; i++) {
        memcpy(routing->regions[i], dev->regions[i].name, sizeof(routing->regions[i]));
    }
    routing_update(routing, dev);
    return OK;
}

static enum routing_state state_of(const struct dev_node *node) {
    if (node->pid == 0 || node->fault == DEV_KILLED) {
        return ROUTING_DEAD;
    }
    if (node->fault == DEV_PAUSED) {
        return ROUTING_PAUSED;
    }
    return node->is_serving ? ROUTING_SERVING : ROUTING_STARTING;
}

void routing_update(struct routing *routing, const struct dev *dev) {
    lock(routing);
    if (routing->is_ready && !dev->is_ready) {
        routing->n_resets++;
        memset(routing->preferred, 0, sizeof(routing->preferred));
    }
    routing->is_ready = dev->is_ready;
    for (size_t i = 0; i < dev->n_all; i++) {
        const struct dev_node *node = &dev->all[i];
        struct routing_node *entry = &routing->nodes[i];
        if (entry->pid != node->pid || entry->started_ms != node->started_ms) {
            entry->incarnation = ++routing->n_incarnations;
        }
        entry->state = state_of(node);
        entry->pid = node->pid;
        entry->started_ms = node->started_ms;
        entry->port = node->ports.api;
    }
    unlock(routing);
}

bool routing_are_ready(struct routing *routing, uint64_t *ret_resets) {
    lock(routing);
    const bool is_ready = routing->is_ready;
    if (ret_resets != NULL) {
        *ret_resets = routing->n_resets;
    }
    unlock(routing);
    return is_ready;
}

bool routing_find_region(const struct routing *routing, const char *name, size_t *ret) {
    for (size_t i = 0; i < routing->n_regions; i++) {
        if (strcmp(routing->regions[i], name) == 0) {
            *ret = i;
            return true;
        }
    }
    return false;
}

static enum routing_state current_state(const struct routing_node *entry) {
    return entry->state == ROUTING_STARTING &&
                   dev_now_ms() - entry->started_ms >= ROUTING_STARTING_MS
               ? ROUTING_OVERDUE
               : entry->state;
}

struct destination routing_choose(struct routing *routing, size_t region,
                                  const struct tried_nodes *tried) {
    struct destination best = {.state = ROUTING_DEAD};

    lock(routing);
    for (size_t i = 0; i < routing->n_nodes; i++) {
        const size_t node =
            region * routing->n_nodes + (routing->preferred[region] + i) % routing->n_nodes;
        const struct routing_node *entry = &routing->nodes[node];
        const enum routing_state state = current_state(entry);
        if (!tried->nodes[node] && state < best.state) {
            best = (struct destination){.state = state,
                                        .node = node,
                                        .target = {.address = routing->address,
                                                   .port = entry->port,
                                                   .incarnation = entry->incarnation}};
        }
    }
    unlock(routing);
    return best;
}

size_t routing_any_region(struct routing *routing) {
    static const struct tried_nodes none;
    enum routing_state best_state = ROUTING_DEAD;
    size_t best = 0;

    for (size_t i = 0; i < routing->n_regions; i++) {
        const enum routing_state state = routing_choose(routing, i, &none).state;
        if (state < best_state) {
            best_state = state;
            best = i;
        }
    }
    return best;
}

void routing_pass_over(struct routing *routing, size_t node) {
    lock(routing);
    routing->preferred[node / routing->n_nodes] = (node + 1) % routing->n_nodes;
    unlock(routing);
}
