#include "ledger.h"

#include "cloud_watch.h"
#include "past.h"
#include "state/commands/command.h"
#include "state/commands/envelope.h"
#include "world.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { FIRST_ROOM = 512, HASH_EVERY = 8 };

void ledger_init(struct ledger *ledger) {
    for (unsigned i = 0; i < WORLD_NAMES; i++) {
        ledger->sights[i].origin.region = NO_REGION;
        ledger->sights[i].promoted.region = NO_REGION;
    }
}

void ledger_fini(struct ledger *ledger) {
    for (size_t i = 0; i < ledger->n_bonds; i++) {
        free(ledger->bonds[i].moments);
    }
    free(ledger->bonds);
    free(ledger->entries);
    free(ledger->opened);
    free(ledger->told);
}

/* ---- the log ---- */

static struct ledger_entry *entry_at(struct ledger *ledger, uint64_t index) {
    if (index >= ledger->room) {
        size_t room = ledger->room == 0 ? (size_t)FIRST_ROOM : 2 * ledger->room;
        ledger->entries = reallocarray(ledger->entries, room, sizeof(ledger->entries[0]));
        CHECK(ledger->entries != NULL && index < room);
        memset(ledger->entries + ledger->room, 0,
               (room - ledger->room) * sizeof(ledger->entries[0]));
        ledger->room = room;
    }
    return &ledger->entries[index];
}

void ledger_apply(struct region *region, struct sim_node *node, uint64_t index,
                  const struct core_entry *entry) {
    struct ledger *ledger = &region->ledger;
    struct ledger_entry *known = entry_at(ledger, index);
    uint64_t hash = hash_bytes(HASH_START + entry->type, entry->data, entry->len);

    ledger->entry = NULL;
    if (index > ledger->last) {
        if (index != ledger->last + 1) {
            sim_fail("node %u of %s applies %" PRIu64 " and nobody has applied %" PRIu64, node->id,
                     region->group.name, index, index - 1);
        }
        ledger->last = index;
        ledger->entry = entry;
        memset(ledger->codes, 0, sizeof(ledger->codes));
        known->hash = hash;
    }
    if (known->hash != hash) {
        sim_fail("node %u of %s applies another entry at %" PRIu64 " than was committed", node->id,
                 region->group.name, index);
    }
}

void ledger_result(struct region *region, uint64_t index, unsigned place,
                   const Redoubt__Result *result) {
    struct ledger *ledger = &region->ledger;

    if (ledger->entry == NULL || index != ledger->last) {
        return;
    }
    CHECK(place < LEDGER_PLACES);
    ledger->codes[place] = result->code;
    for (size_t i = 0; i < result->n_verdicts; i++) {
        region->world->counts.verdicts[result->verdicts[i]->verdict]++;
    }
}

void ledger_acknowledged(struct region *region, uint64_t index, unsigned name) {
    struct ledger *ledger = &region->ledger;

    if (ledger->floor < index) {
        ledger->floor = index;
    }
    if (ledger->n_told == ledger->told_room) {
        ledger->told_room = ledger->told_room == 0 ? 128 : 2 * ledger->told_room;
        ledger->told = reallocarray(ledger->told, ledger->told_room, sizeof(ledger->told[0]));
        CHECK(ledger->told != NULL);
    }
    ledger->told[ledger->n_told++] =
        (struct told){index, sim_node_wall_ms(&region->group, &region->group.nodes[1]), name};
}

/* ---- what was asked for ---- */

static struct doings *doings_of(struct ledger *ledger, const Redoubt__SecretRef *ref) {
    for (unsigned i = 0; i < WORLD_NAMES; i++) {
        if (strcmp(ref->name, secret_names[i]) == 0) {
            return &ledger->doings[i];
        }
    }
    sim_fail("a command about %s", ref->name);
}

static void note_targets(struct doings *doings, Redoubt__ReplicaTarget *const *targets, size_t n,
                         bool is_forced) {
    for (size_t i = 0; i < n; i++) {
        doings->is_forced[region_of_name(targets[i]->region)] |= is_forced;
    }
}

static void note_command(struct ledger *ledger, uint16_t type, const ProtobufCMessage *command) {
    if (type == COMMAND_SECRET_CREATE) {
        const Redoubt__SecretCreate *create = (const Redoubt__SecretCreate *)command;
        struct doings *doings = doings_of(ledger, create->ref);
        doings->is_created = true;
        note_targets(doings, create->targets, create->n_targets, create->force_overwrite);
    } else if (type == COMMAND_LINKS_ADD) {
        const Redoubt__LinksAdd *add = (const Redoubt__LinksAdd *)command;
        note_targets(doings_of(ledger, add->ref), add->targets, add->n_targets,
                     add->force_overwrite);
    } else if (type == COMMAND_LINKS_REMOVE) {
        const Redoubt__LinksRemove *remove = (const Redoubt__LinksRemove *)command;
        for (size_t i = 0; i < remove->n_regions; i++) {
            doings_of(ledger, remove->ref)->is_removed[region_of_name(remove->regions[i])] = true;
        }
    } else if (type == COMMAND_SECRET_DELETE) {
        const Redoubt__SecretDelete *delete = (const Redoubt__SecretDelete *)command;
        struct doings *doings = doings_of(ledger, delete->ref);
        doings->is_deleted = doings->is_decided = true;
        doings->is_given = delete->gives;
    } else if (type == COMMAND_SECRET_RESTORE) {
        struct doings *doings = doings_of(ledger, ((const Redoubt__SecretRestore *)command)->ref);
        doings->is_decided = true;
        doings->is_given = false;
    } else if (type == COMMAND_SECRET_PURGE) {
        doings_of(ledger, ((const Redoubt__SecretPurge *)command)->ref)->is_deleted = true;
    } else if (type == COMMAND_LINKS_RENEW && !ledger->is_loose) {
        sim_fail("a comparison finds a difference in what nobody has damaged");
    } else if (type == COMMAND_SECRETS_PROMOTE) {
        const Redoubt__SecretsPromote *promote = (const Redoubt__SecretsPromote *)command;
        for (size_t i = 0; i < promote->n_refs; i++) {
            doings_of(ledger, promote->refs[i])->is_promoted = true;
        }
    } else if (type == COMMAND_SECRET_PROMOTE) {
        doings_of(ledger, ((const Redoubt__SecretPromote *)command)->ref)->is_promoted = true;
    }
}

