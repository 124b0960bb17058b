/* The target stores a region's log in objects called segments. A series is a sequence of segments
 * that holds one timeline of the log without gaps. Successive leaders continue the same series. Two
 * leaders may overlap briefly, but each writes its own segments and sends only committed entries,
 * so their entries agree. A leader whose log does not match the end of the newest series begins a
 * new series and takes a backup. */
#ifndef BACKUP_SERIES_H
#define BACKUP_SERIES_H

#include "backup/repository.h"
#include "cluster/raft/core/core.h"

#include <stdint.h>

#define SERIES_FOLDER "log/"

void segment_object(char out[TARGET_NAME], const char *series, uint64_t first, uint32_t writer);
void segment_begin(struct buf *segment, uint64_t first);
/* Sets segment->failed if the entry cannot be appended. `date_ms` comes from entry_date_ms. */
void segment_append(struct buf *segment, const struct core_entry *entry, int64_t date_ms);

/* Parses a segment's content. *ret_end is the index after the last entry. *ret_last_ms is the date
 * of the last entry that has one, or 0. Returns false if the content is malformed. */
MUSTCHECK bool segment_extent(const struct buf *segment, uint64_t *ret_end, int64_t *ret_last_ms);

/* A batch of consecutive entries, starting at index `first`. A series_fn borrows the batch and
 * returns how many entries it consumed. Returning fewer than `n` stops series_read. */
struct series_part {
    uint64_t first;
    const struct core_entry *entries;
    const int64_t *dates_ms; /* 0 for an entry without a date */
    size_t n;
};
typedef size_t series_fn(void *arg, const struct series_part *part);
/* Passes the entries of the series to `each`, starting at index `from`. *ret_next is the first
 * entry that was not consumed. Returns ERR_RESOURCE_NOT_FOUND if that entry is missing but later
 * entries exist. Returns ERR_CORRUPT, ERR_CRYPTO or ERR_LEVEL only if a segment that should hold
 * that entry is unreadable (see series_needs). Other errors come from repository_get. */
MUSTCHECK enum errc series_read(struct repository *repository, const char *series, uint64_t from,
                                series_fn *each, void *arg, uint64_t *ret_next, struct err *err);

struct series_segment {
    const char *name; /* the object name; borrowed */
    uint64_t first;
    /* A restore needs this segment for the entries [first, needed_until). `needed_until` is the
     * first index of the same writer's next segment. If the writer has no later segment, it is the
     * first index of any other writer's next segment, or UINT64_MAX if there is none. */
    uint64_t needed_until;
};
/* Borrows the segment. Returns false to stop. */
typedef bool series_segment_fn(void *arg, const struct series_segment *segment);
/* Reports, in order, the segments that a restore needs for the entries `from` to `to`. The function
 * only lists names, so it needs no key and cannot notice a deleted segment.
 *
 * `from` is the backup's index + 1. `to` is the first entry after the requested time, whose date
 * ends the replay, or UINT64_MAX for the latest state. The latest state always needs the newest
 * segment, because only that segment's content tells where the series ends. */
MUSTCHECK enum errc series_needs(struct repository *repository, const char *series, uint64_t from,
                                 uint64_t to, series_segment_fn *each, void *arg, struct err *err);

/* Reads the last entry of a series. *ret points into the caller's buffer `content`. *ret_index is 0
 * if the series is empty. */
MUSTCHECK enum errc series_last(struct repository *repository, const char *series,
                                struct buf *content, struct core_entry *ret, uint64_t *ret_index,
                                struct err *err);
/* Gets the first index of the series' last segment, or 0. Only lists names, so it needs no key. */
MUSTCHECK enum errc series_look(struct repository *repository, const char *series, uint64_t *ret,
                                struct err *err);
/* Deletes the segments that hold only entries before `from`, but keeps the last segment. If `from`
 * is UINT64_MAX, deletes the whole series. */
MUSTCHECK enum errc series_trim(struct repository *repository, const char *series, uint64_t from,
                                struct err *err);

#endif
