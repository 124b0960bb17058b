/* The clients and administrators of the failover group. */
#include "groups.h"

#include "wish.h"
#include "world.h"

#include <stdlib.h>

enum {
    CREATE_PER_MILLE = 150,   /* until then the first region has ordinary secrets with replicas */
    ORDER_PER_MILLE = 60,     /* a turn of the primary's client is an order */
    FAILOVER_PER_MILLE = 25,  /* a turn of any member's client is a failover */
    FOLLOWER_PER_MILLE = 100, /* a client tries to write in another member than the primary */
    LOOK_MS = 100,
    /* A member that hears nothing asks after LIMIT_GROUP_SILENCE_MS, and a failed name is tried
     * again with a heartbeat. */
    SETTLE_MS = 2 * (LIMIT_GROUP_SILENCE_MS + LIMIT_GROUP_HEARTBEAT_MS),
};

static struct proposal *order_of(struct region *region, struct sim_node *node,
                                 Redoubt__GroupOrderKind kind, Redoubt__GroupOrder *order) {
    FIELD_SET(order, kind, kind);
    FIELD_SET(order, id, GROUP_ID);
    FIELD_SET(order, now_ms, sim_node_wall_ms(&region->group, node));
    group_note(&region->group, 0, "n%u orders %d %s", node->id, kind,
               order->region != NULL ? order->region : "");
    return proposal_new(COMMAND_GROUP_ORDER, &order->base);
}

/* Creates the group of all regions, or adds or removes the last region. */
static struct proposal *configure(struct region *region, struct sim_node *node,
                                  const Redoubt__Group *group) {
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;
    Redoubt__GroupConfig config = REDOUBT__GROUP_CONFIG__INIT;
    Redoubt__GroupMember members[WORLD_REGIONS];
    Redoubt__GroupMember *list[WORLD_REGIONS];
    const unsigned n = region->world->n_regions;
    char name[] = "all", account[] = WORLD_ACCOUNT, prefix[] = "";

    config.name = name;
    config.account = account;
    config.prefix = prefix;
    config.members = list;
    config.n_members = group != NULL && group->config->n_members == n ? n - 1 : n;
    FIELD_SET(&config, version, group != NULL ? group->config->version : 0);
    for (size_t i = 0; i < config.n_members; i++) {
        redoubt__group_member__init(&members[i]);
        members[i].region = (char *)(uintptr_t)region_names[i];
        list[i] = &members[i];
    }
    order.config = &config;
    return order_of(region, node,
                    group != NULL ? REDOUBT__GROUP_ORDER_KIND__GROUP_UPDATE
                                  : REDOUBT__GROUP_ORDER_KIND__GROUP_CREATE,
                    &order);
}

static struct proposal *switch_over(struct region *region, struct sim_node *node) {
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;
    const uint64_t to = dice_roll(&region->group.dice, 0, region->world->n_regions - 1);

    order.region = (char *)(uintptr_t)region_names[to];
    return order_of(region, node, REDOUBT__GROUP_ORDER_KIND__GROUP_SWITCHOVER, &order);
}

/* The administrator skips the members whose link is cut, as the command does after its probes. */
static struct proposal *fail_over(struct region *region, struct sim_node *node) {
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;
    char *skipped[WORLD_REGIONS];

    order.skipped = skipped;
    for (unsigned i = 0; i < region->world->n_regions; i++) {
        if (region->world->wan.wires[region->id][i].is_cut ||
            dice_chance(&region->group.dice, 200)) {
            skipped[order.n_skipped++] = (char *)(uintptr_t)region_names[i];
        }
    }
    return order_of(region, node, REDOUBT__GROUP_ORDER_KIND__GROUP_FAILOVER, &order);
}

