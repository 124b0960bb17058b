/* The clients and administrators of the failover group. */
#include "groups.h"

#include "wish.h"
#include "world.h"

#include <stdlib.h>
#include <string.h>

enum {
    CREATE_PER_MILLE = 150,   /* until then the first region has ordinary secrets with replicas */
    ORDER_PER_MILLE = 150,    /* a turn of the primary's client is an order */
    FAILOVER_PER_MILLE = 12,  /* a turn of any member's client is a failover */
    FOLLOWER_PER_MILLE = 100, /* a client tries to write in another member than the primary */
    DELETE_PER_MILLE = 100,   /* an order deletes the group, in the runs that allow it */
    REPAIR_PER_MILLE = 50,    /* a member that cannot store a secret gets the missing key */
    LOOK_MS = 100,
    RESCUE_MS = 4000,
    DISSOLVE_LOOK_MS = 2 * LIMIT_GROUP_ANSWER_MS, /* a failover ends between two orders */
    /* A member that hears nothing asks after LIMIT_GROUP_SILENCE_MS, and a failed name is tried
     * again with a heartbeat. */
    SETTLE_MS = 2 * (LIMIT_GROUP_SILENCE_MS + LIMIT_GROUP_HEARTBEAT_MS),
};

static struct proposal *order_of(struct region *region, struct sim_node *node,
                                 Redoubt__GroupOrderKind kind, Redoubt__GroupOrder *order) {
    const Redoubt__Group *group = group_watch_group(region);

    FIELD_SET(order, kind, kind);
    FIELD_SET(order, id, group != NULL ? group->id : ++region->world->next_token);
    FIELD_SET(order, now_ms, sim_node_wall_ms(&region->group, node));
    group_note(&region->group, 0, "n%u orders %d %s", node->id, kind,
               order->region != NULL ? order->region : "");
    return proposal_new(COMMAND_GROUP_ORDER, &order->base);
}

static struct proposal *plain_order(struct region *region, struct sim_node *node,
                                    Redoubt__GroupOrderKind kind) {
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;

    return order_of(region, node, kind, &order);
}

/* An alias that a member gets after a secret has arrived counts only if the group maps it. */
struct key_mapping {
    Redoubt__GroupMapping mapping;
    Redoubt__RegionalName names[WORLD_REGIONS], *list[WORLD_REGIONS];
};

static Redoubt__GroupMapping *map_alias(const Redoubt__GroupConfig *config, const char *alias,
                                        struct key_mapping *room) {
    redoubt__group_mapping__init(&room->mapping);
    for (size_t i = 0; i < config->n_members; i++) {
        redoubt__regional_name__init(room->list[i] = &room->names[i]);
        room->names[i].region = config->members[i]->region;
        room->names[i].name = (char *)(uintptr_t)alias;
    }
    room->mapping.names = room->list;
    room->mapping.n_names = config->n_members;
    return &room->mapping;
}

/* Creates a group of all regions if `group` is NULL. Otherwise adds or removes the region `other`,
 * unless that is WORLD_REGIONS.
 */
static struct proposal *configure(struct region *region, struct sim_node *node,
                                  const Redoubt__Group *group, unsigned other) {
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
    FIELD_SET(&config, version, group != NULL ? group->config->version : 0);
    for (unsigned i = 0; i < n; i++) {
        const unsigned id = (region->id + i) % n;
        if (group == NULL ||
            (group_find_member(group->config, region_names[id]) != NULL) != (id == other)) {
            redoubt__group_member__init(&members[i]);
            members[i].region = (char *)(uintptr_t)region_names[id];
            list[config.n_members++] = &members[i];
        }
    }
    if (region->world->majority != NULL) {
        majority_configure(region->world, &config, group == NULL);
    }
    struct key_mapping rooms[2];
    Redoubt__GroupMapping *keys[] = {map_alias(&config, WORLD_OTHER_ALIAS, &rooms[0]),
                                     map_alias(&config, WORLD_RARE_ALIAS, &rooms[1])};

    config.keys = keys;
    config.n_keys = region->world->maps_keys && config.n_members > 1 ? ARRAY_LEN(keys) : 0;
    order.config = &config;
    return order_of(region, node,
                    group != NULL ? REDOUBT__GROUP_ORDER_KIND__GROUP_UPDATE
                                  : REDOUBT__GROUP_ORDER_KIND__GROUP_CREATE,
                    &order);
}

/* Returns the first region that is not a member, or WORLD_REGIONS. */
static unsigned find_absent(const struct sim_world *world, const Redoubt__Group *group) {
    for (unsigned i = 0; i < world->n_regions; i++) {
        if (group_find_member(group->config, region_names[i]) == NULL) {
            return i;
        }
    }
    return WORLD_REGIONS;
}

static struct proposal *change_members(struct region *region, struct sim_node *node,
                                       const Redoubt__Group *group) {
    const unsigned n = region->world->n_regions;
    unsigned other = find_absent(region->world, group);

    if (other == WORLD_REGIONS || dice_chance(&region->group.dice, 200)) {
        other = (region->id + (unsigned)dice_roll(&region->group.dice, 1, n - 1)) % n;
    }
    return configure(region, node, group, other);
}

