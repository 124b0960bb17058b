/* Checks that nothing is lost which a client was told. Every write creates a state of its name,
 * which descends from the state that its region had before. The checks know states only by their
 * contents, and use no stamps, cursors or receipts.
 *
 * Two states can have equal contents, for example two deletions. A region that shows such contents
 * may have either state, and every check accepts the more favourable one. */
#include "majority.h"

#include "world.h"

#include <inttypes.h>
#include <stdlib.h>

enum { NO_STATE = STATES_MAX };

struct state {
    uint64_t digest;
    uint64_t former_digest;
    unsigned region; /* the writer */
    uint64_t index;  /* in the writer's log */
    uint64_t written_us;
    unsigned holders;        /* a bit for each region that has had these contents since then */
    struct states ancestors; /* includes the state itself */
    Redoubt__GroupEpoch settled_in; /* the epoch in which a client was first told of the state */
};

/* State 0 is the absence of the secret at the beginning. */
struct family {
    struct state states[STATES_MAX];
    unsigned n;
    struct states settled; /* the states that were acknowledged or read */
};

/* A region at one index of its log. */
struct snapshot {
    uint64_t digests[WORLD_NAMES];
    unsigned written[WORLD_NAMES]; /* the state, if this region wrote it in its present reign */
    unsigned known[WORLD_NAMES];   /* the number of states that existed at the time */
    Redoubt__GroupEpoch epoch;     /* its region is one of region_names, or NULL */
    bool needs_majority;
    unsigned voters; /* a bit for each region */
};

struct ancestry {
    struct family families[WORLD_NAMES];
    struct snapshot *snapshots[WORLD_REGIONS]; /* owned; by index */
    size_t room[WORLD_REGIONS];
    struct snapshot newest[WORLD_REGIONS];
};

static bool states_have(const struct states *states, unsigned id) {
    return (states->bits[id / 64] >> id % 64 & 1) != 0;
}

static void states_add(struct states *states, unsigned id) {
    states->bits[id / 64] |= UINT64_C(1) << id % 64;
}

/* Returns the latest member of `wanted` that `states` lacks, or NO_STATE. */
static unsigned states_lack(const struct states *states, const struct states *wanted) {
    for (unsigned i = ARRAY_LEN(states->bits); i-- > 0;) {
        const uint64_t missing = wanted->bits[i] & ~states->bits[i];
        if (missing != 0) {
            return i * 64 + 63 - (unsigned)__builtin_clzll(missing);
        }
    }
    return NO_STATE;
}

struct ancestry *ancestry_new(void) {
    struct ancestry *ancestry = calloc(1, sizeof(*ancestry));

    CHECK(ancestry != NULL);
    for (unsigned name = 0; name < WORLD_NAMES; name++) {
        struct family *family = &ancestry->families[name];
        family->states[0].holders = (1U << WORLD_REGIONS) - 1;
        states_add(&family->states[0].ancestors, 0);
        family->n = 1;
    }
    return ancestry;
}

void ancestry_free(struct ancestry *ancestry) {
    for (unsigned i = 0; i < WORLD_REGIONS; i++) {
        free(ancestry->snapshots[i]);
    }
    free(ancestry);
}

static const struct snapshot *snapshot_at(const struct region *region, uint64_t index) {
    static const struct snapshot empty = {.written = {NO_STATE, NO_STATE, NO_STATE},
                                          .known = {1, 1, 1}};

    CHECK(index <= region->ledger.last);
    return index == 0 ? &empty : &region->world->majority->ancestry->snapshots[region->id][index];
}

static void snapshot_put(const struct region *region, const struct snapshot *snapshot) {
    struct ancestry *ancestry = region->world->majority->ancestry;
    struct snapshot **snapshots = &ancestry->snapshots[region->id];
    const uint64_t index = region->ledger.last;

    if (index >= ancestry->room[region->id]) {
        ancestry->room[region->id] = 2 * index + 256;
        *snapshots = reallocarray(*snapshots, ancestry->room[region->id], sizeof(**snapshots));
        CHECK(*snapshots != NULL);
    }
    (*snapshots)[index] = *snapshot;
    ancestry->newest[region->id] = *snapshot;
}

static bool may_be(const struct family *family, const struct snapshot *snapshot, unsigned name,
                   unsigned id) {
    return snapshot->written[name] != NO_STATE
               ? id == snapshot->written[name]
               : id < snapshot->known[name] && family->states[id].digest == snapshot->digests[name];
}

