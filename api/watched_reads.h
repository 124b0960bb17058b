/* Keeps repeated reads out of the audit trail. The console and `--watch` send the same request
 * every second. Only the first is audited, and after that one a minute. Thread-safe. */
#ifndef API_WATCHED_READS_H
#define API_WATCHED_READS_H

#include "base/errc.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { WATCHED_READS = 256, WATCHED_MS = 60 * 1000 };

struct watched_reads;

/* Returns owned; NULL without memory. */
struct watched_reads *watched_reads_new(void);
void watched_reads_free(struct watched_reads *reads); /* accepts NULL */
/* Returns true if the same bytes were noted within the last minute, and otherwise notes them. A
 * full table forgets its oldest entry. With NULL for `reads`, the result is false. */
bool watched_reads_repeat(struct watched_reads *reads, const void *what, size_t len,
                          uint64_t now_ms);

#endif