static void note_entry(struct ledger *ledger) {
    const struct core_entry *entry = ledger->entry;
    size_t at = 0;

    memset(ledger->doings, 0, sizeof(ledger->doings));
    for (unsigned place = 0; entry->type == CORE_COMMAND && at < entry->len; place++) {
        struct envelope envelope;
        size_t used = 0;
        must(envelope_next(entry->data + at, entry->len - at, &envelope, &used), "an envelope");
        if (ledger->codes[place] == OK) {
            ProtobufCMessage *command =
                protobuf_c_message_unpack(command_kind_find(envelope.type)->descriptor, NULL,
                                          envelope.payload_len, envelope.payload);
            CHECK(command != NULL);
            note_command(ledger, envelope.type, command);
            protobuf_c_message_free_unpacked(command, NULL);
        }
        at += used;
    }
}

/* ---- states ---- */

static void look(struct region *region, const struct view *view) {
    struct ledger *ledger = &region->ledger;

    if (region->world->groups != NULL) {
        group_watch_see(region, view,
                        ledger->entry->type == CORE_COMMAND ? envelope_type(ledger->entry->data)
                                                            : 0);
        return;
    }
    note_entry(ledger);
    for (unsigned name = 0; name < WORLD_NAMES; name++) {
        const struct sight was = ledger->sights[name];
        struct sight *now = &ledger->sights[name];
        sight_read(region, view, name, now);
        now->is_given_back =
            now->is_scheduled &&
            (ledger->doings[name].is_decided ? ledger->doings[name].is_given : was.is_given_back);
        sight_tell(region, name, &was, now);
        past_see(region, view, name, &was, now);
        if (region->world->cloud != NULL) {
            cloud_watch_see(region, name, &was, now);
        }
        if (!ledger->is_loose) {
            replica_see(region, name, &was, now);
            bonds_see(region, view, name, &was, now);
        }
        entry_at(ledger, ledger->last)->revisions[name] = now->revision;
    }
    if (!ledger->is_loose) {
        heard_see(region, view);
    }
}

void ledger_go_back(struct region *region, const struct ledger_mark *mark) {
    struct ledger *ledger = &region->ledger;

    CHECK(ledger->entry == NULL && mark->last <= ledger->last);
    memset(ledger->entries + mark->last + 1, 0,
           (ledger->room - mark->last - 1) * sizeof(ledger->entries[0]));
    ledger->last = mark->last;
    ledger->floor = mark->floor;
    ledger->n_told = mark->n_told;
    memcpy(ledger->sights, mark->sights, sizeof(ledger->sights));
}

void ledger_mark(const struct region *region, struct ledger_mark *ret) {
    const struct ledger *ledger = &region->ledger;

    *ret = (struct ledger_mark){
        .last = ledger->last, .floor = ledger->floor, .n_told = ledger->n_told};
    memcpy(ret->sights, ledger->sights, sizeof(ret->sights));
}

static void compare_hash(struct region *region, const struct sim_node *node,
                         const struct view *view, uint64_t index) {
    struct ledger_entry *known = entry_at(&region->ledger, index);
    uint64_t hash = 0;

    must(view_state_hash(view, &hash), "the hash of a state");
    hash |= 1;
    if (known->state != 0 && known->state != hash) {
        sim_fail("node %u of %s has another state at %" PRIu64 " than others had", node->id,
                 region->group.name, index);
    }
    known->state = hash;
}

void ledger_applied(struct region *region, struct sim_node *node, uint64_t index) {
    struct view *view;

    if (region->ledger.entry == NULL && index % HASH_EVERY != 0) {
        return;
    }
    view = view_new(node->engine);
    CHECK(view != NULL);
    if (region->ledger.entry != NULL) {
        look(region, view);
        region->ledger.entry = NULL;
    }
    if (index % HASH_EVERY == 0) {
        compare_hash(region, node, view, index);
    }
    view_free(view);
}

void ledger_compare(struct region *region, struct sim_node *node) {
    const struct ledger *ledger = &region->ledger;
    struct view *view = view_new(node->engine);

    CHECK(view != NULL);
    if (fsm_applied(node->fsm) != ledger->last || ledger->floor > ledger->last) {
        sim_fail("node %u of %s has come to %" PRIu64 " of %" PRIu64, node->id, region->group.name,
                 fsm_applied(node->fsm), ledger->last);
    }
    compare_hash(region, node, view, ledger->last);
    view_free(view);
}
