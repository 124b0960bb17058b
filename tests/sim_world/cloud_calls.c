#include "cloud_calls.h"

#include "cloud_lag.h"
#include "cloud_watch.h"
#include "threads.h"
#include "transfer/aws/service_client.h"
#include "transfer/region/cloud_look.h"
#include "transfer/region/cloud_region.h"
#include "world.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum {
    HASTE = 1800, /* an hour of the product's looks is two seconds */
    WAY_MOST_MS = 3,
    SLOW_PER_MILLE = 10,
    SLOW_MOST_MS = 30, /* sooner than another leader writes */
    GIVE_UP_MOST_MS = 60,
    DEATH_PER_MILLE = 4,
    TRIES = 2,
    LOSS_PER_MILLE = 50,
    HOPELESS_PER_MILLE = 15, /* no try passes */
    FRESH_LIST_PER_MILLE = 500,
    AWAY_MOST_MS = 900,
};
static const int64_t hour_ms = 60LL * 60 * 1000;

/* ---- the service's client, as the product has it ---- */

struct service {
    struct sim_server *server;
    struct service_pace pace;
};

struct service_client {
    struct service *service;
    struct cloud_eyes eyes;
    service_guard_fn *guard; /* NULL: none */
    void *guard_arg;
};

/* One try of one. */
struct cloud_call {
    uint64_t id;
    struct region *region;
    const char *operation;
    json_t *in;                /* owned */
    struct cloud_eyes eyes;    /* of who made it */
    struct sim_server *server; /* that waits; NULL: nobody any more */
    bool is_under_way;         /* to the service */
    bool is_lost;              /* whatever is answered */
    uint64_t done_us;          /* of a read that lags: the time whose state it has shown */
    enum errc code;
    struct err err;
    json_t *out; /* owned */
};

enum errc service_new(const struct service_options *options, struct service **ret,
                      struct err *err) {
    (void)options;
    (void)err;
    *ret = calloc(1, sizeof(**ret));
    CHECK(*ret != NULL);
    (*ret)->server = thread_server();
    service_pace_init(&(*ret)->pace, false);
    return OK;
}

void service_free(struct service *service) {
    if (service != NULL) {
        service_pace_fini(&service->pace);
        free(service);
    }
}

bool __wrap_service_pace_sleep(uint64_t wait_ms, const atomic_bool *is_cancelled);

bool __wrap_service_pace_sleep(uint64_t wait_ms, const atomic_bool *is_cancelled) {
    struct sim_server *server = thread_server();
    const uint64_t number = ++server->node.region->world->next_id;

    (void)is_cancelled;
    if (server->shipper != NULL) {
        thread_wake(server, number, wait_ms * MS / REST_PART);
    }
    return thread_wait(number);
}

struct service_pace *service_pace(struct service *service) {
    return &service->pace;
}

struct service_client *service_client_new(struct service *service) {
    struct service_client *client = calloc(1, sizeof(*client));

    CHECK(client != NULL);
    client->service = service;
    return client;
}

void service_client_guard(struct service_client *client, service_guard_fn *guard, void *arg) {
    client->guard = guard;
    client->guard_arg = arg;
}

void service_client_free(struct service_client *client) {
    free(client);
}

const char *service_client_region(const struct service_client *client) {
    (void)client;
    return region_names[CLOUD_REGION];
}

/* ---- calls ---- */

static void call_free(struct cloud_side *side, struct cloud_call *call) {
    for (size_t i = 0; i < side->n; i++) {
        if (side->calls[i] == call) {
            side->calls[i] = side->calls[--side->n];
        }
    }
    json_decref(call->in);
    json_decref(call->out);
    free(call);
}

static void call_note(struct cloud_side *side, struct cloud_call *call) {
    if (side->n == side->room) {
        side->room = side->room == 0 ? 8 : 2 * side->room;
        side->calls = reallocarray(side->calls, side->room, sizeof(struct cloud_call *));
        CHECK(side->calls != NULL);
    }
    side->calls[side->n++] = call;
}

