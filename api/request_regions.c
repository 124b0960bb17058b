#include "api/request_regions.h"

#include "base/limits.h"
#include "storage/groups/groups.h"
#include "storage/lives.h"

#include <string.h>

/* A peer can confirm this region's start before this region has asked it for its groups. */
enum { DISCOVERY_MS = 2 * LIMIT_WATERMARKS_IDLE_MS };
/* After one lost group has come back, requests wait this long for the group of the identities.
 * api/serving/currency_check.c asks the peers for that group meanwhile. */
enum { OTHER_GROUPS_MS = 3000 };

/* Returns true if every peer region has compared its replication state with this region's since
 * this region started (view_is_confirmed). Paused peers are skipped: they cannot be contacted. */
static bool all_have_heard(const struct view *view, struct peer_regions *regions) {
    char region[LIMIT_REGION_NAME + 1] = "", next[LIMIT_REGION_NAME + 1];
    bool has_heard = true;

    for (;;) {
        peer_regions_next(regions, region, next);
        if (next[0] == '\0') {
            return true;
        }
        memcpy(region, next, sizeof(region));
        if (!peer_regions_is_paused(regions, region) &&
            (view_is_confirmed(view, region, &has_heard) != OK || !has_heard)) {
            return false;
        }
    }
}

/* Returns true if `ms` have passed since the first call with this `begun`. */
static bool has_lasted(atomic_uint_fast64_t *begun, uint64_t now_ms, uint64_t ms) {
    uint_fast64_t begun_ms = atomic_load(begun);

    if (begun_ms == 0) {
        (void)atomic_compare_exchange_strong(begun, &begun_ms, now_ms);
    }
    return begun_ms != 0 && now_ms >= begun_ms + ms;
}

static bool has_group_with_witness(const struct view *view) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    bool has_group = false;

    if (view_groups(view, &groups) != OK) {
        return false;
    }
    for (size_t i = 0; groups != NULL && i < groups->n_items; i++) {
        has_group = has_group || groups->items[i]->config->n_witnesses > 0;
    }
    return has_group;
}

static bool awaits_identity_group(struct confirmation *confirmation, const struct view *view,
                                  uint64_t now_ms) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;

    return atomic_load(&confirmation->has_lacked_group) &&
           (view_identity_group(view, &groups) != OK || groups == NULL) &&
           !has_lasted(&confirmation->returned_ms, now_ms, OTHER_GROUPS_MS);
}

bool confirmation_is_over(struct confirmation *confirmation, struct engine *engine,
                          struct peer_regions *regions, const struct world *world) {
    if (confirmation == NULL || atomic_load(&confirmation->is_over)) {
        return true;
    }
    const uint64_t now_ms = world_mono_ms(world);
    const bool is_late = has_lasted(&confirmation->begun_ms, now_ms, LIMIT_CONFIRMATION_MS);
    const bool is_witnessed = atomic_load(&confirmation->is_witnessed);

    if (is_late && !is_witnessed) {
        return true; /* not final, because a witness's probe can still reveal a lost group */
    }
    struct view *view = view_new(engine);
    const bool has_heard = view != NULL && (regions == NULL || all_have_heard(view, regions));
    const bool lacks_group = view == NULL || (is_witnessed && !has_group_with_witness(view));
    const bool has_all_groups = !lacks_group && !awaits_identity_group(confirmation, view, now_ms);

    view_free(view);
    if (lacks_group) {
        atomic_store(&confirmation->has_lacked_group, true);
    }
    if (lacks_group ? has_heard && has_lasted(&confirmation->heard_ms, now_ms, DISCOVERY_MS)
                    : has_all_groups && (has_heard || is_late)) {
        atomic_store(&confirmation->is_over, true);
    }
    return atomic_load(&confirmation->is_over);
}

struct witness_counts {
    size_t all, unreached;
};

/* Counts only the witnesses in the configuration file, because that file survives a loss of data.
 * A witness that a command has added is recorded in the store, and so is no sign of such a loss.
 * Counting that witness would stop a site from serving until its invited machines had joined. */
static void count_witness(void *arg, const struct peer_region *region) {
    struct witness_counts *counts = arg;

    if (peer_region_is_witness(region) && region->configured != NULL && !region->is_paused) {
        counts->all++;
        counts->unreached += region->probes.result_ms == 0 || region->probes.failures > 0;
    }
}

bool confirmation_expects_witness(struct peer_regions *regions) {
    struct witness_counts counts = {0};

    peer_regions_each(regions, count_witness, &counts);
    return counts.all > 0;
}

bool confirmation_awaits_witness(struct confirmation *confirmation, struct peer_regions *regions,
                                 const struct world *world) {
    struct witness_counts counts = {0};

    if (confirmation == NULL || regions == NULL) {
        return false;
    }
    peer_regions_each(regions, count_witness, &counts);
    if (counts.unreached > 0 && atomic_load(&confirmation->reached_ms) == 0) {
        return true;
    }
    return counts.all > 0 &&
           !has_lasted(&confirmation->reached_ms, world_mono_ms(world), LIMIT_CONFIRMATION_MS);
}
