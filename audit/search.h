/* Records by who, what, when: one line at a time. Pure. */
#ifndef AUDIT_SEARCH_H
#define AUDIT_SEARCH_H

#include "audit/lines.h"

#include <stdbool.h>

enum { SEARCH_CELL = 128 };

/* All borrowed; NULL: whatever it is. */
struct search_terms {
    const char
        *since; /* the beginning of a time as records have it: 2026-01-31, 2026-01-31T12:30 */
    const char *until; /* the same; what begins so is still found */
    const char *user;  /* ARN, the name at its end, account or access key */
    const char *event;
    const char *secret; /* name or ARN */
    const char *error;  /* code; "any": whichever */
    const char *request;
};

/* For a table: cut, and without what a terminal would obey. */
struct search_row {
    char time[SEARCH_CELL], user[SEARCH_CELL], source[SEARCH_CELL], event[SEARCH_CELL],
        secret[SEARCH_CELL], error[SEARCH_CELL];
};

/* Digits and signs where a time has them. */
MUSTCHECK bool search_time_is_valid(const char *text);
/* Whether a record with this eventTime lies between `since` and `until`. */
MUSTCHECK bool search_time_fits(const struct search_terms *terms, const char *time);
/* False: it does not fit, or is no record. *ret is filled when it fits. */
MUSTCHECK bool search_line(const struct search_terms *terms, const struct audit_line *line,
                           struct search_row *ret);

#endif
