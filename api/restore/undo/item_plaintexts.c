#include "api/restore/undo/item_plaintexts.h"

#include "api/operations/op.h"
#include "state/commands/state.h"
#include "storage/directory_seal.h"
#include "storage/kms.h"

static enum errc open_entry(const struct past_source *source, struct arena *arena,
                            Redoubt__RestoreItem *item) {
    AUTO(directory_entry_release) Redoubt__DirectoryEntry *entry = NULL;
    struct secret *secret = op_new_secret(arena, 0);
    enum errc code = view_directory_entry(source->view, item->name, &entry);

    item->plaintexts = arena_alloc(arena, sizeof(*item->plaintexts));
    if (code != OK || entry == NULL || arena->failed) {
        return code != OK ? code : entry == NULL ? ERR_CORRUPT : ERR_NO_MEMORY;
    }
    code = directory_secret_open(source->keyring, entry, secret);
    item->plaintexts[0] = (ProtobufCBinaryData){.data = secret->data, .len = secret->len};
    return code;
}

static enum errc open_key(const struct past_source *source, struct arena *arena,
                          Redoubt__RestoreItem *item) {
    AUTO(key_release) Redoubt__Key *key = NULL;
    struct item_place place;

    CHECK(item_place_read(item->name, &place));
    enum errc code = view_key(source->view, place.account, place.name, &key);

    if (code != OK || key == NULL) {
        return code != OK ? code : ERR_CORRUPT;
    }
    item->n_plaintexts = key->n_versions;
    item->plaintexts = arena_alloc(arena, key->n_versions * sizeof(*item->plaintexts));
    uint8_t *material = arena_alloc(arena, key->n_versions * KEYRING_KEY);

    code = arena->failed ? ERR_NO_MEMORY : OK;
    for (size_t i = 0; code == OK && i < key->n_versions; i++) {
        const struct keyring_binding binding = kms_binding(place.account, key, key->versions[i]);

        item->plaintexts[i] =
            (ProtobufCBinaryData){.data = material + i * KEYRING_KEY, .len = KEYRING_KEY};
        code = keyring_unwrap_key(source->keyring, &binding, item->plaintexts[i].data);
    }
    return code;
}

enum errc items_encode_with_plaintexts(const struct past_source *source,
                                       const Redoubt__RestoreItems *batch, struct buf *out,
                                       struct err *err) {
    AUTO(arena_fini) struct arena arena; /* wipes the plaintexts */
    Redoubt__RestoreItems copy = *batch;

    arena_init(&arena, LIMIT_ADMIN_ARENA);
    copy.items = arena_alloc(&arena, batch->n_items * sizeof(Redoubt__RestoreItem *));
    Redoubt__RestoreItem *items = arena_alloc(&arena, batch->n_items * sizeof(*items));

    for (size_t i = 0; !arena.failed && i < batch->n_items; i++) {
        Redoubt__RestoreItem *item = copy.items[i] = &items[i];

        *item = *batch->items[i];
        const enum errc code =
            item->n_plaintexts == 0
                ? OK
                : (item->key != NULL ? open_key : open_entry)(source, &arena, item);

        if (code != OK) {
            return err_set(err, code, "cannot decrypt %s in the backup: %s", item->name,
                           errc_sentence(code));
        }
    }
    if (arena.failed) {
        return err_default(err, ERR_NO_MEMORY);
    }
    items_encode(out, &copy);
    return !out->failed ? OK
                        : err_set(err, ERR_LIMIT_EXCEEDED,
                                  "%s and what it needs are too large for one request. Restore the "
                                  "policies first",
                                  batch->items[batch->n_items - 1]->name);
}
