#include "client.h"

#include "wish.h"
#include "world.h"

#include <stdlib.h>

enum {

    STALE_LEADER_PER_MILLE = 100,
    STRANGE_PER_MILLE = 900,
    TIDY_PER_MILLE = 250,
    HASTE_MOST_MS = 5,
    REGRETS_PER_MILLE = 600
};

const char *const secret_names[WORLD_NAMES] = {"a", "a/b", "z"};

static void turn_later(struct client *client, uint64_t after_us) {
    queue_push(&client->region->group.queue,
               (struct event){.time_us = client->region->world->now_us + after_us,
                              .kind = EVENT_CLIENT,
                              .id = (uint64_t)(client - client->region->clients)});
}

static void rest(struct client *client) {
    client->is_waiting = false;
    turn_later(
        client,
        dice_roll(&client->region->group.dice, MS / 2,
                  (client->has_regrets ? HASTE_MOST_MS : client->region->world->pace_ms) * MS));
}

void client_start(struct region *region, struct client *client) {
    client->region = region;
    turn_later(client, dice_roll(&region->group.dice, 250 * MS, 600 * MS));
}

/* Mostly the leader; now and then one that does not know yet that it no longer is. */
static struct sim_node *find_leader(struct region *region) {
    if (dice_chance(&region->group.dice, STALE_LEADER_PER_MILLE)) {
        for (unsigned id = 1; id <= region->group.size; id++) {
            struct sim_node *node = &region->group.nodes[id];
            if (node->is_up && core_role(node->core) == CORE_LEADER) {
                return node;
            }
        }
    }
    return group_leader(&region->group);
}

/* Most of what is done makes sense for what is there. */
static enum wish_kind any_wish(struct region *region, unsigned name) {
    static const enum wish_kind of_none[] = {WISH_CREATE, WISH_CREATE, WISH_CREATE,  WISH_CREATE,
                                             WISH_CREATE, WISH_CREATE, WISH_NEW_KEY, WISH_DELETE};
    static const enum wish_kind of_replica[] = {WISH_PROMOTE, WISH_PROMOTE_ALL, WISH_KEY,
                                                WISH_TOUCH,   WISH_PUT,         WISH_TOUCH,
                                                WISH_KEY,     WISH_REPLICATE};
    static const enum wish_kind of_own[] = {
        WISH_PUT,       WISH_PUT,       WISH_PUT,       WISH_PUT,       WISH_UPDATE, WISH_KEY,
        WISH_STAGE,     WISH_STAGE,     WISH_TAG,       WISH_UNTAG,     WISH_POLICY, WISH_ROTATE,
        WISH_DELETE,    WISH_DELETE,    WISH_RESTORE,   WISH_PURGE,     WISH_PRUNE,  WISH_TOUCH,
        WISH_REPLICATE, WISH_REPLICATE, WISH_REPLICATE, WISH_REPLICATE, WISH_REMOVE, WISH_REMOVE,
        WISH_PROMOTE,   WISH_KEEP,      WISH_NEW_KEY};
    const struct sight *sight = &region->ledger.sights[name];
    struct dice *dice = &region->group.dice;

    /* Mostly each name is made in a region of its own, and what others have promoted goes again:
     * else hardly anything would be replicated. */
    if (sight->origin.region == NO_REGION && name % region->world->n_regions != region->id &&
        dice_chance(dice, sight->exists ? TIDY_PER_MILLE : STRANGE_PER_MILLE)) {
        return sight->exists ? WISH_DELETE : WISH_KINDS;
    }
    if (!sight->exists) {
        return of_none[dice_roll(dice, 0, ARRAY_LEN(of_none) - 1)];
    }
    if (sight->origin.region != NO_REGION) {
        return of_replica[dice_roll(dice, 0, ARRAY_LEN(of_replica) - 1)];
    }
    return of_own[dice_roll(dice, 0, ARRAY_LEN(of_own) - 1)];
}

/* Who has just removed a region often wants it back, while that region may not have heard. */
static enum wish_kind next_wish(struct client *client) {
    struct dice *dice = &client->region->group.dice;
    enum wish_kind kind;

    if (client->has_regrets) {
        client->has_regrets = false;
        return WISH_REPLICATE;
    }
    client->name = (unsigned)dice_roll(dice, 0, WORLD_NAMES - 1);
    kind = any_wish(client->region, client->name);
    client->has_regrets = kind == WISH_REMOVE && dice_chance(dice, REGRETS_PER_MILLE);
    return kind;
}

static void done(struct proposal *proposal) {
    struct client *client = proposal->arg;
    struct region *region = client->region;

    region->world->counts.commands++;
    if (proposal->code != OK) {
        region->world->counts.unsure++;
    } else {
        region->world->counts.refused += proposal->result->code != OK;
        ledger_acknowledged(region, proposal->index, client->name);
    }
    proposal_free(proposal);
    if (client->is_waiting) {
        rest(client);
    }
}

static void propose(struct client *client, struct sim_node *node, struct proposal *proposal) {
    proposal->done_cb = done;
    proposal->arg = client;
    must(sim_server_propose(client->region, node, proposal), "a client's proposal");
}

static bool takes_commands(const struct region *region, const struct sim_node *node) {
    return node != NULL && region->world->now_us >= node->paused_until_us &&
           !sim_node_is_full(&region->group, node);
}

/* These clients do not wait for their answers, so that a primary which is cut off gets writes. */
static void turn_with_majority(struct client *client, struct sim_node *node) {
    struct region *region = client->region;

    if ((!region->world->is_calm || region->world->majority->has_clients) &&
        takes_commands(region, node)) {
        majority_client_turn(region, node);
    }
    rest(client);
}

void client_turn(struct client *client) {
    struct region *region = client->region;
    struct sim_node *node = find_leader(region);
    struct proposal *proposal = NULL;
    enum wish_kind kind = WISH_KINDS; /* none */

    if (region->world->majority != NULL) {
        turn_with_majority(client, node);
        return;
    }
    if (region->world->is_calm) {
        return;
    }
    if (takes_commands(region, node)) {
        if (region->world->groups != NULL) {
            const Redoubt__Group *group = group_watch_group(region);
            /* A handover is short, so the clients hurry in order to meet the fence. */
            client->has_regrets = group != NULL && group->handover != NULL &&
                                  dice_chance(&region->group.dice, STRANGE_PER_MILLE);
            proposal = group_client_next(region, node);
        } else {
            kind = next_wish(client);
        }
    }
    if (kind != WISH_KINDS) {
        proposal = wish_prepare(region, node, kind, client->name);
        group_note(&region->group, 0, "n%u %s %s", node->id, wish_words[kind],
                   secret_names[client->name]);
    }
    if (proposal == NULL) {
        rest(client);
        return;
    }
    client->is_waiting = true;
    propose(client, node, proposal);
}

void client_retry_failed(struct region *region) {
    struct sim_node *node = group_leader(&region->group);
    struct view *view;

    if (node == NULL) {
        sim_fail("%s has no leader", region->group.name);
    }
    view = view_new(node->engine);
    CHECK(view != NULL);
    for (unsigned name = 0; name < WORLD_NAMES; name++) {
        struct view_links links;
        must(view_links(view, WORLD_ACCOUNT, secret_names[name], &links), "links");
        for (size_t i = 0; i < links.n; i++) {
            if (links.items[i]->has_failure) {
                propose(&region->clients[0], node, wish_retry(region, node, name, links.items[i]));
            }
        }
        view_links_free(&links);
    }
    view_free(view);
}
