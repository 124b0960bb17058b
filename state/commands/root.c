/* The region's root key, and what lies under it. */
#include "base/limits.h"
#include "crypto/keyring.h"
#include "state/commands/apply.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"

/* ROOT_SET: which root key is the region's. Its content is nobody's business here: only nodes that
 * have it can use what lies under it. */

static bool id_is_valid(protobuf_c_boolean has, const ProtobufCBinaryData *id) {
    return has && id->len == KEYRING_ROOT_ID;
}

static bool set_is_valid(const Redoubt__RootSet *set) {
    return id_is_valid(set->has_id, &set->id) &&
           (!set->has_was || id_is_valid(set->has_was, &set->was)) &&
           (!set->has_origin || set->origin.len == KEYRING_ORIGIN) &&
           set->has_was == set->has_origin && time_is_valid(set->has_now_ms, set->now_ms);
}

void root_set_apply(struct txn *txn, const struct apply_context *context,
                    const Redoubt__RootSet *set, Redoubt__Result *result) {
    AUTO(root_release) Redoubt__Root *present = NULL;
    Redoubt__Root record = REDOUBT__ROOT__INIT;

    if (!set_is_valid(set)) {
        refuse_malformed(result);
        return;
    }
    present = state_root(txn);
    if (present != NULL && root_is(present, &set->id)) {
        return; /* done before; its origin is sealed already */
    }
    if ((present != NULL) != (set->has_was != 0) ||
        (present != NULL && !root_is(present, &set->was))) {
        refuse(result, ERR_INVALID_REQUEST, "The region's root key has changed in the meantime.");
        return;
    }
    record.has_id = true;
    record.id = set->id;
    record.has_origin = set->has_origin;
    record.origin = set->origin;
    record.has_since_ms = true;
    record.since_ms = set->now_ms;
    txn_put_root(txn, &record);
}

/* KEYS_WRAP: the material of KMS keys, wrapped under the root key that is in force now. Nothing
 * else of a key is touched but its revision: whoever changes the key at the same time must not
 * bring the former material back. A version that was changed since the command was made is left
 * alone. */

static bool wrap_is_valid(const Redoubt__KeysWrap *wrap) {
    for (size_t i = 0; i < wrap->n_items; i++) {
        const Redoubt__WrapItem *item = wrap->items[i];
        if (!account_is_valid(item->account) || !text_is_within(item->key_id, 1, LIMIT_ALIAS) ||
            !item->has_number || !item->has_was || !item->has_wrapped ||
            item->wrapped.len != KEYRING_KEY + KEYRING_OVERHEAD) {
            return false;
        }
    }
    return wrap->has_root && wrap->n_items > 0 && wrap->n_items <= LIMIT_ROOT_BATCH;
}

static void wrap_one(struct txn *txn, const Redoubt__WrapItem *item,
                     const ProtobufCBinaryData *root) {
    AUTO(key_release) Redoubt__Key *key = state_key(txn, item->account, item->key_id);

    for (size_t i = 0; key != NULL && i < key->n_versions; i++) {
        Redoubt__KeyVersion *version = key->versions[i];
        if (version->has_number && version->number == item->number && version->has_wrapped &&
            bytes_are_equal(&version->wrapped, &item->was)) {
            bytes_set(&version->wrapped, &item->wrapped);
            version->has_root = true;
            bytes_set(&version->root, root);
            key->has_revision = true;
            key->revision++;
            txn_put_key(txn, item->account, key);
            return;
        }
    }
}

void keys_wrap_apply(struct txn *txn, const struct apply_context *context,
                     const Redoubt__KeysWrap *wrap, Redoubt__Result *result) {
    AUTO(root_release) Redoubt__Root *root = state_root(txn);

    if (!wrap_is_valid(wrap)) {
        refuse_malformed(result);
        return;
    }
    if (root == NULL || !root_is(root, &wrap->root)) {
        refuse_default(result, ERR_OUTDATED);
        return;
    }
    for (size_t i = 0; i < wrap->n_items; i++) {
        wrap_one(txn, wrap->items[i], &root->id);
    }
}
