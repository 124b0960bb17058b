/* How a secret and its copy in another account stand: derived from the primary's link alone, and so
 * the same on both sides. Pure but for reading; any thread. */
#ifndef STORAGE_ACCOUNT_LINK_H
#define STORAGE_ACCOUNT_LINK_H

#include "model/replication_status.h"
#include "storage/view.h"

#include <stdbool.h>

/* What the service says to who would change a copy. */
#define ACCOUNT_COPY_IS_READ_ONLY                                                                  \
    "Operation not permitted on a cross-account replica secret. Call must be made on its primary " \
    "secret."

/* Compares the copy with its primary. The state machine decides by this. */
enum account_status account_link_status(const Redoubt__AccountLink *link);

/* The status that clients and administrators are shown for the copy of `primary`, which has one. If
 * another region has promoted the secret, the copy may be stale however well it follows `primary`,
 * so it counts as failed. *ret_failure is the reason or NULL, and is borrowed. */
enum account_status account_link_shown(const Redoubt__Secret *primary, const char **ret_failure);

/* Is `copy`, of `account`, the one that `primary` (may be NULL) is linked to, and was it made for
 * that secret? Not once it was promoted. */
bool account_link_is_between(const Redoubt__Secret *primary, const char *account,
                             const Redoubt__Secret *copy);

/* Of a copy of `account`. *ret_failure: of ACCOUNT_FAILED, owned (free); else NULL. */
MUSTCHECK enum errc account_copy_status(const struct view *view, const char *account,
                                        const Redoubt__Secret *copy, enum account_status *ret,
                                        char **ret_failure);

#endif
