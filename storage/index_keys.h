/* The keys of the index family: hand-encoded, order-preserving (FORMAT.md, The index).
 *
 * Another layout is another INDEX_FORMAT, and every node builds its index anew. Numbers in keys are
 * big endian; times have their sign bit flipped, so that bytes order as numbers do. Rows by change
 * and by access have the complement of both numbers: the latest is first, since what changed last
 * is still in memory, where walking back is slow. A builder returns false for an account or a name
 * that nothing can be stored under. Pure, any thread. */
#ifndef STORAGE_INDEX_KEYS_H
#define STORAGE_INDEX_KEYS_H

#include "storage/keys.h"

enum index_space {
    INDEX_SPACE_ACCESSED = 'a', /* account ~day ~tie */
    INDEX_SPACE_CREATED = 'b',  /* account created-ms tie */
    INDEX_SPACE_COUNT = 'c',    /* account */
    INDEX_SPACE_DUE = 'd',      /* due-ms kind account name */
    INDEX_SPACE_FORMAT = 'f',   /* one */
    INDEX_SPACE_CHANGED = 'h',  /* account ~changed-ms ~tie */
    INDEX_SPACE_NAME = 'n',     /* account name */
    INDEX_SPACE_SECRET = 's',   /* account seq */
    INDEX_SPACE_FOREIGN = 'u',  /* account name */
    INDEX_SPACE_RECENT = 'w',   /* see storage/recent_changes.c */
};

void index_key_format(struct key *out);
MUSTCHECK bool index_key_count(struct key *out, const char *account);
MUSTCHECK bool index_key_seq(struct key *out, const char *account, uint64_t seq);
MUSTCHECK bool index_key_name(struct key *out, const char *account, const char *name);
/* With the beginning of a name, this is the prefix of the rows whose names begin so. */
MUSTCHECK bool index_key_foreign(struct key *out, const char *account, const char *name);
/* `space` is CREATED, CHANGED or ACCESSED. `tie` orders the secrets that have the same time. */
MUSTCHECK bool index_key_when(struct key *out, enum index_space space, const char *account,
                              int64_t when, uint64_t tie);
static inline uint64_t index_tie(uint64_t rank, uint64_t seq) {
    return rank != 0 ? rank : seq;
}
MUSTCHECK bool index_key_due(struct key *out, const struct due *due);

/* What the keys of one list begin with. */
MUSTCHECK bool index_key_prefix(struct key *out, enum index_space space, const char *account);
MUSTCHECK bool index_key_name_prefix(struct key *out, const char *account, const char *prefix);
void index_key_due_prefix(struct key *out);
/* Of the counts of all accounts. */
void index_key_count_prefix(struct key *out);

/* The other way: false for bytes that the builder does not make. */
MUSTCHECK bool index_parse_count(const uint8_t *data, size_t len, char account[LIMIT_ACCOUNT + 1]);
MUSTCHECK bool index_parse_when(const uint8_t *data, size_t len, int64_t *ret_when,
                                uint64_t *ret_tie);
/* `account` and `name` have room for LIMIT_ACCOUNT + 1 and LIMIT_NAME + 1 bytes. */
MUSTCHECK bool index_parse_due(const uint8_t *data, size_t len, struct due *ret, char *account,
                               char *name);

#endif
