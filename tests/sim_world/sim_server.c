#include "sim_server.h"

#include "cloud_calls.h"
#include "replication/watermarks.h"
#include "threads.h"
#include "world.h"

#include <stdlib.h>
#include <string.h>

enum {
    TICK_US = 300,              /* from a wake to its tick, at most */
    BUSY_PER_MILLE = 10,        /* the node's queue is full */
    COMPARE_EVERY_MS = 400,     /* replicas with their primaries */
    BATCH_CRASH_PER_MILLE = 12, /* when an answer is about to be taken */
};

/* ---- the clock, and all that is random ---- */

static const struct node *node_of(void *ctx) {
    return ctx;
}

static int64_t clock_wall_ms(void *ctx) {
    return sim_node_wall_ms(&node_of(ctx)->region->group, node_of(ctx)->life);
}

static uint64_t clock_mono_ms(void *ctx) {
    return sim_node_mono_ms(&node_of(ctx)->region->group, node_of(ctx)->life);
}

static void clock_random(void *ctx, void *out, size_t len) {
    struct dice *dice = &node_of(ctx)->region->group.dice;
    uint8_t *at = out;

    while (len > 0) {
        uint64_t bits = dice_next(dice);
        size_t n = len < sizeof(bits) ? len : sizeof(bits);
        memcpy(at, &bits, n);
        at += n;
        len -= n;
    }
}

struct world sim_server_clock(struct sim_server *server) {
    return (struct world){clock_wall_ms, clock_mono_ms, clock_random, &server->node};
}

/* ---- what the code under test takes for cluster/raft/node and net/peer_client ---- */

bool __wrap_node_is_leader(const struct node *node);
bool __wrap_node_is_current_leader(const struct node *node);
void __wrap_node_status(const struct node *node, struct node_status *ret);
enum errc __wrap_node_propose(struct node *node, struct proposal *proposal);
enum errc __wrap_node_read_barrier(const struct node *node);
enum errc __wrap_node_ask(struct node *node, struct ticket *ticket);
bool __wrap_peer_client_is_paused(const struct peer_client *client, const char *region);
void __wrap_peer_client_set_ticker(struct peer_client *client,
                                   void (*tick)(void *arg, unsigned *ret_wait_ms), void *arg);
void __wrap_peer_client_wake(struct peer_client *client);
bool __wrap_peer_client_knows(const struct peer_client *client, const char *region);
enum errc __wrap_peer_client_call(struct peer_client *client, struct peer_call *call);

bool __wrap_node_is_leader(const struct node *node) {
    return node->life->core != NULL && core_role(node->life->core) == CORE_LEADER;
}

bool __wrap_node_is_current_leader(const struct node *node) {
    return node->life->core != NULL && core_is_current_leader(node->life->core);
}

static bool is_closed(const struct node *node) {
    return node->region->servers[node->life->id].shipper == NULL;
}

/* Only a question tells. */
enum errc __wrap_node_read_barrier(const struct node *node) {
    return ERR_UNAVAILABLE;
}

enum errc __wrap_node_ask(struct node *node, struct ticket *ticket) {
    struct region *region = node->region;
    struct questions *questions = &region->questions;
    uint64_t id = ++region->world->next_id;

    CHECK(ticket->kind == TICKET_READ);
    if (is_closed(node)) {
        return ERR_UNAVAILABLE;
    }
    if (questions->n == questions->room) {
        questions->room = questions->room == 0 ? 8 : 2 * questions->room;
        questions->items =
            reallocarray(questions->items, questions->room, sizeof(questions->items[0]));
        CHECK(questions->items != NULL);
    }
    questions->items[questions->n++] = (struct question){id, node->life->id, ticket};
    queue_push(
        &region->group.queue,
        (struct event){.time_us = region->world->now_us + (uint64_t)LIMIT_ELECTION_WAIT_MS * MS,
                       .kind = EVENT_REPLY,
                       .id = id});
    sim_node_read(&region->group, node->life, id);
    return OK;
}

bool sim_server_readable(struct region *region, uint64_t id, enum errc code) {
    struct questions *questions = &region->questions;

    for (size_t i = 0; i < questions->n; i++) {
        if (questions->items[i].id == id) {
            struct ticket *ticket = questions->items[i].ticket;
            questions->items[i] = questions->items[--questions->n];
            ticket->code = code;
            ticket->done_cb(ticket);
            return true;
        }
    }
    return false;
}

/* Nobody dials a peer by its address here. */
void __wrap_node_status(const struct node *node, struct node_status *ret) {
    ret->term = node->life->term;
    ret->n_members = 0;
    ret->ready = __wrap_node_is_leader(node);
    ret->is_disk_full = sim_node_is_full(&node->region->group, node->life);
    ret->level = (uint16_t)fsm_level(node->life->fsm);
}

