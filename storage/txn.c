#include "storage/txn.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/bytes.h"
#include "base/crashpoint.h"
#include "base/format.h"
#include "base/limits.h"
#include "storage/engine/damage.h"
#include "storage/index.h"
#include "storage/recent_changes.h"
#include "storage/txn_inner.h"

struct txn *txn_new(struct engine *engine) {
    struct txn *txn = calloc(1, sizeof(*txn));

    if (txn == NULL) {
        storage_die("beginning a transaction", ERR_NO_MEMORY, "");
    }
    txn->engine = engine;
    for (size_t i = 0; i < FAMILY_COUNT; i++) {
        changes_init(&txn->changes[i]);
    }
    txn->batch = rocksdb_writebatch_create();
    txn->due = calloc(TXN_DUE_MAX, sizeof(*txn->due));
    if (txn->due == NULL) {
        storage_die("beginning a transaction", ERR_NO_MEMORY, "");
    }
    txn->view = (struct view){.engine = engine,
                              .options = engine->read,
                              .changes = txn->changes,
                              .dead = &txn->dead,
                              .hot_epoch = HOT_LATEST};
    buf_init(&txn->record, LIMIT_RECORD);
    buf_init(&txn->recent, RECENT_ROW_BYTES);
    atomic_fetch_add(&engine->views, 1);
    return txn;
}

static void dirty_clear(struct txn *txn) {
    for (size_t i = 0; i < txn->n_dirty; i++) {
        free(txn->dirty[i]);
    }
    txn->n_dirty = 0;
    txn->n_due = 0;
    buf_reset(&txn->recent);
    txn->has_group_changes = txn->has_group_writes = false;
}

void txn_discard(struct txn *txn) {
    for (size_t i = 0; i < FAMILY_COUNT; i++) {
        changes_reset(&txn->changes[i]);
    }
    txn->dead.n = 0; /* the rows that were deleted exist again */
    dirty_clear(txn);
}

void txn_free(struct txn *txn) {
    if (txn == NULL) {
        return;
    }
    dirty_clear(txn);
    free(txn->dirty);
    free(txn->due);
    buf_fini(&txn->record);
    buf_fini(&txn->recent);
    for (size_t i = 0; i < FAMILY_COUNT; i++) {
        changes_fini(&txn->changes[i]);
    }
    rocksdb_writebatch_destroy(txn->batch);
    atomic_fetch_sub(&txn->engine->views, 1);
    free(txn);
}

const struct view *txn_view(struct txn *txn) {
    return &txn->view;
}

void txn_change_put(struct txn *txn, enum family family, const struct key *key, const void *value,
                    size_t len) {
    if (family == FAMILY_STATE) {
        dead_ranges_put(&txn->dead, key);
    }
    changes_put(&txn->changes[family], key->data, key->len, value, len);
}

void txn_change_delete(struct txn *txn, enum family family, const struct key *key,
                       enum change_kind kind) {
    changes_delete(&txn->changes[family], key->data, key->len, kind);
}

void txn_delete(struct txn *txn, const struct key *key) {
    txn_change_delete(txn, FAMILY_STATE, key, CHANGE_DELETE);
}

/* Stores the record that txn->record holds. */
static void txn_put_packed(struct txn *txn, const struct key *key) {
    if (txn->record.failed) {
        storage_die("packing a record", ERR_NO_MEMORY, "");
    }
    txn_change_put(txn, FAMILY_STATE, key, txn->record.data, txn->record.len);
}

void txn_put(struct txn *txn, const struct key *key, enum record_kind kind,
             const ProtobufCMessage *message) {
    buf_reset(&txn->record);
    record_pack(&txn->record, kind, message);
    txn_put_packed(txn, key);
}

void txn_put_bytes(struct txn *txn, const struct key *key, enum record_kind kind,
                   const void *payload, size_t len) {
    buf_reset(&txn->record);
    record_pack_bytes(&txn->record, kind, payload, len);
    txn_put_packed(txn, key);
}

static bool txn_has(struct txn *txn, const struct key *key) {
    struct held held;
    bool has;

    if (view_hold(&txn->view, FAMILY_STATE, key, &held) != OK) {
        storage_die("reading the state", ERR_IO, ""); /* view_hold has not returned then */
    }
    has = held.data != NULL;
    view_release(&held);
    return has;
}

