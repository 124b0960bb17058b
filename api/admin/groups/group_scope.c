#include "api/admin/groups/group_scope.h"

#include "api/access/authorize.h"
#include "api/access/kms_key.h"
#include "state/commands/state.h"
#include "storage/groups/group_role.h"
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
                                   const Redoubt__Group *group, const char *regions) {
    char *rest = arena_strdup(context->arena, regions);
    enum errc code = rest != NULL ? OK : ERR_NO_MEMORY;

    for (size_t i = 0; code == OK && group != NULL && i < group->config->n_members; i++) {
        code = authorize_key(context, key, group->config->members[i]->region);
    }
    while (code == OK && group == NULL && rest != NULL) {
        code = authorize_key(context, key, strsep(&rest, ","));
    }
    return code;
}

enum errc group_scope_authorize(struct task *task, const char *add_keys, const char *group,
                                const char *account, const char *regions) {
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
    while (code == OK && rest != NULL) {
        Redoubt__Key *key = NULL;

        code = find_key(task, view, context.account, strsep(&rest, ","), &key);
        code =
            code == OK ? authorize_members(&context, key, own, own == NULL ? regions : "") : code;
    }
    view_free(view);
    return code;
}

/* --- the configuration --- */

static enum errc list_key(struct task *task, struct group_checks *checks, const char *name) {
    Redoubt__Key *key = NULL;
    const enum errc code = find_key(task, task->view, checks->config->account, name, &key);

    if (code != OK) {
        return code;
    }
    if (!key->is_customers || key->multi_region != NULL) {
        return err_set(
            task->err, ERR_INVALID_PARAMETER,
            "The KMS key %.200s cannot join a failover group, because %s.", name,
            key->is_customers
                ? "it is a multi-Region key. Replicate it to the members instead"
                : "it belongs to the service. Every member has a default key of its own");
    }
    if (checks->n_new_keys == LIMIT_GROUP_NEW_KEYS) {
        return err_set(task->err, ERR_LIMIT_EXCEEDED, "One command adds at most %d KMS keys.",
                       LIMIT_GROUP_NEW_KEYS);
    }
    checks->new_keys[checks->n_new_keys++] = key->id;
    return OK;
}

enum errc group_scope_set_keys(struct task *task, struct group_checks *checks,
                               struct opt_bool takes_keys, const char *add_keys) {
    Redoubt__GroupConfig *config = checks->config;
    char *rest = add_keys[0] != '\0' ? arena_strdup(task->arena, add_keys) : NULL;
    enum errc code = task->arena->failed ? ERR_NO_MEMORY : OK;

    if (rest != NULL && strcmp(checks->primary, task->service->region) != 0) {
        return err_set(
            task->err, ERR_INVALID_REQUEST,
            "Only the primary can add a KMS key of its own to the group %s, and the "
            "primary is %s. Run the command in %s, or make the key's region the primary.",
            config->name, checks->primary, checks->primary);
    }
    while (code == OK && rest != NULL) {
        code = list_key(task, checks, strsep(&rest, ","));
    }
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
