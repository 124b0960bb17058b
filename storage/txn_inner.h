/* What the files behind txn.h share. Not for other folders. */
#ifndef STORAGE_TXN_INNER_H
#define STORAGE_TXN_INNER_H

#include "storage/changes.h"
#include "storage/txn.h"
#include "storage/view_inner.h"

struct txn {
    struct engine *engine;
    struct changes changes[FAMILY_COUNT];
    rocksdb_writebatch_t *batch; /* what is being written; empty in between */
    struct view view;
    struct dead_ranges dead;
    struct buf record; /* the one being packed */
    struct buf recent; /* the row of the present log entry (storage/recent_changes.h) */
    char **dirty;      /* regions, owned */
    size_t n_dirty;
    size_t dirty_room;
    struct due_entry *due; /* owned; room for TXN_DUE_MAX */
    size_t n_due;          /* may be more: then they are not all in `due` */
    bool has_group_changes, has_group_writes;
};

/* Forgets all changes. */
void txn_discard(struct txn *txn);

/* Changes of one key, in the batch to come. */
void txn_change_put(struct txn *txn, enum family family, const struct key *key, const void *value,
                    size_t len);
void txn_change_delete(struct txn *txn, enum family family, const struct key *key,
                       enum change_kind kind);

/* These functions change one record of the state. */
void txn_put(struct txn *txn, const struct key *key, enum record_kind kind,
             const ProtobufCMessage *message);
void txn_put_bytes(struct txn *txn, const struct key *key, enum record_kind kind,
                   const void *payload, size_t len);
void txn_delete(struct txn *txn, const struct key *key);

#endif
