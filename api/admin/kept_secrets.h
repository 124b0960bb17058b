/* Lists and examines the secrets that a region keeps aside (storage/overwritten.h): overwritten
 * secrets, and the conflicts of failover groups. */
#ifndef API_ADMIN_KEPT_SECRETS_H
#define API_ADMIN_KEPT_SECRETS_H

#include "api/admin/admin.h"
#include "storage/overwritten.h"

/* Counts the values of `entry` that `present` lacks. With NULL, it counts all values. */
struct opt_int kept_count_missing(const Redoubt__Overwritten *entry,
                                  const Redoubt__Secret *present);

/* Reads the conflict with this id, or fails with ERR_RESOURCE_NOT_FOUND. *ret lives as long as the
 * request. */
MUSTCHECK enum errc kept_conflict_read(struct task *task, const char *id,
                                       Redoubt__Overwritten **ret);

struct kept_list {
    bool has_conflicts; /* otherwise the list has the overwritten secrets */
    const struct shape *row_shape;
    bool (*is_wanted)(const struct task *task, const Redoubt__Overwritten *entry);
    enum errc (*fill_row)(struct task *task, const Redoubt__Overwritten *entry, void *row);
};

/* Reads the page after the cursor `after`. *ret_next is left alone on the last page. */
MUSTCHECK enum errc kept_list_read(struct task *task, const struct kept_list *list,
                                   const char *after, struct shape_list *ret_rows,
                                   const char **ret_next);

#endif
