/* The clients of a group that needs a majority. A request waits at the node that has proposed it,
 * and is answered when group_ticket_check says so, as in the API. */
#include "majority.h"

#include "storage/groups/group_quorum.h"
#include "world.h"

#include <stdlib.h>

enum {
    READ_PER_MILLE = 250,
    ORDER_PER_MILLE = 25,    /* a turn of the primary's client is a switchover or an update */
    MEMBERS_PER_MILLE = 300, /* such an order changes the members */
    FAILOVER_PER_MILLE = 3,  /* a turn of any member's client is a failover */
    KEY_PER_MILLE = 150,     /* a member that cannot store a secret gets the missing key */
    UPDATE_PER_MILLE = 200,  /* a group that lacks some options gets them */
    WAIT_MS = 5000,
};

struct request {
    struct request *next;
    struct region *region;
    unsigned node;
    struct claim claim;
    struct ticket question;    /* a read first waits until its node has the region's latest state */
    struct proposal *proposal; /* owned; NULL until the command has been applied */
    bool has_failed;
};

unsigned majority_regions(uint64_t seed) {
    static const unsigned regions[] = {3, 3, 3, 2, 3, 3, 4, 3, 3, 5, 3};

    return regions[seed % ARRAY_LEN(regions)];
}

struct majority *majority_new(uint64_t seed) {
    struct majority *majority = calloc(1, sizeof(*majority));

    CHECK(majority != NULL);
    majority->is_automatic = seed % 2 == 0 && majority_regions(seed) > 2;
    majority->has_preference = seed % 4 == 0;
    majority->begins_asynchronous = seed % 13 == 0;
    majority->avoided_name = WORLD_NAMES;
    majority->ancestry = ancestry_new();
    majority->plot = plot_new();
    return majority;
}

void majority_free(struct majority *majority) {
    if (majority != NULL) {
        CHECK(majority->requests == NULL);
        ancestry_free(majority->ancestry);
        free(majority->plot);
        free(majority);
    }
}

void majority_configure(const struct sim_world *world, Redoubt__GroupConfig *config,
                        bool is_creation) {
    const struct majority *majority = world->majority;

    if (is_creation && majority->begins_asynchronous) {
        return;
    }
    FIELD_SET(config, acks_majority, true);
    if (majority->is_automatic) {
        FIELD_SET(config, is_automatic, true);
    }
    if (majority->is_automatic && majority->has_preference) {
        config->preferred = &config->members[config->n_members - 1]->region;
        config->n_preferred = 1;
    }
}

/* --- requests --- */

static struct request *request_new(struct region *region, const struct sim_node *node,
                                   unsigned name, bool is_read) {
    struct majority *majority = region->world->majority;
    struct request *request = malloc(sizeof(*request));

    CHECK(request != NULL);
    *request = (struct request){.next = majority->requests,
                                .region = region,
                                .node = node->id,
                                .claim = ancestry_begin(region->world, name, is_read)};
    majority->requests = request;
    return request;
}

/* The result arrives before the checks have seen the new state, so majority_applied evaluates it.
 */
static void request_applied(struct proposal *proposal) {
    struct request *request = proposal->arg;
    struct world_counts *counts = &request->region->world->counts;

    counts->commands++;
    counts->unsure += proposal->code != OK;
    counts->refused += proposal->code == OK && proposal->result->code != OK;
    request->proposal = proposal;
    request->has_failed = proposal->code != OK || proposal->result->code != OK;
    if (!request->claim.is_read) {
        request->claim.index = proposal->index;
    }
}

static void request_propose(struct request *request, struct proposal *proposal) {
    struct region *region = request->region;

    CHECK(proposal != NULL);
    proposal->done_cb = request_applied;
    proposal->arg = request;
    must(sim_server_propose(region, &region->group.nodes[request->node], proposal), "a request");
}

void majority_write(struct region *region, struct sim_node *node, enum wish_kind kind,
                    unsigned name) {
    struct proposal *proposal = wish_prepare(region, node, kind, name);

    if (proposal != NULL) {
        group_note(&region->group, 0, "n%u %s %s", node->id, wish_words[kind], secret_names[name]);
        request_propose(request_new(region, node, name, false), proposal);
    }
}

