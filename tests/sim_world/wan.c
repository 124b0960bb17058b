#include "wan.h"

#include "replication/compare.h"
#include "replication/groups/group_detector.h"
#include "replication/inbound.h"
#include "world.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum {
    NOTICE_MS = 400,     /* a broken connection is noticed within it */
    HANG_PER_MILLE = 60, /* of what is lost: until the call has taken too long */
    LATE_PER_MILLE = 60, /* of the doubles: after more than the call may take */
    LATE_MS = 2500,
    BATCH_CRASH_PER_MILLE = 12, /* when a batch was applied, and its answer sets out */
    STATUS_BUSY = 503,
    STATUS_OK = 200,
};

static struct delivery *delivery_at(struct sim_world *world, uint64_t id) {
    for (size_t i = world->wan.n; i-- > 0;) {
        if (world->wan.deliveries[i]->id == id) {
            return world->wan.deliveries[i];
        }
    }
    return NULL;
}

static void delivery_free(struct delivery *delivery) {
    CHECK(!delivery->is_proposed);
    proposal_free(delivery->proposal);
    buf_fini(&delivery->body);
    free(delivery);
}

static void delivery_end(struct sim_world *world, uint64_t id) {
    struct wan *wan = &world->wan;

    for (size_t i = 0; i < wan->n; i++) {
        if (wan->deliveries[i]->id == id) {
            delivery_free(wan->deliveries[i]);
            wan->deliveries[i] = wan->deliveries[--wan->n];
            return;
        }
    }
}

void wan_fini(struct wan *wan) {
    for (size_t i = 0; i < wan->n; i++) {
        delivery_free(wan->deliveries[i]);
    }
    free(wan->deliveries);
}

/* ---- the caller hears ---- */

static void tell(struct sim_world *world, const struct delivery *delivery, uint64_t after_us,
                 unsigned status, const struct buf *answer) {
    size_t len = answer == NULL ? 0 : answer->len;
    uint8_t *bytes = malloc(len + 2);

    CHECK(bytes != NULL);
    bytes[0] = (uint8_t)status;
    bytes[1] = (uint8_t)(status >> 8);
    if (len > 0) {
        memcpy(bytes + 2, answer->data, len);
    }
    queue_push(&delivery->from->group.queue, (struct event){.time_us = world->now_us + after_us,
                                                            .kind = EVENT_TICK,
                                                            .node = delivery->from_node,
                                                            .epoch = delivery->from_epoch,
                                                            .id = delivery->call,
                                                            .bytes = bytes,
                                                            .len = len + 2});
}

static void tell_lost(struct sim_world *world, const struct delivery *delivery) {
    struct peer_client *client = &delivery->from->servers[delivery->from_node].client;
    bool hangs = !world->is_calm && dice_chance(&world->dice, HANG_PER_MILLE);

    world->counts.lost++;
    world->counts.hung += hangs;
    for (size_t i = 0; i < client->n_calls; i++) {
        client->calls[i].is_lost =
            client->calls[i].is_lost || client->calls[i].id == delivery->call;
    }
    if (world->wan.is_silent) {
        return;
    }
    tell(world, delivery,
         hangs ? LIMIT_PEER_CALL_MS * (uint64_t)MS : dice_roll(&world->dice, MS, NOTICE_MS * MS),
         STATUS_LOST, NULL);
}

void wan_heal(struct sim_world *world) {
    world->wan.loss_per_mille = 0;
    world->wan.double_per_mille = 0;
    memset(world->wan.wires, 0, sizeof(world->wan.wires));
    for (unsigned r = 0; r < world->n_regions; r++) {
        struct region *region = &world->regions[r];
        for (unsigned id = 1; id <= region->group.size; id++) {
            const struct peer_client *client = &region->servers[id].client;
            for (size_t i = 0; i < client->n_calls; i++) {
                const struct delivery lost = {.from = region,
                                              .from_node = id,
                                              .from_epoch = region->group.nodes[id].epoch,
                                              .call = client->calls[i].id};
                if (client->calls[i].is_lost) {
                    tell_lost(world, &lost);
                }
            }
        }
    }
}

