#include "api/status/at_risk.h"

#include "storage/groups/group_role.h"
#include "storage/groups/owned_keys.h"

enum secret_protection secret_protection(const Redoubt__Groups *groups, const char *account,
                                         const Redoubt__Secret *secret,
                                         const struct view_links *links) {
    const Redoubt__Group *group = groups_find_secret(groups, account, secret->name);

    if (secret->group != NULL && group != NULL && group->config->n_members > 1) {
        return SECRET_GROUPED;
    }
    if (secret->replica_of != NULL || secret->account_origin != NULL || secret->has_deletion_ms) {
        return SECRET_DISPENSABLE;
    }
    for (size_t i = 0; i < links->n; i++) {
        if (links->items[i]->acked_revision != 0 && !links->items[i]->has_failure) {
            return SECRET_REPLICATED;
        }
    }
    return SECRET_AT_RISK;
}

bool key_is_at_risk(const Redoubt__Groups *groups, const char *account, const Redoubt__Key *key) {
    const Redoubt__Group *group = groups_find_keys(groups, account);

    return key->is_customers && key->state != REDOUBT__KEY_STATE__KEY_PENDING_DELETION &&
           group_lacks_key(groups_find_owner(groups, key), key,
                           groups != NULL ? groups->region : "") &&
           (key->multi_region == NULL || key->multi_region->n_regions < 2 ||
            (group != NULL && group_takes_key(group->config, true)));
}