static struct proposal *switch_over(struct region *region, struct sim_node *node) {
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;
    const unsigned n = region->world->n_regions;
    const uint64_t to = (region->id + dice_roll(&region->group.dice, 1, n - 1)) % n;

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

enum wish_kind group_any_wish(struct dice *dice) {
    static const enum wish_kind kinds[] = {
        WISH_CREATE, WISH_CREATE, WISH_CREATE,    WISH_CREATE,  WISH_PUT,     WISH_PUT,
        WISH_PUT,    WISH_PUT,    WISH_PUT,       WISH_UPDATE,  WISH_KEY,     WISH_STAGE,
        WISH_TAG,    WISH_UNTAG,  WISH_POLICY,    WISH_ROTATE,  WISH_DELETE,  WISH_DELETE,
        WISH_PURGE,  WISH_PRUNE,  WISH_REPLICATE, WISH_RESTORE, WISH_NEW_KEY, WISH_REMOVE,
        WISH_REMOVE, WISH_TOUCH};

    return kinds[dice_roll(dice, 0, ARRAY_LEN(kinds) - 1)];
}

static struct proposal *any_write(struct region *region, struct sim_node *node, bool may_create) {
    struct dice *dice = &region->group.dice;
    const enum wish_kind kind = group_any_wish(dice);
    const unsigned name = (unsigned)dice_roll(dice, 0, WORLD_NAMES - 1);

    return kind != WISH_CREATE || may_create ? wish_prepare(region, node, kind, name) : NULL;
}

/* Returns true if every group that was created has been deleted. */
static bool awaits_group(const struct sim_world *world) {
    return world->counts.creations <= world->counts.deletions;
}

struct proposal *group_client_next(struct region *region, struct sim_node *node) {
    const Redoubt__Group *group = group_watch_group(region);
    const bool may_lose = group_watch_run(region->world->groups) != RUN_SWITCHOVERS;
    struct dice *dice = &region->group.dice;

    if (group == NULL || group->is_leaving) {
        if (region->id != group_watch_founder(region->world->groups) ||
            (group != NULL ? !group->config->is_deleted : !awaits_group(region->world))) {
            return NULL;
        }
        return group == NULL && dice_chance(dice, CREATE_PER_MILLE)
                   ? configure(region, node, NULL, 0)
                   : any_write(region, node, true);
    }
    if (may_lose && dice_chance(dice, FAILOVER_PER_MILLE)) {
        return fail_over(region, node);
    }
    if (!group_is_led_by(group, region->group.name)) {
        if (group_watch_has_failed(region) && dice_chance(dice, REPAIR_PER_MILLE)) {
            return wish_prepare(region, node, WISH_NEW_KEY, 0);
        }
        return dice_chance(dice, FOLLOWER_PER_MILLE) ? any_write(region, node, false) : NULL;
    }
    if (group->handover == NULL && dice_chance(dice, ORDER_PER_MILLE)) {
        if (group_watch_may_delete(region->world->groups) && dice_chance(dice, DELETE_PER_MILLE)) {
            return plain_order(region, node, REDOUBT__GROUP_ORDER_KIND__GROUP_DELETE);
        }
        return may_lose && dice_chance(dice, 150) ? change_members(region, node, group)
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
        must(sim_server_propose(region, node, proposal), "an administrator's proposal");
    }
}

void group_order_members(struct region *region, struct sim_node *node, unsigned other) {
    submit(region, node, configure(region, node, group_watch_group(region), other));
}

void group_order_any_members(struct region *region, struct sim_node *node) {
    submit(region, node, change_members(region, node, group_watch_group(region)));
}

void group_order_switchover(struct region *region, struct sim_node *node) {
    submit(region, node, switch_over(region, node));
}

void group_order_forced_failover(struct region *region, struct sim_node *node) {
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;

    FIELD_SET(&order, is_forced, true);
    submit(region, node, order_of(region, node, REDOUBT__GROUP_ORDER_KIND__GROUP_FAILOVER, &order));
}

void group_order_failover(struct region *region, struct sim_node *node) {
    submit(region, node, fail_over(region, node));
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
    must(view_alias(view, WORLD_ACCOUNT, region->world->other_alias, &key_id), "an alias");
    view_free(view);
    if (region->id == group_watch_founder(region->world->groups) && awaits_group(region->world) &&
        group_watch_group(region) == NULL) {
        submit(region, node, configure(region, node, NULL, 0));
    } else if (key_id == NULL) {
        submit(region, node, wish_prepare(region, node, WISH_NEW_KEY, 0));
    }
    free(key_id);
}

/* A removed region that was told to take over leaves the others with a promise to nobody. Only an
 * administrator's failover ends that, even if the region joins again: it has no copy then. */
static bool has_void_promise(const struct sim_world *world, const Redoubt__Group *group) {
    const Redoubt__Group *candidate =
        group_watch_group(&world->regions[region_of_name(group->promised->region)]);

    return group->has_copy && group_epoch_compare(group->epoch, group->promised) != 0 &&
           (candidate == NULL || !candidate->has_copy);
}

/* A restarted primary waits for a failover if half of its voters have lost their copies, because
 * another primary has removed them. */
static bool lacks_majority(const struct region *region, const Redoubt__Group *group) {
    size_t voters = 0;
    size_t present = 0;

    for (unsigned i = 0; i < region->world->n_regions; i++) {
        const Redoubt__GroupMember *member = group_find_member(group->config, region_names[i]);
        const Redoubt__Group *theirs = group_watch_group(&region->world->regions[i]);
        if (member != NULL && !member->is_joining) {
            voters++;
            present += theirs != NULL && theirs->has_copy;
        }
    }
    return group_is_sought_by(group, region->group.name) && group->promised->round > 0 &&
           present <= voters / 2;
}

/* A member cannot adopt its old replicas of a region that is not a member. */
static bool needs_absent(const struct sim_world *world, const Redoubt__Group *group) {
    bool has_failed = false;

    for (unsigned i = 0; i < world->n_regions; i++) {
        has_failed = has_failed || group_watch_has_failed(&world->regions[i]);
    }
    return has_failed && find_absent(world, group) != WORLD_REGIONS;
}

/* Returns the order that takes the region out of its group. */
static struct proposal *dissolve(struct region *region, struct sim_node *node,
                                 const Redoubt__Group *group) {
    if (strcmp(group->epoch->region, region->group.name) != 0) {
        return plain_order(region, node, REDOUBT__GROUP_ORDER_KIND__GROUP_LEAVE);
    }
    if (group_is_led_by(group, region->group.name) && group->handover == NULL) {
        return plain_order(region, node, REDOUBT__GROUP_ORDER_KIND__GROUP_DELETE);
    }
    return fail_over(region, node);
}

struct sim_node *group_usable_leader(struct region *region) {
    struct sim_node *node = group_leader(&region->group);

