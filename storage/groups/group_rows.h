/* Builds the keys of the rows of failover groups. Only the files in this folder use it. */
#ifndef STORAGE_GROUPS_GROUP_ROWS_H
#define STORAGE_GROUPS_GROUP_ROWS_H

#include "base/bytes.h"
#include "storage/txn_inner.h"

/* The second byte of a key. These numbers are stored, and must never change. */
enum row_kind {
    ROW_GROUPS = 0,
    ROW_LEFT = 1,
    ROW_LOG = 2,
    ROW_HEAD = 3,
    ROW_CHANGE = 4,
    ROW_TOMBSTONE = 5,
    ROW_PENDING = 6,
    ROW_IDENTITY_GROUP = 7,
    ROW_STAGED = 8,
    ROW_LOST_CHANGES = 9,
    ROW_SEALED_ITEM = 10,
    ROW_SEALED_PART = 11,
};

static inline void key_of_row(struct key *out, enum row_kind kind) {
    key_begin(out, KEY_SPACE_GROUP);
    out->data[out->len++] = (uint8_t)kind;
}

static inline void key_add_number(struct key *key, uint64_t number) {
    put_be64(key->data + key->len, number);
    key->len += sizeof(number);
}

static inline void key_of_group(struct key *out, enum row_kind kind, uint64_t id) {
    key_of_row(out, kind);
    key_add_number(out, id);
}

static inline bool key_of_name(struct key *out, enum row_kind kind, uint64_t id, const char *name) {
    key_of_group(out, kind, id);
    return key_add_text(out, name, LIMIT_GROUP_ITEM_NAME);
}

#endif
