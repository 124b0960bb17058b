#include "past.h"

#include "cloud_watch.h"
#include "model/replication_status.h"
#include "storage/lives.h"
#include "world.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { PER_MILLE = 500, BACK_PER_MILLE = 150 };

/* A region with its stores at some time. */
struct copy {
    uint64_t taken_us; /* 0: none */
    struct disk_copy disks[GROUP_NODES + 1];
    struct ledger_mark mark;
};

/* A state of a secret with replicas, in its primary's region. */
struct change {
    unsigned region;
    unsigned name;
    uint64_t revision;
    uint64_t digest; /* with the secret's suffix */
    uint64_t seen_us;
    bool is_lost;
};

/* In `region`: its life of that id, or the promotion of what came by the link of that number. */
struct event_row {
    unsigned region;
    uint64_t id;
    uint64_t seen_us;
};
struct event_rows {
    struct event_row *items; /* owned */
    size_t n;
    size_t room;
};

/* When it was last asked for, in whichever history. */
struct asked {
    uint64_t force_us;
    uint64_t removal_us;
};

struct past {
    struct copy copies[WORLD_REGIONS];
    struct copy blanks[WORLD_REGIONS];
    uint64_t back_us[WORLD_REGIONS]; /* when it last went back; 0: never */
    struct change *changes;          /* owned */
    size_t n;
    size_t room;
    struct event_rows lives;
    struct event_rows promotions;
    struct asked asked[WORLD_REGIONS][WORLD_NAMES][LEDGER_REGIONS];
};

struct past *past_new(void) {
    struct past *past = calloc(1, sizeof(*past));

    CHECK(past != NULL);
    return past;
}

static void copy_fini(struct copy *copy) {
    for (unsigned id = 0; id <= GROUP_NODES; id++) {
        disk_copy_fini(&copy->disks[id]);
    }
    copy->taken_us = 0;
}

void past_free(struct past *past) {
    if (past == NULL) {
        return;
    }
    for (unsigned i = 0; i < WORLD_REGIONS; i++) {
        copy_fini(&past->copies[i]);
        copy_fini(&past->blanks[i]);
    }
    free(past->changes);
    free(past->lives.items);
    free(past->promotions.items);
    free(past);
}

/* ---- copies ---- */

static void take_copy(struct region *region, struct copy *copy) {
    copy_fini(copy);
    copy->taken_us = region->world->now_us;
    for (unsigned id = 1; id <= region->group.size; id++) {
        copy->disks[id] = disk_copy(region->group.nodes[id].disk);
    }
    ledger_mark(region, &copy->mark);
    group_note(&region->group, 0, "** copied at %" PRIu64, copy->mark.last);
}

static void forget_since(struct past *past, const struct region *region, uint64_t since_us) {
    for (size_t i = 0; i < past->n; i++) {
        struct change *change = &past->changes[i];
        change->is_lost |= change->region == region->id && change->seen_us > since_us;
    }
    for (size_t i = past->promotions.n; i-- > 0;) {
        if (past->promotions.items[i].region == region->id &&
            past->promotions.items[i].seen_us > since_us) {
            past->promotions.items[i] = past->promotions.items[--past->promotions.n];
        }
    }
}

static void go_back(struct region *region, const struct copy *copy) {
    struct sim_world *world = region->world;
    struct past *past = world->past;

    group_note(&region->group, 0, "** BACK to %" PRIu64 " from %" PRIu64, copy->mark.last,
               region->ledger.last);
    world->counts.returns++;
    fault_crash_all(&region->group);
    for (unsigned id = 1; id <= region->group.size; id++) {
        disk_put_back(region->group.nodes[id].disk, &copy->disks[id]);
    }
    ledger_go_back(region, &copy->mark);
    forget_since(past, region, copy->taken_us);
    past->back_us[region->id] = world->now_us;
    cloud_watch_went_back(region);
    group_watch_went_back(region);
    for (unsigned i = 0; i < world->n_regions; i++) {
        world->regions[i].ledger.is_loose = true;
    }
}

void past_copy(struct region *region) {
    take_copy(region, &region->world->past->copies[region->id]);
}

bool past_restore(struct region *region) {
    const struct copy *copy = &region->world->past->copies[region->id];

    if (copy->taken_us != 0) {
        go_back(region, copy);
    }
    return copy->taken_us != 0;
}

void past_copy_blank(struct region *region) {
    take_copy(region, &region->world->past->blanks[region->id]);
}

/* The ledger forgets the log that the region's last copy belongs to, so that copy goes too. */
void past_wipe(struct region *region) {
    copy_fini(&region->world->past->copies[region->id]);
    go_back(region, &region->world->past->blanks[region->id]);
}

