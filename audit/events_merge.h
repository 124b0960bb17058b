/* Merges the audit events from a region's nodes into one page of LookupEvents. Does no I/O.
 *
 * The page's "next" cursor has the form "TIME~NODE=CURSOR,NODE=CURSOR,...", with an entry for each
 * node whose trail was not read to its beginning. A "!" before CURSOR means that some of the node's
 * records were left out, so that every later page also reports the node as incomplete. A node whose
 * CURSOR is only "!" is not queried again. The TIME prefix lets releases 0.2.0 and earlier use the
 * text as a cursor too. */
#ifndef AUDIT_EVENTS_MERGE_H
#define AUDIT_EVENTS_MERGE_H

#include "audit/events_page.h"

struct events_source {
    uint64_t node;
    bool is_asked; /* false if the node failed on an earlier page and is not queried again */
    char cursor[EVENTS_CURSOR];
    struct events_part part;  /* this node's events, which the caller fetches and owns */
    char missing[EVENTS_WHY]; /* why records of the node are left out; "" if none are */
    size_t n_taken;
};

/* Fills `ret` with the nodes to query for the next page, as listed in the cursor `after`. For the
 * first page, these are all of `nodes`. Returns false if `after` is malformed. */
MUSTCHECK bool events_sources_read(const char *after, const uint64_t *nodes, size_t n_nodes,
                                   struct events_source ret[LIMIT_PEERS], size_t *ret_n);

/* Moves records from the sources into *ret, whose events the caller owns. The names of
 * regions in *ret stay. Fails only with ERR_NO_MEMORY. */
MUSTCHECK enum errc events_merge(struct events_source *sources, size_t n, struct events_page *ret);

#endif
