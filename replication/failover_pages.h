/* Reads the lists of replication/failover_report.h from a view, a page at a time, for all accounts.
 *
 * A page scans at most LIMIT_LIST_SCAN secrets, so that no call takes long. A page can therefore be
 * empty without being the last. Replicas are found through the index, and the other lists need a
 * full scan. Any thread may call the functions. */
#ifndef REPLICATION_FAILOVER_PAGES_H
#define REPLICATION_FAILOVER_PAGES_H

#include "replication/failover_report.h"
#include "storage/view.h"

enum failover_list {
    FAILOVER_REPLICAS, /* replicas whose primary is in `region` */
    FAILOVER_STALE,    /* former primaries, one row per promoting region; ignores `region` */
    FAILOVER_PROMOTED, /* promoted from `region`, and still primaries */
    /* Secrets whose replica in `region` has a change or removal that this region has lost, for
     * example in a restore. Only failover_row_find accepts this list. */
    FAILOVER_CHANGED,
};

/* Fills `rows`, `n` and `next`. Returns ERR_MALFORMED unless `after` is "" or a page's `next`. */
MUSTCHECK enum errc failover_page_load(const struct view *view, enum failover_list list,
                                       const char *region, const char *after,
                                       struct failover_page *ret);
/* Loads a page of the remote replicas that have a change or removal that this region has lost, for
 * example in a restore. Each row's `reason` tells the operator what to do. */
MUSTCHECK enum errc lost_changes_load(const struct view *view, const char *after,
                                      struct failover_page *ret);
/* Sets *ret to whether the row's secret is currently in the list. For FAILOVER_STALE, it also sets
 * `row->region` to the first region that promoted the secret. */
MUSTCHECK enum errc failover_row_find(const struct view *view, enum failover_list list,
                                      const char *region, struct failover_row *row, bool *ret);
/* Fills the page's members that describe the last report from `region`. */
MUSTCHECK enum errc failover_heard_load(const struct view *view, const char *region,
                                        struct failover_page *ret);

#endif
