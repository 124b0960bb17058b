/* What the files behind view.h and txn.h share: a view's parts, one read, one bounded scan.
 *
 * Not for other folders. */
#ifndef STORAGE_VIEW_INNER_H
#define STORAGE_VIEW_INNER_H

#include "storage/engine/engine_inner.h"
#include "storage/keys.h"
#include "storage/records.h"
#include "storage/view.h"

struct changes;

/* No row of the state has a key from `from` up to, but not including, `to`. */
struct dead_range {
    struct key prefix, from, to;
};

/* The ranges that scan_begin_queue has last stepped over. */
struct dead_ranges {
    struct dead_range items[4];
    size_t n, next;
};

struct view {
    struct engine *engine;
    const rocksdb_snapshot_t *snapshot; /* NULL over a transaction: nobody else writes the state */
    uint64_t hot_epoch;                 /* of the hot records */
    rocksdb_readoptions_t *options;
    const struct changes *changes; /* the transaction's, one a family; NULL over the database */
    struct dead_ranges *dead;      /* the transaction's; NULL over the database */
    bool spares_cache;
    bool is_rehearsal; /* the transaction will not be committed (storage/soft_state.h) */
};

/* Apply must not fail, and what is wrong with the store will be wrong at the next try too. */
__attribute__((noreturn, cold)) void storage_die(const char *doing, enum errc code,
                                                 const char *detail);

/* Whether the hot records keep such rows: those that are read by their key. */
bool row_is_hot(enum family family, const uint8_t *key);

/* The bytes behind a key, as long as they are held; over a transaction nothing is put meanwhile. */
struct held {
    const uint8_t *data; /* NULL: there is nothing */
    size_t len;
    rocksdb_pinnableslice_t *pin;
    uint8_t *copy;
};

MUSTCHECK enum errc view_hold(const struct view *view, enum family family, const struct key *key,
                              struct held *ret);
/* Holds a row of the state with its latest soft fields, unless a command is being applied. */
MUSTCHECK enum errc view_hold_soft(const struct view *view, const struct key *key,
                                   struct held *ret);
void view_release(struct held *held);

/* Returns an owned record of the state, or NULL if it does not exist. Pass false as `has_key` if
 * the key could not be built, since nothing can be stored under such a key. */
void *view_get(const struct view *view, bool has_key, const struct key *key, enum record_kind kind,
               enum errc *ret_code);
/* Works like view_get, with the soft fields of view_hold_soft. */
void *view_get_soft(const struct view *view, bool has_key, const struct key *key,
                    enum record_kind kind, enum errc *ret_code);
/* Reads a record that holds one u64. *ret is 0 if the record does not exist. */
MUSTCHECK enum errc view_number(const struct view *view, const struct key *key,
                                enum record_kind kind, const char *doing, uint64_t *ret);
/* What a getter says: over a transaction a failure does not come back. The first takes RocksDB's
 * message. */
enum errc view_failed(const struct view *view, char *message);
enum errc view_outcome(const struct view *view, enum errc code, const char *doing);

/* The keys that begin with a prefix, in order or from behind. Lives on the stack of the scanning
 * function, or in memory that stays: its own holds the bound that RocksDB borrows, so it must not
 * move. */
struct scan {
    const struct view *view;
    rocksdb_readoptions_t *options;
    rocksdb_writebatch_wi_t *changed; /* a transaction's changes of these keys, or NULL */
    rocksdb_iterator_t *it;
    bool descending;
    struct key prefix;
    struct key end;
    /* For scan_row: */
    const uint8_t *key; /* borrowed until the next row */
    size_t key_len;
    enum errc code; /* anything but OK ends the rows */
    bool is_over;   /* so does this */
    bool is_on_row;
};

/* All rows are read like this:
 *
 *     scan_begin(&scan, view, &prefix, NULL);
 *     while (scan_row(&scan)) {
 *         ... scan.key ... scan_message(&scan, kind) ...
 *         scan.is_over = !each(arg, ...);
 *     }
 *     return scan_outcome(&scan, "reading the peers");
 */
MUSTCHECK bool scan_row(struct scan *scan);
/* Ends the scan: its code, or the store's, as view_outcome. */
MUSTCHECK enum errc scan_outcome(struct scan *scan, const char *doing);
/* The row's value as a record of this kind, owned; NULL: scan->code says why. */
MUSTCHECK void *scan_message(struct scan *scan, enum record_kind kind);

/* From the first key of the state at or behind `from` (NULL: the prefix itself). */
void scan_begin(struct scan *scan, const struct view *view, const struct key *prefix,
                const struct key *from);
/* Works like scan_begin, for rows that successive commands delete from the front. Each scan would
 * step over RocksDB's tombstones of all earlier ones, so a transaction remembers where they end. */
void scan_begin_queue(struct scan *scan, const struct view *view, const struct key *prefix,
                      const struct key *from);
/* Returns true if `prefix` lies before the first row of its key space, and so has no rows. Most
 * calls need no scan. The view must be a transaction's. */
bool scan_is_before_first(const struct view *view, const struct key *space,
                          const struct key *prefix);
/* Shortens the ranges into which a row with this key falls. */
void dead_ranges_put(struct dead_ranges *dead, const struct key *key);
/* Works like scan_begin over any family and in both directions: descending, from the last key at
 * or before `from` (NULL: from the last one). */
void scan_begin_in(struct scan *scan, const struct view *view, enum family family,
                   const struct key *prefix, const struct key *from, bool descending);
/* Borrowed until the next step. False at the end, and on an error that scan_end returns. */
MUSTCHECK bool scan_get(struct scan *scan, const uint8_t **ret_key, size_t *ret_key_len);
const uint8_t *scan_value(struct scan *scan, size_t *ret_len);
void scan_next(struct scan *scan);
void scan_seek(struct scan *scan, const struct key *to);
MUSTCHECK enum errc scan_end(struct scan *scan);
/* Changes the key to its immediate successor, from which a scan can resume. Returns `key`. */
const struct key *key_step(struct key *key);
/* Reads the links under `prefix` from the scan's position on, and leaves the scan after them. The
 * caller frees *ret, also after an error. */
MUSTCHECK enum errc scan_links(struct scan *scan, const struct key *prefix, struct view_links *ret);
/* Is there a key of the state that begins with the prefix? */
MUSTCHECK enum errc scan_any(const struct view *view, const struct key *prefix, bool *ret);

#endif
