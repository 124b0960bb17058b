#include "replication/groups/group_inbound.h"

#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/former_keys.h"
#include "storage/groups/group_keys.h"
#include "storage/groups/group_role.h"
#include "storage/kms_regions.h"
#include "storage/vault.h"

#include <string.h>

/* The search for an earlier match reads at most this many secrets. */
enum { MATCH_SCAN_MAX = 4 * LIMIT_LIST_SCAN };

/* An item whose key has to be found. */
struct search {
    const struct view *view;
    const Redoubt__GroupConfig *config;
    const Redoubt__WireBatch *batch;
    const Redoubt__WireItem *item;
    size_t n_hints;
    bool awaits_mapping;
    size_t scanned;
    const char *match; /* one of the item's hints */
};

static const char *named_key(const Redoubt__Grouped *grouped, const char *region) {
    const Redoubt__GroupReplica *replica = grouped_replica(grouped, region);

    return replica != NULL ? replica->kms_key_id : NULL;
}

/* Returns true if no caller has chosen another key since this region stored the secret. */
static bool keeps_key(const Redoubt__Secret *local, const Redoubt__WireItem *item,
                      const char *region) {
    const Redoubt__Grouped *theirs = item->secret->group;

    if (local == NULL || strcmp(local->suffix, item->suffix) != 0 ||
        grouped_guard(theirs, region) != NULL) {
        return false;
    }
    if (local->group == NULL) {
        return local->replica_of != NULL && kms_key_or_default(local->kms_key_id) != NULL &&
               (local->own_kms_key || named_key(theirs, region) == NULL);
    }
    const Redoubt__RegionalName *key = local->group->key;
    const char *named = named_key(theirs, region);
    const Redoubt__GroupReplica *before = grouped_replica(local->group, region);
    const Redoubt__GroupReplica *now = grouped_replica(theirs, region);

    /* A new request without a key asks for the default key, if the secret has that one. */
    if (theirs->key == NULL && named == NULL && before != NULL && before->kms_key_id != NULL &&
        now != NULL && now->requests > before->requests) {
        return false;
    }
    /* Up to level 13, a removal could forget a named key, but did not ask for another one. */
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

static bool is_alias(const char *name) {
    return strncmp(name, "alias/", strlen("alias/")) == 0;
}

/* Release 0.3.0 took any key that had one of the aliases of the sender's key. A secret that was
 * stored in that way lends its match to new secrets under the same key. A secret with requested
 * replicas does not, because a caller may have chosen its key. */
static bool see_match(void *arg, const Redoubt__Secret *secret) {
    struct search *search = arg;
    const Redoubt__RegionalName *wanted = search->item->secret->group->key;

    if (group_key_is_unconfirmed(search->config, secret, search->batch->to_region) &&
        secret->group->n_replicas == 0 && strcmp(secret->group->key->region, wanted->region) == 0 &&
        strcmp(group_key_short(secret->group->key->name), group_key_short(wanted->name)) == 0) {
        for (size_t i = 1; i < search->n_hints; i++) {
            if (strcmp(search->item->key_hints[i], secret->kms_key_id) == 0) {
                search->match = search->item->key_hints[i];
            }
        }
    }
    return search->match == NULL && ++search->scanned < MATCH_SCAN_MAX;
}

static enum errc find_earlier_match(struct search *search) {
    const Redoubt__WireItem *item = search->item;
    bool has_common_alias = false;

    for (size_t i = 1; !has_common_alias && i < search->n_hints; i++) {
        has_common_alias = has_key(search->view, item->account, item->key_hints[i]);
    }
    return has_common_alias && !search->awaits_mapping
               ? view_each_prefixed(search->view, item->account, search->config->prefix, "",
                                    see_match, search)
               : OK;
}

/* Finds a key by the id and the aliases of the sender's key. The first hint is the id. Anybody who
 * may create keys could create an alias, so a common alias alone proves nothing. */
static enum errc key_by_hints(struct search *search, const char **ret) {
    const Redoubt__WireItem *item = search->item;
    const char *from = item->sealer != NULL ? item->sealer : search->batch->from_region;

    *ret = NULL;
    for (size_t i = 0; *ret == NULL && i < search->n_hints; i++) {
        *ret = kms_key_or_default(
            group_key_mapped(search->config, from, item->key_hints[i], search->batch->to_region));
    }
    if (*ret == NULL && search->n_hints > 0 && kms_id_is_multi_region(item->key_hints[0]) &&
        has_key(search->view, item->account, item->key_hints[0])) {
        *ret = item->key_hints[0];
    }
    const enum errc code = *ret == NULL ? find_earlier_match(search) : OK;

    *ret = *ret != NULL ? *ret : search->match;
    return code;
}

/* An alias that the secret names counts only if it was here when the secret first arrived.
 * Otherwise the secret would wait for whoever creates that alias. */
static enum errc choose_key(struct search *search, const Redoubt__Secret *local, const char **ret) {
    const Redoubt__Grouped *grouped = search->item->secret->group;
    const char *region = search->batch->to_region;
    const char *derived = NULL;
    const bool is_derived = group_key_in(search->config, grouped, region, &derived);

    *ret = derived;
    if (is_derived && (derived == NULL || !group_key_is_implied(grouped, region, derived))) {
        return OK;
    }
    if (is_derived && has_key(search->view, search->item->account, derived) &&
        (!is_alias(derived) || !search->awaits_mapping ||
         (local != NULL && texts_are_equal(local->kms_key_id, derived)))) {
        return OK;
    }
    const enum errc code = key_by_hints(search, ret);

    if (code != OK || *ret != NULL) {
        return code;
    }
    /* Only a caller who may replicate a multi-Region key can create its replica. */
    return is_derived && !is_alias(derived) && !search->awaits_mapping && search->scanned == 0
               ? ERR_INVALID_PARAMETER
               : ERR_ACCESS_DENIED;
}

enum errc group_inbound_awaits_mapping(const struct view *view, const Redoubt__WireBatch *batch,
                                       const Redoubt__WireItem *item, bool *ret) {
    AUTO(group_pending_release) Redoubt__GroupPending *pending = NULL;
    const enum errc code = view_group_pending(view, batch->group->id, item->name, &pending);

    *ret = pending != NULL && pending->failure == REDOUBT__VERDICT__VERDICT_DENIED_THERE;
    return code;
}

/* The result is borrowed, and NULL if neither the message nor this region has a configuration. */
static const Redoubt__GroupConfig *config_of(const Redoubt__WireBatch *batch,
                                             const Redoubt__Groups *groups) {
    const Redoubt__Group *group = groups_find_id(groups, batch->group->id);

    return batch->group->config != NULL || group == NULL ? batch->group->config : group->config;
}

static enum errc find_name(const struct view *view, const Redoubt__WireBatch *batch,
                           const Redoubt__WireItem *item, const Redoubt__Secret *local,
                           char **ret) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct search search = {.view = view,
                            .batch = batch,
                            .item = item,
                            .n_hints =
                                item->n_key_hints <= LIMIT_GROUP_KEY_HINTS ? item->n_key_hints : 0};
    const char *name = NULL;
    enum errc code = view_groups(view, &groups);

    search.config = config_of(batch, groups);
    if (code == OK && item->secret->group->key != NULL) {
        code = group_inbound_awaits_mapping(view, batch, item, &search.awaits_mapping);
    }
    if (code == OK) {
        code = search.config != NULL ? choose_key(&search, local, &name) : ERR_INVALID_PARAMETER;
    }
    *ret = code == OK && name != NULL ? strdup(name) : NULL;
    return code == OK && name != NULL && *ret == NULL ? ERR_NO_MEMORY : code;
}

