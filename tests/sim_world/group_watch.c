/* Checks every state of every member of the failover group. */
#include "groups.h"

#include "small_limits.h"
#include "state/commands/envelope.h"
#include "state/commands/state.h"
#include "storage/groups/group_quorum.h"
#include "storage/overwritten.h"
#include "storage/vault.h"
#include "world.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { FACTS_MAX = 1 << 12, LINEAGES_MAX = 32, AMBUSH_PER_MILLE = 400 };

struct small_limits small_limits;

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
    bool is_outside[WORLD_NAMES]; /* see note_outside */
    bool went_back;               /* the next state does not follow from the last one */
    bool is_replaying;            /* the region was restored, and has not begun its new life yet */
};

/* The fate of one group id. Epochs are represented by their began_ms. */
struct lineage {
    uint64_t id;
    int64_t highest_ms; /* the highest epoch that has begun */
    int64_t deleted_ms; /* the epoch in which the group was deleted, or 0 */
    unsigned deleter;
};

struct group_watch {
    enum group_run run;
    bool may_delete;
    bool is_split;
    unsigned founder;
    struct lineage lineages[LINEAGES_MAX];
    size_t n_lineages;
    struct member members[WORLD_REGIONS];
    uint64_t latest[WORLD_NAMES]; /* the digest of each name after the last write of any client */
    struct facts writes;          /* epoch and stamp of each write */
    struct facts dropped;         /* version ids that a client has deleted or pruned */
    struct facts kept;            /* version ids that a region keeps as a conflict */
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

struct group_watch *group_watch_new(uint64_t seed, bool has_majority) {
    static const size_t pages[] = {1, 2, 1, 1, LIMIT_GROUP_PAGE_CHANGES};
    struct group_watch *watch = calloc(1, sizeof(*watch));

    CHECK(watch != NULL);
    /* The divisors have no common factor, so that all combinations occur. */
    watch->run = (enum group_run)(seed % GROUP_RUNS);
    watch->may_delete = seed % 4 == 0 && !has_majority;
    if (has_majority && watch->run == RUN_SWITCHOVERS) {
        watch->run = RUN_RESTORES;
    }
    small_limits.page_changes = pages[seed % ARRAY_LEN(pages)];
    small_limits.history = seed % 7 == 0 ? 2 : LIMIT_GROUP_HISTORY;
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

bool group_watch_may_delete(const struct group_watch *watch) {
    return watch->may_delete;
}

unsigned group_watch_founder(const struct group_watch *watch) {
    return watch->founder;
}

/* All groups have the empty prefix, so a region is in at most one. */
static const Redoubt__Group *group_of(const struct member *member) {
    return member->groups != NULL && member->groups->n_items > 0 ? member->groups->items[0] : NULL;
}

bool group_watch_has_failed(const struct region *region) {
    const struct member *member = &region->world->groups->members[region->id];

    return member->log != NULL && member->log->failed > 0;
}

const Redoubt__Group *group_watch_group(const struct region *region) {
    return group_of(&region->world->groups->members[region->id]);
}

bool group_watch_has_recovered(const struct region *region) {
    const struct member *member = &region->world->groups->members[region->id];
    const Redoubt__Group *group = group_of(member);

    return group != NULL && group->has_copy && !member->is_replaying &&
           !group_is_recovering(group, member->log);
}

bool group_watch_uses_key(const struct region *region, unsigned name, const char *alias) {
    const Redoubt__Secret *secret = region->world->groups->members[region->id].secrets[name];

    return secret != NULL && texts_are_equal(secret->kms_key_id, alias);
}

enum wish_kind group_watch_next_wish(const struct region *region, unsigned name) {
    const Redoubt__Secret *secret = region->world->groups->members[region->id].secrets[name];