static struct proposal *any_write(struct region *region, struct sim_node *node, bool may_create) {
    static const enum wish_kind kinds[] = {
        WISH_CREATE, WISH_CREATE, WISH_CREATE,    WISH_CREATE,  WISH_PUT,     WISH_PUT,
        WISH_PUT,    WISH_PUT,    WISH_PUT,       WISH_UPDATE,  WISH_KEY,     WISH_STAGE,
        WISH_TAG,    WISH_UNTAG,  WISH_POLICY,    WISH_ROTATE,  WISH_DELETE,  WISH_DELETE,
        WISH_PURGE,  WISH_PRUNE,  WISH_REPLICATE, WISH_RESTORE, WISH_NEW_KEY, WISH_REMOVE,
        WISH_REMOVE, WISH_TOUCH};
    struct dice *dice = &region->group.dice;
    const enum wish_kind kind = kinds[dice_roll(dice, 0, ARRAY_LEN(kinds) - 1)];
    const unsigned name = (unsigned)dice_roll(dice, 0, WORLD_NAMES - 1);

    return kind != WISH_CREATE || may_create ? wish_prepare(region, node, kind, name) : NULL;
}

struct proposal *group_client_next(struct region *region, struct sim_node *node) {
    const Redoubt__Group *group = group_watch_group(region);
    const bool may_lose = group_watch_run(region->world->groups) != RUN_SWITCHOVERS;
    struct dice *dice = &region->group.dice;

    if (group == NULL || group->is_leaving) {
        if (region->id != 0) {
            return NULL;
        }
        return dice_chance(dice, CREATE_PER_MILLE) ? configure(region, node, NULL)
                                                   : any_write(region, node, true);
    }
    if (may_lose && dice_chance(dice, FAILOVER_PER_MILLE)) {
        return fail_over(region, node);
    }
    if (!group_is_led_by(group, region->group.name)) {
        return dice_chance(dice, FOLLOWER_PER_MILLE) ? any_write(region, node, false) : NULL;
    }
    if (dice_chance(dice, ORDER_PER_MILLE)) {
        return may_lose && dice_chance(dice, 200) ? configure(region, node, group)
                                                  : switch_over(region, node);
    }
    return any_write(region, node, true);
}

static void forget(struct proposal *proposal) {
    proposal_free(proposal);
}

static void submit(struct region *region, struct sim_node *node, struct proposal *proposal) {
    if (proposal != NULL) {
        proposal->done_cb = forget;
        must(sim_server_propose(region, node, proposal), "a proposal after the healing");
    }
}

/* A member that lacks the other key gets it, so that no name stays pending. */
static void complete_setup(struct region *region) {
    struct sim_node *node = group_leader(&region->group);
    struct view *view = node != NULL ? view_new(node->engine) : NULL;
    char *key_id = NULL;

    if (view == NULL || sim_node_is_full(&region->group, node)) {
        view_free(view);
        return;
    }
    must(view_alias(view, WORLD_ACCOUNT, OTHER_ALIAS, &key_id), "an alias");
    view_free(view);
    if (region->id == 0 && group_watch_group(region) == NULL) {
        submit(region, node, configure(region, node, NULL));
    } else if (key_id == NULL) {
        submit(region, node, wish_prepare(region, node, WISH_NEW_KEY, 0));
    }
    free(key_id);
}

/* A removed region that was told to take over leaves the others with a promise to nobody. Only an
 * administrator's failover ends that. */
static void release_promise(struct region *region) {
    const Redoubt__Group *group = group_watch_group(region);
    struct sim_node *node = group_leader(&region->group);

    if (group != NULL && node != NULL && !sim_node_is_full(&region->group, node) &&
        group_epoch_compare(group->epoch, group->promised) != 0 &&
        region_of_name(group->promised->region) == region->world->n_regions - 1 &&
        group_watch_group(&region->world->regions[region->world->n_regions - 1]) == NULL) {
        submit(region, node, fail_over(region, node));
    }
}

void group_clients_settle(struct sim_world *world) {
    unsigned quiet_looks = 0;

    for (unsigned ms = 0; quiet_looks < 3; ms += LOOK_MS) {
        world_run(world, world->now_us + (uint64_t)LOOK_MS * MS);
        const char *unrest = group_watch_unrest(world);
        if (unrest != NULL && ms > SETTLE_MS) {
            sim_fail("healed, but after %d ms %s", SETTLE_MS, unrest);
        }
        quiet_looks = unrest == NULL ? quiet_looks + 1 : 0;
        for (unsigned i = 0; i < world->n_regions; i++) {
            complete_setup(&world->regions[i]);
        }
        release_promise(&world->regions[0]);
    }
}
