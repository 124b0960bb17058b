#include "jobs/settled_conflicts.h"

#include "model/stages.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"

/* Returns true if `present` lacks a value of `kept`, or lacks its later choice of AWSCURRENT. */
static bool lacks_version(const Redoubt__Secret *kept, const Redoubt__Secret *present) {
    for (size_t i = 0; i < kept->n_versions; i++) {
        const Redoubt__Version *version = kept->versions[i];
        const Redoubt__Version *same = version_find(present, version->id);

        if (version->has_kind && !kept_value_is_in(version, present)) {
            return true;
        }
        if (kept->changed_ms > present->changed_ms && version_carries(version, STAGE_CURRENT) &&
            (same == NULL || !version_carries(same, STAGE_CURRENT))) {
            return true;
        }
    }
    return false;
}

/* Returns true if an administrator has restored a value of `kept`. That administrator discards the
 * conflict next, and the command would fail if it were gone. */
static bool was_restored(const Redoubt__Secret *kept, const Redoubt__Secret *present) {
    for (size_t i = 0; i < present->n_versions; i++) {
        const Redoubt__Version *version = present->versions[i];

        if (version_is_restored(version) && version_find(kept, version->id) == NULL &&
            kept_value_is_in(version, kept)) {
            return true;
        }
    }
    return false;
}

bool conflict_is_settled(const struct view *view, const Redoubt__Overwritten *conflict) {
    const Redoubt__Secret *kept = conflict->secret;
    AUTO(secret_release) Redoubt__Secret *present = NULL;

    if (conflict->is_deletion || view_secret(view, conflict->account, kept->name, &present) != OK ||
        present == NULL || present->group == NULL || present->group->is_suspect ||
        lacks_version(kept, present) || was_restored(kept, present)) {
        return false;
    }
    return texts_are_equal(kept->policy, present->policy) &&
           (!kept->has_deletion_ms || present->has_deletion_ms);
}