/* ---- the way there ---- */

/* How long a message takes; false: it is lost. */
static bool way(struct sim_world *world, unsigned from, unsigned to, uint64_t *ret_us) {
    const struct wire *wire = &world->wan.wires[from][to];

    *ret_us = dice_roll(&world->dice, 1 * MS, 12 * MS);
    if (world->now_us < wire->slow_until_us) {
        *ret_us += wire->slow_us;
        world->counts.slow++;
    }
    return !wire->is_cut && !dice_chance(&world->dice, world->wan.loss_per_mille);
}

/* Any node of the region, one that is up if there is one: the client tries them in turn. */
static unsigned any_node(struct region *region) {
    unsigned size = region->group.size;
    unsigned start = (unsigned)dice_roll(&region->world->dice, 0, size - 1);

    for (unsigned i = 0; i < size; i++) {
        if (region->group.nodes[(start + i) % size + 1].is_up) {
            return (start + i) % size + 1;
        }
    }
    return start + 1;
}

static void arrive_at(struct sim_world *world, const struct delivery *delivery, unsigned from,
                      unsigned node, uint64_t after_us) {
    queue_push(&delivery->to->group.queue, (struct event){.time_us = world->now_us + after_us,
                                                          .kind = EVENT_REQUEST,
                                                          .node = node,
                                                          .from = from,
                                                          .id = delivery->id});
}

static void post(struct sim_world *world, const struct delivery *from, const struct buf *body,
                 uint64_t after_us) {
    struct wan *wan = &world->wan;
    struct delivery *delivery = malloc(sizeof(*delivery));

    CHECK(delivery != NULL);
    *delivery = *from;
    delivery->id = ++world->next_id;
    buf_init(&delivery->body, LIMIT_PEER_BODY);
    buf_append(&delivery->body, body->data, body->len);
    if (wan->n == wan->room) {
        wan->room = wan->room == 0 ? 32 : 2 * wan->room;
        wan->deliveries = reallocarray(wan->deliveries, wan->room, sizeof(struct delivery *));
        CHECK(wan->deliveries != NULL);
    }
    wan->deliveries[wan->n++] = delivery;
    arrive_at(world, delivery, 0, any_node(delivery->to), after_us);
    queue_push(
        &delivery->to->group.queue,
        (struct event){.time_us = world->now_us + after_us + (uint64_t)LIMIT_ELECTION_WAIT_MS * MS,
                       .kind = EVENT_REPLY,
                       .id = delivery->id});
}

void wan_call(struct sim_server *server, uint64_t id, unsigned to, const struct peer_call *call) {
    struct region *region = server->node.region;
    struct sim_world *world = region->world;
    const struct delivery delivery = {
        .from = region,
        .from_node = server->node.life->id,
        .from_epoch = server->node.life->epoch,
        .call = id,
        .to = &world->regions[to],
        .is_comparison = strcmp(call->path, COMPARE_PATH) == 0,
        .is_probe = strncmp(call->path, GROUP_PROBE_PATH, strlen(GROUP_PROBE_PATH)) == 0,
        .known = group_probe_known(call->path, strlen(call->path))};
    uint64_t after_us;

    if (!delivery.is_probe) {
        world->counts.batches++;
        group_note(&region->group, server->node.life->id, "%s #%" PRIu64 " to %s",
                   delivery.is_comparison ? "comparison" : "batch", id, region_names[to]);
    }
    /* The failure detector depends on the timeouts of its calls. */
    if (world->majority != NULL) {
        tell(world, &delivery,
             (uint64_t)(call->timeout_ms != 0 ? call->timeout_ms : LIMIT_PEER_CALL_MS) * MS,
             STATUS_LOST, NULL);
    }
    if (way(world, region->id, to, &after_us)) {
        post(world, &delivery, &call->body, after_us);
    } else {
        tell_lost(world, &delivery);
    }
    if (dice_chance(&world->dice, world->wan.double_per_mille) &&
        !world->wan.wires[region->id][to].is_cut) {
        uint64_t most_ms = dice_chance(&world->dice, LATE_PER_MILLE) ? LATE_MS : NOTICE_MS;
        world->counts.doubled++;
        post(world, &delivery, &call->body, dice_roll(&world->dice, MS, most_ms * MS));
    }
}

