#include "world.h"

#include "base/check.h"
#include "past.h"
#include "storage/vault.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* An ambush outlasts a restart and the wait for the other members. */
enum { AMBUSH_MS = 2 * LIMIT_GROUP_ANSWER_MS };
enum { LULL_MAX = 3 };
enum { FAULT_MIN_MS = 15, FAULT_MOST_MS = 320, CLOUD_EVERY = 3, CLOUD_FAULT_PER_MILLE = 120 };
static const int64_t week_ms = 7LL * 24 * 60 * 60 * 1000;

const char *const region_names[WORLD_REGIONS + 2] = {"us-east-1", "eu-west-1",    "ap-south-1",
                                                     "sa-east-1", "ca-central-1", "af-south-1",
                                                     "eu-north-1"};

unsigned region_of_name(const char *name) {
    for (unsigned i = 0; i < WORLD_REGIONS; i++) {
        if (strcmp(name, region_names[i]) == 0) {
            return i;
        }
    }
    return strcmp(name, region_names[CLOUD_REGION]) == 0 ? CLOUD_REGION : WORLD_REGIONS;
}

struct region *region_of(struct sim_group *group) {
    return CONTAINER_OF(group, struct region, group);
}

/* ---- the beginning and the end ---- */

static struct peer_regions *know_others(const struct sim_world *world, unsigned id) {
    struct peer others[WORLD_REGIONS];
    struct peer_regions *peers = NULL;
    size_t n = world->n_regions - 1;
    struct err err;

    for (unsigned i = 1; i < world->n_regions; i++) {
        others[i - 1] = (struct peer){region_names[(id + i) % world->n_regions], "somewhere:1", 0};
    }
    if (world->cloud != NULL && world->cloud->is_known[id]) {
        others[n++] = (struct peer){region_names[CLOUD_REGION], cloud_side_address(), 0};
    }
    must(peer_regions_new(others, n, &peers, &err), "the other regions");
    return peers;
}

static void region_begin(struct sim_world *world, unsigned id) {
    static const unsigned voters[] = {3, 3, 1, 3};
    struct region *region = &world->regions[id];
    struct sim_group *group = &region->group;
    uint8_t root[KEYRING_KEY];

    region->world = world;
    region->id = id;
    region->is_new = dice_chance(&world->dice, 750) || world->past != NULL || world->groups != NULL;
    ledger_init(&region->ledger);
    dice_init(&group->dice, dice_next(&world->dice));
    group->name = region_names[id];
    group->trace = &world->trace;
    group->first_column = (id + 1) * WORLD_COLUMNS;
    group->keeps_time = world->keeps_time;
    group->voters = voters[dice_roll(&world->dice, 0, ARRAY_LEN(voters) - 1)];
    if (world->groups != NULL && dice_chance(&world->dice, 400)) {
        group->voters = 1; /* every restart of such a region begins a new life */
    }
    group->size = group->voters;
    group->entry_commands = 1; /* every state in between is one that somebody can see */
    group->compare_every = 1;
    /* A region that restarts counts for no majority until it has heard from all others. */
    group->fault_every_ms = (world->majority != NULL ? 4000 : 1600) * world->lull;
    group->max_inflight = 32;
    group->loss_per_mille = (unsigned)dice_roll(&world->dice, 0, 10);
    for (size_t i = 0; i < sizeof(root); i++) {
        root[i] = (uint8_t)dice_next(&world->dice);
    }
    region->servers[1].node = (struct node){region, &group->nodes[1]};
    region->servers[1].clock = sim_server_clock(&region->servers[1]);
    region->keyring = keyring_new(root, group->name, &region->servers[1].clock);
    CHECK(region->keyring != NULL);
    region->peers = know_others(world, id);
    group_init(group);
    for (unsigned i = 0; i < REGION_CLIENTS; i++) {
        client_start(region, &region->clients[i]);
    }
    fault_schedule(group);
}

static void fault_after(struct sim_world *world, uint64_t us) {
    queue_push(&world->queue, (struct event){.time_us = world->now_us + us, .kind = EVENT_FAULT});
}

static void fault_later(struct sim_world *world) {
    fault_after(world, dice_roll(&world->dice, FAULT_MIN_MS * MS,
                                 (uint64_t)world->lull * FAULT_MOST_MS * MS));
}