/* Reads the node's state, and asks the members to confirm it. */
static void read_and_confirm(struct ticket *question) {
    struct request *request = question->arg;
    struct region *region = request->region;
    struct sim_node *node = &region->group.nodes[request->node];
    Redoubt__GroupBarrier barrier = REDOUBT__GROUP_BARRIER__INIT;
    char *name = (char *)(uintptr_t)secret_names[request->claim.name];
    struct group_lookup lookup;

    request->has_failed = true;
    if (question->code != OK) {
        return;
    }
    struct view *view = view_new(node->engine);

    CHECK(view != NULL);
    must(view_group_of(view, WORLD_ACCOUNT, name, &lookup), "a secret's group");
    view_free(view);
    if (lookup.role == GROUP_PRIMARY) {
        request->has_failed = false;
        request->claim.index = fsm_applied(node->fsm);
        FIELD_SET(&barrier, id, lookup.group->id);
        FIELD_SET(&barrier, now_ms, sim_node_wall_ms(&region->group, node));
        barrier.epoch = lookup.group->epoch;
        barrier.names = &name;
        barrier.n_names = 1;
        request_propose(request, proposal_new(COMMAND_GROUP_BARRIER, &barrier.base));
    }
    group_lookup_fini(&lookup);
}

static void begin_read(struct region *region, struct sim_node *node, unsigned name) {
    struct request *request = request_new(region, node, name, true);

    group_note(&region->group, 0, "n%u reads %s", node->id, secret_names[name]);
    request->question =
        (struct ticket){.kind = TICKET_READ, .done_cb = read_and_confirm, .arg = request};
    must(node_ask(&region->servers[node->id].node, &request->question), "a read");
}

static void acknowledge(struct request *request) {
    struct sim_world *world = request->region->world;
    uint64_t *last_us = &world->majority->acknowledged_us[request->claim.name];

    ancestry_acknowledge(request->region, &request->claim);
    if (request->claim.is_read) {
        world->counts.reads++;
    } else {
        world->counts.acknowledged++;
        *last_us = request->claim.began_us > *last_us ? request->claim.began_us : *last_us;
    }
}

/* The records of a node's group. They are read when the first ticket needs them. */
struct records {
    bool is_read;
    Redoubt__Groups *groups; /* owned */
    Redoubt__GroupLog *log;  /* owned */
};

static void records_fini(struct records *records) {
    groups_release(&records->groups);
    group_log_release(&records->log);
}

static enum group_ack check_ticket(struct records *records, const struct sim_node *node,
                                   const Redoubt__GroupTicket *ticket) {
    if (!records->is_read) {
        struct view *view = view_new(node->engine);
        CHECK(view != NULL);
        must(view_groups(view, &records->groups), "the groups");
        must(view_group_log(view, ticket->id, &records->log), "the group's log");
        view_free(view);
        records->is_read = true;
    }
    return group_ticket_check(groups_find_id(records->groups, ticket->id), records->log, ticket,
                              NULL);
}

/* Returns true if the request has ended. */
static bool evaluate(struct request *request, const struct sim_node *node,
                     struct records *records) {
    struct sim_world *world = request->region->world;

    if (request->has_failed || request->proposal == NULL) {
        return request->has_failed;
    }
    const Redoubt__Result *result = request->proposal->result;

    /* The API answers a command without a ticket at once. */
    if (result->group_ticket == NULL) {
        if ((result->has_group_id || request->claim.is_read) &&
            ancestry_needs_majority(request->region, request->proposal->index)) {
            acknowledge(request);
        }
        return true;
    }
    const enum group_ack ack = check_ticket(records, node, result->group_ticket);

    if (ack == GROUP_ACK_STORED) {
        acknowledge(request);
    }
    world->counts.undecided += ack == GROUP_ACK_UNKNOWN;
    world->counts.unstorable += ack == GROUP_ACK_UNSTORABLE;
    return ack != GROUP_ACK_WAITING ||
           world->now_us - request->claim.began_us > (uint64_t)WAIT_MS * MS;
}

static void end_requests(struct region *region, const struct sim_node *node, bool is_closed) {
    AUTO(records_fini) struct records records = {.is_read = false};
    struct request **link = &region->world->majority->requests;

    while (*link != NULL) {
        struct request *request = *link;
        if (request->region == region && request->node == node->id &&
            (is_closed || evaluate(request, node, &records))) {
            *link = request->next;
            proposal_free(request->proposal);
            free(request);
        } else {
            link = &request->next;
        }
    }
}

void majority_applied(struct region *region, struct sim_node *node) {
    end_requests(region, node, false);
}

void majority_closed(struct region *region, struct sim_node *node) {
    end_requests(region, node, true);
}

/* --- turns --- */

