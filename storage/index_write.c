/* The index is kept in step: every change of a secret or of its links moves the rows that it
 * changes, and no others. */
#include "storage/index.h"

#include "base/bytes.h"
#include "base/limits.h"
#include "crypto/digest.h"
#include "storage/txn_inner.h"

#include <string.h>

void index_put(const struct index_sink *sink, const struct key *key, const void *value,
               size_t len) {
    if (sink->txn != NULL) {
        txn_change_put(sink->txn, FAMILY_INDEX, key, value, len);
    } else {
        rocksdb_writebatch_put_cf(sink->plain, sink->family, (const char *)key->data, key->len,
                                  value, len);
    }
}

static void drop(const struct index_sink *sink, const struct key *key, enum change_kind kind) {
    txn_change_delete(sink->txn, FAMILY_INDEX, key, kind);
}

/* ---- reading ---- */

enum errc index_find(const struct view *view, const char *account, uint64_t seq,
                     struct index_secret *ret, bool *ret_found) {
    struct held held = {.data = NULL};
    struct key key;
    enum errc code;

    CHECK(index_key_seq(&key, account, seq));
    code = view_hold(view, FAMILY_INDEX, &key, &held);
    *ret_found = held.data != NULL;
    if (code == OK && held.data != NULL && !index_secret_decode(held.data, held.len, ret)) {
        code = ERR_CORRUPT;
    }
    view_release(&held);
    return view_outcome(view, code, "reading the index");
}

static bool find(struct txn *txn, const char *account, uint64_t seq, struct index_secret *ret) {
    bool found = false;

    CHECK(index_find(&txn->view, account, seq, ret, &found) == OK);
    return found;
}

static bool has_links(struct txn *txn, const char *account, const char *name) {
    struct key space, prefix;
    bool has = false;

    key_begin(&space, KEY_SPACE_LINK);
    CHECK(key_link_prefix(&prefix, account, name));
    /* A region without links needs no scan, which would be a fifth of the cost of a new secret. */
    if (!scan_is_before_first(&txn->view, &space, &prefix) &&
        scan_any(&txn->view, &prefix, &has) != OK) {
        storage_die("reading the state", ERR_IO, "");
    }
    return has;
}

/* ---- writing ---- */

/* A secret's rows that change: from what they were (NULL: there were none) to what they are (NULL:
 * it goes). */
struct move {
    const struct index_sink *sink;
    const char *account;
    uint64_t seq;
    const struct index_secret *from;
    const struct index_secret *to;
    const struct buf *summary; /* with `to` */
    bool is_same;              /* as it was */
};

static void key_in_order(const struct move *move, enum index_space space,
                         const struct index_secret *secret, struct key *ret) {
    CHECK(index_key_when(ret, space, move->account, index_when_of(space, secret),
                         index_tie(secret->rank, move->seq)));
}

/* The row of an order by time. It is deleted before it is put again, at its old place too: only so
 * may it go by a single deletion (changes.h). */
static void move_when(const struct move *move, enum index_space space) {
    const struct index_secret *from = move->from;
    const struct index_secret *to = move->to;
    struct key key;

    if (move->is_same && from->rank == to->rank &&
        index_when_of(space, from) == index_when_of(space, to)) {
        return;
    }
    if (from != NULL) {
        key_in_order(move, space, from, &key);
        drop(move->sink, &key, CHANGE_DELETE_SINGLE);
    }
    if (to != NULL) {
        key_in_order(move, space, to, &key);
        index_put(move->sink, &key, move->summary->data, move->summary->len);
    }
}

static void move_due(const struct move *move, enum due_kind kind) {
    int64_t from_ms = move->from != NULL ? move->from->due_ms[kind] : INDEX_NEVER;
    int64_t to_ms = move->to != NULL ? move->to->due_ms[kind] : INDEX_NEVER;
    struct due due = {.kind = kind,
                      .account = move->account,
                      .name = move->to != NULL ? move->to->name : move->from->name};
    struct key key;

    if (from_ms != to_ms && from_ms != INDEX_NEVER) {
        due.due_ms = from_ms;
        CHECK(index_key_due(&key, &due));
        drop(move->sink, &key, CHANGE_DELETE);
    }
    if (from_ms != to_ms && to_ms != INDEX_NEVER) {
        due.due_ms = to_ms;
        CHECK(index_key_due(&key, &due));
        index_put(move->sink, &key, "", 0);
    }
}

/* The row of an order in which a secret stays where it is. */
static void move_summary(const struct move *move, const struct key *key) {
    if (move->to == NULL) {
        drop(move->sink, key, CHANGE_DELETE);
    } else if (!move->is_same) {
        index_put(move->sink, key, move->summary->data, move->summary->len);
    }
}

