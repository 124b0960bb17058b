/* Commands that set the region's name and level. */
#include "base/limits.h"
#include "model/secret_id.h"
#include "state/commands/apply.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"

#include <string.h>

/* Records the region's creation time, unless it is already set. It also serves as the creation date
 * of account root users that have no record of their own. */
static void note_beginning(Redoubt__Region *region, protobuf_c_boolean has, int64_t now_ms) {
    if (!region->has_began_ms && time_is_valid(has, now_ms)) {
        region->has_began_ms = true;
        region->began_ms = now_ms;
    }
}

/* REGION_INIT sets the region's name and first level. Repeating it changes nothing. */

void region_init_apply(struct txn *txn, const struct apply_context *context,
                       const Redoubt__RegionInit *init, Redoubt__Result *result) {
    AUTO(region_release) Redoubt__Region *present = NULL;
    Redoubt__Region record = REDOUBT__REGION__INIT;

    if (!region_name_is_valid(init->name) || !level_is_valid(init->has_level, init->level)) {
        refuse_malformed(result);
        return;
    }
    present = state_region(txn);
    if (present == NULL) {
        record.name = init->name;
        record.has_level = true;
        record.level = init->level;
        note_beginning(&record, init->has_now_ms, init->now_ms);
        txn_put_region(txn, &record);
    } else if (strcmp(present->name, init->name) != 0) {
        refuse(result, ERR_INVALID_REQUEST, "This region is already named %s.", present->name);
    }
}

/* SET_LEVEL raises the region level, which determines the commands that may be proposed. The level
 * never falls, because the log, the state and snapshots may already use its features. */

void set_level_apply(struct txn *txn, const struct apply_context *context,
                     const Redoubt__SetLevel *set, Redoubt__Result *result) {
    AUTO(region_release) Redoubt__Region *region = NULL;

    if (!level_is_valid(set->has_level, set->level)) {
        refuse_malformed(result);
        return;
    }
    region = state_region(txn);
    if (region == NULL) {
        refuse_malformed(result); /* the region has not been initialized */
        return;
    }
    if (set->level < region->level) {
        refuse(result, ERR_INVALID_REQUEST,
               "The region is already at level %u, and its level cannot be lowered.",
               region->level);
    } else if (set->level > region->level) {
        region->has_level = true;
        region->level = set->level;
        note_beginning(region, set->has_now_ms, set->now_ms);
        txn_put_region(txn, region);
    }
}