/* What the transaction holds, as one write. */
static void txn_write(struct txn *txn) {
    char *message = NULL;
    UNZEROED struct err err;

    for (size_t i = 0; i < FAMILY_COUNT; i++) {
        changes_write(&txn->changes[i], txn->batch, txn->engine->families[i]);
        changes_announce(&txn->changes[i], (enum family)i, txn->engine->hot);
        changes_reset(&txn->changes[i]);
    }
    rocks_uncounted();
    rocksdb_write(txn->engine->db, txn->engine->write, txn->batch, &message);
    rocksdb_writebatch_clear(txn->batch);
    if (message != NULL) {
        enum errc code = rocks_result(message, "cannot write the state", &err);
        engine_note_damage(txn->engine, DAMAGE_FATAL, &err);
        storage_die("committing a transaction", code, err.message);
    }
    hot_written(txn->engine->hot);
}

void txn_commit(struct txn *txn, uint64_t applied_index) {
    uint8_t index[8];
    struct key key;

    put_le64(index, applied_index);
    key_begin(&key, KEY_SPACE_APPLIED);
    txn_put_bytes(txn, &key, RECORD_APPLIED, index, sizeof(index));
    CRASHPOINT(STATE_BEFORE_WRITE);
    txn_write(txn);
    CRASHPOINT(STATE_WRITTEN);
    dirty_clear(txn);
}

/* What the state has under this name goes from the lists: it is there under another number. */
static void drop_former(struct txn *txn, const char *account, const char *name) {
    Redoubt__Secret *former = NULL;
    struct key key;

    if (view_secret(&txn->view, account, name, &former) != OK) {
        storage_die("reading the state", ERR_IO, "");
    }
    if (former == NULL) {
        return;
    }
    index_delete_secret(txn, account, former);
    CHECK(key_order(&key, account, former->created_seq));
    txn_delete(txn, &key);
    redoubt__secret__free_unpacked(former, NULL);
}

void txn_put_secret(struct txn *txn, const char *account, const Redoubt__Secret *secret) {
    struct key key;
    struct key order;

    CHECK(secret->has_created_seq);
    CHECK(key_secret(&key, account, secret->name));
    CHECK(key_order(&order, account, secret->created_seq));
    recent_note_put(txn, account, secret);
    /* The common case, a change of a secret that is there, costs one small read. */
    if (!index_update_secret(txn, account, secret)) {
        drop_former(txn, account, secret->name);
        txn_put_bytes(txn, &order, RECORD_ORDER, secret->name, strlen(secret->name));
        index_insert_secret(txn, account, secret);
    }
    txn_put(txn, &key, RECORD_SECRET, &secret->base);
}

/* Two passes: a key is not deleted under the iterator that stands on it. */
static void txn_delete_prefix(struct txn *txn, const struct key *prefix) {
    struct key *keys = NULL;
    size_t n = 0;
    size_t room = 0;
    struct scan scan;

    scan_begin(&scan, &txn->view, prefix, NULL);
    while (scan_row(&scan)) {
        CHECK(scan.key_len <= KEY_MAX);
        if (n == room) {
            room = room ? room * 2 : 8;
            keys = reallocarray(keys, room, sizeof(*keys));
            if (keys == NULL) {
                storage_die("deleting a secret", ERR_NO_MEMORY, "");
            }
        }
        keys[n].len = scan.key_len;
        memcpy(keys[n++].data, scan.key, scan.key_len);
    }
    CHECK(scan_outcome(&scan, "deleting a secret") == OK);
    for (size_t i = 0; i < n; i++) {
        txn_delete(txn, &keys[i]);
    }
    free(keys);
}

void txn_put_gaps(struct txn *txn, const char *account, const char *name,
                  const Redoubt__Gaps *gaps) {
    struct key key;

    CHECK(key_gaps(&key, account, name));
    txn_put(txn, &key, RECORD_GAPS, &gaps->base);
}

void txn_delete_secret(struct txn *txn, const char *account, const Redoubt__Secret *secret) {
    struct key key;

    CHECK(secret->has_created_seq);
    recent_note_removal(txn, account, secret);
    drop_former(txn, account, secret->name);
    CHECK(key_secret(&key, account, secret->name));
    txn_delete(txn, &key);
    CHECK(key_gaps(&key, account, secret->name));
    if (txn_has(txn, &key)) { /* mostly not: spare the store its mark */
        txn_delete(txn, &key);
    }
    CHECK(key_order(&key, account, secret->created_seq));
    txn_delete(txn, &key);
    CHECK(key_value_prefix(&key, account, secret->name));
    txn_delete_prefix(txn, &key);
}