static void primary_turn(struct region *region, struct sim_node *node,
                         const Redoubt__Group *group) {
    const struct sim_world *world = region->world;
    struct dice *dice = &region->group.dice;
    const unsigned name = (unsigned)dice_roll(dice, 0, WORLD_NAMES - 1);

    if (!group->config->acks_majority && dice_chance(dice, UPDATE_PER_MILLE)) {
        group_order_members(region, node, WORLD_REGIONS);
    } else if (!world->is_calm && group->handover == NULL && dice_chance(dice, ORDER_PER_MILLE)) {
        if (world->n_regions > 2 && dice_chance(dice, MEMBERS_PER_MILLE)) {
            group_order_any_members(region, node);
        } else {
            group_order_switchover(region, node);
        }
    } else if (name == world->majority->avoided_name) {
        return;
    } else if (dice_chance(dice, READ_PER_MILLE)) {
        begin_read(region, node, name);
    } else if (!world->is_calm) {
        majority_write(region, node, group_any_wish(dice), name);
    } else {
        /* A scene must not depend on chance for a write that succeeds. */
        majority_write(region, node, group_watch_next_wish(region, name), name);
    }
}

void majority_client_turn(struct region *region, struct sim_node *node) {
    const struct sim_world *world = region->world;
    const Redoubt__Group *group = group_watch_group(region);
    struct dice *dice = &region->group.dice;
    /* A failover of a group with --acks 1 may lose what the next configuration acknowledges. */
    const bool may_fail_over = world->majority->is_armed || !world->majority->begins_asynchronous;

    if (group == NULL || group->is_leaving) {
        if (region->id == 0 && world->counts.creations == 0) {
            group_order_members(region, node, WORLD_REGIONS);
        }
    } else if (!world->is_calm && may_fail_over && dice_chance(dice, FAILOVER_PER_MILLE)) {
        group_order_failover(region, node);
    } else if (!world->is_calm && group_watch_has_failed(region) &&
               dice_chance(dice, KEY_PER_MILLE)) {
        majority_write(region, node, WISH_NEW_KEY, 0);
    } else if (group_is_led_by(group, region->group.name)) {
        primary_turn(region, node, group);
    }
}

/* --- after the healing --- */

static bool has_copy(const struct region *region) {
    return group_watch_group(region) != NULL && group_watch_group(region)->has_copy;
}

/* Returns the record with the highest promise among the regions that have a copy, or NULL. */
static const Redoubt__Group *find_newest(const struct sim_world *world) {
    const Redoubt__Group *newest = NULL;

    for (unsigned i = 0; i < world->n_regions; i++) {
        const Redoubt__Group *group = group_watch_group(&world->regions[i]);
        if (has_copy(&world->regions[i]) && !group->is_leaving &&
            (newest == NULL || group_epoch_compare(group->promised, newest->promised) > 0)) {
            newest = group;
        }
    }
    return newest;
}

/* A region without a copy can neither take over nor send pages to a candidate. If too many of the
 * other voters are recovering, only force helps. The forced failover reaches every member that has
 * a copy, so it must not lose a write either. */
void majority_rescue(struct sim_world *world) {
    const Redoubt__Group *group = find_newest(world);
    struct region *target = NULL;
    bool has_blank = false;
    size_t able = 0;

    for (size_t i = 0; group != NULL && i < group->config->n_members; i++) {
        const Redoubt__GroupMember *member = group->config->members[i];
        struct region *region = &world->regions[region_of_name(member->region)];
        const bool is_able = !member->is_joining && group_watch_has_recovered(region);
        has_blank = has_blank || (!member->is_joining && !has_copy(region));
        able += is_able ? 1 : 0;
        if (has_copy(region) && (target == NULL || group_watch_has_failed(target) ||
                                 (is_able && !group_watch_has_failed(region)))) {
            target = region;
        }
    }
    if (target == NULL || group_usable_leader(target) == NULL) {
        return;
    }
    const struct region *promised = &world->regions[region_of_name(group->promised->region)];
    const bool has_majority = able >= group_majority(group->config);
    /* A candidate that cannot store a secret waits for a failover to a member that can. */
    const bool is_stuck =
        has_blank || (group_watch_has_failed(promised) && !group_watch_has_failed(target));

    if ((has_copy(promised) &&
         (!is_stuck || group_is_led_by(group_watch_group(promised), promised->group.name))) ||
        (has_majority && group->config->is_automatic)) {
        return;
    }
    if (has_blank && !has_majority) {
        world->counts.forced++;
        group_order_forced_failover(target, group_usable_leader(target));
    } else {
        group_order_failover(target, group_usable_leader(target));
    }
}
