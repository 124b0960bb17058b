/* Derives the replication status of a secret's copy in another account. The status is computed only
 * from the AccountLink in the primary secret's record, so both accounts see the same status. Any
 * thread may call these functions. */
#ifndef STORAGE_ACCOUNT_LINK_H
#define STORAGE_ACCOUNT_LINK_H

#include "model/replication_status.h"
#include "storage/view.h"

#include <stdbool.h>

/* AWS's error text for an attempt to change a copy. */
#define ACCOUNT_COPY_IS_READ_ONLY                                                                  \
    "Operation not permitted on a cross-account replica secret. Call must be made on its primary " \
    "secret."

/* AWS's error text for an association with a secret that was not created as this primary's copy. */
#define ACCOUNT_COPY_HAS_OTHER_PRIMARY                                                             \
    "Replica secret is setup with a different cross-account primary secret ARN"

/* Returns the status as the link records it, ignoring promotions. The state machine uses it. */
enum account_status account_link_status(const Redoubt__AccountLink *link);

/* Returns the status that clients and administrators see for the copy of `primary`, which must have
 * a copy. If another region has promoted its replica of `primary`, that region may have newer
 * values, so even an up-to-date copy is shown as failed. *ret_failure is the borrowed reason, or
 * NULL. */
enum account_status account_link_shown(const Redoubt__Secret *primary, const char **ret_failure);

/* Returns whether `primary` and `copy` are linked to each other. `copy` belongs to `account`, and
 * `primary` may be NULL. A promoted copy is no longer linked. */
bool account_link_is_between(const Redoubt__Secret *primary, const char *account,
                             const Redoubt__Secret *copy);

/* Gets the status of `copy`, which belongs to `account`. For ACCOUNT_FAILED, *ret_failure is the
 * reason, which the caller frees. Otherwise *ret_failure is NULL. */
MUSTCHECK enum errc account_copy_status(const struct view *view, const char *account,
                                        const Redoubt__Secret *copy, enum account_status *ret,
                                        char **ret_failure);

#endif
