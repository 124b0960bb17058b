/* Checks every state of every member of the failover group. */
#include "groups.h"

#include "state/commands/state.h"
#include "storage/overwritten.h"
#include "storage/vault.h"
#include "world.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { FACTS_MAX = 1 << 14 };

/* A set of hashes. */
struct facts {
    uint64_t slots[FACTS_MAX];
    size_t n;
};

struct member {
    Redoubt__Groups *groups;               /* owned; may be NULL */
    Redoubt__GroupLog *log;                /* owned; present with the group */
    Redoubt__Secret *secrets[WORLD_NAMES]; /* owned */
    uint64_t head;
    bool went_back; /* the next state does not follow from the last one */
};

struct group_watch {
    enum group_run run;
    struct member members[WORLD_REGIONS];
    uint64_t latest[WORLD_NAMES]; /* the digest of each name after the last write of any client */
    struct facts writes;          /* epoch and stamp of each write */
    struct facts dropped;         /* version ids that a client has deleted or pruned */
    struct facts deleted;         /* epoch and suffix of each deleted secret */
};

static uint64_t *facts_slot(struct facts *facts, uint64_t fact) {
    size_t at = fact % FACTS_MAX;

    while (facts->slots[at] != 0 && facts->slots[at] != (fact | 1)) {
        at = (at + 1) % FACTS_MAX;
    }
    return &facts->slots[at];
}

/* Returns false if the fact was in the set. */
static bool facts_add(struct facts *facts, uint64_t fact) {
    uint64_t *slot = facts_slot(facts, fact);
    const bool is_new = *slot == 0;

    facts->n += is_new ? 1 : 0;
    CHECK(facts->n < FACTS_MAX);
    *slot = fact | 1;
    return is_new;
}

static uint64_t hash_text(uint64_t hash, const char *text) {
    return text != NULL ? hash_bytes(hash, text, strlen(text) + 1) : hash * 31;
}

static uint64_t hash_number(uint64_t hash, uint64_t number) {
    return hash_bytes(hash, &number, sizeof(number));
}

static uint64_t hash_command(const Redoubt__GroupEpoch *epoch) {
    return hash_text(hash_number(HASH_START, (uint64_t)epoch->began_ms), epoch->region);
}

static uint64_t digest_of(const Redoubt__Secret *secret) {
    if (secret == NULL) {
        return 0;
    }
    uint64_t hash = hash_text(hash_text(HASH_START, secret->suffix), secret->description);

    hash = hash_number(hash_text(hash, secret->policy), (uint64_t)secret->deletion_ms);
    for (size_t i = 0; i < secret->n_tags; i++) {
        hash = hash_text(hash_text(hash, secret->tags[i]->key), secret->tags[i]->value);
    }
    for (size_t i = 0; i < secret->n_versions; i++) {
        const Redoubt__Version *version = secret->versions[i];
        hash = hash_number(hash_text(hash, version->id), (uint64_t)version->has_kind);
        for (size_t k = 0; k < version->n_stages; k++) {
            hash = hash_text(hash, version->stages[k]);
        }
    }
    return hash_number(
        hash, (uint64_t)(secret->rotation_work != NULL && secret->rotation_work->run != NULL));
}

struct group_watch *group_watch_new(enum group_run run) {
    struct group_watch *watch = calloc(1, sizeof(*watch));

    CHECK(watch != NULL);
    watch->run = run;
    return watch;
}

static void member_fini(struct member *member) {
    groups_release(&member->groups);
    group_log_release(&member->log);
    for (unsigned name = 0; name < WORLD_NAMES; name++) {
        secret_release(&member->secrets[name]);
    }
}

void group_watch_free(struct group_watch *watch) {
    for (unsigned i = 0; watch != NULL && i < WORLD_REGIONS; i++) {
        member_fini(&watch->members[i]);
    }
    free(watch);
}

enum group_run group_watch_run(const struct group_watch *watch) {
    return watch->run;
}

static const Redoubt__Group *group_of(const struct member *member) {
    return groups_find_id(member->groups, GROUP_ID);
}

const Redoubt__Group *group_watch_group(const struct region *region) {
    return group_of(&region->world->groups->members[region->id]);
}

void group_watch_went_back(struct region *region) {
    if (region->world->groups != NULL) {
        region->world->groups->members[region->id].went_back = true;
    }
}

static bool holds(const Redoubt__Secret *secret, const char *version_id) {
    for (size_t i = 0; secret != NULL && i < secret->n_versions; i++) {
        if (secret->versions[i]->has_kind && strcmp(secret->versions[i]->id, version_id) == 0) {
            return true;
        }
    }
    return false;
}

struct search {
    const char *version_id;
    bool is_found;
};

static bool search_entry(void *arg, const Redoubt__Overwritten *entry) {
    struct search *search = arg;

    search->is_found = holds(entry->secret, search->version_id);
    return !search->is_found;
}