enum errc __wrap_node_propose(struct node *node, struct proposal *proposal) {
    if (is_closed(node)) {
        return ERR_UNAVAILABLE;
    }
    if (!node->region->group.is_calm && dice_chance(&node->region->group.dice, BUSY_PER_MILLE)) {
        return ERR_BUSY;
    }
    return sim_server_propose(node->region, node->life, proposal);
}

void __wrap_peer_client_set_ticker(struct peer_client *client,
                                   void (*tick)(void *arg, unsigned *ret_wait_ms), void *arg) {
    client->tick = tick;
    client->arg = arg;
}

static void tick_at(struct peer_client *client, uint64_t time_us) {
    struct node *node = &client->server->node;

    client->tick_us = time_us;
    queue_push(&node->region->group.queue, (struct event){.time_us = time_us,
                                                          .kind = EVENT_TICK,
                                                          .node = node->life->id,
                                                          .epoch = node->life->epoch,
                                                          .id = ++client->tick_number});
}

void __wrap_peer_client_wake(struct peer_client *client) {
    struct region *region = client->server->node.region;
    uint64_t at = region->world->now_us + dice_roll(&region->group.dice, 1, TICK_US);

    if (client->server->shipper != NULL && at < client->tick_us) {
        tick_at(client, at);
    }
}

bool __wrap_peer_client_is_paused(const struct peer_client *client, const char *region) {
    return peer_regions_is_paused(client->server->node.region->peers, region);
}

bool __wrap_peer_client_knows(const struct peer_client *client, const char *region) {
    return peer_regions_know(client->server->node.region->peers, region);
}

enum errc __wrap_peer_client_call(struct peer_client *client, struct peer_call *call) {
    struct region *region = client->server->node.region;
    unsigned to = region_of_name(call->region);

    if (to >= region->world->n_regions && (to != CLOUD_REGION || client->server->cloud == NULL)) {
        return ERR_INVALID_PARAMETER;
    }
    if (client->n_calls == client->room) {
        client->room = client->room == 0 ? 8 : 2 * client->room;
        client->calls = reallocarray(client->calls, client->room, sizeof(client->calls[0]));
        CHECK(client->calls != NULL);
    }
    client->calls[client->n_calls++] =
        (struct pending_call){.id = ++region->world->next_id, .call = call};
    if (to == CLOUD_REGION) {
        cloud_peer_call(client->server, call);
    } else {
        wan_call(client->server, region->world->next_id, to, call);
    }
    return OK;
}

/* ---- proposals ---- */

enum errc sim_server_propose(struct region *region, struct sim_node *node,
                             struct proposal *proposal) {
    struct proposals *proposals = &region->proposals;

    if (proposals->n == proposals->room) {
        proposals->room = proposals->room == 0 ? 16 : 2 * proposals->room;
        proposals->items =
            reallocarray(proposals->items, proposals->room, sizeof(proposals->items[0]));
        CHECK(proposals->items != NULL);
    }
    proposals->items[proposals->n++] = (struct waiting_proposal){
        .id = ++region->world->next_id, .node = node->id, .proposal = proposal};
    sim_node_propose(&region->group, node, region->world->next_id);
    return OK;
}

static struct waiting_proposal *proposal_find(const struct region *region, uint64_t id) {
    for (size_t i = 0; i < region->proposals.n; i++) {
        if (region->proposals.items[i].id == id) {
            return &region->proposals.items[i];
        }
    }
    return NULL;
}

const struct proposal *proposal_of(const struct region *region, uint64_t id) {
    const struct waiting_proposal *waiting = proposal_find(region, id);

    return waiting == NULL ? NULL : waiting->proposal;
}

static Redoubt__Result *result_copy(const Redoubt__Result *result) {
    size_t len = redoubt__result__get_packed_size(result);
    uint8_t *packed = malloc(len + 1);
    Redoubt__Result *copy;

    CHECK(packed != NULL);
    (void)redoubt__result__pack(result, packed);
    copy = redoubt__result__unpack(NULL, len, packed);
    CHECK(copy != NULL);
    free(packed);
    return copy;
}

void proposal_end(struct region *region, uint64_t id, enum errc code, const Redoubt__Result *result,
                  uint64_t index) {
    struct waiting_proposal *waiting = proposal_find(region, id);
    struct proposal *proposal;

    if (waiting == NULL) {
        return; /* of a server that is closed */
    }
    proposal = waiting->proposal;
    *waiting = region->proposals.items[--region->proposals.n];
    proposal->code = code;
    proposal->result = result == NULL ? NULL : result_copy(result);
    proposal->index = index;
    proposal->done_cb(proposal);
}

/* ---- a life ---- */