/* ---- at the listener, as api/peer/replicate_endpoint.c does it ---- */

static void reply(struct delivery *delivery, unsigned status, const struct buf *answer) {
    struct sim_world *world = delivery->to->world;
    uint64_t after_us;

    if (way(world, delivery->to->id, delivery->from->id, &after_us)) {
        if (status == STATUS_OK && !delivery->is_probe) {
            world->wan.answered_us[delivery->from->id][delivery->to->id] = world->now_us;
        }
        tell(world, delivery, after_us, status, answer);
    } else {
        tell_lost(world, delivery);
    }
    delivery_end(world, delivery->id);
}

static void inbound_context(const struct delivery *delivery, struct inbound_context *ret) {
    struct region *region = delivery->to;

    *ret = (struct inbound_context){.region = region->group.name,
                                    .peer_region = delivery->from->group.name,
                                    .engine = region->group.nodes[delivery->node].engine,
                                    .keyring = region->keyring,
                                    .is_trusted = true,
                                    .world = &region->servers[delivery->node].clock};
}

static void door_propose(struct delivery *delivery);

static void door_committed(struct delivery *delivery) {
    struct region *region = delivery->to;
    struct inbound_context context;
    struct buf answer;

    if (!fsm_has_region(region->group.nodes[delivery->node].fsm)) {
        reply(delivery, STATUS_BUSY, NULL); /* it was sent before the region's first command */
        return;
    }
    if (delivery->proposal->result->code == ERR_UNAVAILABLE) {
        reply(delivery, STATUS_BUSY, NULL); /* the sender has begun another life since */
        return;
    }
    if (delivery->proposal->result->code != OK) {
        sim_fail("%s refuses a batch: %s", region->group.name, delivery->proposal->result->message);
    }
    if (delivery->is_prerequisite) {
        region->world->counts.prerequisites++;
        door_propose(delivery);
        return;
    }
    inbound_context(delivery, &context);
    buf_init(&answer, LIMIT_PEER_BODY);
    must(inbound_answer(&context, delivery->proposal->result, &answer), "an answer to a batch");
    if (!region->world->is_calm && dice_chance(&region->world->dice, BATCH_CRASH_PER_MILLE)) {
        region->world->counts.batch_crashes++;
        region->group.nodes[delivery->node].is_dying = true;
    }
    reply(delivery, STATUS_OK, &answer);
    buf_fini(&answer);
}

static void door_done(struct proposal *proposal) {
    struct delivery *delivery = proposal->arg;

    delivery->is_proposed = false;
    if (proposal->code == OK) {
        door_committed(delivery);
    } else if (delivery->to->servers[delivery->node].shipper != NULL) {
        reply(delivery, STATUS_BUSY, NULL);
    } /* else wan_close ends it */
}

static void door_propose(struct delivery *delivery) {
    struct region *region = delivery->to;
    struct inbound_context context;
    struct err err;

    proposal_free(delivery->proposal);
    delivery->proposal = NULL;
    inbound_context(delivery, &context);
    if (inbound_prepare(&context, delivery->from->group.name, delivery->body.data,
                        delivery->body.len, &delivery->proposal, &delivery->is_prerequisite,
                        &err) != OK) {
        sim_fail("%s cannot take a batch: %s", region->group.name, err.message);
    }
    delivery->proposal->done_cb = door_done;
    delivery->proposal->arg = delivery;
    delivery->is_proposed = true;
    must(sim_server_propose(region, &region->group.nodes[delivery->node], delivery->proposal),
         "a proposal");
}

