#include "api/admin/groups/group_scope.h"

#include "api/access/authorize.h"
#include "api/access/kms_key.h"
#include "api/access/writer.h"
#include "base/shell.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/groups/group_role.h"
#include "storage/groups/owned_keys.h"
#include "storage/kms_regions.h"
#include "storage/related_keys.h"
#include "storage/vault.h"

#include <string.h>

/* The key is in the arena. */
static enum errc find_key(struct task *task, const struct view *view, const char *account,
                          const char *name, Redoubt__Key **ret) {
    AUTO(text_release) char *key_id = NULL;
    struct err unused;
    enum errc code = name[0] != '\0' ? vault_resolve_key(view, account, name, &key_id, &unused)
                                     : ERR_INVALID_PARAMETER;

    code = code == OK ? view_key(view, account, key_id, ret) : code;
    if (code != OK && errc_http_status(code) >= 500) {
        return code;
    }
    if (*ret == NULL) {
        return err_set(task->err, ERR_INVALID_PARAMETER,
                       "Account %s has no KMS key \"%.200s\" in %s. Run the command in the key's "
                       "region, which must be the group's primary.",
                       account, name, task->service->region);
    }
    (void)key_select(*ret, task->service->region);
    return op_keep(task->arena, *ret) ? OK : ERR_NO_MEMORY;
}

/* --- permissions --- */

static enum errc authorize_key(struct op_context *context, const Redoubt__Key *key,
                               const char *region) {
    const struct policy_key replica = {.name = "kms:ReplicaRegion", .values = &region, .n = 1};
    const struct access_question question = {.action = "kms:ReplicateKey",
                                             .target = kms_target_of(context, key),
                                             .more = &replica,
                                             .n_more = 1};

    if (context->arena->failed) {
        return op_no_memory(context);
    }
    return strcmp(region, context->region) != 0 ? authorize(context, &question) : OK;
}

static enum errc authorize_members(struct op_context *context, const Redoubt__Key *key,
                                   const Redoubt__GroupConfig *config, const char *regions) {
    char *rest = arena_strdup(context->arena, regions);
    enum errc code = rest != NULL ? OK : ERR_NO_MEMORY;

    for (size_t i = 0; code == OK && config != NULL && i < config->n_members; i++) {
        code = authorize_key(context, key, config->members[i]->region);
    }
    while (code == OK && config == NULL && rest != NULL) {
        code = authorize_key(context, key, strsep(&rest, ","));
    }
    return code;
}

enum errc group_scope_authorize(struct task *task, const char *add_keys, const char *group,
                                const char *account, const char *regions, bool gathers) {
    if (task->via != VIA_SIGNATURE || add_keys[0] == '\0') {
        return OK;
    }
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct op_context context = *task->context;
    struct view *view = view_new(task->service->engine);
    char *rest = arena_strdup(task->arena, add_keys);
    enum errc code = view != NULL && rest != NULL ? view_groups(view, &groups) : ERR_NO_MEMORY;
    const Redoubt__Group *own = account == NULL ? groups_find_name(groups, group) : NULL;

    context.view = view;
    context.account = own != NULL ? own->config->account : account;
    if (code == OK && context.account == NULL) {
        code = err_set(task->err, ERR_INVALID_PARAMETER,
                       "%s is not a member of the group %s. Add a key in the group's primary.",
                       task->service->region, group);
    }
    while (code == OK && rest != NULL && !(gathers || (own != NULL && own->config->gathers))) {
        Redoubt__Key *key = NULL;

        code = find_key(task, view, context.account, strsep(&rest, ","), &key);
        code = code == OK ? authorize_members(&context, key, own != NULL ? own->config : NULL,
                                              own == NULL ? regions : "")
                          : code;
    }
    view_free(view);
    return code;
}

/* --- the configuration --- */

/* The related keys stop exchanging their material when the group owns them. */
static enum errc check_related_keys(struct task *task, const Redoubt__GroupConfig *config,
                                    const Redoubt__Key *key) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const enum errc code = view_groups(task->view, &groups);
    const Redoubt__Group *present = groups_find_keys(groups, config->account);

    /* In a dry run, `config` lacks the names of former members that the existing group keeps, so
     * the loop also looks for each name in that group. */
    for (size_t i = 0; code == OK && key_is_exchanged(key) && i < key->multi_region->n_regions;
         i++) {
        const Redoubt__KeyRegion *entry = key->multi_region->regions[i];

        if (kms_region_counts(task->view, entry) && !group_has_name(config, entry->name) &&
            (present == NULL || !group_has_name(present->config, entry->name))) {
            return err_set(
                task->err, ERR_INVALID_PARAMETER,
                "The multi-Region key %s cannot join the group, because %s has a related "
                "key and is not a member. Add that region, or delete its key. If the "
                "region is lost, run: redoubt region remove %s --force",
                key->id, entry->name, SHELL(entry->name));
        }
    }
    return code;
}

static enum errc check_key(struct task *task, const struct group_checks *checks,
                           const Redoubt__Key *key) {
    if (!key->is_customers || (key->multi_region != NULL && checks->config->fixed_home == NULL)) {
        return err_set(
            task->err, ERR_INVALID_PARAMETER,
            "The KMS key %s cannot join a failover group, because %s.", key->id,
            key->is_customers
                ? "it is a multi-Region key. Replicate it to the members, or add --fixed-regions"
                : "it belongs to the service. Every member has a default key of its own");
    }
    const enum errc code = check_related_keys(task, checks->config, key);

    if (code != OK || checks->writer[0] == '\0') {
        return code;
    }
    const Redoubt__Writer *writer =
        op_unpack(task->arena, &redoubt__writer__descriptor, checks->writer);
    struct op_context client = *task->context;
    AUTO(arena_fini) struct arena scratch;

    arena_init(&scratch, LIMIT_REQUEST_ARENA);
    client.arena = &scratch;
    client.view = task->view;
    if (writer == NULL || !writer_is_valid(writer)) {
        return err_set(task->err, ERR_MALFORMED, "\"writer\" must describe a caller.");
    }
    const enum errc known = writer_become(&client, writer);

    client.op = NULL;
    client.signed_region = client.region;
    client.account = checks->config->account;
    return known == OK ? authorize_members(&client, key, checks->config, "") : known;
}