static void check_value(struct region *region, const struct view *view,
                        const Redoubt__Secret *secret, const Redoubt__Version *version) {
    const struct vault_place place = {region->group.name, WORLD_ACCOUNT, secret->name,
                                      secret->suffix, version->id};
    AUTO(sealed_release) Redoubt__Sealed *sealed = NULL;
    char expected[WORLD_VALUE];
    struct secret value;
    struct err err;

    must(view_value(view, WORLD_ACCOUNT, secret->name, version->id, &sealed), "a value");
    if (sealed == NULL || vault_open(region->keyring, view, &place, sealed, &value, &err) != OK) {
        sim_fail("%s cannot decrypt %s of %s", region->group.name, version->id, secret->name);
    }
    value_of_token(version->id, expected);
    if (value.len != strlen(expected) || memcmp(value.data, expected, value.len) != 0) {
        sim_fail("%s has a wrong value in %s of %s", region->group.name, version->id, secret->name);
    }
    secret_fini(&value);
}

/* A value may leave a region only if a client has deleted it, or if the region keeps it. */
static void check_values(struct region *region, const struct view *view, const Redoubt__Secret *was,
                         const Redoubt__Secret *now, uint16_t type) {
    struct facts *dropped = &region->world->groups->dropped;
    const bool is_by_group = type >= COMMAND_GROUP_ORDER && type <= COMMAND_GROUP_STEP;

    for (size_t i = 0; now != NULL && i < now->n_versions; i++) {
        if (now->versions[i]->has_kind && !holds(was, now->versions[i]->id)) {
            check_value(region, view, now, now->versions[i]);
        }
    }
    for (size_t i = 0; was != NULL && i < was->n_versions; i++) {
        struct search search = {.version_id = was->versions[i]->id};
        const uint64_t fact = hash_text(HASH_START, search.version_id);
        if (!was->versions[i]->has_kind || holds(now, search.version_id)) {
            continue;
        }
        if (!is_by_group) {
            (void)facts_add(dropped, fact);
        } else if (*facts_slot(dropped, fact) == 0) {
            must(view_each_overwritten(view, 0, search_entry, &search), "conflicts");
            if (!search.is_found) {
                sim_fail("%s has destroyed %s of %s", region->group.name, search.version_id,
                         was->name);
            }
            region->world->counts.conflicts++;
        }
    }
}

static void check_write(struct region *region, const struct member *was, const struct member *now,
                        unsigned name) {
    struct group_watch *watch = region->world->groups;
    const Redoubt__Group *group = group_of(was);

    if (watch->run == RUN_SWITCHOVERS && digest_of(was->secrets[name]) != watch->latest[name]) {
        sim_fail("%s has changed %s without its latest write", region->group.name,
                 secret_names[name]);
    }
    watch->latest[name] = digest_of(now->secrets[name]);
    if (group == NULL) {
        return;
    }
    const Redoubt__GroupEpoch *epoch = group->epoch;
    const uint64_t command = hash_command(epoch);

    const uint64_t stamp =
        hash_number(hash_number(hash_number(command, epoch->round), epoch->life), now->head);
    /* A restored region applies again the commands that were in its log when it was copied. */
    const bool is_replay = !facts_add(&watch->writes, hash_number(stamp, watch->latest[name]));

    if (strcmp(epoch->region, region->group.name) != 0 ||
        (!facts_add(&watch->writes, stamp) && !is_replay)) {
        sim_fail("%s is a second writer of stamp %" PRIu64 " in epoch %" PRIu64, region->group.name,
                 now->head, epoch->number);
    }
    region->world->counts.group_writes++;
    if (now->secrets[name] == NULL && watch->run != RUN_RESTORES) {
        (void)facts_add(&watch->deleted, hash_text(command, was->secrets[name]->suffix));
    }
}

/* Without failovers and restores a member never goes back, so InSync must be true at any time. */
static void check_statuses(struct region *region, const struct member *now) {
    const struct sim_world *world = region->world;
    const Redoubt__Group *group = group_of(now);

    for (unsigned i = 0; i < world->n_regions * WORLD_NAMES; i++) {
        const Redoubt__Secret *secret = now->secrets[i % WORLD_NAMES];
        const struct member *other = &world->groups->members[i / WORLD_NAMES];
        const char *name = region_names[i / WORLD_NAMES];
        uint32_t failure = 0;
        if (secret != NULL && i / WORLD_NAMES != region->id &&
            group_secret_status(group, now->log, region->group.name, secret, name, 0, &failure) ==
                LINK_IN_SYNC &&
            digest_of(other->secrets[i % WORLD_NAMES]) != digest_of(secret)) {
            sim_fail("%s calls %s InSync in %s, which has another state", region->group.name,
                     secret->name, name);
        }
    }
}

static void count_transitions(struct region *region, const Redoubt__Group *was,
                              const Redoubt__Group *now) {
    struct world_counts *counts = &region->world->counts;

    counts->departures += was != NULL && now == NULL;
    if (was == NULL || now == NULL || group_epoch_compare(was->epoch, now->epoch) == 0) {
        return;
    }
    group_note(&region->group, 0, "epoch %" PRIu64 ".%" PRIu64 " of %s", now->epoch->number,
               now->epoch->round, now->epoch->region);
    if (group_is_led_by(now, region->group.name)) {
        counts->rounds += now->epoch->round > 0;
        counts->failovers += now->epoch->round == 0 && group_is_sought_by(was, region->group.name);
        counts->switchovers +=
            now->epoch->round == 0 && !group_is_sought_by(was, region->group.name);
    }
}

