#include "storage/groups/group_vouch.h"

#include "storage/engine/key.h"
#include "storage/groups/group_quorum.h"
#include "storage/groups/owned_keys.h"

#include <string.h>

/* With more unconfirmed changes, a read waits for all of them instead of checking each. */
enum { UNCONFIRMED_MAX = 256 };

/* Names the reign and its voters. The result is not 0. */
static uint64_t vouch_for(const Redoubt__Group *group) {
    const uint64_t numbers[] = {group->id, group->config->version};

    return key_hash(group_reign_digest(group->epoch), numbers, sizeof(numbers)) | 1;
}

static bool group_may_vouch(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                            const char *region) {
    return group_epoch_compare(group->epoch, group->promised) == 0 &&
           strcmp(group->epoch->region, region) != 0 && group_has_voter(group->config, region) &&
           group->has_copy && !group->is_leaving && group_knows_promises(group, log);
}

uint64_t view_group_vouch(const struct view *view, uint64_t id, const char *region) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    const Redoubt__Group *group =
        view_groups(view, &groups) == OK ? groups_find_id(groups, id) : NULL;

    return group != NULL && view_group_log(view, id, &log) == OK && log != NULL &&
                   group_may_vouch(group, log, region)
               ? vouch_for(group)
               : 0;
}

/* Returns false if only a barrier can confirm the name's state. */
static bool add_name(const struct view *view, const Redoubt__Group *group,
                     const Redoubt__GroupLog *log, const char *name, Redoubt__GroupTicket *ticket) {
    Redoubt__Secret *secret = NULL;
    const enum errc code = view_secret_labelled(view, group->config->account, name, &secret);
    uint64_t stamp = secret != NULL && secret->group != NULL ? secret->group->stamp : 0;
    const bool is_unlogged = secret != NULL && stamp == 0;

    redoubt__secret__free_unpacked(secret, NULL);
    if (code != OK || is_unlogged ||
        (stamp == 0 && view_group_tombstone(view, group->id, name, &stamp) != OK)) {
        return false;
    }
    if (stamp == 0) {
        return true; /* the group has never had the name */
    }
    ticket->lowest = ticket->n_names > 0 && ticket->lowest < stamp ? ticket->lowest : stamp;
    ticket->names[ticket->n_names++] = group_name_hash(name);
    return !group_needs_new_stamp(group, log, stamp);
}

struct unconfirmed {
    size_t n;
    bool may_matter;
};

/* A key decides who may read a secret, and a deletion can change which secret a partial ARN names.
 */
static bool see_unconfirmed(void *arg, uint64_t stamp, const Redoubt__GroupChange *change) {
    struct unconfirmed *unconfirmed = arg;

    unconfirmed->may_matter = change->is_deleted || name_is_of_key_item(change->name) ||
                              ++unconfirmed->n > UNCONFIRMED_MAX;
    return !unconfirmed->may_matter;
}

/* Returns true if no change that still lacks a majority can affect the read of another secret. */
static bool has_only_secret_writes(const struct view *view, uint64_t id,
                                   const Redoubt__GroupReceipts *receipts) {
    struct unconfirmed unconfirmed = {.n = 0};
    uint64_t through = 0;

    for (size_t i = 0; i < receipts->n_items; i++) {
        through = receipts->items[i]->through > through ? receipts->items[i]->through : through;
    }
    return view_each_group_change(view, id, through, see_unconfirmed, &unconfirmed) == OK &&
           !unconfirmed.may_matter;
}

bool view_vouched_ticket(const struct view *view, const struct vouched_read *read,
                         const char *region, Redoubt__GroupTicket *ticket) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    const Redoubt__Group *group =
        view_groups(view, &groups) == OK ? groups_find_id(groups, read->id) : NULL;

    if (group_role(group, region, NULL) != GROUP_PRIMARY || read->vouch != vouch_for(group) ||
        !group_epochs_share_reign(read->epoch, group->epoch) ||
        view_group_log(view, group->id, &log) != OK || log == NULL || log->receipts == NULL ||
        log->receipts->needed != 1 || view_group_head(view, group->id, &ticket->stamp) != OK) {
        return false;
    }
    for (size_t i = 0; i < read->n_names; i++) {
        if (!add_name(view, group, log, read->names[i], ticket)) {
            return false;
        }
    }
    if (read->shows_one_secret && ticket->n_names == 1 &&
        has_only_secret_writes(view, group->id, log->receipts)) {
        ticket->stamp = ticket->lowest;
    }
    return true;
}