/* Answers like api/peer/compare_endpoint.c, but in a single turn. */
static void answer_comparison(struct delivery *delivery) {
    struct region *region = delivery->to;
    struct view *view = view_new(region->group.nodes[delivery->node].engine);
    const struct compare_eyes eyes = {.region = region->group.name,
                                      .other = delivery->from->group.name,
                                      .view = view,
                                      .keyring = region->keyring};
    struct compare_listing *listing = NULL;
    struct buf answer;
    struct err err;
    bool is_done = false;

    CHECK(view != NULL);
    must(compare_listing_new(&eyes, delivery->body.data, delivery->body.len, &listing, &err),
         "a comparison");
    while (!is_done) {
        must(compare_listing_go_on(listing, &eyes, &is_done, &err), "a comparison");
    }
    buf_init(&answer, LIMIT_PEER_BODY);
    compare_listing_write(listing, region->group.name, &answer);
    compare_listing_free(listing);
    view_free(view);
    region->world->counts.compared++;
    reply(delivery, STATUS_OK, &answer);
    buf_fini(&answer);
}

static void answer_probe(struct delivery *delivery, const struct sim_node *node) {
    struct buf answer;

    buf_init(&answer, LIMIT_PEER_BODY);
    const int status = shipper_answer_probe(delivery->to->servers[node->id].shipper,
                                            delivery->from->group.name, delivery->known, &answer);

    reply(delivery, (unsigned)status, &answer);
    buf_fini(&answer);
}

void wan_readable(struct region *region, struct sim_node *node, uint64_t id) {
    struct delivery *delivery = delivery_at(region->world, id);

    if (delivery == NULL || delivery->node != node->id) {
        return;
    }
    if (delivery->is_comparison) {
        answer_comparison(delivery);
    } else {
        door_propose(delivery);
    }
}

void wan_deadline(struct region *region, uint64_t id) {
    struct delivery *delivery = delivery_at(region->world, id);

    if (delivery != NULL && !delivery->is_proposed) {
        reply(delivery, STATUS_BUSY, NULL);
    }
}

static void hand_on(struct region *region, struct sim_node *node, struct delivery *delivery,
                    bool is_handed_on) {
    unsigned leader = (unsigned)core_leader_id(node->core);

    if (is_handed_on || leader == 0 || leader == node->id ||
        (delivery->is_probe && !sim_stream_is_open(&region->group, node->id, leader))) {
        reply(delivery, STATUS_BUSY, NULL);
    } else if (sim_stream_is_open(&region->group, node->id, leader)) {
        arrive_at(region->world, delivery, node->id, leader,
                  dice_roll(&region->world->dice, 100, 2 * MS));
    } else {
        tell_lost(region->world, delivery);
        delivery_end(region->world, delivery->id);
    }
}

void wan_arrive(struct region *region, struct sim_node *node, const struct event *event) {
    struct delivery *delivery = delivery_at(region->world, event->id);

    if (delivery == NULL) {
        return;
    }
    if (!node->is_up && delivery->is_probe && !region->world->wan.is_silent) {
        reply(delivery, event->from != 0 ? STATUS_BUSY : STATUS_REFUSED, NULL);
    } else if (!node->is_up) {
        tell_lost(region->world, delivery);
        delivery_end(region->world, delivery->id);
    } else if (core_role(node->core) != CORE_LEADER && !delivery->is_comparison) {
        hand_on(region, node, delivery, event->from != 0);
    } else if (delivery->is_probe) {
        answer_probe(delivery, node);
    } else {
        delivery->node = node->id;
        sim_node_read(&region->group, node, delivery->id);
    }
}

void wan_close(struct region *region, unsigned node) {
    struct sim_world *world = region->world;

    for (size_t i = world->wan.n; i-- > 0;) {
        struct delivery *delivery = world->wan.deliveries[i];
        if (delivery->to == region && delivery->node == node) {
            tell_lost(world, delivery);
            delivery_end(world, delivery->id);
        }
    }
}
