#include "replication/groups/group_inbound_keys.h"

#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/groups/groups.h"
#include "storage/kms.h"

#include <stdlib.h>
#include <string.h>

/* --- keys --- */

static bool set_bytes(ProtobufCAllocator *allocator, ProtobufCBinaryData *field, const void *data,
                      size_t len) {
    if (field->data != NULL) {
        allocator->free(allocator->allocator_data, field->data);
    }
    field->data = allocator->alloc(allocator->allocator_data, len);
    field->len = field->data != NULL ? len : 0;
    return field->data != NULL && memcpy(field->data, data, len) != NULL;
}

static enum errc wrap_version(struct keyring *keyring, ProtobufCAllocator *allocator,
                              const char *account, const Redoubt__WireKey *wire, size_t at) {
    Redoubt__KeyVersion *version = wire->key->versions[at];
    const struct keyring_binding binding = kms_binding(account, wire->key, version);
    uint8_t root[KEYRING_ROOT_ID];
    AUTO(buf_fini) struct buf wrapped;

    buf_init(&wrapped, KEYRING_KEY + KEYRING_OVERHEAD);
    const enum errc code =
        wire->materials[at].len == KEYRING_KEY
            ? keyring_wrap_key(keyring, &binding, wire->materials[at].data, &wrapped, root)
            : ERR_MALFORMED;

    if (code != OK) {
        return code;
    }
    version->has_wrapped = set_bytes(allocator, &version->wrapped, wrapped.data, wrapped.len);
    version->has_root = set_bytes(allocator, &version->root, root, sizeof(root));
    return version->has_wrapped && version->has_root ? OK : ERR_NO_MEMORY;
}

static enum errc wrap_key(struct keyring *keyring, ProtobufCAllocator *allocator,
                          const char *account, const Redoubt__WireKey *wire) {
    const Redoubt__Key *key = wire->key;
    enum errc code = key != NULL && key->group != NULL && kms_name_is_valid(key->id) &&
                             key->n_versions == wire->n_materials &&
                             key->n_versions <= LIMIT_KEY_VERSIONS
                         ? OK
                         : ERR_MALFORMED;

    for (size_t i = 0; code == OK && i < key->n_versions; i++) {
        code = wrap_version(keyring, allocator, account, wire, i);
    }
    return code == OK && !kms_key_is_valid(key) ? ERR_MALFORMED : code;
}

enum errc group_inbound_wrap_keys(struct keyring *keyring, ProtobufCAllocator *allocator,
                                  const Redoubt__WireItem *wire, Redoubt__InboundItem *item) {
    enum errc code = OK;

    if (wire->n_keys > 0) {
        item->keys = calloc(wire->n_keys, sizeof(Redoubt__Key *));
        code = item->keys != NULL ? OK : ERR_NO_MEMORY;
    }
    for (size_t i = 0; code == OK && i < wire->n_keys; i++) {
        code = wrap_key(keyring, allocator, wire->account, wire->keys[i]);
        item->keys[item->n_keys++] = wire->keys[i]->key;
    }
    return code;
}

/* --- values --- */

static const Redoubt__Key *find_arriving(const struct value_destination *to, const char *key_id) {
    for (size_t i = 0; i < to->n_items; i++) {
        for (size_t k = 0; k < to->items[i].n_keys; k++) {
            if (strcmp(to->items[i].keys[k]->id, key_id) == 0) {
                return to->items[i].keys[k];
            }
        }
    }
    return NULL;
}

/* `name` is an entry of WireValue.key_ids. */
static enum errc seal_once(const struct value_destination *to, const char *name,
                           const struct secret *plaintext, Redoubt__Sealed **ret) {
    AUTO(text_release) char *default_id = NULL;
    struct err unused;

    if (name[0] == '\0') {
        return vault_seal_copy(to->keyring, to->view, to->place, to->own_key, NULL, plaintext, ret);
    }
    if (strcmp(name, VAULT_DEFAULT_ALIAS) == 0) {
        const enum errc found =
            vault_resolve_key(to->view, to->place->account, NULL, &default_id, &unused);

        return found == OK ? vault_seal_copy(to->keyring, to->view, to->place, default_id, NULL,
                                             plaintext, ret)
                           : found;
    }
    const enum errc code = strchr(name, ':') == NULL
                               ? vault_seal_copy(to->keyring, to->view, to->place, name,
                                                 find_arriving(to, name), plaintext, ret)
                               : ERR_INVALID_PARAMETER;

    return code == ERR_ENCRYPTION_FAILURE ? ERR_OUTDATED : code;
}

/* This region keeps its own ciphertext of a value whose key the sender has deleted, because a
 * failover can undo that deletion. */
static enum errc find_stored(const struct value_destination *to, Redoubt__Sealed **ret,
                             uint8_t ret_digest[32]) {
    const struct vault_place *place = to->place;
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    const enum errc code = view_secret(to->view, place->account, place->name, &secret);
    const Redoubt__Version *version = secret != NULL && strcmp(secret->suffix, place->suffix) == 0
                                          ? version_find(secret, place->version_id)
                                          : NULL;

    if (version == NULL || version->digest.len != 32) {
        return code;
    }
    memcpy(ret_digest, version->digest.data, version->digest.len);
    return view_value(to->view, place->account, place->name, place->version_id, ret);
}

enum errc group_inbound_keep_destroyed(const struct value_destination *to, const char *key_id,
                                       Redoubt__Sealed **ret, uint8_t ret_digest[32]) {
    static uint8_t zeros[KEYRING_KEY + KEYRING_OVERHEAD];
    Redoubt__Sealed empty = REDOUBT__SEALED__INIT;

    memset(ret_digest, 0, 32);
    const enum errc code = find_stored(to, ret, ret_digest);

    if (code == OK && *ret == NULL) {
        empty.key_id = (char *)(uintptr_t)key_id;
        FIELD_SET(&empty, key_version, 1);
        FIELD_SET(&empty, wrapped_key, ((ProtobufCBinaryData){sizeof(zeros), zeros}));
        FIELD_SET(&empty, ciphertext, ((ProtobufCBinaryData){sizeof(zeros), zeros}));
        *ret = message_copy(&empty.base);
    }
    return code;
}

enum errc group_inbound_seal(const struct value_destination *to, const Redoubt__WireValue *value,
                             Redoubt__Sealed **ret, uint8_t ret_digest[32]) {
    const struct secret plaintext = {.data = value->plaintext.data, .len = value->plaintext.len};
    const size_t n = to->has_named_key ? 0 : value->n_key_ids;

    if (value->n_key_ids > 1 + LIMIT_FORMER_KEYS ||
        (value->is_destroyed && value->n_key_ids == 0)) {
        return ERR_INVALID_PARAMETER;
    }
    if (value->is_destroyed) {
        return group_inbound_keep_destroyed(to, value->key_ids[0], ret, ret_digest);
    }
    enum errc code = seal_once(to, n > 0 ? value->key_ids[0] : "", &plaintext, ret);

    if (code == OK && n > 1) {
        (*ret)->others = calloc(n - 1, sizeof(Redoubt__Sealed *));
        code = (*ret)->others != NULL ? OK : ERR_NO_MEMORY;
    }
    for (size_t i = 1; code == OK && i < n; i++) {
        code = seal_once(to, value->key_ids[i], &plaintext, &(*ret)->others[i - 1]);
        (*ret)->n_others += code == OK ? 1 : 0;
    }
    return code == OK ? vault_digest(to->keyring, to->place, value->kind, &plaintext, ret_digest)
                      : code;
}
