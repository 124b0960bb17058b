/* Checks availability. A scene plays one fault in a world that is otherwise calm, while clients
 * write and read. The checks of safety go on. */
#include "majority.h"

#include "storage/groups/group_quorum.h"
#include "world.h"

#include <inttypes.h>

enum {
    LOOK_MS = 50,
    PACE_MS = 400,      /* the clients of a scene rest up to this long, which saves time */
    HARMLESS_MS = 6000, /* several times the silence after which the members suspect a primary */
    RESUME_MS = 10000,  /* the limit for a failover, including its detection */
    REFUSAL_MS = 2000,  /* a group without a majority is watched for this long */
    SLOW_MS = 700,      /* in each direction */
    SETUP_MS = 10000,
};

enum harm {
    HARM_CUT,
    HARM_CUT_FROM_PRIMARY,
    HARM_CUT_TO_PRIMARY,
    HARM_SLOW,
    HARM_PAUSE,
    HARM_ELECTION,
    HARMS,
};

static const char *const harm_words[HARMS] = {"a cut link",
                                              "a one-way cut from the primary",
                                              "a one-way cut to the primary",
                                              "a slow link",
                                              "a paused member",
                                              "an election in the primary's region"};

static void run_for(struct sim_world *world, uint64_t ms) {
    world_run(world, world->now_us + ms * MS);
}

static bool has_written_since(const struct majority *majority, uint64_t since_us) {
    for (unsigned name = 0; name < WORLD_NAMES; name++) {
        if (name != majority->avoided_name && majority->acknowledged_us[name] < since_us) {
            return false;
        }
    }
    return true;
}

/* Waits until a write of each name that began after the call is acknowledged. */
static void await_writes(struct sim_world *world, const char *trouble) {
    const uint64_t since_us = world->now_us;

    while (!has_written_since(world->majority, since_us)) {
        if (world->now_us - since_us > (uint64_t)RESUME_MS * MS) {
            sim_fail("writes have not resumed %d ms after %s", RESUME_MS, trouble);
        }
        run_for(world, LOOK_MS);
    }
}

/* Returns a member other than the primary, or the primary if there is none. */
static struct region *any_follower(struct sim_world *world, struct region *primary) {
    const Redoubt__GroupConfig *config = group_watch_group(primary)->config;
    const size_t first = dice_roll(&world->dice, 0, config->n_members - 1);

    for (size_t i = 0; i < config->n_members; i++) {
        const unsigned id =
            region_of_name(config->members[(first + i) % config->n_members]->region);
        if (id != primary->id) {
            return &world->regions[id];
        }
    }
    return primary;
}

static void do_harm(struct sim_world *world, enum harm harm, struct region *primary,
                    struct region *member) {
    struct wire *out = &world->wan.wires[primary->id][member->id];
    struct wire *back = &world->wan.wires[member->id][primary->id];
    const uint64_t end_us = world->now_us + (uint64_t)HARMLESS_MS * MS;
    struct sim_node *leader = group_leader(&primary->group);

    group_note(&member->group, 0, "** scene: %s", harm_words[harm]);
    out->is_cut = harm == HARM_CUT || harm == HARM_CUT_FROM_PRIMARY;
    back->is_cut = harm == HARM_CUT || harm == HARM_CUT_TO_PRIMARY;
    if (harm == HARM_SLOW) {
        *out = *back = (struct wire){.slow_us = (uint64_t)SLOW_MS * MS, .slow_until_us = end_us};
    }
    for (unsigned id = 1; harm == HARM_PAUSE && id <= member->group.size; id++) {
        member->group.nodes[id].paused_until_us = end_us - (uint64_t)HARMLESS_MS * MS / 4;
    }
    if (harm == HARM_ELECTION && leader != NULL && primary->group.size > 1) {
        sim_node_crash(&primary->group, leader, true);
    }
}

static void must_keep_primary(const struct sim_world *world, uint64_t number, const char *trouble) {
    for (unsigned i = 0; i < world->n_regions; i++) {
        const Redoubt__Group *group = group_watch_group(&world->regions[i]);
        if (group != NULL && group->promised->number > number) {
            sim_fail("%s has caused a failover to %s", trouble, group->promised->region);
        }
    }
}

static void end_scene(struct sim_world *world) {
    world->majority->has_clients = false;
    world->wan.is_silent = false;
    world_heal(world);
    group_clients_settle(world);
}

static void play_harmless(struct sim_world *world, struct region *primary) {
    const enum harm harm = (enum harm)dice_roll(&world->dice, 0, HARMS - 1);
    const uint64_t number = group_watch_group(primary)->epoch->number;

    world->counts.harmless++;
    do_harm(world, harm, primary, any_follower(world, primary));
    /* An idle group has only its heartbeats. */
    world->majority->has_clients = dice_chance(&world->dice, 500);
    run_for(world, HARMLESS_MS);
    must_keep_primary(world, number, harm_words[harm]);
    world->majority->has_clients = true;
    await_writes(world, harm_words[harm]);
    end_scene(world);
    must_keep_primary(world, number, harm_words[harm]);
}