static void start_jobs(struct sim_server *server, const struct shipper_options *options) {
    const struct job_host host = {.region = options->region,
                                  .world = options->world,
                                  .engine = options->engine,
                                  .node = &server->node,
                                  .keyring = options->keyring,
                                  .peers = options->client,
                                  .regions = options->regions};
    const struct job_binding bindings[JOB_KINDS] = {
        [JOB_COMPARISONS] = {anti_entropy_job, &server->comparisons},
        [JOB_WATERMARKS] = {watermarks_job, NULL}};

    server->comparisons = (struct anti_entropy_options){server->shipper, COMPARE_EVERY_MS};
    fibers_choose(&server->threads.jobs);
    scheduler_start(server->scheduler, &host, bindings);
}

void sim_server_open(struct region *region, struct sim_node *node) {
    struct sim_server *server = &region->servers[node->id];
    struct shipper_options options = {.region = region->group.name,
                                      .engine = node->engine,
                                      .keyring = region->keyring,
                                      .node = &server->node_pointer,
                                      .client = &server->client,
                                      .world = &server->clock,
                                      .regions = region->peers,
                                      .scheduler = scheduler_new()};

    server->node = (struct node){region, node};
    server->node_pointer = &server->node;
    server->client.server = server;
    server->clock = sim_server_clock(server);
    server->shipper = shipper_new(&options);
    CHECK(server->shipper != NULL);
    tick_at(&server->client, region->world->now_us + TICK_US);
    server->scheduler = options.scheduler;
    threads_open(server);
    start_jobs(server, &options);
    cloud_peer_open(server);
}

static void end_calls(struct peer_client *client) {
    while (client->n_calls > 0) {
        struct peer_call *call = client->calls[--client->n_calls].call;
        call->code = ERR_REGION_UNREACHABLE;
        call->done_cb(call);
    }
    free(client->calls);
    client->calls = NULL;
    client->room = 0;
}

void sim_server_close(struct region *region, struct sim_node *node) {
    struct sim_server *server = &region->servers[node->id];
    struct shipper *shipper = server->shipper;

    server->shipper = NULL;
    scheduler_stop(server->scheduler);
    threads_close(server);
    for (size_t i = region->proposals.n; i-- > 0;) {
        if (region->proposals.items[i].node == node->id) {
            proposal_end(region, region->proposals.items[i].id, ERR_OUTCOME_UNKNOWN, NULL, 0);
        }
    }
    for (size_t i = region->questions.n; i-- > 0;) {
        if (region->questions.items[i].node == node->id) {
            (void)sim_server_readable(region, region->questions.items[i].id, ERR_UNAVAILABLE);
        }
    }
    cloud_peer_close(server);
    end_calls(&server->client);
    scheduler_join(server->scheduler);
    server->client.tick(server->client.arg, NULL);
    shipper_free(shipper);
    scheduler_free(server->scheduler);
    server->scheduler = NULL;
}

/* ---- events ---- */

static void run_tick(struct region *region, struct sim_server *server) {
    unsigned wait_ms = 0;

    server->client.tick_us = UINT64_MAX; /* a wake during the tick counts */
    server->client.tick(server->client.arg, &wait_ms);
    uint64_t next_us = region->world->now_us + (wait_ms == 0 ? (uint64_t)TICK_US : wait_ms * MS);
    if (next_us < server->client.tick_us) {
        tick_at(&server->client, next_us);
    }
}

/* The first two bytes are the HTTP status, STATUS_LOST or STATUS_REFUSED. */
static void take_answer(struct region *region, struct sim_node *node, const struct event *event) {
    struct peer_client *client = &region->servers[node->id].client;
    size_t at = 0;

    while (at < client->n_calls && client->calls[at].id != event->id) {
        at++;
    }
    if (at == client->n_calls) {
        return; /* it has been answered already */
    }
    if (!region->world->is_calm && !client->calls[at].call->is_probe &&
        dice_chance(&region->group.dice, BATCH_CRASH_PER_MILLE)) {
        region->world->counts.batch_crashes++;
        node->is_dying = true;
        return;
    }
    struct peer_call *call = client->calls[at].call;
    client->calls[at] = client->calls[--client->n_calls];
    call->status = event->bytes[0] | event->bytes[1] << 8;
    call->is_unsent = call->status == STATUS_REFUSED;
    call->status = call->is_unsent ? 0 : call->status;
    call->code = call->status == 0 ? ERR_REGION_UNREACHABLE : OK;
    buf_append(&call->response, event->bytes + 2, event->len - 2);
    call->done_cb(call);
}

void sim_server_tick(struct region *region, struct sim_node *node, const struct event *event) {
    struct sim_server *server = &region->servers[node->id];

    if (event->from != 0) {
        threads_go_on(server, event->id);
    } else if (event->bytes != NULL) {
        take_answer(region, node, event);
    } else if (event->id == server->client.tick_number) {
        run_tick(region, server);
    }
}
