#include "jobs/settled_conflicts.h"

#include "api/admin/kept_secrets.h"
#include "api/secretsmanager/secret_value.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"

static bool has_same_current(const Redoubt__Secret *a, const Redoubt__Secret *b) {
    const Redoubt__Version *in_a = secret_value_current(a), *in_b = secret_value_current(b);

    return in_a == NULL || (in_b != NULL && version_has_digest(in_b, &in_a->digest));
}

bool conflict_is_settled(const struct view *view, const Redoubt__Overwritten *conflict) {
    const Redoubt__Secret *kept = conflict->secret;
    AUTO(secret_release) Redoubt__Secret *present = NULL;

    if (conflict->is_deletion || view_secret(view, conflict->account, kept->name, &present) != OK ||
        present == NULL || present->group == NULL || present->group->is_suspect ||
        kept_count_missing(conflict, present).value > 0) {
        return false;
    }
    return texts_are_equal(kept->policy, present->policy) &&
           (!kept->has_deletion_ms || present->has_deletion_ms) &&
           (kept->changed_ms <= present->changed_ms || has_same_current(kept, present));
}
