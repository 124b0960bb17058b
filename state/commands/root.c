/* Commands that change the region's root key, and rewrap KMS keys under the new root key. */
#include "base/limits.h"
#include "crypto/keyring.h"
#include "state/commands/apply.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"

/* ROOT_SET records the id of the region's active root key. The root key itself is never stored in
 * plaintext, so only nodes that already have it can decrypt anything. */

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
        return; /* this key is already active; keep the stored record */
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

/* KEYS_WRAP stores KMS key material that was rewrapped under the active root key. It also raises
 * the key's revision, so that a concurrent change of the key cannot write the old material back. A
 * key version that has changed since the command was prepared is skipped. */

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
