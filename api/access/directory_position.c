#include "api/access/directory_position.h"

#include "storage/groups/group_quorum.h"

#include <string.h>

/* The records of the group of the identities. `log` is NULL if this region is not a member. */
struct membership {
    Redoubt__Groups *groups;
    Redoubt__GroupLog *log;
};

static void membership_fini(struct membership *membership) {
    groups_release(&membership->groups);
    group_log_release(&membership->log);
}

static enum errc membership_read(const struct view *view, struct membership *ret) {
    const enum errc code = view_identity_group(view, &ret->groups);

    return code == OK && ret->groups != NULL && !ret->groups->items[0]->is_leaving
               ? view_group_log(view, ret->groups->items[0]->id, &ret->log)
               : code;
}

struct directory_position directory_position_read(struct engine *engine) {
    AUTO(membership_fini) struct membership membership = {.log = NULL};
    struct view *view = view_new(engine);
    struct directory_position position = {.is_set = view != NULL &&
                                                    membership_read(view, &membership) == OK &&
                                                    membership.log != NULL};

    view_free(view);
    if (position.is_set) {
        const Redoubt__GroupLog *log = membership.log;
        const Redoubt__IdentityMark *mark = identity_mark_at(log->identities, UINT64_MAX);
        const Redoubt__GroupEpoch *epoch =
            mark != NULL ? epoch_of_stamp(log->history, log->n_history, mark->stamp) : NULL;

        position.epoch_ms = epoch != NULL ? (uint64_t)epoch->began_ms : 0;
        position.stamp = epoch != NULL ? mark->stamp : 0;
    }
    return position;
}

bool directory_is_at_most(struct engine *engine, const struct directory_position *other) {
    if (!other->is_set) {
        return false;
    }
    const struct directory_position own = directory_position_read(engine);

    return own.is_set && (own.epoch_ms != other->epoch_ms ? own.epoch_ms < other->epoch_ms
                                                          : own.stamp <= other->stamp);
}

/* The state that this home has taken over counts as confirmed. Otherwise a home without a majority,
 * after a forced move, would have no confirmed entry at all. */
static bool is_confirmed(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                         const Redoubt__IdentityMark *mark) {
    return mark->stamp <= log->receipts->anchor || group_majority_has(group, log, mark->stamp);
}

enum errc directory_entry_is_unconfirmed(const struct view *view, uint64_t revision, bool *ret) {
    AUTO(membership_fini) struct membership membership = {.log = NULL};
    const enum errc code = membership_read(view, &membership);
    const Redoubt__GroupLog *log = membership.log;

    *ret = false;
    if (code != OK || log == NULL || log->identities == NULL ||
        !membership.groups->items[0]->config->acks_majority) {
        return code;
    }
    const Redoubt__Group *group = membership.groups->items[0];

    if (log->identities->has_agreed) { /* a takeover has made the later changes suspect */
        *ret = revision > log->identities->agreed;
        return OK;
    }
    /* A home that has restarted is only a candidate, but it still has its last receipts. */
    if (log->receipts == NULL || strcmp(group->epoch->region, membership.groups->region) != 0) {
        return OK;
    }
    for (size_t i = log->identities->n_marks; i-- > 0;) {
        if (is_confirmed(group, log, log->identities->marks[i])) {
            *ret = revision > log->identities->marks[i]->revision;
            break;
        }
    }
    return OK;
}