/* Something has gone on between this region and another one since the copy was taken. */
static bool has_moved_on(const struct region *region, const struct ledger_mark *mark) {
    for (unsigned name = 0; name < WORLD_NAMES; name++) {
        const struct sight *was = &mark->sights[name];
        const struct sight *now = &region->ledger.sights[name];
        for (unsigned i = 0; i < was->n_links; i++) {
            const struct link_sight *link = link_in(now, was->links[i].generation);
            if (was->links[i].acked == was->revision && link != NULL &&
                link->acked > was->revision) {
                return true;
            }
        }
        if (was->origin.region != NO_REGION && was->origin.region == now->origin.region &&
            was->origin.revision < now->origin.revision) {
            return true;
        }
    }
    return false;
}

bool past_fault(struct sim_world *world) {
    const struct copy *copy;
    struct region *region;

    if (world->past == NULL || !dice_chance(&world->dice, PER_MILLE)) {
        return false;
    }
    region = &world->regions[dice_roll(&world->dice, 0, world->n_regions - 1)];
    copy = &world->past->copies[region->id];
    /* A primary that is restored to a time before its group cannot lead it again by itself. */
    if (world->groups != NULL &&
        (group_watch_group(region) == NULL || !group_watch_group(region)->has_copy)) {
        return false;
    }
    if (copy->taken_us != 0 &&
        (has_moved_on(region, &copy->mark) ||
         dice_chance(&world->dice, world->groups != NULL ? PER_MILLE : BACK_PER_MILLE))) {
        go_back(region, copy);
    } else {
        past_copy(region);
    }
    return true;
}

/* ---- what was ---- */

static const struct event_row *row_find(const struct event_rows *rows, unsigned region,
                                        uint64_t id) {
    for (size_t i = rows->n; i-- > 0;) {
        if (rows->items[i].region == region && rows->items[i].id == id) {
            return &rows->items[i];
        }
    }
    return NULL;
}

static void row_note(struct event_rows *rows, const struct region *region, uint64_t id) {
    if (row_find(rows, region->id, id) != NULL) {
        return;
    }
    if (rows->n == rows->room) {
        rows->room = rows->room == 0 ? 32 : 2 * rows->room;
        rows->items = reallocarray(rows->items, rows->room, sizeof(rows->items[0]));
        CHECK(rows->items != NULL);
    }
    rows->items[rows->n++] = (struct event_row){region->id, id, region->world->now_us};
}

/* As `region` had it, or has it. */
static struct change *change_find(const struct past *past, unsigned region, unsigned name,
                                  const struct sight *sight) {
    for (size_t i = past->n; i-- > 0;) {
        struct change *change = &past->changes[i];
        if (change->region == region && change->name == name &&
            change->revision == sight->revision && change->digest == sight->digest) {
            return change;
        }
    }
    return NULL;
}

/* What was under way when the copy was taken may come again, the same. */
static void note_change(struct region *region, unsigned name, const struct sight *now) {
    struct past *past = region->world->past;
    struct change *known = change_find(past, region->id, name, now);

    if (known != NULL) {
        known->is_lost = false;
        return;
    }
    if (past->n == past->room) {
        past->room = past->room == 0 ? 256 : 2 * past->room;
        past->changes = reallocarray(past->changes, past->room, sizeof(past->changes[0]));
        CHECK(past->changes != NULL);
    }
    past->changes[past->n++] = (struct change){.region = region->id,
                                               .name = name,
                                               .revision = now->revision,
                                               .digest = now->digest,
                                               .seen_us = region->world->now_us};
}

static void note_asked(struct region *region, unsigned name) {
    const struct doings *doings = &region->ledger.doings[name];

    for (unsigned to = 0; to < LEDGER_REGIONS; to++) {
        struct asked *asked = &region->world->past->asked[region->id][name][to];
        if (doings->is_forced[to]) {
            asked->force_us = region->world->now_us;
        }
        if (doings->is_removed[to] || doings->is_deleted) {
            asked->removal_us = region->world->now_us;
        }
    }
}

static uint64_t note_life(struct region *region, const struct view *view) {
    Redoubt__Lives *lives = NULL;
    uint64_t present;

    must(view_lives(view, &lives), "the lives of a region");
    present = lives_present(lives);
    redoubt__lives__free_unpacked(lives, NULL);
    row_note(&region->world->past->lives, region, present);
    return present;
}

/* ---- in sync ---- */

/* That life began since the region last went back. */
static bool is_since(const struct region *region, uint64_t life) {
    const struct past *past = region->world->past;
    const struct event_row *row = row_find(&past->lives, region->id, life);

    return past->back_us[region->id] == 0 ||
           (row != NULL && row->seen_us > past->back_us[region->id]);
}

/* Nobody can know that another region has gone back before it says something. */
static bool has_heard(const struct view *view, const struct region *there) {
    Redoubt__Contact *contact = NULL;
    uint64_t life;

    must(view_contact(view, there->group.name, &contact), "a contact");
    life = contact == NULL || contact->n_lives == 0 ? 0 : contact->lives[contact->n_lives - 1]->id;
    redoubt__contact__free_unpacked(contact, NULL);
    return is_since(there, life);
}

