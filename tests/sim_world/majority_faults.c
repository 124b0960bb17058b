/* The faults of a run with majorities. Random faults seldom leave an acknowledged write in a bare
 * majority and then remove its primary, so about half of the time follows a plot:
 *
 * 1. A minority of the members falls behind.
 * 2. The primary is cut off and goes on writing. It, or another member, may lose its disks.
 * 3. Another member becomes a candidate, by an order or by itself.
 * 4. The new primary reaches only some members for a moment. The plot then repeats from step 2, or
 *    the former primary meets a member that has promised and was restored. */
#include "majority.h"

#include "past.h"
#include "storage/groups/group_quorum.h"
#include "world.h"

#include <stdlib.h>

enum {
    PLOT_PER_MILLE = 450, /* a fault begins a plot */
    COPY_PER_MILLE = 150,
    RESTORE_PER_MILLE = 60,
    WIPE_PER_MILLE = 200,     /* a damaged region loses all its data */
    DETECTOR_PER_MILLE = 300, /* an automatic group gets no order in step 3 */
    REWIND_PER_MILLE = 450,   /* a successor is lost as soon as the former primary follows it */
    ORDER_WAIT_MS = 900,
    DETECTOR_WAIT_MS = 4500,
    POLL_MS = 3,
};

enum act { ACT_NONE, ACT_LOSE_PRIMARY, ACT_ORDER, ACT_AWAIT_TAKEOVER, ACT_AWAIT_REWIND };

struct plot {
    enum act next;
    unsigned primary;
    unsigned laggard;
    unsigned successor; /* WORLD_REGIONS until a takeover */
    uint64_t deadline_us;
    bool is_damaged[WORLD_REGIONS]; /* it has lost its disks, and has not recovered yet */
};

struct plot *plot_new(void) {
    struct plot *plot = calloc(1, sizeof(*plot));

    CHECK(plot != NULL);
    return plot;
}

/* These two functions cut the links at once, because the next page would end the danger. The
 * laggard gets nothing from the successor, and the former primary only rewinds. */
void majority_took_over(struct region *region) {
    struct sim_world *world = region->world;
    struct plot *plot = world->majority->plot;

    plot->successor = region->id;
    if (!world->is_calm && plot->next == ACT_AWAIT_TAKEOVER && region->id != plot->laggard &&
        dice_chance(&world->dice, REWIND_PER_MILLE)) {
        world_mend(world);
        world_cut(world, region->id, plot->laggard);
        plot->next = ACT_AWAIT_REWIND;
        plot->deadline_us = world->now_us + (uint64_t)ORDER_WAIT_MS * MS;
    }
}

void majority_followed(struct region *region) {
    struct sim_world *world = region->world;
    struct plot *plot = world->majority->plot;

    if (!world->is_calm && plot->next == ACT_AWAIT_REWIND && region->id == plot->primary) {
        world_isolate(world, plot->successor);
        plot->primary = plot->successor;
        plot->next = ACT_ORDER;
    }
}

static uint64_t some_ms(struct sim_world *world, uint64_t least, uint64_t most) {
    return dice_roll(&world->dice, least * MS, most * MS);
}

static unsigned other_than(struct sim_world *world, unsigned id) {
    return (id + (unsigned)dice_roll(&world->dice, 1, world->n_regions - 1)) % world->n_regions;
}

/* Returns a region other than `a` and `b`, or `b` if there is none. */
static unsigned third_of(struct sim_world *world, unsigned a, unsigned b) {
    unsigned id = other_than(world, a);

    while (id == b && world->n_regions > 2) {
        id = other_than(world, a);
    }
    return id;
}

/* --- restores --- */

static bool takes_part(const struct sim_world *world, unsigned id) {
    for (unsigned i = 0; i < world->n_regions; i++) {
        const Redoubt__Group *group = group_watch_group(&world->regions[i]);
        if (group != NULL && group_find_member(group->config, region_names[id]) != NULL) {
            return true;
        }
    }
    return false;
}

/* Returns the smallest number of voters that may hold an acknowledged write. A removed voter may
 * have been one of its majority. */
static size_t count_holders(const Redoubt__GroupConfig *config) {
    return config->n_former_members > 0 ? (group_count_voters(config) + 1) / 2
                                        : group_majority(config);
}

/* No protocol keeps a write if all regions that have stored it lose their disks. Fewer regions
 * than that may therefore be damaged at a time. */
static bool may_damage(struct sim_world *world, unsigned id) {
    struct plot *plot = world->majority->plot;
    size_t holders = WORLD_REGIONS;
    size_t damaged = 1;

    for (unsigned i = 0; i < world->n_regions; i++) {
        const struct region *region = &world->regions[i];
        const Redoubt__Group *group = group_watch_group(region);
        if (group_watch_has_recovered(region) || !takes_part(world, i)) {
            plot->is_damaged[i] = false;
        }
        damaged += plot->is_damaged[i] && i != id ? 1 : 0;
        if (group != NULL && count_holders(group->config) < holders) {
            holders = count_holders(group->config);
        }
    }
    return world->past != NULL && world->majority->is_armed && damaged < holders;
}

static void copy_region(struct sim_world *world, unsigned id) {
    const Redoubt__Group *group = group_watch_group(&world->regions[id]);

    if (world->past != NULL && world->majority->is_armed && group != NULL) {
        past_copy(&world->regions[id]);
    }
}

