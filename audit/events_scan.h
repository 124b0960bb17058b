/* Reads this node's contribution to a page of LookupEvents (a "part") from its audit trail, a few
 * milliseconds at a time. Use from one thread.
 *
 * Records are returned in reverse file order, and the cursor is a file position. Every page
 * therefore continues exactly where the previous page ended, even if the node's clock has jumped.
 *
 * Releases 0.2.0 and earlier instead expect records sorted by time and id, and a cursor of the form
 * "TIME ID". The option `by_time` selects that mode, which has to skip all newer records again for
 * each page. */
#ifndef AUDIT_EVENTS_SCAN_H
#define AUDIT_EVENTS_SCAN_H

#include "audit/events_page.h"
#include "audit/search.h"

struct events_scan;

struct events_scan_options {
    const char *path; /* path of the newest audit file */
    unsigned files;
    struct search_terms terms; /* its strings and `cursor` must outlive the scan */
    const char *cursor;
    bool by_time;
};

/* The caller owns the result, which is NULL if memory runs out. */
struct events_scan *events_scan_new(const struct events_scan_options *options);
void events_scan_free(struct events_scan *scan); /* accepts NULL */

/* Reads for a few milliseconds, and returns true when the scan is finished. Set `is_late` once the
 * deadline has passed: the scan then finishes early, provided that its cursor has advanced. */
MUSTCHECK bool events_scan_turn(struct events_scan *scan, bool is_late);
/* Moves the result of a finished scan to *ret, whose events the caller then owns. */
void events_scan_take(struct events_scan *scan, struct events_part *ret);

#endif
