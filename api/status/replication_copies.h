/* Adds the copies of secrets in other accounts to a replication report. */
#ifndef API_STATUS_REPLICATION_COPIES_H
#define API_STATUS_REPLICATION_COPIES_H

#include "api/status/replication_report.h"
#include "storage/view.h"

/* Adds as many failed or lagging copies as fit. Reads a bounded part of the state. */
MUSTCHECK enum errc replication_copies_fill(const struct view *view, int64_t now_ms,
                                            struct replication_report *report);
/* Adds the copy of one secret of `account`, in any status. Does nothing if there is no copy. */
void replication_copy_add(const char *account, const Redoubt__Secret *secret, int64_t lag_ms,
                          struct replication_report *report);

#endif