static bool damage(struct sim_world *world, unsigned id) {
    struct region *region = &world->regions[id];

    if (!may_damage(world, id)) {
        return false;
    }
    if (dice_chance(&world->dice, WIPE_PER_MILLE)) {
        world->counts.wipes++;
        past_wipe(region);
    } else if (!past_restore(region)) {
        return false;
    }
    world->majority->plot->is_damaged[id] = true;
    /* The region is dangerous only if it is back before the plot ends. */
    for (unsigned i = 1; i <= region->group.size && dice_chance(&world->dice, 900); i++) {
        sim_node_start(&region->group, &region->group.nodes[i]);
    }
    return true;
}

/* --- the plot --- */

static uint64_t let_minority_lag(struct sim_world *world, struct plot *plot) {
    world_mend(world);
    for (unsigned i = 0; i < world->n_regions; i++) {
        if (dice_chance(&world->dice, 700)) {
            copy_region(world, i);
        }
    }
    for (unsigned i = 0; i < (world->n_regions - 1) / 2; i++) {
        plot->laggard = other_than(world, plot->primary);
        world_cut(world, plot->primary, plot->laggard);
    }
    plot->next = ACT_LOSE_PRIMARY;
    return some_ms(world, 100, 600);
}

static uint64_t lose_primary(struct sim_world *world, struct plot *plot) {
    if (dice_chance(&world->dice, 800)) {
        world_mend(world);
    }
    world_isolate(world, plot->primary);
    if (dice_chance(&world->dice, 350)) {
        (void)damage(world, dice_chance(&world->dice, 600)
                                ? third_of(world, plot->primary, plot->laggard)
                                : (unsigned)dice_roll(&world->dice, 0, world->n_regions - 1));
    }
    plot->next = ACT_ORDER;
    return some_ms(world, 1, 200);
}

static uint64_t order_failover(struct sim_world *world, struct plot *plot) {
    const bool is_laggard = plot->laggard != plot->primary && dice_chance(&world->dice, 400);
    struct region *region =
        &world->regions[is_laggard ? plot->laggard : other_than(world, plot->primary)];
    struct sim_node *node = group_usable_leader(region);
    uint64_t wait_ms = ORDER_WAIT_MS;

    if (world->majority->is_automatic && dice_chance(&world->dice, DETECTOR_PER_MILLE)) {
        wait_ms = DETECTOR_WAIT_MS;
    } else if (node != NULL && group_watch_group(region) != NULL) {
        group_order_failover(region, node);
    }
    plot->next = ACT_AWAIT_TAKEOVER;
    plot->successor = WORLD_REGIONS;
    plot->deadline_us = world->now_us + wait_ms * MS;
    return (uint64_t)POLL_MS * MS;
}

/* The member may have promised the successor, and has forgotten that. The former primary may also
 * remove the successor from the group. */
static uint64_t meet_former_primary(struct sim_world *world, struct plot *plot) {
    const unsigned member = third_of(world, plot->successor, plot->primary);
    struct region *former = &world->regions[plot->primary];

    plot->next = ACT_NONE;
    if (member == plot->primary || !damage(world, member)) {
        return some_ms(world, 1, 100);
    }
    world_mend(world);
    world_isolate(world, plot->successor);
    if (dice_chance(&world->dice, 400) && group_watch_group(former) != NULL &&
        group_usable_leader(former) != NULL) {
        group_order_members(former, group_usable_leader(former), plot->successor);
    }
    return some_ms(world, 800, 2200);
}

static uint64_t await_takeover(struct sim_world *world, struct plot *plot) {
    if (plot->successor == WORLD_REGIONS || plot->next == ACT_AWAIT_REWIND) {
        if (world->now_us >= plot->deadline_us) {
            plot->next = ACT_NONE;
            world_mend(world);
        }
        return (uint64_t)POLL_MS * MS;
    }
    if (dice_chance(&world->dice, 350)) {
        return meet_former_primary(world, plot);
    }
    world_mend(world);
    plot->primary = plot->successor;
    plot->next = dice_chance(&world->dice, 750) ? ACT_LOSE_PRIMARY : ACT_NONE;
    plot->laggard = other_than(world, plot->primary);
    world_cut(world, plot->primary, plot->laggard);
    return dice_chance(&world->dice, 700) ? some_ms(world, 1, 30) : some_ms(world, 30, 400);
}

static void arm(struct sim_world *world) {
    for (unsigned i = 0; i < world->n_regions; i++) {
        const Redoubt__Group *group = group_watch_group(&world->regions[i]);
        if (group == NULL || !group->config->acks_majority) {
            return;
        }
    }
    world->majority->is_armed = true;
}

static uint64_t outside_plot(struct sim_world *world, struct plot *plot) {
    const unsigned id = (unsigned)dice_roll(&world->dice, 0, world->n_regions - 1);
    const struct region *primary = group_watch_primary(world);

    arm(world);
    if (world->majority->is_armed && primary != NULL && dice_chance(&world->dice, PLOT_PER_MILLE)) {
        plot->primary = primary->id;
        return let_minority_lag(world, plot);
    }
    if (dice_chance(&world->dice, COPY_PER_MILLE)) {
        copy_region(world, id);
    } else if (dice_chance(&world->dice, RESTORE_PER_MILLE)) {
        (void)damage(world, id);
    }
    return 0;
}

uint64_t majority_fault(struct sim_world *world) {
    struct plot *plot = world->majority->plot;

    switch (plot->next) {
    case ACT_LOSE_PRIMARY:
        return lose_primary(world, plot);
    case ACT_ORDER:
        return order_failover(world, plot);
    case ACT_AWAIT_TAKEOVER:
    case ACT_AWAIT_REWIND:
        return await_takeover(world, plot);
    case ACT_NONE:
        break;
    }
    return outside_plot(world, plot);
}
