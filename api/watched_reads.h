/* Keeps repeated reads out of the audit trail. The console and `--watch` send the same request
 * every second, and only one such request per minute is audited. Thread-safe. */
#ifndef API_WATCHED_READS_H
#define API_WATCHED_READS_H

#include "base/errc.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { WATCHED_READS = 256, WATCHED_MS = 60 * 1000 };

struct watched_reads;

/* The caller owns the result. Returns NULL if memory runs out. */
struct watched_reads *watched_reads_new(void);
void watched_reads_free(struct watched_reads *reads); /* accepts NULL */
/* Returns true if the bytes at `what` were recorded within the last minute. Otherwise records them,
 * evicting the oldest entry if the table is full. Returns false if `reads` is NULL. */
bool watched_reads_repeat(struct watched_reads *reads, const void *what, size_t len,
                          uint64_t now_ms);

#endif
