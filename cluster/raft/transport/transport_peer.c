/* The members that transport.h dials: look-up, attempts, waiting. */
#include "base/log.h"
#include "cluster/raft/transport/member.h"
#include "cluster/raft/transport/transport_internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool is_over(const struct peer *peer) {
    return peer->is_removed || peer->transport->is_closing;
}

struct peer *peer_find(const struct transport *transport, uint64_t node) {
    for (size_t i = 0; i < transport->n_peers; i++) {
        if (transport->peers[i]->node == node) {
            return transport->peers[i];
        }
    }
    return NULL;
}

/* --- attempts --- */

static void on_timer(uv_timer_t *timer);

static void wait_for(struct peer *peer, uint64_t ms) {
    CHECK(uv_timer_start(&peer->timer, on_timer, ms, 0) == 0);
}

/* Of several nodes that lost the same one, none comes at the same time as the others. */
static unsigned next_wait(struct peer *peer) {
    uint32_t random;
    unsigned spread, most = transport_attempt_ms(peer->transport);

    peer->backoff_ms = peer->backoff_ms == 0 ? LIMIT_TRANSPORT_RETRY_MS_MIN : 2 * peer->backoff_ms;
    if (peer->backoff_ms > most) {
        peer->backoff_ms = most;
    }
    spread = peer->backoff_ms - LIMIT_TRANSPORT_RETRY_MS_MIN;
    world_random(peer->transport->options.world, &random, sizeof(random));
    return LIMIT_TRANSPORT_RETRY_MS_MIN + random % (spread + 1);
}

/* A line the first time, and when the reason is another one; not one for each attempt. Who has not
 * been there yet gets some time to come. */
static void tell(struct peer *peer, const char *reason) {
    uint64_t now = transport_now(peer->transport);
    bool is_due = peer->has_worked || now - peer->added_ms >= TRANSPORT_GRACE_MS;
    bool is_news = is_due && (peer->told_ms == 0 ||
                              (strncmp(peer->error, reason, sizeof(peer->error) - 1) != 0 &&
                               now - peer->told_ms >= TRANSPORT_WARN_MS));
    char node[TRANSPORT_NODE_TEXT];

    transport_node_text(peer->node, node);
    (void)snprintf(peer->error, sizeof(peer->error), "%s", reason);
    if (is_news) {
        peer->told_ms = now > 0 ? now : 1;
    }
    LOG_AT(is_news ? LOG_LEVEL_WARN : LOG_LEVEL_DEBUG, "transport.unreachable", F_STR("to", node),
           F_STR("address", peer->listener), F_STR("reason", reason));
}

static void attempt_failed(struct peer *peer, const char *reason) {
    char host[LIMIT_ADDRESS + 1], port[6];

    tell(peer, reason);
    if (peer->next_address < peer->addresses.n) {
        wait_for(peer, 0);
        return;
    }
    if (peer->addresses.n > 0 && member_address_split(peer->listener, host, port)) {
        resolver_doubt(host);
    }
    peer->addresses.n = 0;
    peer->next_address = 0;
    wait_for(peer, next_wait(peer));
}

/* What was reached last is there most likely: a name may stand for several. */
static void put_worked_first(struct peer *peer) {
    for (size_t i = 1; i < peer->addresses.n; i++) {
        union resolved_address *const address = &peer->addresses.addresses[i];
        if (memcmp(address, &peer->worked, sizeof(*address)) == 0) {
            *address = peer->addresses.addresses[0];
            peer->addresses.addresses[0] = peer->worked;
        }
    }
}

static void dial_next(struct peer *peer) {
    stream_dial(peer, &peer->addresses.addresses[peer->next_address++]);
}

/* Whoever is looked up waits for the name no longer than for an answer to a packet. */
static void look_up(struct peer *peer) {
    char host[LIMIT_ADDRESS + 1], port[6];
    struct resolved found;
    struct err err;
    enum errc code;

    CHECK(member_address_split(peer->listener, host, port));
    code = resolver_ask(host, transport_attempt_ms(peer->transport), &found, &err);
    peer->is_looking_up = code == ERR_BUSY;
    if (code == ERR_BUSY) {
        wait_for(peer, transport_attempt_ms(peer->transport));
        return;
    }
    if (code != OK) {
        attempt_failed(peer, err.message);
        return;
    }
    peer->addresses = (struct resolved){.n = found.n};
    for (size_t i = 0; i < found.n; i++) {
        (void)resolved_with_port(&found.addresses[i], (unsigned)strtoul(port, NULL, 10),
                                 &peer->addresses.addresses[i]);
    }
    put_worked_first(peer);
    dial_next(peer);
}