static struct states ancestors_of(const struct family *family, const struct snapshot *snapshot,
                                  unsigned name) {
    struct states all = {{0}};

    for (unsigned id = 0; id < family->n; id++) {
        for (size_t i = 0; may_be(family, snapshot, name, id) && i < ARRAY_LEN(all.bits); i++) {
            all.bits[i] |= family->states[id].ancestors.bits[i];
        }
    }
    return all;
}

/* Returns the state that a client's command has created. */
static unsigned add_state(const struct region *region, const struct snapshot *was, unsigned name,
                          uint64_t digest) {
    struct ancestry *ancestry = region->world->majority->ancestry;
    struct family *family = &ancestry->families[name];
    struct state state = {.digest = digest,
                          .former_digest = was->digests[name],
                          .region = region->id,
                          .index = region->ledger.last,
                          .written_us = region->world->now_us,
                          .ancestors = ancestors_of(family, was, name)};

    /* A restored region applies again the commands that were in its log when it was copied. */
    for (unsigned id = 1; id < family->n; id++) {
        const struct state *old = &family->states[id];
        if (old->region == state.region && old->index == state.index && old->digest == digest &&
            old->former_digest == state.former_digest) {
            return id;
        }
    }
    CHECK(family->n < STATES_MAX);
    for (unsigned i = 0; i < WORLD_REGIONS; i++) {
        state.holders |= (ancestry->newest[i].digests[name] == digest ? 1U : 0U) << i;
    }
    states_add(&state.ancestors, family->n);
    family->states[family->n] = state;
    return family->n++;
}

static void must_descend(const struct region *region, const struct snapshot *snapshot,
                         unsigned name, const struct states *required, const char *deed) {
    const struct family *family = &region->world->majority->ancestry->families[name];
    const struct states ancestors = ancestors_of(family, snapshot, name);
    const unsigned lost = states_lack(&ancestors, required);

    if (lost != NO_STATE) {
        const struct state *state = &family->states[lost];
        sim_fail("%s %s %s as %04x, without the acknowledged state %04x that %s wrote at %" PRIu64
                 " ms",
                 region->group.name, deed, secret_names[name],
                 (unsigned)(snapshot->digests[name] & 0xffff), (unsigned)(state->digest & 0xffff),
                 region_names[state->region], state->written_us / MS);
    }
}

/* A primary must have all that its predecessors have acknowledged, also before anybody asks. */
static void check_primary(const struct region *region, const struct snapshot *now, unsigned name) {
    const struct family *family = &region->world->majority->ancestry->families[name];
    struct states required = {{0}};

    for (unsigned id = 0; id < family->n; id++) {
        const Redoubt__GroupEpoch *epoch = &family->states[id].settled_in;
        if (states_have(&family->settled, id) && group_epoch_compare(epoch, &now->epoch) < 0 &&
            !group_epochs_share_reign(epoch, &now->epoch)) {
            states_add(&required, id);
        }
    }
    must_descend(region, now, name, &required, "is the primary and has");
}

static unsigned voters_of(const Redoubt__GroupConfig *config) {
    unsigned voters = 0;

    for (size_t i = 0; i < config->n_members; i++) {
        const Redoubt__GroupMember *member = config->members[i];
        voters |= (member->is_joining ? 0U : 1U) << region_of_name(member->region);
    }
    return voters;
}

void ancestry_see(struct region *region, const Redoubt__Group *group,
                  const uint64_t digests[WORLD_NAMES], bool is_by_client) {
    struct ancestry *ancestry = region->world->majority->ancestry;
    const struct snapshot was = *snapshot_at(region, region->ledger.last - 1);
    struct snapshot now = {.needs_majority = group != NULL && group->config->acks_majority};
    bool goes_on = false;

    if (group != NULL) {
        now.epoch = *group->epoch;
        now.epoch.region = (char *)(uintptr_t)region_names[region_of_name(group->epoch->region)];
        now.voters = voters_of(group->config);
        goes_on = was.epoch.region != NULL && group_epochs_share_reign(&was.epoch, &now.epoch) &&
                  group_is_led_by(group, region->group.name);
    }
    for (unsigned name = 0; name < WORLD_NAMES; name++) {
        struct family *family = &ancestry->families[name];
        const bool has_changed = digests[name] != was.digests[name];
        now.digests[name] = digests[name];
        now.written[name] = goes_on && !has_changed ? was.written[name] : NO_STATE;
        if (goes_on && has_changed && is_by_client) {
            now.written[name] = add_state(region, &was, name, digests[name]);
        }
        now.known[name] = family->n;
        for (unsigned id = 0; id < family->n; id++) {
            family->states[id].holders |= (family->states[id].digest == digests[name] ? 1U : 0U)
                                          << region->id;
        }
        if (group != NULL && group_role(group, region->group.name, NULL) == GROUP_PRIMARY) {
            check_primary(region, &now, name);
        }
    }
    snapshot_put(region, &now);
}