enum errc group_inbound_key(const struct view *view, const Redoubt__WireBatch *batch,
                            const Redoubt__WireItem *item, char **ret_name, char **ret_id,
                            struct err *err) {
    AUTO(secret_release) Redoubt__Secret *local = NULL;

    if (group_key_is_shared(item->secret->group, batch->to_region)) {
        *ret_name = strdup(item->secret->group->key->name);
        return *ret_name != NULL ? OK : err_default(err, ERR_NO_MEMORY);
    }
    enum errc code = view_secret_labelled(view, item->account, item->name, &local);
    const bool is_kept = code == OK && keeps_key(local, item, batch->to_region);

    *ret_name = NULL;
    if (is_kept && kms_key_or_default(local->kms_key_id) != NULL) {
        *ret_name = strdup(local->kms_key_id);
        code = *ret_name != NULL ? OK : ERR_NO_MEMORY;
    } else if (code == OK && !is_kept) {
        code = find_name(view, batch, item, local, ret_name);
    }
    if (code != OK) {
        return err_default(err, code);
    }
    if (item->n_values == 0 && (is_kept || *ret_name == NULL)) {
        return OK;
    }
    /* Another account's key is used only if a caller in this region was authorized for it. */
    return is_kept ? vault_resolve_any_key(view, item->account, *ret_name, ret_id, err)
                   : vault_resolve_key(view, item->account, *ret_name, ret_id, err);
}

/* A name that this region lacks does not end the search, because no caller can give an old version
 * another key. A mapping must therefore be able to replace a key that a rebuilt region has lost. */
enum errc group_inbound_former_key(const struct view *view, const Redoubt__WireBatch *batch,
                                   const Redoubt__WireItem *item, const Redoubt__WireValue *value,
                                   char **ret_id) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const Redoubt__Grouped former = grouped_under_former_key(
        item->secret->group, version_find(item->secret, value->version_id));
    const char *from = item->sealer != NULL ? item->sealer : batch->from_region;
    const char *region = batch->to_region, *name = NULL;
    bool awaits_mapping = false;
    struct err unused;
    enum errc code = view_groups(view, &groups);
    const Redoubt__GroupConfig *config = config_of(batch, groups);

    code = code == OK ? group_inbound_awaits_mapping(view, batch, item, &awaits_mapping) : code;
    if (code != OK || config == NULL) {
        return code != OK ? code : ERR_INVALID_PARAMETER;
    }
    if (group_key_in(config, &former, region, &name) &&
        (name == NULL ||
         (has_key(view, item->account, name) &&
          !(awaits_mapping && is_alias(name) && group_key_is_implied(&former, region, name))))) {
        return vault_resolve_key(view, item->account, name, ret_id, &unused);
    }
    for (size_t i = 0; i < value->n_key_hints && i < LIMIT_GROUP_KEY_HINTS; i++) {
        const char *hint = value->key_hints[i];

        name = kms_key_or_default(group_key_mapped(config, from, hint, region));
        name = name == NULL && kms_id_is_multi_region(hint) ? hint : name;
        if (name != NULL && has_key(view, item->account, name)) {
            return vault_resolve_key(view, item->account, name, ret_id, &unused);
        }
    }
    return ERR_ACCESS_DENIED;
}