static void move_foreign(const struct move *move, const char *name) {
    const bool was_foreign = move->from != NULL && move->from->is_foreign;
    const bool is_foreign = move->to != NULL && move->to->is_foreign;
    struct key key;

    CHECK(index_key_foreign(&key, move->account, name));
    if (is_foreign && !was_foreign) {
        index_put(move->sink, &key, "", 0);
    } else if (was_foreign && !is_foreign) {
        drop(move->sink, &key, CHANGE_DELETE);
    }
}

static void move_rows(struct move *move) {
    const char *name = move->to != NULL ? move->to->name : move->from->name;
    uint8_t row[INDEX_SECRET_HEAD + LIMIT_NAME];
    struct key key;

    move->is_same = move->from != NULL && move->to != NULL &&
                    digest_equal(move->from->digest, move->to->digest, INDEX_DIGEST);
    move_when(move, INDEX_SPACE_CREATED);
    move_when(move, INDEX_SPACE_CHANGED);
    move_when(move, INDEX_SPACE_ACCESSED);
    for (enum due_kind kind = DUE_PURGE; kind < DUE_KINDS; kind++) {
        move_due(move, kind);
    }
    move_foreign(move, name);
    CHECK(index_key_name(&key, move->account, name));
    move_summary(move, &key);
    CHECK(index_key_seq(&key, move->account, move->seq));
    if (move->to != NULL) {
        index_put(move->sink, &key, row, index_secret_encode(move->to, row));
    } else {
        drop(move->sink, &key, CHANGE_DELETE);
    }
}

/* `from`: NULL, or the rows that there are. */
static void put_rows(const struct index_sink *sink, const char *account,
                     const Redoubt__Secret *secret, bool has_links, const struct index_secret *from,
                     struct buf *scratch) {
    struct index_secret to;
    struct move move = {.sink = sink,
                        .account = account,
                        .seq = secret->created_seq,
                        .from = from,
                        .to = &to,
                        .summary = scratch};

    buf_reset(scratch);
    index_summary_encode(secret, has_links, scratch);
    if (scratch->failed) {
        storage_die("packing a row of the index", ERR_NO_MEMORY, "");
    }
    index_secret_of(secret, has_links, scratch, &to);
    move_rows(&move);
}

void index_add(const struct index_sink *sink, const char *account, const Redoubt__Secret *secret,
               bool has_links, struct buf *scratch) {
    put_rows(sink, account, secret, has_links, NULL, scratch);
}

/* ---- for transactions ---- */

static void add_to_count(struct txn *txn, const char *account, bool is_one_more) {
    const struct index_sink sink = {.txn = txn};
    uint8_t bytes[8];
    struct key key;
    uint64_t n = 0;

    CHECK(view_secret_count(&txn->view, account, &n) == OK);
    CHECK(is_one_more || n > 0);
    n = is_one_more ? n + 1 : n - 1;
    CHECK(index_key_count(&key, account));
    put_le64(bytes, n);
    if (n > 0) {
        index_put(&sink, &key, bytes, sizeof(bytes));
    } else {
        drop(&sink, &key, CHANGE_DELETE);
    }
}

void index_insert_secret(struct txn *txn, const char *account, const Redoubt__Secret *secret) {
    const struct index_sink sink = {.txn = txn};

    index_add(&sink, account, secret, has_links(txn, account, secret->name), &txn->record);
    add_to_count(txn, account, true);
}

bool index_update_secret(struct txn *txn, const char *account, const Redoubt__Secret *secret) {
    const struct index_sink sink = {.txn = txn};
    struct index_secret from;

    if (!find(txn, account, secret->created_seq, &from)) {
        return false;
    }
    /* A row of another secret is a bug of whoever gave the number. */
    CHECK(strcmp(from.name, secret->name) == 0);
    put_rows(&sink, account, secret, from.has_links, &from, &txn->record);
    return true;
}

void index_delete_secret(struct txn *txn, const char *account, const Redoubt__Secret *secret) {
    const struct index_sink sink = {.txn = txn};
    struct index_secret from;
    struct move move = {
        .sink = &sink, .account = account, .seq = secret->created_seq, .from = &from};

    if (find(txn, account, secret->created_seq, &from)) {
        move_rows(&move);
        add_to_count(txn, account, false);
    }
}

bool index_has_links(struct txn *txn, const char *account, const Redoubt__Secret *secret) {
    struct index_secret row;

    CHECK(find(txn, account, secret->created_seq, &row));
    return row.has_links;
}

void index_links_changed(struct txn *txn, const char *account, const char *name, bool is_added) {
    const struct index_sink sink = {.txn = txn};
    Redoubt__Secret *secret = NULL;
    struct index_secret from;
    bool has = is_added || has_links(txn, account, name);

    if (view_secret(&txn->view, account, name, &secret) != OK) {
        storage_die("reading the state", ERR_IO, "");
    }
    if (secret != NULL && find(txn, account, secret->created_seq, &from) && from.has_links != has) {
        put_rows(&sink, account, secret, has, &from, &txn->record);
    }
    redoubt__secret__free_unpacked(secret, NULL);
}
