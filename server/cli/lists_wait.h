/* For `redoubt region promote REGION`, where REGION is AWS Secrets Manager. A promotion would lose
 * the changes that its lists do not show yet, and those that it has refused to hand over. */
#ifndef SERVER_CLI_LISTS_WAIT_H
#define SERVER_CLI_LISTS_WAIT_H

#include "base/errc.h"
#include "replication/failover_report.h"

/* With `is_forced`, waits until all is here that had changed there when it was called; any other
 * region is not waited for. `data` is the node's data folder; the last answer is in *page. It says
 * on stderr what it waits for. ERR_UNAVAILABLE: the region has stopped answering meanwhile.
 * ERR_INVALID_REQUEST: the page has unreadable secrets, which are named on stderr. */
MUSTCHECK enum errc lists_wait(const char *data, const char *region, bool is_forced,
                               struct failover_page *page, struct err *err);

/* Names the page's unreadable secrets on stderr, if it has any. */
void lists_print_unreadable(const char *region, const struct failover_page *page);

#endif