static uint64_t way_us(struct sim_world *world) {
    struct dice *dice = &world->cloud->dice;
    const bool is_slow = !world->is_calm && dice_chance(dice, SLOW_PER_MILLE);

    return dice_roll(dice, MS / 10, (is_slow ? SLOW_MOST_MS : WAY_MOST_MS) * MS);
}

static void call_depart(struct sim_world *world, struct cloud_call *call) {
    call->is_under_way = true;
    queue_push(&world->queue, (struct event){.time_us = world->now_us + way_us(world),
                                             .kind = EVENT_REQUEST,
                                             .id = call->id});
}

static void call_fail(struct sim_world *world, struct cloud_call *call, enum errc code) {
    call->code = err_set(&call->err, code, "the service is away");
    thread_wake(call->server, call->id, dice_roll(&world->cloud->dice, MS, GIVE_UP_MOST_MS * MS));
}

/* What becomes of it: lost before or after it took effect, refused, or nothing of that. */
static void call_send(struct sim_world *world, struct cloud_call *call, unsigned loss_per_mille) {
    struct dice *dice = &world->cloud->dice;
    const bool is_lost = !world->is_calm && dice_chance(dice, loss_per_mille);

    if (!world->is_calm && dice_chance(dice, DEATH_PER_MILLE)) {
        world->counts.batch_crashes++;
        call->server->node.life->is_dying = true;
    }
    if (world->now_us < world->cloud->away_until_us || (is_lost && dice_chance(dice, 250))) {
        call_fail(world, call, ERR_UNAVAILABLE);
    } else if (is_lost && dice_chance(dice, 250)) {
        call_fail(world, call, ERR_THROTTLING);
    } else {
        call->is_lost = is_lost;
        call_depart(world, call);
    }
}

/* Lists are behind, but never more than CLOUD_LAG_MS. */
static void list_roll(struct sim_world *world) {
    struct cloud_side *side = world->cloud;

    if (world->is_calm || side->list_us + (uint64_t)CLOUD_LAG_MS * MS < world->now_us ||
        dice_chance(&side->dice, FRESH_LIST_PER_MILLE)) {
        cloud_list_again(&side->cloud);
        side->list_us = world->now_us;
    }
}

void cloud_side_date(struct sim_world *world) {
    const struct sim_group *group = &world->regions[0].group;
    const struct sim_node *node = &group->nodes[1];

    world->cloud->cloud.now_ms =
        sim_node_wall_ms(group, node) - node->wall_offset_ms + world->cloud->ahead_ms;
}

/* A name, or the end of an ARN. */
static void call_tell(const struct cloud_call *call) {
    const char *id = json_string_value(json_object_get(call->in, "SecretId"));
    const char *label = json_string_value(json_object_get(call->in, "VersionStage"));

    id = id != NULL ? id : json_string_value(json_object_get(call->in, "Name"));
    id = id != NULL ? id : "";
    group_note(&call->region->group, 0, "%s %s%s%s: %s%s", call->operation,
               strrchr(id, ':') != NULL ? strrchr(id, ':') + 1 : id, label != NULL ? " " : "",
               label != NULL ? label : "", call->code == OK ? "OK" : errc_name(call->code),
               call->done_us < call->region->world->now_us ? " (lags)" : "");
}

void cloud_side_changed(struct sim_world *world, unsigned who) {
    cloud_lag_note(world->cloud->lag, &world->cloud->cloud, world->now_us);
    cloud_watch_done(world, who);
}

