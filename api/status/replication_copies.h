/* Adds the copies of secrets in other accounts to a replication report. */
#ifndef API_STATUS_REPLICATION_COPIES_H
#define API_STATUS_REPLICATION_COPIES_H

#include "api/status/replication_report.h"
#include "storage/view.h"

/* Adds failed or lagging cross-account copies until `report` is full. The scan is bounded. */
MUSTCHECK enum errc replication_copies_fill(const struct view *view, int64_t now_ms,
                                            struct replication_report *report);
/* Adds the secret's cross-account copy to `report`, whatever its status, if there is a copy. */
void replication_copy_add(const char *account, const Redoubt__Secret *secret, int64_t lag_ms,
                          struct replication_report *report);

#endif
