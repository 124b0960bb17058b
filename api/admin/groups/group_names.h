/* Decides which former members a failover group goes on answering for. Clients that sign for such a
 * "kept name", or that use its ARNs, need no change when their region is replaced. */
#ifndef API_ADMIN_GROUPS_GROUP_NAMES_H
#define API_ADMIN_GROUPS_GROUP_NAMES_H

#include "api/admin/admin.h"
#include "storage/groups/groups.h"

/* `keeps_names` says that the group keeps a removed member's name without being asked. */
#define GROUP_NAMES_OUT(X) OUT_MEMBER(X, STRS, kept_names) OUT_MEMBER(X, BOOL, keeps_names)
/* Initializes the members of GROUP_NAMES_OUT in a reply. The reply borrows from `config`. */
#define GROUP_NAMES_OF(config)                                                                     \
    .kept_names = {.present = true,                                                                \
                   .items = (const char **)(uintptr_t)(config)->kept_names,                        \
                   .n = (config)->n_kept_names},                                                   \
    .keeps_names = op_bool(group_keeps_names_unasked(config))

/* A group from below level 12 ends a removed member's name, and with it the access of those whose
 * policies name only that region. Its operators may rely on that. A later group has had the field
 * `trusts_restarts` since its creation. */
static inline bool group_keeps_names_unasked(const Redoubt__GroupConfig *config) {
    return config->has_trusts_restarts && !config->predates_names;
}

/* Says how one update changes the names of former members that a group still accepts. It removes
 * the member `removed`. `kept` and `dropped` are the regions of --keep-name and --drop-name, and
 * may name that member. Each is "" if the update has none. */
struct group_names_change {
    const char *removed;
    const char *kept;
    const char *dropped;
    const char *primary;
    unsigned primary_level;
};

/* Sets the kept names of `config`. Call it after the update has added and removed its members. If
 * a region's name is dropped, or is removed and not kept, its key mappings are deleted too. New
 * memory comes from the task's arena. */
MUSTCHECK enum errc group_names_apply(struct task *task, const struct group_names_change *change,
                                      Redoubt__GroupConfig *config);

#endif