void txn_put_value(struct txn *txn, const char *account, const char *name, const char *version_id,
                   const Redoubt__Sealed *sealed) {
    struct key key;

    CHECK(key_value(&key, account, name, version_id));
    txn_put(txn, &key, RECORD_VALUE, &sealed->base);
}

void txn_delete_value(struct txn *txn, const char *account, const char *name,
                      const char *version_id) {
    struct key key;

    CHECK(key_value(&key, account, name, version_id));
    txn_delete(txn, &key);
}

bool txn_has_links(struct txn *txn, const char *account, const Redoubt__Secret *secret) {
    return index_has_links(txn, account, secret);
}

void txn_put_link(struct txn *txn, const char *account, const char *name,
                  const Redoubt__Link *link) {
    struct key key;
    bool is_new;

    CHECK(key_link(&key, account, name, link->region));
    is_new = !txn_has(txn, &key);
    txn_put(txn, &key, RECORD_LINK, &link->base);
    if (is_new) {
        index_links_changed(txn, account, name, true);
    }
}

void txn_delete_link(struct txn *txn, const char *account, const char *name, const char *region) {
    struct key key;

    CHECK(key_link(&key, account, name, region));
    txn_delete(txn, &key);
    index_links_changed(txn, account, name, false);
}

static void dirty_add(struct txn *txn, const char *region) {
    for (size_t i = 0; i < txn->n_dirty; i++) {
        if (strcmp(txn->dirty[i], region) == 0) {
            return;
        }
    }
    if (txn->n_dirty == txn->dirty_room) {
        size_t room = txn->dirty_room ? txn->dirty_room * 2 : 8;
        char **dirty = reallocarray(txn->dirty, room, sizeof(*dirty));
        if (dirty == NULL) {
            storage_die("noting a dirty region", ERR_NO_MEMORY, "");
        }
        txn->dirty = dirty;
        txn->dirty_room = room;
    }
    txn->dirty[txn->n_dirty] = strdup(region);
    if (txn->dirty[txn->n_dirty] == NULL) {
        storage_die("noting a dirty region", ERR_NO_MEMORY, "");
    }
    txn->n_dirty++;
}

static void due_add(struct txn *txn, const char *region, const char *account, const char *name,
                    const char *suffix, Redoubt__OutboxKind kind) {
    if (txn->n_due < TXN_DUE_MAX) {
        struct due_entry *due = &txn->due[txn->n_due];
        (void)format_text(due->region, sizeof(due->region), "%s", region);
        (void)format_text(due->key.account, sizeof(due->key.account), "%s", account);
        (void)format_text(due->key.name, sizeof(due->key.name), "%s", name);
        (void)format_text(due->key.suffix, sizeof(due->key.suffix), "%s", suffix);
        due->key.kind = kind;
    }
    txn->n_due++;
}

/* The entry, if its kind is another one than `kept` (0: whatever it is); there is one at most.
 * Looked for first: mostly there is none, and a deletion of nothing is in the way of every later
 * scan. */
static void outbox_delete_other(struct txn *txn, const char *region, const char *account,
                                const char *name, const char *suffix, int kept) {
    for (size_t i = 0; i < KEY_OUTBOX_KINDS; i++) {
        struct key key;
        CHECK(key_outbox(&key, region, key_outbox_likely[i], account, name, suffix));
        if (txn_has(txn, &key)) {
            if ((int)key_outbox_likely[i] != kept) {
                txn_delete(txn, &key);
            }
            return;
        }
    }
}

void txn_put_outbox(struct txn *txn, const char *region, const char *account, const char *name,
                    const char *suffix, const Redoubt__Outbox *entry) {
    struct key key;

    CHECK(entry->has_kind);
    CHECK(key_outbox(&key, region, entry->kind, account, name, suffix));
    outbox_delete_other(txn, region, account, name, suffix, (int)entry->kind);
    txn_put(txn, &key, RECORD_OUTBOX, &entry->base);
    if (entry->kind != REDOUBT__OUTBOX_KIND__OUTBOX_FAILED) {
        txn_tell_outbox(txn, region, account, name, suffix, entry->kind);
    }
}

void txn_tell_outbox(struct txn *txn, const char *region, const char *account, const char *name,
                     const char *suffix, Redoubt__OutboxKind kind) {
    dirty_add(txn, region);
    due_add(txn, region, account, name, suffix, kind);
}

void txn_delete_outbox(struct txn *txn, const char *region, const char *account, const char *name,
                       const char *suffix) {
    outbox_delete_other(txn, region, account, name, suffix, 0);
}