void world_init(struct sim_world *world, uint64_t seed, enum world_kind kind) {
    static const unsigned regions[] = {3, 2, 3, 2, 3, 4};
    static const unsigned paces_ms[] = {30, 50, 100, 200};
    const bool has_groups = kind == WORLD_GROUPS || kind == WORLD_MAJORITY;
    bool has_past = kind == WORLD_PAST;

    memset(world, 0, sizeof(*world));
    world->seed = seed;
    world->now_us = MS;
    world->other_alias = WORLD_OTHER_ALIAS;
    world->maps_keys = kind != WORLD_GROUPS || seed % 4 != 0;
    world->majority = kind == WORLD_MAJORITY ? majority_new(seed) : NULL;
    if (has_groups) {
        world->groups = group_watch_new(seed, kind == WORLD_MAJORITY);
        has_past = group_watch_run(world->groups) == RUN_RESTORES;
    }
    world->past = has_past ? past_new() : NULL;
    dice_init(&world->dice, seed);
    trace_init(&world->trace);
    world->n_regions = regions[dice_roll(&world->dice, 0, ARRAY_LEN(regions) - 1)];
    world->pace_ms = paces_ms[dice_roll(&world->dice, 0, ARRAY_LEN(paces_ms) - 1)];
    world->n_regions = kind == WORLD_MAJORITY ? majority_regions(seed) : world->n_regions;
    world->lull = 1;
    if (has_groups) {
        /* A switchover needs a few undisturbed exchanges, and busy clients to meet its fence. */
        world->lull = (unsigned)dice_roll(&world->dice, 1, LULL_MAX);
        world->pace_ms = paces_ms[dice_roll(&world->dice, 1, 2)];
    }
    /* Revisions of another life are told from those of a lost one by the time. */
    world->keeps_time = dice_chance(&world->dice, 500) || has_past;
    world->wan.loss_per_mille = (unsigned)dice_roll(&world->dice, 0, 120);
    world->wan.double_per_mille = (unsigned)dice_roll(&world->dice, 0, 200);
    world->cloud =
        seed % CLOUD_EVERY == CLOUD_EVERY - 1 && !has_groups ? cloud_side_new(world) : NULL;
    for (unsigned i = 0; i < world->n_regions; i++) {
        region_begin(world, i);
        if (kind == WORLD_MAJORITY && has_past) {
            past_copy_blank(&world->regions[i]);
        }
    }
    fault_later(world);
}

/* All houses first: one that closes may still write to another region. */
void world_fini(struct sim_world *world) {
    for (unsigned i = 0; i < world->n_regions; i++) {
        struct sim_group *group = &world->regions[i].group;
        for (unsigned id = 1; id <= group->size; id++) {
            if (group->nodes[id].is_up) {
                sim_node_close(group, &group->nodes[id]);
            }
        }
    }
    for (unsigned i = 0; i < world->n_regions; i++) {
        struct region *region = &world->regions[i];
        group_fini(&region->group);
        CHECK(region->proposals.n == 0);
        free(region->proposals.items);
        free(region->questions.items);
        keyring_free(region->keyring);
        peer_regions_free(region->peers);
        ledger_fini(&region->ledger);
    }
    wan_fini(&world->wan);
    past_free(world->past);
    group_watch_free(world->groups);
    majority_free(world->majority);
    cloud_side_free(world->cloud);
    queue_fini(&world->queue);
}

/* ---- faults between regions, and of whole ones ---- */

static void note(struct sim_world *world, const char *what, unsigned from, unsigned to) {
    trace_note(&world->trace, world->now_us, 0, "** %s %s %s", what, region_names[from],
               region_names[to]);
}

void world_cut(struct sim_world *world, unsigned from, unsigned to) {
    bool is_one_way = dice_chance(&world->dice, 400);

    note(world, is_one_way ? "cut one way" : "cut", from, to);
    world->counts.cuts++;
    world->counts.one_way += is_one_way;
    world->wan.wires[from][to].is_cut = true;
    world->wan.wires[to][from].is_cut |= !is_one_way;
}

void world_isolate(struct sim_world *world, unsigned region) {
    note(world, "alone", region, region);
    world->counts.cuts++;
    for (unsigned i = 0; i < world->n_regions; i++) {
        world->wan.wires[region][i].is_cut = true;
        world->wan.wires[i][region].is_cut = true;
    }
}

void world_mend(struct sim_world *world) {
    note(world, "mended", 0, 0);
    for (unsigned i = 0; i < world->n_regions; i++) {
        for (unsigned k = 0; k < world->n_regions; k++) {
            world->wan.wires[i][k].is_cut = false;
        }
    }
}

