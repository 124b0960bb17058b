#include "storage/groups/owned_keys.h"

#include "storage/groups/group_keys.h"
#include "storage/groups/group_role.h"
#include "storage/related_keys.h"
#include "storage/vault.h"

#include <stdio.h>
#include <stdlib.h>

struct key_item_name key_item_of_key(const char *key_id) {
    struct key_item_name name;

    (void)snprintf(name.text, sizeof(name.text), KEY_ITEM_PREFIX "key/%s", key_id);
    return name;
}

struct key_item_name key_item_of_alias(const char *alias) {
    struct key_item_name name;

    (void)snprintf(name.text, sizeof(name.text), KEY_ITEM_PREFIX "%s", alias);
    return name;
}

struct key_item_name key_item_of_grant(const char *key_id, const char *grant_id) {
    struct key_item_name name;

    (void)snprintf(name.text, sizeof(name.text), KEY_ITEM_PREFIX "grant/%s/%s", grant_id, key_id);
    return name;
}

/* Returns the rest of `text` after `start`, or NULL if `text` begins differently. */
static const char *after(const char *text, const char *start) {
    return strncmp(text, start, strlen(start)) == 0 ? text + strlen(start) : NULL;
}

bool key_item_parse(const char *name, struct key_item *ret) {
    const char *grant = after(name, KEY_ITEM_PREFIX "grant/");

    *ret = (struct key_item){.kind = KEY_ITEM_KEY, .name = after(name, KEY_ITEM_PREFIX "key/")};
    if (after(name, KEY_ITEM_PREFIX "alias/") != NULL) {
        ret->kind = KEY_ITEM_ALIAS;
        ret->name = after(name, KEY_ITEM_PREFIX);
    } else if (grant != NULL && strlen(grant) > GRANT_ID && grant[GRANT_ID] == '/') {
        ret->kind = KEY_ITEM_GRANT;
        memcpy(ret->grant_id, grant, GRANT_ID);
        ret->name = grant_id_is_valid(ret->grant_id) ? grant + GRANT_ID + 1 : NULL;
    }
    return ret->name != NULL && ret->name[0] != '\0' && strlen(ret->name) <= LIMIT_ALIAS &&
           after(ret->name, "alias/aws/") == NULL;
}

Redoubt__Group *groups_find_keys(const Redoubt__Groups *groups, const char *account) {
    for (size_t i = 0; groups != NULL && i < groups->n_items; i++) {
        Redoubt__Group *group = groups->items[i];

        if (group->config->owns_keys && !group->is_leaving &&
            strcmp(group->config->account, account) == 0) {
            return group;
        }
    }
    return NULL;
}

bool group_owns_key(const Redoubt__Group *group, const Redoubt__Key *key) {
    return group != NULL && !group->is_leaving && key_is_from_group(key, group->id) &&
           !key->group->is_released;
}

bool group_lacks_key(const Redoubt__Group *group, const Redoubt__Key *key, const char *here) {
    const Redoubt__Key *part = key_part_of(key, here);

    return !group_owns_key(group, key) || (part != NULL && part->is_unshared);
}

Redoubt__Group *groups_find_owner(const Redoubt__Groups *groups, const Redoubt__Key *key) {
    Redoubt__Group *group =
        key != NULL && key->group != NULL ? groups_find_id(groups, key->group->id) : NULL;

    return group_owns_key(group, key) ? group : NULL;
}

Redoubt__Group *groups_find_item(const Redoubt__Groups *groups, const char *account,
                                 const char *name) {
    return name_is_of_key_item(name) ? groups_find_keys(groups, account)
                                     : groups_find_secret(groups, account, name);
}

enum errc view_owned_key(const struct view *view, const Redoubt__Group *group, const char *name,
                         const char *region, Redoubt__Key **ret) {
    char *key_id = NULL;
    struct err unused;

    *ret = NULL;
    if (group == NULL || !group->config->owns_keys || name == NULL) {
        return OK;
    }
    enum errc code =
        vault_resolve_key_in(view, group->config->account, name, region, &key_id, &unused);

    code = code == OK ? view_key(view, group->config->account, key_id, ret) : code;
    free(key_id);
    if (!group_owns_key(group, *ret)) {
        redoubt__key__free_unpacked(*ret, NULL);
        *ret = NULL;
    }
    return errc_http_status(code) >= 500 ? code : OK;
}

enum errc view_common_key(const struct view *view, const Redoubt__Group *group, const char *name,
                          const char *region, Redoubt__Key **ret) {
    struct alias_targets targets;
    enum errc code = view_owned_key(view, group, name, region, ret);

    if (*ret == NULL || (group->config->fixed_home != NULL && !group->config->gathers)) {
        return code;
    }
    code = view_alias_targets(view, group->config->account, group_key_short(name), &targets);
    /* While the group gathers, a region without a target may still have an alias of its own. */
    if (code != OK || (group->config->gathers ? alias_targets_are_regional(&targets) &&
                                                    alias_targets_find(&targets, region) == NULL
                                              : alias_targets_differ(&targets))) {
        redoubt__key__free_unpacked(*ret, NULL);
        *ret = NULL;
    }
    return code;
}

enum errc view_key_is_owned(const struct view *view, const Redoubt__Key *key, bool *ret) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const enum errc code = key != NULL && key->group != NULL ? view_groups(view, &groups) : OK;

    *ret = groups_find_owner(groups, key) != NULL;
    return code;
}
