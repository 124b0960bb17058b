#include "storage/groups/sealed_items.h"

#include "storage/groups/group_rows.h"

#include <string.h>

struct chain_tag chain_tag_at(uint64_t position) {
    struct chain_tag tag = {{0}};

    put_be64(tag.bytes, position);
    return tag;
}

void sealed_item_release(Redoubt__SealedItem **item) {
    redoubt__sealed_item__free_unpacked(*item, NULL);
}

static void key_of_part(struct key *out, uint64_t id, const uint8_t tag[SEALED_TAG]) {
    key_of_group(out, ROW_SEALED_PART, id);
    memcpy(out->data + out->len, tag, SEALED_TAG);
    out->len += SEALED_TAG;
}

enum errc view_sealed_item(const struct view *view, uint64_t id, const char *name,
                           Redoubt__SealedItem **ret) {
    struct key key;
    const bool has_key = key_of_name(&key, ROW_SEALED_ITEM, id, name);
    enum errc code = OK;

    *ret = view_get(view, has_key, &key, RECORD_SEALED_ITEM, &code);
    return code;
}

enum errc view_sealed_part(const struct view *view, uint64_t id, const uint8_t tag[SEALED_TAG],
                           Redoubt__SealedPart **ret) {
    struct key key;
    enum errc code = OK;

    key_of_part(&key, id, tag);
    *ret = view_get(view, true, &key, RECORD_SEALED_PART, &code);
    return code == OK && *ret == NULL ? ERR_CORRUPT : code;
}

void txn_put_sealed_item(struct txn *txn, uint64_t id, const char *name,
                         const Redoubt__SealedItem *item) {
    struct key key;

    CHECK(key_of_name(&key, ROW_SEALED_ITEM, id, name));
    if (item != NULL) {
        txn_put(txn, &key, RECORD_SEALED_ITEM, &item->base);
    } else {
        txn_delete(txn, &key);
    }
}

void txn_put_sealed_part(struct txn *txn, uint64_t id, const uint8_t tag[SEALED_TAG],
                         const Redoubt__SealedPart *part) {
    struct key key;

    key_of_part(&key, id, tag);
    if (part != NULL) {
        txn_put(txn, &key, RECORD_SEALED_PART, &part->base);
    } else {
        txn_delete(txn, &key);
    }
}