static void on_timer(uv_timer_t *timer) {
    struct peer *peer = timer->data;

    CHECK(!is_over(peer) && peer->stream == NULL);
    if (peer->next_address < peer->addresses.n) {
        dial_next(peer);
    } else {
        look_up(peer);
    }
}

void peer_names_changed(struct peer *peer) {
    if (peer->is_looking_up) {
        wait_for(peer, 0);
    }
}

/* --- what its stream tells --- */

void peer_stream_opened(struct peer *peer) {
    peer->has_worked = true;
    peer->error[0] = '\0';
    peer->told_ms = 0;
    peer->worked = peer->addresses.addresses[peer->next_address - 1];
    peer->addresses.n = 0; /* when it is lost, the name is looked up again */
    peer->next_address = 0;
}

void peer_stream_ended(struct peer *peer, bool was_open, uint64_t lived_ms, const char *reason) {
    peer->stream = NULL;
    if (is_over(peer)) {
        return;
    }
    if (was_open && lived_ms >= TRANSPORT_STEADY_MS) {
        tell(peer, reason);
        peer->backoff_ms = 0;
        wait_for(peer, 0);
    } else {
        attempt_failed(peer, reason);
    }
}

void peer_is_back(struct peer *peer) {
    if (!is_over(peer) && peer->stream == NULL && !peer->is_looking_up) {
        peer->backoff_ms = 0;
        wait_for(peer, 0);
    }
}

/* --- who is a member --- */

static void on_timer_closed(uv_handle_t *handle) {
    struct peer *peer = handle->data;
    struct transport *transport = peer->transport;

    free(peer);
    transport_handle_closed(transport);
}

void peer_remove(struct peer *peer) {
    peer->is_removed = true;
    if (peer->stream != NULL) {
        stream_close(peer->stream, "the node is no longer a member");
    }
    uv_close((uv_handle_t *)&peer->timer, on_timer_closed);
}

static void peer_add(struct transport *transport, uint64_t node, const char *listener,
                     uint64_t dropped) {
    struct peer *peer = calloc(1, sizeof(*peer));

    if (peer == NULL) {
        LOG_ERROR("transport.no_memory", F_STR("address", listener));
        return;
    }
    peer->transport = transport;
    peer->node = node;
    peer->dropped = dropped;
    peer->is_wanted = true;
    peer->added_ms = transport_now(transport);
    (void)snprintf(peer->listener, sizeof(peer->listener), "%s", listener);
    CHECK(uv_timer_init(transport->options.loop, &peer->timer) == 0);
    transport->n_handles++;
    peer->timer.data = peer;
    transport->peers[transport->n_peers++] = peer;
    wait_for(peer, 0);
}

static void remove_unwanted(struct transport *transport) {
    size_t n = 0;

    for (size_t i = 0; i < transport->n_peers; i++) {
        struct peer *peer = transport->peers[i];
        if (peer->is_wanted) {
            transport->peers[n++] = peer;
        } else {
            peer_remove(peer);
        }
    }
    transport->n_peers = n;
}

/* The members to dial, as far as their addresses make sense. */
struct target {
    uint64_t node;
    char listener[LIMIT_ADDRESS + 1];
    uint64_t dropped; /* by its former peer */
};

static size_t read_targets(const struct transport *transport, const struct core_server *members,
                           size_t n, struct target targets[LIMIT_PEERS]) {
    size_t n_targets = 0;

    for (size_t i = 0; i < n && n_targets < LIMIT_PEERS; i++) {
        struct target *target = &targets[n_targets];
        struct member_address address;
        if (members[i].id == 0 || members[i].id == transport->options.self ||
            member_address_parse(members[i].address, &address) != OK) {
            continue;
        }
        *target = (struct target){.node = members[i].id};
        (void)snprintf(target->listener, sizeof(target->listener), "%s", address.raft);
        n_targets++;
    }
    return n_targets;
}

void transport_set_members(struct transport *transport, const struct core_server *members,
                           size_t n) {
    struct target targets[LIMIT_PEERS];
    size_t n_targets = read_targets(transport, members, n, targets);

    if (transport->is_closing) {
        return;
    }
    for (size_t i = 0; i < transport->n_peers; i++) {
        transport->peers[i]->is_wanted = false;
    }
    for (size_t i = 0; i < n_targets; i++) {
        struct peer *peer = peer_find(transport, targets[i].node);
        if (peer != NULL) {
            peer->is_wanted = strcmp(peer->listener, targets[i].listener) == 0;
            targets[i].dropped = peer->dropped;
        }
    }
    remove_unwanted(transport);
    for (size_t i = 0; i < n_targets; i++) {
        if (peer_find(transport, targets[i].node) == NULL) {
            peer_add(transport, targets[i].node, targets[i].listener, targets[i].dropped);
        }
    }
}
