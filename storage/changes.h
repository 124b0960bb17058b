/* What a transaction will write to one family: found by key meanwhile, written in order of keys.
 *
 * RocksDB has a batch that can be searched, which costs twice what the write itself does. What is
 * put here and replaced or deleted again before the write is not written at all. Not for other
 * folders; one thread. Without memory the process ends: apply must not fail. */
#ifndef STORAGE_CHANGES_H
#define STORAGE_CHANGES_H

#include "base/buf.h"
#include "storage/engine/engine_inner.h"
#include "storage/keys.h"

enum change_kind {
    CHANGE_NONE, /* taken back */
    CHANGE_PUT,
    CHANGE_DELETE,
    /* For keys that are put once and not replaced before they go: the two vanish as soon as they
       meet, so that a row that moves all the time leaves no trail of dead ones to step over. */
    CHANGE_DELETE_SINGLE,
};

struct change {
    size_t at; /* in `bytes`: the key, the value behind it */
    uint64_t hash;
    uint32_t value_len;
    uint32_t older; /* in its bucket, counted from 1 */
    uint16_t key_len;
    uint8_t kind;
};

/* Stays where it was made: its address is in the hashes. */
struct changes {
    struct buf bytes;
    struct change *items; /* owned, in the order in which they were made */
    size_t n;
    size_t room;
    uint32_t *buckets; /* the newest change of each, counted from 1 */
    size_t n_buckets;  /* a power of two, or 0 */
};

void changes_init(struct changes *changes);
void changes_fini(struct changes *changes);
/* Forgets them. */
void changes_reset(struct changes *changes);

/* Copies key and value. */
void changes_put(struct changes *changes, const void *key, size_t key_len, const void *value,
                 size_t value_len);
void changes_delete(struct changes *changes, const void *key, size_t key_len,
                    enum change_kind kind);
/* True: the key was changed; *ret_data NULL: deleted. Borrowed until the next change. */
MUSTCHECK bool changes_find(const struct changes *changes, const struct key *key,
                            const uint8_t **ret_data, size_t *ret_len);

/* Describes the change at `place`, whose `data` is NULL for a deletion. Returns false if that
 * change was taken back. */
bool changes_row(const struct changes *changes, size_t place, enum family family,
                 struct hot_row *ret);

/* Appends them to the batch. */
void changes_write(const struct changes *changes, rocksdb_writebatch_t *batch,
                   rocksdb_column_family_handle_t *family);
/* Tells the hot records of them, before they are written. */
void changes_announce(const struct changes *changes, enum family family, struct hot_records *hot);
/* Those of keys with this beginning, for an iterator over them and the database; NULL: there are
 * none. Returns owned. */
rocksdb_writebatch_wi_t *changes_under(const struct changes *changes, const struct key *prefix,
                                       rocksdb_column_family_handle_t *family);

#endif
