/* Lists the KMS keys, aliases and rotation functions that a failover group's primary needs of the
 * other members. The task's work must be the struct of group_checks.h.
 *
 * The list travels as a GroupConfig. The first name of each mapping is the primary's, and one of
 * the following names must exist in the member. The first name of a version's former key begins
 * with GROUP_NEED_FORMER. `kept_names` has the aliases of the group's own keys, as
 * "KEY_ID=alias/NAME". If they do not all fit, `prefix` is the first alias that is missing. */
#ifndef API_ADMIN_GROUPS_GROUP_NEEDS_H
#define API_ADMIN_GROUPS_GROUP_NEEDS_H

#include "api/admin/admin.h"
#include "storage/groups/groups.h"

#define GROUP_NEED_FORMER "former:"

enum {
    /* The distinct keys, and as many functions, that are checked in advance. A secret whose key is
     * not among them still shows up as a failure of the first copy. */
    GROUP_NEEDS_MAX = 256,
    GROUP_ALIASES_MAX = 1024, /* so many aliases of the group's keys fit into a request */
};

/* All memory comes from the task's arena. */
struct group_needs {
    struct task *task;
    const Redoubt__Group *present; /* NULL unless this region is a member already */
    Redoubt__GroupConfig list;
    bool is_partial;        /* the secrets use more keys or functions than the list has */
    bool needs_former_keys; /* a member below LEVEL_OF_FORMER_KEYS would misread the list */
    enum errc code;         /* the first failure to read the store */
};

/* If memory runs out, this function sets task->arena->failed, which the caller must check. */
void group_needs_init(struct group_needs *needs, struct task *task, const Redoubt__Group *present);
void group_needs_add_secret(struct group_needs *needs, const Redoubt__Secret *secret,
                            const char *region);
/* For --former-keys: finds the versions that `region` may have under the wrong KMS key (see
 * view_unmarked_key), and lists their right keys as keys that `region` must have. */
void group_needs_add_unmarked(struct group_needs *needs, const Redoubt__Secret *secret,
                              const char *region);
MUSTCHECK enum errc group_needs_add_aliases(struct group_needs *needs);

/* Returns the id of the key that `name` means in this region, or NULL. */
const char *group_needs_key_id(struct group_needs *needs, const char *name);
/* `need` must have a name. */
bool group_need_is_former(const Redoubt__GroupMapping *need);

#endif