/* Returns by how many microseconds the call lags. */
static uint64_t lag_roll(struct sim_world *world, const char *operation) {
    struct cloud_side *side = world->cloud;
    const uint64_t most_us = (uint64_t)CLOUD_READ_LAG_MS * MS;
    const unsigned per_mille = strcmp(operation, "DescribeSecret") == 0
                                   ? side->describe_lag_per_mille
                                   : side->get_lag_per_mille;

    if (world->is_calm || !cloud_lag_applies(operation) || world->now_us <= most_us ||
        !dice_chance(&side->dice, per_mille)) {
        return 0;
    }
    world->counts.cloud_lagged++;
    return dice_chance(&side->dice, 500) ? most_us : dice_roll(&side->dice, MS, most_us);
}

static void call_happen(struct sim_world *world, struct cloud_call *call) {
    struct cloud_side *side = world->cloud;
    const bool is_list = strcmp(call->operation, "ListSecrets") == 0;

    if (is_list) {
        list_roll(world);
    }
    cloud_side_date(world);
    json_decref(call->out);
    cloud_watch_call(call->region, &call->eyes, call->operation, call->in);
    call->done_us = world->now_us - lag_roll(world, call->operation);
    call->code =
        call->done_us < world->now_us
            ? cloud_lag_answer(side->lag, &side->cloud, call->done_us, call->operation, call->in,
                               &call->out, &call->err)
            : cloud_answer(&side->cloud, call->operation, call->in, &call->out, &call->err);
    call_tell(call);
    if (!is_list && !cloud_lag_applies(call->operation)) {
        cloud_side_changed(world, call->region->id);
    }
}

void cloud_side_arrive(struct sim_world *world, uint64_t id) {
    struct cloud_side *side = world->cloud;
    struct cloud_call *call = NULL;

    for (size_t i = 0; i < side->n && call == NULL; i++) {
        call = side->calls[i]->id == id ? side->calls[i] : NULL;
    }
    CHECK(call != NULL);
    call_happen(world, call);
    call->is_under_way = false;
    if (call->is_lost) {
        call->code = err_set(&call->err, ERR_UNAVAILABLE, "no answer");
    }
    if (call->server != NULL) {
        thread_wake(call->server, id, way_us(world));
    } else {
        call_free(side, call);
    }
}

static void eyes_see(struct cloud_eyes *eyes, const struct cloud_call *call) {
    const char *id = json_string_value(json_object_get(call->in, "SecretId"));

    for (unsigned i = 0; i < WORLD_NAMES && strcmp(call->operation, "DescribeSecret") == 0; i++) {
        if (strcmp(secret_names[i], id) == 0) {
            eyes->seen_us[i] = call->done_us;
        }
    }
}

/* Borrows `in`. */
static enum errc try_once(struct service_client *client, const char *operation, json_t *in,
                          unsigned loss_per_mille, json_t **ret, struct err *err) {
    struct sim_server *server = client->service->server;
    struct sim_world *world = server->node.region->world;
    struct cloud_call *call = calloc(1, sizeof(*call));
    enum errc code;

    CHECK(call != NULL);
    *call = (struct cloud_call){.id = ++world->next_id,
                                .region = server->node.region,
                                .server = server,
                                .operation = operation,
                                .in = json_incref(in),
                                .eyes = client->eyes};
    call_note(world->cloud, call);
    world->counts.cloud_calls++;
    call_send(world, call, loss_per_mille);
    if (!thread_wait(call->id)) {
        call->server = NULL;
        if (!call->is_under_way) { /* else it will arrive all the same */
            call_free(world->cloud, call);
        }
        return err_set(err, ERR_UNAVAILABLE, "cancelled");
    }
    code = call->code;
    if (code == OK) {
        *ret = json_incref(call->out);
    } else {
        *err = call->err;
    }
    eyes_see(&client->eyes, call);
    call_free(world->cloud, call);
    return code;
}

