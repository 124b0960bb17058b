#include "jobs/settled_conflicts.h"

#include "model/stages.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/groups/group_role.h"
#include "storage/groups/groups.h"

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

/* Returns true if the change with this stamp has followed all of the group's takeovers, and none of
 * them may have lost an acknowledged change. */
static bool follows_all_acknowledged(const struct view *view, const Redoubt__Group *group,
                                     uint64_t stamp) {
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    bool has_kept =
        group->config->acks_majority && view_group_log(view, group->id, &log) == OK && log != NULL;

    for (size_t i = 0; has_kept && i < log->n_history; i++) {
        const Redoubt__GroupBranch *branch = log->history[i];

        has_kept = branch->fork < stamp && (branch->has_may_lose ? !branch->may_lose : i == 0);
    }
    return has_kept;
}

/* Returns true if a client has deleted the secret after the failover. The group then had every
 * acknowledged value of the conflict, and the deletion was meant for all of them. */
static bool was_deleted(const struct view *view, const Redoubt__Overwritten *conflict) {
    const Redoubt__Secret *kept = conflict->secret;
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    Redoubt__GroupChange *row = NULL;
    const Redoubt__Group *group = view_groups(view, &groups) == OK
                                      ? groups_find_secret(groups, conflict->account, kept->name)
                                      : NULL;
    uint64_t stamp = 0;
    const bool is_deleted = group != NULL && strcmp(group->config->name, conflict->group) == 0 &&
                            kept->changed_ms >= group->config->created_ms && kept->group != NULL &&
                            view_group_tombstone(view, group->id, kept->name, &stamp) == OK &&
                            stamp != 0 && follows_all_acknowledged(view, group, stamp) &&
                            view_group_change(view, group->id, stamp, &row) == OK && row != NULL &&
                            !row->is_contested;

    redoubt__group_change__free_unpacked(row, NULL);
    return is_deleted;
}

bool conflict_is_settled(const struct view *view, const Redoubt__Overwritten *conflict) {
    const Redoubt__Secret *kept = conflict->secret;
    AUTO(secret_release) Redoubt__Secret *present = NULL;

    if (conflict->is_deletion || view_secret(view, conflict->account, kept->name, &present) != OK) {
        return false;
    }
    if (present == NULL) {
        return was_deleted(view, conflict);
    }
    if (present->group == NULL || present->group->is_suspect || lacks_version(kept, present) ||
        was_restored(kept, present)) {
        return false;
    }
    return texts_are_equal(kept->policy, present->policy) &&
           (!kept->has_deletion_ms || present->has_deletion_ms);
}