bool ancestry_needs_majority(const struct region *region, uint64_t index) {
    return snapshot_at(region, index)->needs_majority;
}

struct claim ancestry_begin(const struct sim_world *world, unsigned name, bool is_read) {
    return (struct claim){.name = name,
                          .is_read = is_read,
                          .began_us = world->now_us,
                          .required = world->majority->ancestry->families[name].settled};
}

/* Returns a bit for each region that has had the snapshot's state, or a later one. */
static unsigned find_holders(const struct family *family, const struct snapshot *snapshot,
                             unsigned name) {
    unsigned holders = 0;

    for (unsigned id = 0; id < family->n; id++) {
        for (unsigned later = id; may_be(family, snapshot, name, id) && later < family->n;
             later++) {
            const struct state *state = &family->states[later];
            holders |= states_have(&state->ancestors, id) ? state->holders : 0;
        }
    }
    return holders;
}

/* The voters may change while a request waits. A majority of any of those sets is enough. */
static bool is_majority(const struct region *region, uint64_t index, unsigned regions) {
    for (; index <= region->ledger.last; index++) {
        const unsigned voters = snapshot_at(region, index)->voters;
        if (2 * __builtin_popcount(voters & regions) > __builtin_popcount(voters)) {
            return true;
        }
    }
    return false;
}

static void check_majority(const struct region *region, const struct claim *claim,
                           const char *deed) {
    const struct sim_world *world = region->world;
    const struct family *family = &world->majority->ancestry->families[claim->name];
    const unsigned holders = find_holders(family, snapshot_at(region, claim->index), claim->name);
    unsigned reached = 1U << region->id;

    for (unsigned i = 0; i < world->n_regions; i++) {
        reached |= (world->wan.answered_us[region->id][i] >= claim->began_us ? 1U : 0U) << i;
    }
    if (!is_majority(region, claim->index, reached)) {
        sim_fail("%s %s %s, although no majority has answered it since %" PRIu64 " ms",
                 region->group.name, deed, secret_names[claim->name], claim->began_us / MS);
    }
    if (!is_majority(region, claim->index, holders)) {
        sim_fail("%s %s %s of %" PRIu64 " ms, although no majority has stored it",
                 region->group.name, deed, secret_names[claim->name], claim->began_us / MS);
    }
}

void ancestry_acknowledge(struct region *region, const struct claim *claim) {
    struct family *family = &region->world->majority->ancestry->families[claim->name];
    const struct snapshot *snapshot = snapshot_at(region, claim->index);
    const char *deed = claim->is_read ? "answers a read of" : "acknowledges";
    unsigned found = NO_STATE;
    unsigned n = 0;

    group_note(&region->group, 0, "%s %s: %04x", deed, secret_names[claim->name],
               (unsigned)(snapshot->digests[claim->name] & 0xffff));
    must_descend(region, snapshot, claim->name, &claim->required, deed);
    check_majority(region, claim, deed);
    for (unsigned id = 0; id < family->n; id++) {
        if (may_be(family, snapshot, claim->name, id) &&
            states_lack(&family->states[id].ancestors, &claim->required) == NO_STATE) {
            found = id;
            n++;
        }
    }
    if (n == 1 && !states_have(&family->settled, found)) {
        states_add(&family->settled, found);
        family->states[found].settled_in = snapshot->epoch;
    }
}

void ancestry_judge(const struct region *primary) {
    const struct ancestry *ancestry = primary->world->majority->ancestry;

    for (unsigned name = 0; name < WORLD_NAMES; name++) {
        must_descend(primary, &ancestry->newest[primary->id], name,
                     &ancestry->families[name].settled, "is the final primary and has");
    }
}
