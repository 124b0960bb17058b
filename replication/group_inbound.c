#include "replication/group_inbound.h"

#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/group_keys.h"
#include "storage/group_role.h"
#include "storage/kms_regions.h"
#include "storage/vault.h"

#include <string.h>

static const char *named_key(const Redoubt__Grouped *grouped, const char *region) {
    const Redoubt__GroupReplica *replica = grouped_replica(grouped, region);

    return replica != NULL ? replica->kms_key_id : NULL;
}

/* Returns true if no caller has chosen another key since this region stored the secret. */
static bool keeps_key(const Redoubt__Secret *local, const Redoubt__WireItem *item,
                      const char *region) {
    const Redoubt__Grouped *theirs = item->secret->group;

    if (local == NULL || strcmp(local->suffix, item->suffix) != 0) {
        return false;
    }
    if (local->group == NULL) {
        return local->replica_of != NULL && kms_key_or_default(local->kms_key_id) != NULL &&
               (local->own_kms_key || named_key(theirs, region) == NULL);
    }
    const Redoubt__RegionalName *key = local->group->key;
    const char *named = named_key(theirs, region);

    /* RemoveRegionsFromReplication forgets a named key, but does not ask for another one. */
    return (named == NULL || texts_are_equal(named_key(local->group, region), named)) &&
           (key == NULL || theirs->key == NULL ? key == theirs->key
                                               : strcmp(key->region, theirs->key->region) == 0 &&
                                                     strcmp(key->name, theirs->key->name) == 0);
}

static bool has_key(const struct view *view, const char *account, const char *name) {
    AUTO(text_release) char *id = NULL;
    struct err unused;

    return vault_resolve_key(view, account, name, &id, &unused) == OK;
}

/* The first hint is the id of the sender's key. */
static bool is_multi_region(const Redoubt__WireItem *item) {
    return item->n_key_hints > 0 && kms_id_is_multi_region(item->key_hints[0]);
}

/* Finds a key by the names that the sender's key has. Returns NULL if there is none. */
static const char *key_by_hints(const struct view *view, const Redoubt__GroupConfig *config,
                                const Redoubt__WireBatch *batch, const Redoubt__WireItem *item) {
    const size_t n = item->n_key_hints <= LIMIT_GROUP_KEY_HINTS ? item->n_key_hints : 0;
    const char *found = NULL;

    for (size_t i = 0; found == NULL && i < n; i++) {
        found = group_key_mapped(config, batch->from_region, item->key_hints[i], batch->to_region);
    }
    for (size_t i = is_multi_region(item) ? 0 : 1; found == NULL && i < n; i++) {
        if ((i == 0 || strncmp(item->key_hints[i], "alias/", strlen("alias/")) == 0) &&
            has_key(view, item->account, item->key_hints[i])) {
            found = item->key_hints[i];
        }
    }
    return kms_key_or_default(found);
}

enum errc group_inbound_key(const struct view *view, const Redoubt__WireBatch *batch,
                            const Redoubt__WireItem *item, char **ret_name, char **ret_id,
                            struct err *err) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    AUTO(secret_release) Redoubt__Secret *local = NULL;
    const char *name = NULL;
    enum errc code = view_groups(view, &groups);

    if (code == OK) {
        code = view_secret_labelled(view, item->account, item->name, &local);
    }
    if (code != OK) {
        return err_default(err, code);
    }
    const Redoubt__Group *group = groups_find_id(groups, batch->group->id);
    const Redoubt__GroupConfig *config =
        batch->group->config != NULL || group == NULL ? batch->group->config : group->config;
    const bool is_kept = keeps_key(local, item, batch->to_region);

    if (is_kept) {
        name = kms_key_or_default(local->kms_key_id);
    } else if (config == NULL ||
               !group_key_in(config, item->secret->group, batch->to_region, &name)) {
        name = config != NULL ? key_by_hints(view, config, batch, item) : NULL;
        if (name == NULL) {
            return err_default(err, ERR_INVALID_PARAMETER);
        }
    } else if (is_multi_region(item) &&
               group_key_is_implied(item->secret->group, batch->to_region, name) &&
               !has_key(view, item->account, name)) {
        const char *related = key_by_hints(view, config, batch, item);
        name = related != NULL ? related : name;
    }
    *ret_name = name != NULL ? strdup(name) : NULL;
    if (name != NULL && *ret_name == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (item->n_values == 0 && (is_kept || name == NULL)) {
        return OK;
    }
    /* Another account's key is used only if a caller in this region was authorized for it. */
    return is_kept ? vault_resolve_any_key(view, item->account, name, ret_id, err)
                   : vault_resolve_key(view, item->account, name, ret_id, err);
}
