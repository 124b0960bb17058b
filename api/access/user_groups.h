/* Reads the groups that a user belongs to. Their policies apply to the user.
 *
 * A user refers to its groups by id, because a group can be renamed. Worker threads. */
#ifndef API_ACCESS_USER_GROUPS_H
#define API_ACCESS_USER_GROUPS_H

#include "api/operations/op.h"
#include "storage/directory.h"

struct user_groups {
    const Redoubt__UserGroup *items[LIMIT_USER_GROUPS]; /* in the order in which the user joined */
    size_t n;
    size_t n_missing; /* groups that have not replicated to this region yet */
};

/* Finds a group, including uncommitted changes in `pending`, which may be NULL. The caller frees
 * *ret, which is NULL if the group does not exist. */
MUSTCHECK enum errc group_find_by_id(struct pending_changes *pending, const struct view *view,
                                     const char *id, Redoubt__DirectoryEntry **ret);
/* Reads the groups of `user`. They remain valid as long as the request's arena. */
MUSTCHECK enum errc user_groups_read(struct op_context *context, const Redoubt__User *user,
                                     struct user_groups *ret);

#endif
