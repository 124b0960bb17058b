/* Counts what still connects this region to another region, a page at a time: secrets replicated in
 * either direction, and undelivered notices of removals and promotions. Any thread may call these
 * functions. */
#ifndef REPLICATION_REGION_TIES_H
#define REPLICATION_REGION_TIES_H

#include "base/arena.h"
#include "replication/failover_report.h"
#include "state/commands/command.pb-c.h"
#include "storage/view.h"

/* The cursor before the first secret of any account. */
#define REGION_TIES_START "000000000000:0"

struct ties_page {
    uint64_t links;    /* secrets that are replicated to the other region */
    uint64_t replicas; /* replicas in this region of the other region's primaries */
    uint64_t notices;  /* removals and promotions that have not reached the other region */
    char next[FAILOVER_PLACE_TEXT + 1]; /* "" on the last page */
    /* The secrets counted in `links`. Set only if an arena is given. */
    Redoubt__SecretRef *refs[LIMIT_BATCH_ITEMS];
    size_t n_refs;
};

/* Reads the page after the cursor `after`. Notices are counted only if `after` is "". If `arena` is
 * not NULL, this also fills `refs`. Returns ERR_MALFORMED if the cursor is invalid. */
MUSTCHECK enum errc region_ties_read(const struct view *view, const char *region, const char *after,
                                     struct arena *arena, struct ties_page *ret);

#endif
