#include "api/admin/groups/group_needs.h"

#include "api/admin/groups/group_checks.h"
#include "rotation/managed.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/former_keys.h"
#include "storage/groups/group_functions.h"
#include "storage/groups/group_keys.h"
#include "storage/groups/owned_keys.h"
#include "storage/kms_regions.h"

#include <stdio.h>
#include <stdlib.h>

static void need_add_name(struct arena *arena, Redoubt__GroupMapping *need, const char *region,
                          const char *name) {
    Redoubt__RegionalName *item =
        need->n_names <= LIMIT_GROUP_KEY_HINTS ? arena_alloc(arena, sizeof(*item)) : NULL;

    if (item != NULL) {
        redoubt__regional_name__init(item);
        item->region = op_lend(region);
        item->name = arena_strdup(arena, name);
        need->names[need->n_names] = item;
        need->n_names += item->name != NULL ? 1 : 0;
    }
}

static bool is_listed(Redoubt__GroupMapping *const *all, size_t n, const char *region,
                      const char *name) {
    for (size_t i = 0; i < n; i++) {
        if (strcmp(all[i]->names[0]->name, name) == 0 &&
            strcmp(all[i]->names[0]->region, region) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns a new entry for `name` in the member `region`, or NULL if the list is full. */
static Redoubt__GroupMapping *need_new(struct group_needs *needs, Redoubt__GroupMapping **all,
                                       size_t *n, const char *region, const char *name) {
    struct arena *arena = needs->task->arena;

    if (*n == GROUP_NEEDS_MAX) {
        needs->is_partial = true;
        return NULL;
    }
    Redoubt__GroupMapping *need = arena_alloc(arena, sizeof(*need));
    Redoubt__RegionalName **names =
        arena_alloc(arena, (LIMIT_GROUP_KEY_HINTS + 1) * sizeof(Redoubt__RegionalName *));
    if (need == NULL || names == NULL) {
        return NULL;
    }
    redoubt__group_mapping__init(need);
    need->names = names;
    need_add_name(arena, need, region, name);
    return need->n_names > 0 ? (all[(*n)++] = need) : NULL;
}

bool group_need_is_former(const Redoubt__GroupMapping *need) {
    return strncmp(need->names[0]->name, GROUP_NEED_FORMER, strlen(GROUP_NEED_FORMER)) == 0;
}

struct alias_search {
    const struct task *task;
    Redoubt__GroupMapping *need;
    const char *key_id;
};

/* Adds the name that the key `name` of this region would have in the member. */
static void add_key_hint(const struct alias_search *search, const char *name) {
    const struct group_checks *checks = search->task->work;
    const char *region = search->need->names[0]->region;
    const char *mapped = group_key_mapped(checks->config, checks->primary, name, region);

    if (mapped != NULL || kms_id_is_multi_region(name)) {
        need_add_name(search->task->arena, search->need, region, mapped != NULL ? mapped : name);
    }
}

static bool note_alias(void *arg, const char *alias, const char *key_id) {
    const struct alias_search *search = arg;

    if (strcmp(key_id, search->key_id) == 0) {
        add_key_hint(search, alias);
    }
    return true;
}

const char *group_needs_key_id(struct group_needs *needs, const char *name) {
    const struct group_checks *checks = needs->task->work;
    const char *key = group_key_short(name);
    char *key_id = NULL;

    if (strncmp(key, "alias/", strlen("alias/")) != 0) {
        return key;
    }
    const enum errc code = view_alias(needs->task->view, checks->config->account, key, &key_id);
    needs->code = needs->code == OK ? code : needs->code;
    key = key_id != NULL ? arena_strdup(needs->task->arena, key_id) : NULL;
    free(key_id);
    return key;
}

/* Returns true if a caller has chosen a key for the secret's replica in `region`. */
static bool has_chosen_key(struct group_needs *needs, const Redoubt__Secret *secret,
                           const char *region) {
    const struct group_checks *checks = needs->task->work;
    const Redoubt__GroupReplica *replica = grouped_replica(secret->group, region);
    Redoubt__Link *link = NULL;
    const enum errc code =
        view_link(needs->task->view, checks->config->account, secret->name, region, &link);
    const bool has_key = (link != NULL && link->kms_key_id != NULL) ||
                         (replica != NULL && replica->kms_key_id != NULL);

    needs->code = needs->code == OK ? code : needs->code;
    redoubt__link__free_unpacked(link, NULL);
    return has_key;
}

static bool is_new_key(const struct group_checks *checks, const char *key_id) {
    size_t i = 0;

    while (i < checks->n_new_keys && !texts_are_equal(checks->new_keys[i], key_id)) {
        i++;
    }
    return i < checks->n_new_keys;
}

/* Returns true if the group owns the key, or is about to. `key_id` may be NULL. */
static bool is_group_key(struct group_needs *needs, const char *key_id) {
    const struct group_checks *checks = needs->task->work;
    AUTO(key_release) Redoubt__Key *key = NULL;
    const enum errc code =
        group_checks_all_keys(checks) && key_id != NULL
            ? view_key(needs->task->view, checks->config->account, key_id, &key)
            : view_owned_key(needs->task->view, needs->present, key_id, NULL, &key);

    needs->code = needs->code == OK ? code : needs->code;
    return key != NULL || is_new_key(checks, key_id);
}

static bool need_alias(void *arg, const char *alias, const char *key_id) {
    struct group_needs *needs = arg;

    const struct group_checks *checks = needs->task->work;

    /* A new member needs the aliases of all the group's keys. Existing members need only those of
     * the keys that this command adds. */
    if (!(checks->newcomer != NULL ? is_group_key(needs, key_id) : is_new_key(checks, key_id))) {
        return needs->code == OK;
    }
    if (needs->list.n_kept_names == GROUP_ALIASES_MAX) {
        needs->list.prefix = arena_strdup(needs->task->arena, alias);
        needs->needs_former_keys = true;
        return false;
    }
    char *pair = arena_printf(needs->task->arena, "%s=%s", key_id, alias);

    needs->list.kept_names[needs->list.n_kept_names] = pair;
    needs->list.n_kept_names += pair != NULL ? 1 : 0;
    return pair != NULL;
}

/* Lists the names under which `region` could have the key `key_id` of this region. */
static void need_add_names(struct group_needs *needs, Redoubt__GroupMapping *need,
                           const Redoubt__Grouped *grouped, const char *key_id) {
    const struct task *task = needs->task;
    const struct group_checks *checks = task->work;
    const char *region = need->names[0]->region, *there = NULL;
    struct alias_search search = {.task = task, .need = need, .key_id = key_id};

    if (group_key_in(checks->config, grouped, region, &there) && there != NULL) {
        need_add_name(task->arena, need, region, there);
        if (!group_key_is_implied(grouped, region, there) && !group_need_is_former(need)) {
            return;
        }
    }
    if (key_id != NULL && needs->code == OK) {
        add_key_hint(&search, key_id);
        needs->code = view_each_alias(task->view, checks->config->account, "", note_alias, &search);
    }
}

static void need_key(struct group_needs *needs, const Redoubt__Secret *secret, const char *region) {
    const struct group_checks *checks = needs->task->work;
    const char *key = kms_key_or_default(secret->kms_key_id);

    if (key == NULL || is_listed(needs->list.keys, needs->list.n_keys, region, key) ||
        has_chosen_key(needs, secret, region) ||
        (secret->group != NULL && secret->group->key_id != NULL) ||
        (checks->config->owns_keys && is_group_key(needs, group_needs_key_id(needs, key)))) {
        return;
    }
    Redoubt__GroupMapping *need =
        need_new(needs, needs->list.keys, &needs->list.n_keys, region, key);
    Redoubt__RegionalName named = {.region = op_lend(checks->primary), .name = op_lend(key)};
    const Redoubt__Grouped ungrouped = {.key = &named};

    if (need != NULL) {
        need_add_names(needs, need, secret->group != NULL ? secret->group : &ungrouped,
                       group_needs_key_id(needs, key));
    }
}

/* Returns true if `region` has the secret's values already, or gets them under a chosen key. */
static bool has_replica(struct group_needs *needs, const Redoubt__Secret *secret,
                        const char *region) {
    const struct group_checks *checks = needs->task->work;
    AUTO(link_release) Redoubt__Link *link = NULL;
    const enum errc code =
        view_link(needs->task->view, checks->config->account, secret->name, region, &link);

    needs->code = needs->code == OK ? code : needs->code;
    return (link != NULL && link->acked_revision == secret->revision) ||
           has_chosen_key(needs, secret, region);
}

/* A version whose key has been deleted needs no counterpart, because nobody can read it. */
static void need_former_key(struct group_needs *needs, const Redoubt__Secret *secret,
                            const Redoubt__Version *version, const char *region) {
    const struct group_checks *checks = needs->task->work;
    Redoubt__RegionalName own = {.region = op_lend(checks->primary), .name = version->key_id};
    const Redoubt__Grouped former = {
        .key = secret->group != NULL && version->former_key != NULL ? version->former_key : &own};
    char name[sizeof(GROUP_NEED_FORMER) + LIMIT_KMS_KEY_ID];
    bool exists = false;

    (void)snprintf(name, sizeof(name), GROUP_NEED_FORMER "%s", version->key_id);
    if (needs->code != OK || is_listed(needs->list.keys, needs->list.n_keys, region, name)) {
        return;
    }
    needs->code =
        view_has_key(needs->task->view, checks->config->account, version->key_id, &exists);
    if (!exists || is_group_key(needs, version->key_id) || has_replica(needs, secret, region)) {
        return;
    }
    Redoubt__GroupMapping *need =
        need_new(needs, needs->list.keys, &needs->list.n_keys, region, name);

    needs->needs_former_keys = true;
    if (need != NULL) {
        need_add_names(needs, need, &former, version->key_id);
    }
}

static void need_former_keys(struct group_needs *needs, const Redoubt__Secret *secret,
                             const char *region) {
    const struct group_checks *checks = needs->task->work;
    AUTO(secret_keys_fini) struct secret_keys keys = {.present = NULL};
    const enum errc code =
        view_secret_keys(needs->task->view, checks->config->account, secret, &keys);

    needs->code = needs->code == OK ? code : needs->code;
    for (size_t i = 0; i < secret->n_versions; i++) {
        const Redoubt__Version *version = secret->versions[i];
        const char *former = secret->group == NULL         ? version_former_key(&keys, version)
                             : version->former_key != NULL ? version->former_key->name
                                                           : NULL;

        if (kms_key_or_default(former) != NULL && version->key_id != NULL &&
            !texts_are_equal(version->key_id, keys.by_default)) {
            need_former_key(needs, secret, version, region);
        }
    }
}

static void need_function(struct group_needs *needs, const Redoubt__Rotation *rotation,
                          const char *region) {
    struct arena *arena = needs->task->arena;
    Redoubt__GroupMapping *need =
        rotation != NULL && rotation->enabled && rotation->function_arn != NULL &&
                !managed_is(rotation->function_arn) && /* every node has the built-in rotations */
                !is_listed(needs->list.functions, needs->list.n_functions, region,
                           rotation->function_arn)
            ? need_new(needs, needs->list.functions, &needs->list.n_functions, region,
                       rotation->function_arn)
            : NULL;
    const struct group_checks *checks = needs->task->work;
    char room[FUNCTION_ARN_ROOM];

    if (need != NULL) {
        need_add_name(arena, need, region,
                      group_function_in(checks->config, rotation->function_arn, region, room));
    }
}

void group_needs_init(struct group_needs *needs, struct task *task, const Redoubt__Group *present) {
    *needs =
        (struct group_needs){.task = task, .present = present, .list = REDOUBT__GROUP_CONFIG__INIT};
    needs->list.keys = arena_alloc(task->arena, GROUP_NEEDS_MAX * sizeof(Redoubt__GroupMapping *));
    needs->list.functions =
        arena_alloc(task->arena, GROUP_NEEDS_MAX * sizeof(Redoubt__GroupMapping *));
    needs->list.kept_names = arena_alloc(task->arena, GROUP_ALIASES_MAX * sizeof(char *));
}

void group_needs_add_secret(struct group_needs *needs, const Redoubt__Secret *secret,
                            const char *region) {
    need_key(needs, secret, region);
    need_former_keys(needs, secret, region);
    need_function(needs, secret->rotation, region);
}

void group_needs_add_unmarked(struct group_needs *needs, const Redoubt__Secret *secret,
                              const char *region) {
    const struct view *view = needs->task->view;
    const char *account = ((const struct group_checks *)needs->task->work)->config->account;
    AUTO(secret_keys_fini) struct secret_keys keys = {.present = NULL};

    needs->code = needs->code == OK ? view_secret_keys(view, account, secret, &keys) : needs->code;
    for (size_t i = 0; needs->code == OK && i < secret->n_versions; i++) {
        const char *former = NULL;

        needs->code = view_unmarked_key(view, account, &keys, secret->versions[i], &former);
        if (kms_key_or_default(former) != NULL) {
            need_former_key(needs, secret, secret->versions[i], region);
        }
    }
}

enum errc group_needs_add_aliases(struct group_needs *needs) {
    const struct group_checks *checks = needs->task->work;

    return view_each_alias(needs->task->view, checks->config->account, "", need_alias, needs);
}