static void check_in_sync(struct region *region, const struct view *view, unsigned name,
                          const struct sight *now, const struct link_sight *link) {
    struct sim_world *world = region->world;
    const struct region *there = &world->regions[link->to];
    const struct sight *copy = &there->ledger.sights[name];
    bool is_confirmed = false;

    if (link_status(link->failure, link->acked, now->revision) != LINK_IN_SYNC) {
        return;
    }
    must(view_is_confirmed(view, there->group.name, &is_confirmed), "a contact");
    if (!is_confirmed || !has_heard(view, there) ||
        row_find(&world->past->promotions, there->id, link->generation) != NULL) {
        return;
    }
    world->counts.sure += region->ledger.is_loose;
    if (copy->origin.region != region->id || copy->origin.generation != link->generation ||
        copy->revision != now->revision || copy->digest != now->digest) {
        sim_fail("%s calls %s in sync with %s at revision %" PRIu64
                 ", which has another one since one went back, %" PRIu64 ": link %" PRIx64,
                 region->group.name, secret_names[name], there->group.name, now->revision,
                 copy->revision, link->generation);
    }
}

/* ---- what only a replica has ---- */

static bool is_own(const struct sight *sight) {
    return sight->exists && sight->origin.region == NO_REGION;
}

static void check_own(const struct region *region, unsigned name, const struct sight *was,
                      const struct sight *now) {
    const struct past *past = region->world->past;

    if (region->ledger.doings[name].is_deleted || was->is_given_back ||
        (is_own(now) && strcmp(was->suffix, now->suffix) == 0)) {
        return;
    }
    if (now->origin.region == NO_REGION || now->origin.region == CLOUD_REGION ||
        past->asked[now->origin.region][name][region->id].force_us == 0) {
        sim_fail("%s has lost its own %s-%s, which nobody deleted or forced", region->group.name,
                 secret_names[name], was->suffix);
    }
}

static const struct change *change_of(const struct past *past, unsigned name,
                                      const struct sight *sight) {
    return sight->origin.region == NO_REGION ? NULL
                                             : change_find(past, sight->origin.region, name, sight);
}

/* What its primary's region has lost goes only when somebody there has decided since, or by
 * something later of the time that was lost. */
static void check_replica(const struct region *region, unsigned name, const struct sight *was,
                          const struct sight *now) {
    const struct past *past = region->world->past;
    const struct change *former = change_of(past, name, was);
    const struct change *present = change_of(past, name, now);
    const struct asked *asked = &past->asked[was->origin.region][name][region->id];

    if (now->exists && now->digest == was->digest) {
        return;
    }
    if (now->origin.region == NO_REGION && asked->removal_us == 0) {
        sim_fail("%s has lost its replica of %s from %s, which was not removed", region->group.name,
                 secret_names[name], region_names[was->origin.region]);
    }
    if (former != NULL && former->is_lost && (present == NULL || !present->is_lost) &&
        asked->force_us <= former->seen_us && asked->removal_us <= former->seen_us) {
        sim_fail("%s threw away revision %" PRIu64 " of %s, which %s has lost", region->group.name,
                 former->revision, secret_names[name], region_names[was->origin.region]);
    }
}

void past_see(struct region *region, const struct view *view, unsigned name,
              const struct sight *was, const struct sight *now) {
    struct past *past = region->world->past;

    if (past == NULL) {
        return;
    }
    note_asked(region, name);
    bool is_awake = is_since(region, note_life(region, view));
    if (was->origin.region != NO_REGION && region->ledger.doings[name].is_promoted) {
        row_note(&past->promotions, region, was->origin.generation);
    } else if (was->origin.region == CLOUD_REGION) {
        return; /* the service never goes back: what was lost is read again */
    } else if (was->origin.region != NO_REGION) {
        check_replica(region, name, was, now);
    } else if (was->exists) {
        check_own(region, name, was, now);
    }
    for (unsigned i = 0; i < now->n_links; i++) {
        if (is_awake && now->links[i].to < region->world->n_regions) {
            check_in_sync(region, view, name, now, &now->links[i]);
        }
    }
    if (now->n_links > 0) {
        note_change(region, name, now);
    }
}

/* ---- at rest ---- */

bool past_is_settled(const struct region *region, const struct view *view) {
    bool is_confirmed = true;

    for (unsigned name = 0; name < WORLD_NAMES; name++) {
        const struct sight *sight = &region->ledger.sights[name];
        for (unsigned i = 0; i < sight->n_links && is_confirmed; i++) {
            const struct link_sight *link = &sight->links[i];
            if (link_status(link->failure, link->acked, sight->revision) == LINK_IN_SYNC) {
                must(view_is_confirmed(view, region_names[link->to], &is_confirmed), "a contact");
            }
        }
    }
    return is_confirmed;
}

bool past_is_lost(const struct region *region, unsigned name) {
    const struct change *change =
        region->world->past == NULL
            ? NULL
            : change_of(region->world->past, name, &region->ledger.sights[name]);

    return change != NULL && change->is_lost;
}