/* It goes by everywhere; who is cut off is so for all of it. */
static void pass_week(struct sim_world *world) {
    note(world, "a week", 0, 0);
    world->counts.weeks++;
    for (unsigned i = 0; i < world->n_regions; i++) {
        for (unsigned id = 1; id <= world->regions[i].group.size; id++) {
            world->regions[i].group.nodes[id].wall_offset_ms += week_ms;
        }
    }
    cloud_side_pass(world, week_ms);
}

static void black_out(struct sim_world *world, struct region *region) {
    note(world, "no power in", region->id, region->id);
    world->counts.blackouts++;
    fault_crash_all(&region->group);
}

static void slow_down(struct sim_world *world, unsigned from, unsigned to) {
    struct wire *wire = &world->wan.wires[from][to];

    note(world, "slow", from, to);
    wire->slow_us = dice_roll(&world->dice, 20 * MS, 900 * MS);
    wire->slow_until_us = world->now_us + dice_roll(&world->dice, 50 * MS, 900 * MS);
}

void world_ambush(struct region *target, struct region *former) {
    struct sim_world *world = target->world;

    world->counts.ambushes++;
    world_mend(world);
    world_isolate(world, target->id);
    world->ambush_end_us = world->now_us + (uint64_t)AMBUSH_MS * MS;
    world->ambushed = former;
}

static void world_fault(struct sim_world *world) {
    unsigned from = (unsigned)dice_roll(&world->dice, 0, world->n_regions - 1);
    unsigned to =
        (from + (unsigned)dice_roll(&world->dice, 1, world->n_regions - 1)) % world->n_regions;

    if (world->now_us < world->ambush_end_us) {
        return; /* the former primary must reach the other members */
    }
    if (world->cloud != NULL && dice_chance(&world->cloud->dice, CLOUD_FAULT_PER_MILLE)) {
        cloud_side_fault(world);
        return;
    }
    if (world->groups != NULL && dice_chance(&world->dice, 600)) {
        world_mend(world); /* otherwise some link is nearly always cut */
    }
    switch (dice_roll(&world->dice, 0, 11)) {
    case 0:
    case 1:
    case 2:
        world_cut(world, from, to);
        break;
    case 3:
        world_isolate(world, from);
        break;
    case 4:
    case 5:
    case 6:
        world_mend(world);
        break;
    case 7:
        if (dice_chance(&world->dice, 400)) {
            world_isolate(world, from);
            pass_week(world);
        }
        break;
    case 8:
        black_out(world, &world->regions[from]);
        break;
    default:
        slow_down(world, from, to);
        break;
    }
}

static void next_fault(struct sim_world *world) {
    const uint64_t plotted_us = world->majority != NULL ? majority_fault(world) : 0;

    if (plotted_us != 0) {
        fault_after(world, plotted_us);
        return;
    }
    if (world->majority != NULL || !past_fault(world)) {
        world_fault(world);
    }
    fault_later(world);
}

void world_heal(struct sim_world *world) {
    note(world, "healed", 0, 0);
    world->is_calm = true;
    wan_heal(world);
    cloud_side_heal(world);
    for (unsigned i = 0; i < world->n_regions; i++) {
        fault_heal(&world->regions[i].group);
    }
}

/* ---- time ---- */

void world_tell(const struct sim_world *world, uint64_t from) {
    for (uint64_t i = from; i < world->trace.count; i++) {
        const struct trace_row *row = &world->trace.rows[i % TRACE_ROWS];
        unsigned region = row->column / WORLD_COLUMNS;
        (void)fprintf(stderr, "%6" PRIu64 ".%03" PRIu64 " %-10s %u  %s\n", row->time_us / MS,
                      row->time_us % MS, region == 0 ? "" : region_names[region - 1],
                      row->column % WORLD_COLUMNS, row->text);
    }
}

/* Each region has a queue of its own: the earliest event of all is the next. */
static bool step(struct sim_world *world, uint64_t end_us) {
    uint64_t first_us = queue_next_us(&world->queue);
    struct region *region = NULL;
    struct event event;

    for (unsigned i = 0; i < world->n_regions; i++) {
        uint64_t next_us = queue_next_us(&world->regions[i].group.queue);
        if (next_us < first_us) {
            first_us = next_us;
            region = &world->regions[i];
        }
    }
    if (first_us > end_us) {
        return false;
    }
    if (world->ambushed != NULL) {
        black_out(world, world->ambushed);
        world->ambushed = NULL;
        return true;
    }
    world->now_us = first_us;
    for (unsigned i = 0; i < world->n_regions; i++) {
        world->regions[i].group.now_us = first_us;
    }
    if (region != NULL) {
        return group_step(&region->group, end_us);
    }
    CHECK(queue_pop(&world->queue, &event));
    if (event.kind == EVENT_REQUEST) {
        cloud_side_arrive(world, event.id);
    } else if (world->is_calm) {
        return true;
    } else if (event.kind == EVENT_CLIENT) {
        cloud_side_others(world);
    } else {
        next_fault(world);
    }
    return true;
}