static void copying_delete(struct txn *txn, bool has_failed, const char *account,
                           const char *name) {
    struct key key;

    CHECK(key_copying(&key, has_failed, account, name));
    if (txn_has(txn, &key)) {
        txn_delete(txn, &key);
    }
}

void txn_put_copying(struct txn *txn, const char *account, const char *name, bool has_failed,
                     int64_t since_ms) {
    uint8_t since[8];
    struct key key;

    CHECK(key_copying(&key, has_failed, account, name));
    if (!txn_has(txn, &key)) { /* it is behind since the first change */
        put_le64(since, (uint64_t)since_ms);
        txn_put_bytes(txn, &key, RECORD_COPYING, since, sizeof(since));
    }
    copying_delete(txn, !has_failed, account, name);
    if (!has_failed) {
        dirty_add(txn, COPIES);
        due_add(txn, COPIES, account, name, "", REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT);
    }
}

void txn_delete_copying(struct txn *txn, const char *account, const char *name) {
    copying_delete(txn, false, account, name);
    copying_delete(txn, true, account, name);
}

void txn_put_tombstone(struct txn *txn, const char *account, const char *name, const char *suffix,
                       const Redoubt__Tombstone *tombstone) {
    struct key key;

    CHECK(key_tombstone(&key, account, name, suffix));
    txn_put(txn, &key, RECORD_TOMBSTONE, &tombstone->base);
}

void txn_put_key(struct txn *txn, const char *account, const Redoubt__Key *key_record) {
    struct key key;

    CHECK(key_kms(&key, account, key_record->id));
    txn_put(txn, &key, RECORD_KEY, &key_record->base);
}

void txn_put_alias(struct txn *txn, const char *account, const char *alias, const char *key_id) {
    struct key key;

    CHECK(key_alias(&key, account, alias));
    txn_put_bytes(txn, &key, RECORD_ALIAS, key_id, strlen(key_id));
}

void txn_delete_key(struct txn *txn, const char *account, const char *key_id) {
    struct key key;

    CHECK(key_kms(&key, account, key_id));
    txn_delete(txn, &key);
}

void txn_delete_alias(struct txn *txn, const char *account, const char *alias) {
    struct key key;

    CHECK(key_alias(&key, account, alias));
    txn_delete(txn, &key);
}

void txn_put_peer(struct txn *txn, const Redoubt__Peer *peer) {
    struct key key;

    CHECK(key_peer(&key, peer->name));
    txn_put(txn, &key, RECORD_PEER, &peer->base);
}

void txn_put_watermark(struct txn *txn, const Redoubt__Watermark *watermark) {
    struct key key;

    CHECK(key_watermark(&key, watermark->region));
    txn_put(txn, &key, RECORD_WATERMARK, &watermark->base);
}

void txn_put_contact(struct txn *txn, const Redoubt__Contact *contact) {
    struct key key;

    CHECK(key_contact(&key, contact->region));
    txn_put(txn, &key, RECORD_CONTACT, &contact->base);
}

void txn_put_lives(struct txn *txn, const Redoubt__Lives *lives) {
    struct key key;

    key_begin(&key, KEY_SPACE_LIVES);
    txn_put(txn, &key, RECORD_LIVES, &lives->base);
}

void txn_put_region(struct txn *txn, const Redoubt__Region *region) {
    struct key key;

    key_begin(&key, KEY_SPACE_REGION);
    txn_put(txn, &key, RECORD_REGION, &region->base);
}

void txn_put_root(struct txn *txn, const Redoubt__Root *root) {
    struct key key;

    key_begin(&key, KEY_SPACE_ROOT);
    txn_put(txn, &key, RECORD_ROOT, &root->base);
}

void txn_put_join_tokens(struct txn *txn, const Redoubt__JoinTokens *tokens) {
    struct key key;

    key_begin(&key, KEY_SPACE_TOKENS);
    txn_put(txn, &key, RECORD_JOIN_TOKENS, &tokens->base);
}

void txn_each_dirty_region(const struct txn *txn, void (*each)(void *arg, const char *region),
                           void *arg) {
    for (size_t i = 0; i < txn->n_dirty; i++) {
        each(arg, txn->dirty[i]);
    }
}

bool txn_due_entries(const struct txn *txn, struct due_entry *ret, size_t *ret_n) {
    if (txn->n_due > TXN_DUE_MAX) {
        return false;
    }
    memcpy(ret, txn->due, txn->n_due * sizeof(*ret));
    *ret_n = txn->n_due;
    return true;
}