enum errc service_call(struct service_client *client, const char *operation, json_t *in,
                       json_t **ret, struct err *err) {
    const struct sim_server *server = client->service->server;
    struct dice *dice = &server->node.region->world->cloud->dice;
    const unsigned loss_per_mille = dice_chance(dice, HOPELESS_PER_MILLE) ? 1000 : LOSS_PER_MILLE;
    enum errc code = ERR_UNAVAILABLE;

    for (unsigned i = 0; i < TRIES && (code == ERR_UNAVAILABLE || code == ERR_THROTTLING); i++) {
        if (server->shipper == NULL) {
            code = err_set(err, ERR_UNAVAILABLE, "cancelled");
            break;
        }
        code = client->guard != NULL ? client->guard(client->guard_arg, err) : OK;
        if (code != OK) {
            break;
        }
        code = try_once(client, operation, in, loss_per_mille, ret, err);
    }
    if (code != OK) {
        cloud_watch_give_up(server->node.region);
    }
    json_decref(in);
    return code;
}

enum errc service_do(struct service_client *client, const char *operation, json_t *in,
                     struct err *err) {
    json_t *answer = NULL;
    enum errc code = service_call(client, operation, in, &answer, err);

    json_decref(answer);
    return code;
}

/* ---- a peer of a node ---- */

enum errc __wrap_cloud_look(const struct cloud_context *context, struct cloud_look *look,
                            const atomic_bool *is_stopping, struct err *err);
enum errc __real_cloud_look(const struct cloud_context *context, struct cloud_look *look,
                            const atomic_bool *is_stopping, struct err *err);
void __wrap_peer_client_give_back(struct peer_client *client, struct peer_call *call);

enum errc __wrap_cloud_look(const struct cloud_context *context, struct cloud_look *look,
                            const atomic_bool *is_stopping, struct err *err) {
    struct region *region = context->node->region;
    const uint64_t began_us = region->world->now_us;
    const uint64_t whole_at_ms = look->whole_at_ms;
    enum errc code = __real_cloud_look(context, look, is_stopping, err);

    if (code == OK) {
        bool is_pending[WORLD_NAMES];
        for (unsigned i = 0; i < WORLD_NAMES; i++) {
            const struct followup *followup =
                followups_find(&look->followups, WORLD_ACCOUNT, secret_names[i]);
            is_pending[i] = followup != NULL && followup->kind != FOLLOWUP_CONFIRM;
        }
        region->world->counts.cloud_looks++;
        cloud_watch_looked(region, began_us, look->whole_at_ms != whole_at_ms, is_pending);
    }
    return code;
}

/* An answer as of any other region; at the process's end there is none. */
void __wrap_peer_client_give_back(struct peer_client *client, struct peer_call *call) {
    const struct sim_node *life = client->server->node.life;
    struct region *region = client->server->node.region;
    const unsigned status = call->code == OK ? (unsigned)call->status : 0;
    uint8_t *bytes;
    size_t at = 0;

    if (client->server->shipper == NULL) {
        return;
    }
    while (client->calls[at].call != call) {
        at++;
    }
    bytes = malloc(call->response.len + 2);
    CHECK(bytes != NULL);
    bytes[0] = (uint8_t)status;
    bytes[1] = (uint8_t)(status >> 8);
    if (call->response.len > 0) {
        memcpy(bytes + 2, call->response.data, call->response.len);
    }
    queue_push(&region->group.queue, (struct event){.time_us = region->world->now_us + 1,
                                                    .kind = EVENT_TICK,
                                                    .node = life->id,
                                                    .epoch = life->epoch,
                                                    .id = client->calls[at].id,
                                                    .bytes = bytes,
                                                    .len = call->response.len + 2});
    buf_reset(&call->response);
}

static uint64_t hasty_mono_ms(void *ctx) {
    const struct node *node = ctx;

    return sim_node_mono_ms(&node->region->group, node->life) * HASTE;
}

const char *cloud_side_address(void) {
    return "aws:?name=a*&interval=1&calls=1000000000";
}