struct key_scan {
    struct task *task;
    const struct group_checks *checks;
    const Redoubt__Groups *groups;
    enum errc code;
};

static bool check_regional_key(void *arg, const char *account, const Redoubt__Key *key) {
    struct key_scan *scan = arg;

    if (key->is_customers && groups_find_owner(scan->groups, key) == NULL) {
        scan->code = check_key(scan->task, scan->checks, key);
    }
    return scan->code == OK;
}

static enum errc check_all_keys(struct task *task, const struct group_checks *checks) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    enum errc code = view_groups(task->view, &groups);
    struct key_scan scan = {.task = task, .checks = checks, .groups = groups};

    code = code == OK
               ? view_each_key(task->view, checks->config->account, "", check_regional_key, &scan)
               : code;
    return code == OK ? scan.code : code;
}

/* Only the primary can look a key up, so another region takes each name for an id. */
static enum errc list_keys(struct task *task, struct group_checks *checks, bool is_primary) {
    char *rest = checks->add_keys[0] != '\0' ? arena_strdup(task->arena, checks->add_keys) : NULL;
    enum errc code = task->arena->failed ? ERR_NO_MEMORY : OK;

    for (checks->n_new_keys = 0; code == OK && rest != NULL; checks->n_new_keys++) {
        char *name = strsep(&rest, ",");
        Redoubt__Key *key = NULL;

        if (checks->n_new_keys == LIMIT_GROUP_NEW_KEYS) {
            return err_set(task->err, ERR_LIMIT_EXCEEDED, "One command adds at most %d KMS keys.",
                           LIMIT_GROUP_NEW_KEYS);
        }
        code = is_primary ? find_key(task, task->view, checks->config->account, name, &key) : OK;
        code = code == OK && key != NULL ? check_key(task, checks, key) : code;
        checks->new_keys[checks->n_new_keys] = key != NULL ? key->id : name;
    }
    return code;
}

enum errc group_scope_check_keys(struct task *task, struct group_checks *checks) {
    return group_checks_all_keys(checks) ? check_all_keys(task, checks)
                                         : list_keys(task, checks, true);
}

enum errc group_scope_set_regions(struct task *task, struct group_checks *checks,
                                  bool fixes_regions, struct opt_bool gathers) {
    Redoubt__GroupConfig *config = checks->config;

    if (fixes_regions && config->fixed_home == NULL) {
        config->fixed_home = op_lend(checks->primary);
        checks->adopts = true;
    }
    if (gathers.present) {
        checks->adopts = checks->adopts || (config->gathers && !gathers.value);
        config->has_gathers = config->gathers = gathers.value;
    }
    return config->gathers && config->fixed_home == NULL
               ? err_set(task->err, ERR_INVALID_PARAMETER, "--gather needs --fixed-regions.")
               : OK;
}

enum errc group_scope_set_keys(struct task *task, struct group_checks *checks,
                               struct opt_bool takes_keys, const char *add_keys) {
    Redoubt__GroupConfig *config = checks->config;
    const bool is_primary = strcmp(checks->primary, task->service->region) == 0;

    checks->add_keys = add_keys;
    if (add_keys[0] != '\0' && !is_primary && !config->gathers) {
        return err_set(
            task->err, ERR_INVALID_REQUEST,
            "Only the primary can add a KMS key of its own to the group %s, and the "
            "primary is %s. Run the command in %s, or make the key's region the primary.",
            config->name, checks->primary, checks->primary);
    }
    const enum errc code = list_keys(task, checks, is_primary && !checks->is_forecast);

    if (takes_keys.present) {
        config->has_takes_keys = config->takes_keys = takes_keys.value;
    }
    checks->adopts =
        checks->adopts || checks->n_new_keys > 0 || (config->takes_keys && !config->owns_keys);
    config->has_owns_keys = config->owns_keys =
        config->owns_keys || config->takes_keys || checks->n_new_keys > 0;
    return code;
}

enum errc group_scope_restore_keys(struct task *task, struct group_checks *checks) {
    const char *here = task->service->region, *name = checks->config->name;

    if (strcmp(checks->primary, here) != 0) {
        (void)err_set(task->err, ERR_INVALID_REQUEST,
                      "--former-keys uses the keys that the versions have in %s, so that region "
                      "must be the primary.",
                      here);
        return err_advise(task->err, ADVICE_NEEDS_OTHER_PRIMARY, here,
                          "switchover --group %s --to %s", name, here);
    }
    checks->adopts = checks->restores_keys = true;
    return OK;
}

/* A repetition is no error, because it completes an adoption that a failover has interrupted. */
enum errc group_scope_widen(struct task *task, struct group_checks *checks, const char *prefix) {
    Redoubt__GroupConfig *config = checks->config;

    if (strncmp(config->prefix, prefix, strlen(prefix)) != 0) {
        return err_set(task->err, ERR_INVALID_PARAMETER,
                       "The prefix of a group can only get shorter, and \"%s\" does not begin with "
                       "\"%s\". To cover other names, create another group.",
                       config->prefix, prefix);
    }
    if (strcmp(config->prefix, prefix) != 0) {
        FIELD_SET(config, is_widened, true);
    }
    config->prefix = op_lend(prefix);
    checks->adopts = true;
    return OK;
}
