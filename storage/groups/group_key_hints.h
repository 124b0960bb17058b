/* Lists the id and the aliases of one of this region's KMS keys. They are sent with a failover
 * group's secret, so that the receiving member can find its own key for that secret. Any thread may
 * call these functions. */
#ifndef STORAGE_GROUPS_GROUP_KEY_HINTS_H
#define STORAGE_GROUPS_GROUP_KEY_HINTS_H

#include "base/limits.h"
#include "storage/view.h"

struct group_key_hints {
    char *names[LIMIT_GROUP_KEY_HINTS]; /* owned; the key's id, and then its aliases */
    size_t n;
};

/* `ret` must be empty, and stays so if this region has no such key or if an error occurs. */
enum errc group_key_hints_find(const struct view *view, const char *account, const char *key,
                               struct group_key_hints *ret);
/* Leaves the hints empty. */
void group_key_hints_fini(struct group_key_hints *hints);

#endif