void cloud_peer_open(struct sim_server *server) {
    struct region *region = server->node.region;

    if (region->world->cloud == NULL || !region->world->cloud->is_known[region->id]) {
        return;
    }
    server->cloud_clock = server->clock;
    server->cloud_clock.mono_ms = hasty_mono_ms;
    server->cloud_options = (struct cloud_regions_options){.region = region->group.name,
                                                           .engine = server->node.life->engine,
                                                           .keyring = region->keyring,
                                                           .node = &server->node_pointer,
                                                           .client = &server->client,
                                                           .regions = region->peers,
                                                           .world = &server->cloud_clock,
                                                           .shipper = server->shipper};
    fibers_choose(&server->threads.cloud);
    server->cloud =
        cloud_region_new(&server->cloud_options, region_names[CLOUD_REGION], cloud_side_address());
    CHECK(server->cloud != NULL);
}

void cloud_peer_close(struct sim_server *server) {
    if (server->cloud != NULL) {
        cloud_region_free(server->cloud);
        server->cloud = NULL;
    }
}

void cloud_peer_call(struct sim_server *server, struct peer_call *call) {
    cloud_region_take(server->cloud, call);
}

/* ---- the service's own troubles ---- */

struct cloud_side *cloud_side_new(struct sim_world *world) {
    struct cloud_side *side = calloc(1, sizeof(*side));
    struct dice *dice = &side->dice;

    CHECK(side != NULL);
    dice_init(dice, ~world->seed);
    side->cloud.region = region_names[CLOUD_REGION];
    side->cloud.account = WORLD_ACCOUNT;
    side->cloud.has_key = dice_chance(dice, 500);
    side->cloud.sorting =
        dice_chance(dice, 600) ? CLOUD_SORTS : (enum cloud_sorting)dice_roll(dice, 0, 2);
    side->others_every_ms = dice_chance(dice, 300) ? 100 : 800;
    for (unsigned i = 0; i < ARRAY_LEN(side->is_known); i++) {
        side->is_known[i] = i == 0 || dice_chance(dice, 300);
    }
    side->describe_lag_per_mille = 333 * (unsigned)dice_roll(dice, 0, 3);
    side->get_lag_per_mille = dice_chance(dice, 750) ? 900 : 0;
    side->lag = cloud_lag_new();
    side->watch = cloud_watch_new();
    cloud_init(&side->cloud);
    queue_push(&world->queue, (struct event){.time_us = 100 * MS, .kind = EVENT_CLIENT});
    return side;
}

void cloud_side_free(struct cloud_side *side) {
    if (side != NULL) {
        while (side->n > 0) {
            call_free(side, side->calls[0]);
        }
        free(side->calls);
        cloud_watch_free(side->watch);
        cloud_lag_free(side->lag);
        cloud_fini(&side->cloud);
        free(side);
    }
}

void cloud_side_pass(struct sim_world *world, int64_t ms) {
    if (world->cloud != NULL) {
        world->cloud->ahead_ms += ms;
        cloud_side_date(world);
        cloud_purge(&world->cloud->cloud);
        cloud_list_again(&world->cloud->cloud);
        cloud_side_changed(world, OTHERS_MOVED);
    }
}

void cloud_side_fault(struct sim_world *world) {
    struct cloud_side *side = world->cloud;

    if (dice_chance(&side->dice, 300)) {
        trace_note(&world->trace, world->now_us, 0, "** an hour");
        for (unsigned i = 0; i < world->n_regions; i++) {
            for (unsigned id = 1; id <= world->regions[i].group.size; id++) {
                world->regions[i].group.nodes[id].wall_offset_ms += hour_ms;
            }
        }
        cloud_side_pass(world, hour_ms);
        return;
    }
    trace_note(&world->trace, world->now_us, 0, "** the service is away");
    side->away_until_us = world->now_us + dice_roll(&side->dice, 20 * MS, AWAY_MOST_MS * MS);
}

void cloud_side_heal(struct sim_world *world) {
    if (world->cloud != NULL) {
        world->cloud->away_until_us = 0;
        cloud_list_again(&world->cloud->cloud);
    }
}
