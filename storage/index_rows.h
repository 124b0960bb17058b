/* What the index says about one secret: pure functions from the record to rows.
 *
 * Same record and same links, same rows: that is what makes an index that was kept in step and one
 * that was built anew equal, byte by byte. Any thread. */
#ifndef STORAGE_INDEX_ROWS_H
#define STORAGE_INDEX_ROWS_H

#include "base/buf.h"
#include "model/filter.h"
#include "storage/index_keys.h"
#include "storage/record.pb-c.h"

#define INDEX_NEVER INT64_MIN
enum { INDEX_DIGEST = 16, INDEX_SECRET_HEAD = 1 + 8 * (4 + DUE_KINDS - DUE_PURGE) + INDEX_DIGEST };

/* The row of a secret: what a change must know of the state before it. On disk:
 *
 *   0 u8 flags (1 it has links, 2 it is foreign)   1 i64 changed   9 i64 day   17 i64 created
 *   25 u64 rank   33 i64 each kind of due   57 digest   73 name */
struct index_secret {
    bool has_links;
    bool is_foreign; /* a replica or a copy that belongs to no failover group */
    int64_t created_ms;
    uint64_t rank;
    int64_t changed_ms;
    int64_t accessed_day;         /* INDEX_NEVER */
    int64_t due_ms[DUE_KINDS];    /* by enum due_kind; INDEX_NEVER */
    uint8_t digest[INDEX_DIGEST]; /* of the summary */
    char name[LIMIT_NAME + 1];
};

/* Appends the secret's summary, which is in its rows of all orders, to `out` (look at out->failed):
 *
 *   0 u64 seq   8 u8 flags (1 it has links, 2 it is scheduled for deletion, 4 it has a description)
 *   9 texts, each with its 0: name, description, region of a replica's primary; of each tag
 *     key and value */
void index_summary_encode(const Redoubt__Secret *secret, bool has_links, struct buf *out);
/* `summary`: its own. */
void index_secret_of(const Redoubt__Secret *secret, bool has_links, const struct buf *summary,
                     struct index_secret *ret);
/* Returns the length of the row. */
size_t index_secret_encode(const struct index_secret *secret,
                           uint8_t out[INDEX_SECRET_HEAD + LIMIT_NAME]);
MUSTCHECK bool index_secret_decode(const uint8_t *row, size_t len, struct index_secret *ret);

/* What lists look at. Borrows from the summary. */
struct index_summary {
    uint64_t seq;
    bool is_scheduled; /* for deletion */
    struct filter_subject subject;
    const char *tag_keys[LIMIT_TAGS_MOST];
    const char *tag_values[LIMIT_TAGS_MOST];
};
/* `here`: this region, which is the primary region of a secret that has replicas; may be NULL. */
MUSTCHECK bool index_summary_decode(const uint8_t *summary, size_t len, const char *here,
                                    struct index_summary *ret);

/* Returns the time by which the rows of `space` are ordered. */
static inline int64_t index_when_of(enum index_space space, const struct index_secret *secret) {
    return space == INDEX_SPACE_CREATED   ? secret->created_ms
           : space == INDEX_SPACE_CHANGED ? secret->changed_ms
                                          : secret->accessed_day;
}

#endif
