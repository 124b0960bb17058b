/* How copies of secrets in other accounts stand, for the answer of
 * api/admin/replication_endpoint.h.
 */
#ifndef API_STATUS_REPLICATION_COPIES_H
#define API_STATUS_REPLICATION_COPIES_H

#include "api/status/replication_report.h"
#include "storage/view.h"

/* Those that have failed or are behind, as many as fit. Reads a bounded part of the state. */
MUSTCHECK enum errc replication_copies_fill(const struct view *view, int64_t now_ms,
                                            struct replication_report *report);
/* That of one secret of `account`, however it stands; nothing where it has none. */
void replication_copy_add(const char *account, const Redoubt__Secret *secret, int64_t lag_ms,
                          struct replication_report *report);

#endif
