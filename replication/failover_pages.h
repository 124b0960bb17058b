/* The lists of replication/failover_report.h, read from a view of the state a page at a time, over
 * all accounts.
 *
 * A page looks at LIMIT_LIST_SCAN secrets at most, so that no call takes long, and may be empty
 * without being the last. Replicas are found by the index and cost what they are; the other two
 * lists look at every secret. Any thread. */
#ifndef REPLICATION_FAILOVER_PAGES_H
#define REPLICATION_FAILOVER_PAGES_H

#include "replication/failover_report.h"
#include "storage/view.h"

enum failover_list {
    FAILOVER_REPLICAS, /* of secrets of `region` */
    FAILOVER_STALE,    /* primaries here, with a row for each successor; `region` is ignored */
    FAILOVER_PROMOTED, /* promoted from `region`, and not its replica again */
    /* For failover_row_find alone: its replica in `region` was changed or removed in a time that is
       lost here. */
    FAILOVER_CHANGED,
};

/* From behind `after` on, which is "" or a page's `next`. Fills rows, n and next. ERR_MALFORMED:
 * `after` is neither. */
MUSTCHECK enum errc failover_page_load(const struct view *view, enum failover_list list,
                                       const char *region, const char *after,
                                       struct failover_page *ret);
/* The same of replicas elsewhere that were changed or removed in a time that this region has lost:
 * a row each, with `reason` for what can be done. */
MUSTCHECK enum errc lost_changes_load(const struct view *view, const char *after,
                                      struct failover_page *ret);
/* Is the row's secret in the list now? In FAILOVER_STALE the row gets the first successor. */
MUSTCHECK enum errc failover_row_find(const struct view *view, enum failover_list list,
                                      const char *region, struct failover_row *row, bool *ret);
/* What this region has heard of `region`. */
MUSTCHECK enum errc failover_heard_load(const struct view *view, const char *region,
                                        struct failover_page *ret);

#endif
