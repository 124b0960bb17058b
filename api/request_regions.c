#include "api/request_regions.h"

#include "base/limits.h"
#include "storage/lives.h"

#include <string.h>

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

static bool is_late(struct confirmation *confirmation, uint64_t now_ms) {
    uint_fast64_t begun_ms = 0;

    (void)atomic_compare_exchange_strong(&confirmation->begun_ms, &begun_ms, now_ms);
    return begun_ms != 0 && now_ms - begun_ms >= LIMIT_CONFIRMATION_MS;
}

bool confirmation_is_over(struct confirmation *confirmation, struct engine *engine,
                          struct peer_regions *regions, const struct world *world) {
    struct view *view;

    if (confirmation == NULL || atomic_load(&confirmation->is_over)) {
        return true;
    }
    view = view_new(engine);
    if (is_late(confirmation, world_mono_ms(world)) ||
        (view != NULL && (regions == NULL || all_have_heard(view, regions)))) {
        atomic_store(&confirmation->is_over, true);
    }
    view_free(view);
    return atomic_load(&confirmation->is_over);
}
