/* Reads one node's part of a page of LookupEvents from its own trail, in short turns. One thread.
 *
 * The part has the records in the order of the files, and a position in the files as its cursor.
 * So every page continues exactly where the last one ended, whatever the node's clock has done.
 *
 * Releases up to 0.2.0 merge parts by time and id, and continue with a cursor "TIME ID". A scan
 * `by_time` serves them. It has to skip all newer records again for each page. */
#ifndef AUDIT_EVENTS_SCAN_H
#define AUDIT_EVENTS_SCAN_H

#include "audit/events_page.h"
#include "audit/search.h"

struct events_scan;

struct events_scan_options {
    const char *path; /* path of the newest audit file */
    unsigned files;
    struct search_terms terms; /* the strings, and `cursor`, are borrowed until the scan is freed */
    const char *cursor;
    bool by_time;
};

/* Returns owned, or NULL if memory runs out. */
struct events_scan *events_scan_new(const struct events_scan_options *options);
void events_scan_free(struct events_scan *scan); /* accepts NULL */

/* Reads for a few milliseconds, and returns true when the part is complete. If `is_late` is set,
 * the part ends after this turn, provided that its cursor has advanced. */
MUSTCHECK bool events_scan_turn(struct events_scan *scan, bool is_late);
/* Moves the complete part to *ret, whose events the caller then owns. */
void events_scan_take(struct events_scan *scan, struct events_part *ret);

#endif