    return secret == NULL ? WISH_CREATE : secret->has_deletion_ms ? WISH_RESTORE : WISH_UPDATE;
}

void group_watch_went_back(struct region *region) {
    struct group_watch *watch = region->world->groups;

    if (watch != NULL) {
        watch->members[region->id].went_back = true;
        watch->members[region->id].is_replaying = true;
        /* The restore may bring back a deleted group. */
        watch->is_split |= region->world->counts.deletions > 0;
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

static bool is_anywhere(const struct sim_world *world, const char *version_id) {
    for (unsigned i = 0; i < world->n_regions * WORLD_NAMES; i++) {
        if (holds(world->groups->members[i / WORLD_NAMES].secrets[i % WORLD_NAMES], version_id)) {
            return true;
        }
    }
    return *facts_slot(&world->groups->kept, hash_text(HASH_START, version_id)) != 0;
}

/* A value may leave a region only if a client has deleted it, or if the region keeps it. An
 * ordinary replica may also lose a value that another region still has. */
static void check_values(struct region *region, const struct view *view, const Redoubt__Secret *was,
                         const Redoubt__Secret *now, uint16_t type) {
    struct facts *dropped = &region->world->groups->dropped;
    const bool is_by_group = type >= COMMAND_GROUP_ORDER && type <= COMMAND_GROUP_STEP;
    const bool has_left =
        group_watch_group(region) == NULL || group_watch_group(region)->is_leaving;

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
        /* past.c has the rules for ordinary replicas of a restored region. */
        if (!is_by_group && (type != COMMAND_INBOUND_BATCH || region->world->counts.returns > 0)) {
            (void)facts_add(dropped, fact);
        }
        if (*facts_slot(dropped, fact) != 0) {
            continue;
        }
        must(view_each_overwritten(view, 0, search_entry, &search), "conflicts");
        if (search.is_found) {
            (void)facts_add(&region->world->groups->kept, fact);
            /* A member that leaves keeps a secret that is scheduled for deletion in this way. */
            region->world->counts.conflicts += is_by_group && !(has_left && was->has_deletion_ms);
        } else if (is_by_group || !is_anywhere(region->world, search.version_id)) {
            sim_fail("%s has destroyed %s of %s", region->group.name, search.version_id, was->name);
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
    if (group == NULL ||
        group_role(group, region->group.name, was->secrets[name]) == GROUP_OUTSIDE) {
        return;
    }
    const Redoubt__GroupEpoch *epoch = group->epoch;
    const uint64_t command = hash_command(epoch);

    const uint64_t incarnation = hash_number(hash_number(command, epoch->round), epoch->life);
    const uint64_t stamp = hash_number(hash_number(incarnation, epoch->term), now->head);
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

static struct lineage *lineage_of(struct region *region, uint64_t id) {
    struct group_watch *watch = region->world->groups;

    for (size_t i = 0; i < watch->n_lineages; i++) {
        if (watch->lineages[i].id == id) {
            return &watch->lineages[i];
        }
    }
    CHECK(watch->n_lineages < LINEAGES_MAX);
    region->world->counts.creations++;
    watch->lineages[watch->n_lineages].id = id;
    return &watch->lineages[watch->n_lineages++];
}

static void follow_lineage(struct region *region, const Redoubt__Group *was,
                           const Redoubt__Group *now, uint16_t type) {
    struct group_watch *watch = region->world->groups;
    struct lineage *lineage = lineage_of(region, now->id);

    if (now->epoch->began_ms > lineage->highest_ms) {
        lineage->highest_ms = now->epoch->began_ms;
    }
    if (type == COMMAND_GROUP_ORDER && now->config->is_deleted && !was->config->is_deleted) {
        group_note(&region->group, 0, "has deleted the group");
        region->world->counts.deletions++;
        watch->founder = region->id;
        lineage->deleter = region->id;
        lineage->deleted_ms = now->epoch->began_ms;
    }
    /* A failover has continued the group that its former primary has deleted. */
    watch->is_split |= lineage->deleted_ms != 0 && lineage->highest_ms > lineage->deleted_ms;
}

static void count_page(struct region *region) {
    const struct core_entry *entry = region->ledger.entry;
    struct envelope envelope;
    size_t used = 0;

    must(envelope_next(entry->data, entry->len, &envelope, &used), "an envelope");
    Redoubt__GroupReceive *receive =
        redoubt__group_receive__unpack(NULL, envelope.payload_len, envelope.payload);

    CHECK(receive != NULL);
    region->world->counts.partial_pages += receive->page != NULL && !receive->page->is_last;
    redoubt__group_receive__free_unpacked(receive, NULL);
}

/* Returns true if only elections in the primary's region lie between the two epochs. */
static bool differ_at_most_in_term(Redoubt__GroupEpoch a, const Redoubt__GroupEpoch *b) {
    a.term = b->term;
    return group_epoch_compare(&a, b) == 0;
}

static void count_transitions(struct region *region, const Redoubt__Group *was,
                              const Redoubt__Group *now, uint16_t type) {
    struct sim_world *world = region->world;
    struct world_counts *counts = &world->counts;

    if ((was == NULL) != (now == NULL)) {
        group_note(&region->group, 0, now != NULL ? "has joined" : "has left");
    }
    counts->joins += was == NULL && now != NULL && counts->departures > 0;
    counts->departures += was != NULL && now == NULL && !was->config->is_deleted;
    if (was == NULL || now == NULL || differ_at_most_in_term(*was->epoch, now->epoch)) {
        return;
    }
    group_note(&region->group, 0, "epoch %" PRIu64 ".%" PRIu64 " of %s", now->epoch->number,
               now->epoch->round, now->epoch->region);
    if (!group_is_led_by(now, region->group.name)) {
        if (world->majority != NULL) {
            majority_followed(region);
        }
        return;
    }
    if (world->majority != NULL) {
        majority_took_over(region);
        counts->automatic +=
            now->epoch->round == 0 && world->groups->members[region->id].log->cause ==
                                          REDOUBT__GROUP_CAUSE__GROUP_CAUSE_AUTOMATIC;
    }
    if (now->epoch->round > 0) {
        counts->rounds++;
    } else if (world->majority != NULL) {
        const bool is_offered = world->groups->members[region->id].log->cause ==
                                REDOUBT__GROUP_CAUSE__GROUP_CAUSE_SWITCHOVER;
        *(is_offered ? &counts->switchovers : &counts->failovers) += 1;
    } else if (group_is_sought_by(was, region->group.name) || type != COMMAND_GROUP_RECEIVE) {
        counts->failovers++;
    } else {
        counts->switchovers++;
        if (!world->is_calm && world->n_regions > 2 &&
            dice_chance(&world->dice, AMBUSH_PER_MILLE)) {
            world_ambush(region, &world->regions[region_of_name(was->epoch->region)]);
        }
    }
}

static struct member member_read(const struct view *view) {
    struct member member = {.groups = NULL};

    must(view_groups(view, &member.groups), "the groups");
    if (group_of(&member) != NULL) {
        CHECK(member.groups->n_items == 1);
        must(view_group_log(view, group_of(&member)->id, &member.log), "the group's log");
        must(view_group_head(view, group_of(&member)->id, &member.head), "the group's head");
    }
    for (unsigned name = 0; name < WORLD_NAMES; name++) {
        must(view_secret(view, WORLD_ACCOUNT, secret_names[name], &member.secrets[name]),
             "a secret");
    }
    return member;
}

/* Prints to stderr and not to the trace, so that --trace does not change the trace's hash. */
static void print_member(const struct region *region, const struct member *member, uint16_t type) {
    const Redoubt__Group *group = group_of(member);

    if (group == NULL) {
        return;
    }
    (void)fprintf(stderr,
                  "%10s %-10s    command %u: group %" PRIu64 " v%" PRIu64 " epoch %" PRIu64
                  ".%" PRIu64 " %.2s promised %" PRIu64 ".%" PRIu64 " %.2s head %" PRIu64
                  " complete %" PRIu64 " whole %" PRIu64 " pending %" PRIu64 " failed %" PRIu64,
                  "", region->group.name, type, group->id, group->config->version,
                  group->epoch->number, group->epoch->round, group->epoch->region,
                  group->promised->number, group->promised->round, group->promised->region,
                  member->head, member->log->complete, group_whole(member->log),
                  member->log->pending, member->log->failed);
    (void)fprintf(stderr, "%s%s%s%s%s%s%s, members", group->has_copy ? "" : " joining",
                  member->log->is_recovering ? " recovering" : "",
                  group->is_confirmed ? "" : " unconfirmed",
                  group->has_rewind_to ? " rewinding" : "", group->is_settling ? " settling" : "",
                  group->is_leaving ? " leaving" : "", group->handover != NULL ? " handover" : "");
    for (size_t i = 0; i < group->config->n_members; i++) {
        (void)fprintf(stderr, " %.2s%s", group->config->members[i]->region,
                      group->config->members[i]->is_joining ? "?" : "");
    }
    (void)fprintf(stderr, "\n");
}

/* A replica of a region that is not a member is not one of the group's secrets. It may remain
 * when that region is added, because a member surveys its secrets only once. */
static void note_outside(const struct member *was, struct member *now) {
    const Redoubt__Group *group = group_of(now);

    for (unsigned name = 0; group != NULL && name < WORLD_NAMES; name++) {
        const Redoubt__Secret *secret = now->secrets[name];
        now->is_outside[name] =
            secret != NULL && secret->replica_of != NULL &&
            (was->is_outside[name] ||
             group_find_member(group->config, secret->replica_of->region) == NULL);
    }
}

/* The time of the last change tells apart most states that have equal contents. */
static void trace_ancestry(struct region *region, const struct member *now, bool is_by_client) {
    uint64_t digests[WORLD_NAMES] = {0};

    for (unsigned name = 0; name < WORLD_NAMES; name++) {
        const Redoubt__Secret *secret = now->secrets[name];
        if (secret != NULL && secret->group != NULL) {
            digests[name] = digest_of(secret) ^ (uint64_t)secret->changed_ms << 16;
        }
    }
    ancestry_see(region, group_of(now), digests, is_by_client);
}

void group_watch_see(struct region *region, const struct view *view, uint16_t type) {
    struct group_watch *watch = region->world->groups;
    struct member *now = &watch->members[region->id];
    AUTO(member_fini) struct member was = *now;
    const bool is_by_client =
        type != COMMAND_INBOUND_BATCH && (type < COMMAND_GROUP_ORDER || type > COMMAND_GROUP_STEP);

    *now = member_read(view);
    note_outside(&was, now);
    now->is_replaying = was.is_replaying && group_of(now) != NULL && group_of(now)->is_confirmed;
    if (region->world->majority != NULL) {
        trace_ancestry(region, now, is_by_client);
    }
    if (was.went_back) {
        return;
    }
    if (region->world->is_told) {
        print_member(region, now, type);
    }
    if (type == COMMAND_GROUP_RECEIVE) {
        count_page(region);
    }
    if (group_of(now) != NULL) {
        follow_lineage(region, group_of(&was), group_of(now), type);
    }
    count_transitions(region, group_of(&was), group_of(now), type);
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

struct region *group_watch_primary(struct sim_world *world) {
    struct region *primary = NULL;

    for (unsigned i = 0; i < world->n_regions; i++) {
        const Redoubt__Group *group = group_watch_group(&world->regions[i]);
        if (group != NULL && group_role(group, region_names[i], NULL) == GROUP_PRIMARY &&
            (primary == NULL ||
             group_epoch_compare(group->epoch, group_watch_group(primary)->epoch) > 0)) {
            primary = &world->regions[i];
        }
    }
    return primary;
}

/* Returns true if both regions are primaries, and neither is a member of the other's group. */
static bool are_estranged(const struct sim_world *world, unsigned a, unsigned b) {
    const Redoubt__Group *of_a = group_watch_group(&world->regions[a]);
    const Redoubt__Group *of_b = group_watch_group(&world->regions[b]);

    return of_a != NULL && of_b != NULL && of_a->id == of_b->id &&
           group_is_led_by(of_a, region_names[a]) && group_is_led_by(of_b, region_names[b]) &&
           group_find_member(of_a->config, region_names[b]) == NULL &&
           group_find_member(of_b->config, region_names[a]) == NULL;
}

/* Returns true if the region's group was deleted by a region that it had removed. */
static bool is_deleted_by_stranger(const struct sim_world *world, unsigned id) {
    const Redoubt__Group *group = group_watch_group(&world->regions[id]);

    for (size_t i = 0; group != NULL && i < world->groups->n_lineages; i++) {
        const struct lineage *lineage = &world->groups->lineages[i];
        if (lineage->id == group->id && lineage->deleted_ms != 0 && !group->is_leaving &&
            group_find_member(group->config, region_names[lineage->deleter]) == NULL) {
            return true;
        }
    }
    return false;
}

bool group_watch_is_split(const struct sim_world *world) {
    if (world->majority != NULL) {
        return false; /* orders that a majority confirms cannot contradict each other */
    }
    for (unsigned i = 0; i < world->n_regions * world->n_regions; i++) {
        if (are_estranged(world, i / world->n_regions, i % world->n_regions) ||
            is_deleted_by_stranger(world, i % world->n_regions)) {
            return true;
        }
    }
    return world->groups->is_split;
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
        if (is_member != (group != NULL) || (is_member && group->id != leading->id) ||
            member->went_back) {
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
        if (is_member && world->majority != NULL &&
            (!group_watch_has_recovered(&world->regions[i]) ||
             group_count_voters(group->config) != leading->config->n_members)) {
            return "a member does not count for a majority";
        }
    }
    return NULL;
}

static const Redoubt__Secret *grouped_secret(const struct member *member, unsigned name) {
    return member->is_outside[name] ? NULL : member->secrets[name];
}

void group_watch_judge(const struct sim_world *world) {
    struct group_watch *watch = world->groups;
    const struct member *primary = find_primary(world);

    for (unsigned name = 0; name < WORLD_NAMES; name++) {
        const Redoubt__Secret *secret = grouped_secret(primary, name);
        for (unsigned i = 0; i < world->n_regions; i++) {
            const struct member *member = &watch->members[i];
            if (group_of(member) != NULL &&
                (digest_of(grouped_secret(member, name)) != digest_of(secret) ||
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
    if (world->majority != NULL) {
        ancestry_judge(&world->regions[primary - watch->members]);
    }
    if (watch->run == RUN_SWITCHOVERS && world->counts.conflicts > 0) {
        sim_fail("a switchover has caused a conflict");
    }
}