/* Puts the first secret under a key that only the primary and perhaps one other member have. */
static void play_missing_key(struct sim_world *world, struct region *primary) {
    struct region *member = any_follower(world, primary);
    const uint64_t since_us = world->now_us;

    world->other_alias = WORLD_RARE_ALIAS;
    world->majority->avoided_name = 0;
    group_note(&primary->group, 0, "** scene: a missing key");
    if (dice_chance(&world->dice, 500) && group_usable_leader(member) != NULL) {
        majority_write(member, group_usable_leader(member), WISH_NEW_KEY, 0);
    }
    while (!group_watch_uses_key(primary, 0, world->other_alias)) {
        struct sim_node *node = group_usable_leader(primary);
        if (world->now_us - since_us > (uint64_t)SETUP_MS * MS) {
            sim_fail("%s cannot change a secret's key", primary->group.name);
        }
        if (node != NULL) {
            majority_write(primary, node, WISH_NEW_KEY, 0);
            majority_write(primary, node, group_watch_next_wish(primary, 0), 0);
            majority_write(primary, node, WISH_KEY, 0);
        }
        run_for(world, LOOK_MS);
    }
    if (group_usable_leader(primary) != NULL) {
        majority_write(primary, group_usable_leader(primary), WISH_PUT, 0);
    }
    run_for(world, (uint64_t)4 * LOOK_MS);
    await_writes(world, "a secret got a key that some members lack");
}

static void destroy(struct sim_world *world, struct region *region) {
    group_note(&region->group, 0, "** scene: the region is lost");
    if (dice_chance(&world->dice, 600)) { /* otherwise its machines may refuse connections */
        world_isolate(world, region->id);
    }
    for (unsigned id = 1; id <= region->group.size; id++) {
        if (region->group.nodes[id].is_up) {
            sim_node_crash(&region->group, &region->group.nodes[id], true);
        }
    }
}

static void play_loss(struct sim_world *world, struct region *primary, size_t voters) {
    struct region *member = any_follower(world, primary);
    struct region *lost = world->seed % 8 == 4 || dice_chance(&world->dice, 700) ? primary : member;
    uint64_t number = group_watch_group(primary)->epoch->number;

    /* An administrator would have to look for the member that has the missing key. */
    if (!world->majority->is_automatic && world->majority->avoided_name != WORLD_NAMES) {
        lost = member;
    }
    run_for(world, dice_roll(&world->dice, 0, PACE_MS));
    world->counts.losses++;
    world->counts.primary_losses += lost == primary;
    destroy(world, lost);
    if (lost == primary && !world->majority->is_automatic && group_usable_leader(member) != NULL) {
        group_order_failover(member, group_usable_leader(member));
    }
    if (voters > 2) {
        await_writes(world, lost == primary ? "the loss of the primary" : "the loss of a member");
    } else {
        run_for(world, REFUSAL_MS);
    }
    if (lost == primary && voters > 2) {
        number = group_watch_group(group_watch_primary(world))->epoch->number;
    }
    end_scene(world);
    if (voters > 2) {
        must_keep_primary(world, number,
                          lost == primary ? "the return of the former primary"
                                          : "the loss of a member");
    }
}

/* Returns the primary, or NULL if the group is not complete enough for a scene. */
static struct region *begin_scene(struct sim_world *world, size_t *ret_voters) {
    struct region *primary = group_watch_primary(world);

    if (primary == NULL || !group_watch_group(primary)->config->acks_majority) {
        return NULL;
    }
    *ret_voters = group_count_voters(group_watch_group(primary)->config);
    world->majority->has_clients = true;
    world->wan.is_silent = dice_chance(&world->dice, 500);
    await_writes(world, "the healing");
    return *ret_voters > 1 ? group_watch_primary(world) : NULL;
}

void majority_scenes(struct sim_world *world) {
    size_t voters = 0;
    struct region *primary;

    world->pace_ms = PACE_MS;
    primary = begin_scene(world, &voters);
    if (primary == NULL) {
        return;
    }
    /* The seed decides, so that a short list of seeds has both kinds of scene. */
    if (voters > 2 &&
        (world->majority->is_automatic ? world->seed % 8 < 4 : world->seed % 10 == 5)) {
        play_harmless(world, primary);
    } else {
        if (dice_chance(&world->dice, 300)) {
            play_missing_key(world, primary);
        }
        play_loss(world, primary, voters);
    }
}