void world_run(struct sim_world *world, uint64_t end_us) {
    for (uint64_t told = world->trace.count; step(world, end_us); told = world->trace.count) {
        if (world->is_told) {
            world_tell(world, told);
        }
    }
    world->now_us = end_us;
    for (unsigned i = 0; i < world->n_regions; i++) {
        world->regions[i].group.now_us = end_us;
    }
}

/* ---- the host of every group ---- */

/* Most regions are as new ones are made; some have not been raised since long. */
static void encode_region(struct sim_group *group, struct buf *out) {
    Redoubt__RegionInit init = REDOUBT__REGION_INIT__INIT;

    init.name = (char *)(uintptr_t)group->name;
    init.has_level = true;
    init.level = region_of(group)->is_new ? command_levels.newest : command_levels.oldest;
    command_encode(out, COMMAND_REGION_INIT, &init.base);
}

void host_encode(struct sim_group *group, struct sim_node *node, uint64_t attempt,
                 struct buf *out) {
    const struct proposal *proposal;

    if (attempt == 0) {
        encode_region(group, out);
        return;
    }
    proposal = proposal_of(region_of(group), attempt);
    CHECK(proposal != NULL);
    buf_append(out, proposal->command.data, proposal->command.len);
}

void host_done(struct sim_group *group, struct sim_node *node, const struct pending *pending,
               const Redoubt__Result *result) {
    proposal_end(region_of(group), pending->attempt, OK, result, pending->index);
}

void host_answer(struct sim_group *group, uint64_t attempt, enum errc code) {
    proposal_end(region_of(group), attempt, code, NULL, 0);
}

void host_readable(struct sim_group *group, struct sim_node *node, uint64_t attempt) {
    if (!sim_server_readable(region_of(group), attempt, OK)) {
        wan_readable(region_of(group), node, attempt);
    }
}

void host_leads(struct sim_group *group, struct sim_node *node, uint64_t term) {
    shipper_dirty(region_of(group)->servers[node->id].shipper, NULL);
    scheduler_review(region_of(group)->servers[node->id].scheduler);
}

void host_apply(struct sim_group *group, struct sim_node *node, uint64_t index,
                const struct core_entry *entry) {
    ledger_apply(region_of(group), node, index, entry);
}

void host_result(struct sim_group *group, struct sim_node *node, uint64_t index, unsigned place,
                 const Redoubt__Result *result) {
    ledger_result(region_of(group), index, place, result);
}

void host_applied(struct sim_group *group, struct sim_node *node, uint64_t index) {
    ledger_applied(region_of(group), node, index);
    if (region_of(group)->world->majority != NULL) {
        majority_applied(region_of(group), node);
    }
}

/* As cluster/raft/node does: only a leader ships. */
void host_dirty(struct sim_group *group, struct sim_node *node, const char *region) {
    if (core_role(node->core) == CORE_LEADER) {
        shipper_dirty(region_of(group)->servers[node->id].shipper, region);
    }
}

void host_opened(struct sim_group *group, struct sim_node *node) {
    sim_server_open(region_of(group), node);
}

void host_closing(struct sim_group *group, struct sim_node *node) {
    sim_server_close(region_of(group), node);
    wan_close(region_of(group), node->id);
    if (region_of(group)->world->majority != NULL) {
        majority_closed(region_of(group), node);
    }
}

void host_tick(struct sim_group *group, struct sim_node *node, const struct event *event) {
    sim_server_tick(region_of(group), node, event);
}

void host_request(struct sim_group *group, struct sim_node *node, const struct event *event) {
    wan_arrive(region_of(group), node, event);
}

void host_event(struct sim_group *group, const struct event *event) {
    struct region *region = region_of(group);

    if (event->kind == EVENT_CLIENT) {
        client_turn(&region->clients[event->id]);
    } else if (!sim_server_readable(region, event->id, ERR_UNAVAILABLE)) {
        wan_deadline(region, event->id);
    }
}