    return node != NULL && !sim_node_is_full(&region->group, node) ? node : NULL;
}

/* Gives the orders that the manual leaves to an administrator. */
static void administer(struct sim_world *world) {
    world->maps_keys = true;
    for (unsigned i = 0; i < world->n_regions; i++) {
        struct region *region = &world->regions[i];
        const Redoubt__Group *group = group_watch_group(region);
        struct sim_node *node = group_usable_leader(region);
        if (group == NULL || node == NULL || group->is_leaving) {
            continue;
        }
        if (world->majority == NULL &&
            (has_void_promise(world, group) || lacks_majority(region, group))) {
            submit(region, node, fail_over(region, node));
            return;
        }
        if (group_is_led_by(group, region->group.name) && needs_absent(world, group)) {
            submit(region, node, configure(region, node, group, find_absent(world, group)));
        } else if (group_is_led_by(group, region->group.name) && group->config->n_keys == 0 &&
                   group->config->n_members > 1) {
            submit(region, node, configure(region, node, group, WORLD_REGIONS));
        }
    }
}

/* After a split the administrator ends the groups in all regions. The checks of values go on. */
static void dissolve_all(struct sim_world *world) {
    bool has_group = true;

    world->counts.splits++;
    for (unsigned ms = 0; has_group; ms += DISSOLVE_LOOK_MS) {
        if (ms > SETTLE_MS) {
            sim_fail("healed, but after %d ms a region cannot leave its group", SETTLE_MS);
        }
        world_run(world, world->now_us + (uint64_t)DISSOLVE_LOOK_MS * MS);
        has_group = false;
        for (unsigned i = 0; i < world->n_regions; i++) {
            struct region *region = &world->regions[i];
            const Redoubt__Group *group = group_watch_group(region);
            struct sim_node *node = group_usable_leader(region);
            has_group = has_group || group != NULL;
            if (group != NULL && node != NULL && !group->is_leaving) {
                submit(region, node, dissolve(region, node, group));
            }
        }
    }
}

void group_clients_settle(struct sim_world *world) {
    unsigned quiet_looks = 0;

    for (unsigned ms = 0; quiet_looks < 3; ms += LOOK_MS) {
        world_run(world, world->now_us + (uint64_t)LOOK_MS * MS);
        if (group_watch_is_split(world)) {
            dissolve_all(world);
            return;
        }
        const char *unrest = group_watch_unrest(world);
        if (unrest != NULL && ms > SETTLE_MS) {
            sim_fail("healed, but after %d ms %s", SETTLE_MS, unrest);
        }
        quiet_looks = unrest == NULL ? quiet_looks + 1 : 0;
        for (unsigned i = 0; i < world->n_regions; i++) {
            complete_setup(&world->regions[i]);
        }
        if (unrest != NULL) {
            administer(world);
        }
        if (unrest != NULL && world->majority != NULL && ms % RESCUE_MS == RESCUE_MS / 2) {
            majority_rescue(world);
        }
    }
    group_watch_judge(world);
}
