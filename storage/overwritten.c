/* The rows of overwritten secrets. FORMAT.md has their layout. */
#include "storage/overwritten.h"

#include "base/bytes.h"
#include "storage/txn_inner.h"

/* The second byte of a key. These numbers are stored, and must never change. */
enum row_kind { ROW_COUNT = 0, ROW_ENTRY = 1, ROW_VALUE = 2 };

static void key_of_kind(struct key *out, enum row_kind kind) {
    key_begin(out, KEY_SPACE_OVERWRITTEN);
    out->data[out->len++] = (uint8_t)kind;
}

static void key_of_id(struct key *out, enum row_kind kind, uint64_t id) {
    key_of_kind(out, kind);
    put_be64(out->data + out->len, id);
    out->len += sizeof(id);
}

static bool key_of_count(struct key *out, const char *account) {
    key_of_kind(out, ROW_COUNT);
    return key_add_text(out, account, LIMIT_ACCOUNT);
}

static bool key_of_value(struct key *out, uint64_t id, const char *version_id) {
    key_of_id(out, ROW_VALUE, id);
    return key_add_text(out, version_id, LIMIT_TOKEN);
}

void overwritten_release(Redoubt__Overwritten **entry) {
    redoubt__overwritten__free_unpacked(*entry, NULL);
}

enum errc view_overwritten(const struct view *view, uint64_t id, Redoubt__Overwritten **ret) {
    struct key key;
    enum errc code = OK;

    key_of_id(&key, ROW_ENTRY, id);
    *ret = view_get(view, true, &key, RECORD_OVERWRITTEN, &code);
    return code;
}

enum errc view_overwritten_value(const struct view *view, uint64_t id, const char *version_id,
                                 Redoubt__Sealed **ret) {
    struct key key;
    const bool has_key = key_of_value(&key, id, version_id);
    enum errc code = OK;

    *ret = view_get(view, has_key, &key, RECORD_VALUE, &code);
    return code;
}

enum errc view_overwritten_count(const struct view *view, const char *account, uint64_t *ret) {
    struct key key;

    *ret = 0;
    return key_of_count(&key, account) ? view_number(view, &key, RECORD_OVERWRITTEN_COUNT,
                                                     "counting overwritten secrets", ret)
                                       : OK;
}

enum errc view_each_overwritten(const struct view *view, uint64_t after,
                                bool (*each)(void *arg, const Redoubt__Overwritten *entry),
                                void *arg) {
    struct key prefix;
    struct key from;
    struct scan scan;

    key_of_kind(&prefix, ROW_ENTRY);
    key_of_id(&from, ROW_ENTRY, after);
    key_step(&from);
    scan_begin(&scan, view, &prefix, &from);
    while (scan_row(&scan)) {
        Redoubt__Overwritten *entry = scan_message(&scan, RECORD_OVERWRITTEN);
        scan.is_over = entry == NULL || !each(arg, entry);
        overwritten_release(&entry);
    }
    return scan_outcome(&scan, "reading overwritten secrets");
}

static void change_count(struct txn *txn, const char *account, bool is_added) {
    uint64_t count = 0;
    uint8_t bytes[sizeof(count)];
    struct key key;

    CHECK(key_of_count(&key, account) &&
          view_overwritten_count(txn_view(txn), account, &count) == OK);
    if (!is_added && count <= 1) {
        txn_delete(txn, &key);
        return;
    }
    put_le64(bytes, is_added ? count + 1 : count - 1);
    txn_put_bytes(txn, &key, RECORD_OVERWRITTEN_COUNT, bytes, sizeof(bytes));
}

void txn_add_overwritten(struct txn *txn, const Redoubt__Overwritten *entry) {
    struct key key;

    key_of_id(&key, ROW_ENTRY, entry->id);
    txn_put(txn, &key, RECORD_OVERWRITTEN, &entry->base);
    change_count(txn, entry->account, true);
}

void txn_put_overwritten_value(struct txn *txn, uint64_t id, const char *version_id,
                               const Redoubt__Sealed *sealed) {
    struct key key;

    CHECK(key_of_value(&key, id, version_id));
    txn_put(txn, &key, RECORD_VALUE, &sealed->base);
}

void txn_delete_overwritten(struct txn *txn, const Redoubt__Overwritten *entry) {
    struct key key;

    for (size_t i = 0; i < entry->secret->n_versions; i++) {
        const Redoubt__Version *version = entry->secret->versions[i];
        if (version->has_kind) {
            CHECK(key_of_value(&key, entry->id, version->id));
            txn_delete(txn, &key);
        }
    }
    key_of_id(&key, ROW_ENTRY, entry->id);
    txn_delete(txn, &key);
    change_count(txn, entry->account, false);
}
