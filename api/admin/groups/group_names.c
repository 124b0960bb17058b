#include "api/admin/groups/group_names.h"

#include "api/admin/groups/group_mappings.h"
#include "base/shell.h"
#include "storage/groups/group_role.h"

#include <string.h>

static enum errc check_change(struct task *task, const struct group_names_change *change,
                              const Redoubt__GroupConfig *config) {
    const char *kept = change->kept, *dropped = change->dropped;

    if (kept[0] != '\0' && strcmp(kept, change->removed) != 0 && !group_had_member(config, kept)) {
        return err_set(task->err, ERR_INVALID_PARAMETER,
                       "%s is not a former member of the group %s, so its name cannot be kept.",
                       kept, config->name);
    }
    if (kept[0] != '\0' && change->primary_level < LEVEL_OF_KEPT_NAMES) {
        (void)err_set(
            task->err, ERR_INVALID_REQUEST,
            "A name can be kept only when the primary of the group %s has finished its upgrade.",
            config->name);
        return task_advise_level(task, change->primary);
    }
    if (dropped[0] != '\0' && strcmp(dropped, change->removed) != 0 &&
        !group_keeps_name(config, dropped)) {
        return err_set(task->err, ERR_INVALID_PARAMETER,
                       "The group %s keeps no former member's name %s. To see its names: redoubt "
                       "failover-group show %s",
                       config->name, dropped, SHELL(config->name));
    }
    return OK;
}

static enum errc keep(struct task *task, Redoubt__GroupConfig *config, const char *region) {
    if (region[0] == '\0' || group_keeps_name(config, region)) {
        return OK;
    }
    if (config->n_kept_names == LIMIT_GROUP_MEMBERS) {
        return err_set(task->err, ERR_LIMIT_EXCEEDED,
                       "A failover group keeps the names of at most %d former members. Drop one "
                       "that no client uses, with --drop-name.",
                       LIMIT_GROUP_MEMBERS);
    }
    config->kept_names[config->n_kept_names++] = op_lend(region);
    return OK;
}

enum errc group_names_apply(struct task *task, const struct group_names_change *change,
                            Redoubt__GroupConfig *config) {
    char **names = arena_alloc(task->arena, LIMIT_GROUP_MEMBERS * sizeof(*names));
    const bool keeps_removed =
        change->primary_level >= LEVEL_OF_KEPT_NAMES &&
        strcmp(change->removed, change->dropped) != 0 &&
        (group_keeps_names_unasked(config) || strcmp(change->removed, change->kept) == 0);
    enum errc code = names != NULL ? check_change(task, change, config) : ERR_NO_MEMORY;
    size_t n = 0;

    if (code != OK) {
        return code;
    }
    for (size_t i = 0; i < config->n_kept_names && n < LIMIT_GROUP_MEMBERS; i++) {
        char *name = config->kept_names[i];

        if (group_keeps_name(config, name) && strcmp(name, change->dropped) != 0) {
            names[n++] = name;
        }
    }
    config->kept_names = names;
    config->n_kept_names = n;
    code = keep(task, config, keeps_removed ? change->removed : "");
    code = code == OK ? keep(task, config, change->kept) : code;
    if (change->dropped[0] != '\0') {
        group_mappings_forget(task, config, change->dropped);
    }
    if (change->removed[0] != '\0' && !keeps_removed) {
        group_mappings_forget(task, config, change->removed);
    }
    return code == OK ? op_done(task->context) : code;
}
