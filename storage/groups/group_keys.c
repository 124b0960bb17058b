#include "storage/groups/group_keys.h"

#include "storage/groups/group_role.h"
#include "storage/kms_regions.h"
#include "storage/vault.h"

#include <string.h>

const char *group_key_short(const char *key) {
    static const char before_id[] = "key/";
    const char *resource = strncmp(key, "arn:", 4) == 0 ? strrchr(key, ':') + 1 : key;

    return resource != key && strncmp(resource, before_id, strlen(before_id)) == 0
               ? resource + strlen(before_id)
               : resource;
}

static const char *name_in(const Redoubt__GroupMapping *mapping, const char *region) {
    for (size_t i = 0; i < mapping->n_names; i++) {
        if (strcmp(mapping->names[i]->region, region) == 0) {
            return mapping->names[i]->name;
        }
    }
    return NULL;
}

const char *group_key_mapped(const Redoubt__GroupConfig *config, const char *key_region,
                             const char *key, const char *region) {
    for (size_t i = 0; i < config->n_keys; i++) {
        const char *from = name_in(config->keys[i], key_region);
        const char *to = name_in(config->keys[i], region);
        if (from != NULL && to != NULL &&
            strcmp(group_key_short(from), group_key_short(key)) == 0) {
            return to;
        }
    }
    return NULL;
}

/* An alias and the id of a multi-Region key can name a key in every member. */
static bool is_portable(const Redoubt__GroupConfig *config, const char *key) {
    const char *name = group_key_short(key);
    char owner[LIMIT_ACCOUNT + 1];

    return strncmp(name, "alias/", strlen("alias/")) == 0 ||
           (kms_id_is_multi_region(name) &&
            (!vault_account_of(key, owner) || strcmp(owner, config->account) == 0));
}

bool group_key_is_implied(const Redoubt__Grouped *grouped, const char *region, const char *name) {
    return grouped->key != NULL && grouped->key_id == NULL &&
           strcmp(grouped->key->region, region) != 0 && name == group_key_short(grouped->key->name);
}

bool group_key_in(const Redoubt__GroupConfig *config, const Redoubt__Grouped *grouped,
                  const char *region, const char **ret) {
    const Redoubt__GroupReplica *replica = grouped_replica(grouped, region);
    const Redoubt__RegionalName *key = grouped->key;

    *ret = replica != NULL ? replica->kms_key_id : NULL;
    if (*ret != NULL || key == NULL) {
        return true;
    }
    *ret = grouped->key_id != NULL || strcmp(key->region, region) == 0
               ? key->name
               : group_key_mapped(config, key->region, key->name, region);
    if (*ret == NULL && is_portable(config, key->name)) {
        *ret = group_key_short(key->name);
    }
    return *ret != NULL;
}

bool group_key_is_shared(const Redoubt__Grouped *grouped, const char *region) {
    const Redoubt__GroupReplica *replica = grouped_replica(grouped, region);

    return grouped != NULL && grouped->key_id != NULL &&
           (replica == NULL || replica->kms_key_id == NULL);
}

const Redoubt__RegionKey *grouped_guard(const Redoubt__Grouped *grouped, const char *region) {
    const Redoubt__GroupReplica *replica = grouped_replica(grouped, region);

    return replica != NULL ? replica->guard : NULL;
}

bool group_has_own_key(const Redoubt__GroupConfig *config, const Redoubt__Grouped *grouped,
                       const char *region) {
    const Redoubt__GroupReplica *replica = grouped_replica(grouped, region);

    /* An entry without `via` can also belong to a kept name. */
    return replica != NULL && (replica->via == NULL || group_find_member(config, region) != NULL) &&
           (replica->kms_key_id != NULL ||
            (replica->guard != NULL && strcmp(replica->guard->id, VAULT_DEFAULT_ALIAS) != 0));
}

bool group_key_is_unconfirmed(const Redoubt__GroupConfig *config, const Redoubt__Secret *secret,
                              const char *region) {
    const char *key = secret->kms_key_id;
    const char *derived = NULL;

    if (secret->group == NULL || key == NULL || strncmp(key, "alias/", strlen("alias/")) != 0) {
        return false;
    }
    if (group_key_in(config, secret->group, region, &derived)) {
        return derived != NULL && group_key_is_implied(secret->group, region, derived) &&
               kms_id_is_multi_region(derived);
    }
    /* The sender resolves a mapping that names the secret's key by one of its aliases. */
    for (size_t i = 0; i < config->n_keys; i++) {
        const char *from = name_in(config->keys[i], secret->group->key->region);
        const char *to = name_in(config->keys[i], region);

        if (from != NULL && to != NULL && strcmp(to, key) == 0 &&
            strncmp(group_key_short(from), "alias/", strlen("alias/")) == 0) {
            return false;
        }
    }
    return true;
}

bool group_key_requested(const Redoubt__GroupConfig *config, const Redoubt__Grouped *grouped,
                         const char *region, const char **key) {
    const Redoubt__GroupReplica *replica = grouped_replica(grouped, region);

    if (*key != NULL || replica == NULL || replica->kms_key_id == NULL) {
        return *key != NULL;
    }
    Redoubt__Grouped withdrawn = *grouped;

    withdrawn.n_replicas = 0;
    return group_key_in(config, &withdrawn, region, key);
}