static struct member member_read(const struct view *view) {
    struct member member = {.groups = NULL};

    must(view_groups(view, &member.groups), "the groups");
    must(view_group_log(view, GROUP_ID, &member.log), "the group's log");
    must(view_group_head(view, GROUP_ID, &member.head), "the group's head");
    for (unsigned name = 0; name < WORLD_NAMES; name++) {
        must(view_secret(view, WORLD_ACCOUNT, secret_names[name], &member.secrets[name]),
             "a secret");
    }
    return member;
}

void group_watch_see(struct region *region, const struct view *view, uint16_t type) {
    struct group_watch *watch = region->world->groups;
    struct member *now = &watch->members[region->id];
    AUTO(member_fini) struct member was = *now;
    const bool is_by_client =
        type != COMMAND_INBOUND_BATCH && (type < COMMAND_GROUP_ORDER || type > COMMAND_GROUP_STEP);

    *now = member_read(view);
    if (was.went_back) {
        return;
    }
    count_transitions(region, group_of(&was), group_of(now));
    for (unsigned name = 0; name < WORLD_NAMES; name++) {
        const Redoubt__Secret *secret = now->secrets[name];
        check_values(region, view, was.secrets[name], secret, type);
        if (digest_of(was.secrets[name]) == digest_of(secret)) {
            continue;
        }
        group_note(&region->group, 0, "%s is %04x at %" PRIu64 " by command %u", secret_names[name],
                   (unsigned)(digest_of(secret) & 0xffff),
                   secret != NULL && secret->group != NULL ? secret->group->stamp : 0, type);
        if (is_by_client) {
            check_write(region, &was, now, name);
        }
    }
    if (watch->run == RUN_SWITCHOVERS && group_of(now) != NULL &&
        group_role(group_of(now), region->group.name, NULL) == GROUP_PRIMARY) {
        check_statuses(region, now);
    }
}

static const struct member *find_primary(const struct sim_world *world) {
    const struct member *primary = NULL;

    for (unsigned i = 0; i < world->n_regions; i++) {
        const struct member *member = &world->groups->members[i];
        const Redoubt__Group *group = group_of(member);
        if (group != NULL && !group->is_leaving &&
            group_role(group, region_names[i], NULL) == GROUP_PRIMARY) {
            primary = member;
        }
    }
    return primary;
}

const char *group_watch_unrest(const struct sim_world *world) {
    const struct member *primary = find_primary(world);
    const Redoubt__Group *leading = primary != NULL ? group_of(primary) : NULL;

    if (leading == NULL || leading->handover != NULL) {
        return "the group has no lasting primary";
    }
    for (unsigned i = 0; i < world->n_regions; i++) {
        const struct member *member = &world->groups->members[i];
        const Redoubt__Group *group = group_of(member);
        const bool is_member = group_find_member(leading->config, region_names[i]) != NULL;
        if (is_member != (group != NULL) || member->went_back) {
            return "a region has not joined or left";
        }
        if (is_member && (group_epoch_compare(group->promised, leading->epoch) != 0 ||
                          group_epoch_compare(group->epoch, leading->epoch) != 0)) {
            return "a member follows another epoch";
        }
        if (is_member && member != primary &&
            (member->log->complete != primary->head || member->log->pending > 0 ||
             !group->has_copy || !group->is_confirmed)) {
            return "a member has not caught up";
        }
    }
    return NULL;
}

void group_watch_judge(const struct sim_world *world) {
    struct group_watch *watch = world->groups;
    const struct member *primary = find_primary(world);

    for (unsigned name = 0; name < WORLD_NAMES; name++) {
        const Redoubt__Secret *secret = primary->secrets[name];
        for (unsigned i = 0; i < world->n_regions; i++) {
            const struct member *member = &watch->members[i];
            if (group_of(member) != NULL &&
                (digest_of(member->secrets[name]) != digest_of(secret) ||
                 group_suspects(group_of(member), member->secrets[name]))) {
                sim_fail("%s differs from the primary in %s", region_names[i], secret_names[name]);
            }
        }
        if (watch->run == RUN_SWITCHOVERS && digest_of(secret) != watch->latest[name]) {
            sim_fail("the latest write of %s is lost", secret_names[name]);
        }
        if (secret != NULL &&
            *facts_slot(&watch->deleted,
                        hash_text(hash_command(group_of(primary)->epoch), secret->suffix)) != 0) {
            sim_fail("%s has returned after the final primary deleted it", secret->name);
        }
    }
    if (watch->run == RUN_SWITCHOVERS && world->counts.conflicts > 0) {
        sim_fail("a switchover has caused a conflict");
    }
}
