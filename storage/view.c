#include "storage/view.h"

#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/log.h"
#include "storage/changes.h"
#include "storage/engine/damage.h"
#include "storage/engine/full_disk.h"
#include "storage/index_keys.h"
#include "storage/secret_labelled.h"
#include "storage/view_inner.h"

void storage_die(const char *doing, enum errc code, const char *detail) {
    struct err err;

    (void)err_set(&err, code, "%s", detail);
    full_disk_give_up(&err);
    LOG_ERROR("storage.fatal", F_STR("doing", doing), F_STR("error", errc_sentence(code)),
              F_STR("detail", detail));
    abort();
}

struct view *view_new(struct engine *engine) {
    struct view *view = calloc(1, sizeof(*view));

    if (view == NULL) {
        return NULL;
    }
    rocks_uncounted();
    view->engine = engine;
    view->options = rocksdb_readoptions_create();
    view->hot_epoch = hot_epoch(engine->hot);
    view->snapshot = rocksdb_create_snapshot(engine->db);
    rocksdb_readoptions_set_snapshot(view->options, view->snapshot);
    atomic_fetch_add(&engine->views, 1);
    return view;
}

void view_spare_cache(struct view *view) {
    rocksdb_readoptions_set_fill_cache(view->options, 0);
    view->spares_cache = true;
}

void view_free(struct view *view) {
    if (view == NULL) {
        return;
    }
    rocksdb_release_snapshot(view->engine->db, view->snapshot);
    rocksdb_readoptions_destroy(view->options);
    atomic_fetch_sub(&view->engine->views, 1);
    free(view);
}

enum errc view_outcome(const struct view *view, enum errc code, const char *doing) {
    if (code != OK && view->changes != NULL) {
        storage_die(doing, code, "");
    }
    return code;
}

enum errc view_failed(const struct view *view, char *message) {
    struct err err;
    enum errc code = rocks_result(message, "cannot read the state", &err);

    if (code != OK) {
        engine_note_damage(view->engine, view->changes != NULL ? DAMAGE_FATAL : DAMAGE_FOUND, &err);
    }
    if (code != OK && view->changes != NULL) {
        storage_die("reading the state", code, err.message);
    }
    return code;
}

bool row_is_hot(enum family family, const uint8_t *key) {
    return family == FAMILY_STATE || key[0] == INDEX_SPACE_SECRET || key[0] == INDEX_SPACE_COUNT;
}

enum errc view_hold(const struct view *view, enum family family_of, const struct key *key,
                    struct held *ret) {
    const bool is_hot = row_is_hot(family_of, key->data);
    struct hot_row row = {.family = family_of, .key = key->data, .key_len = key->len};
    struct held held = {.data = NULL};
    char *message = NULL;

    if (view->changes != NULL &&
        changes_find(&view->changes[family_of], key, &held.data, &held.len)) {
        *ret = held;
        return OK;
    }
    if (is_hot && hot_find(view->engine->hot, view->hot_epoch, &row, &held.copy, &held.len)) {
        held.data = held.copy;
        *ret = held;
        return OK;
    }
    held.pin =
        rocksdb_get_pinned_cf(view->engine->db, view->options, view->engine->families[family_of],
                              (const char *)key->data, key->len, &message);
    if (message != NULL) {
        view_release(&held);
        return view_failed(view, message);
    }
    if (held.pin != NULL) {
        held.data = (const uint8_t *)rocksdb_pinnableslice_value(held.pin, &held.len);
    }
    if (is_hot && !view->spares_cache) {
        row.data = held.data;
        row.len = held.len;
        hot_keep(view->engine->hot, view->hot_epoch, &row);
    }
    *ret = held;
    return OK;
}

void view_release(struct held *held) {
    if (held->pin != NULL) {
        rocksdb_pinnableslice_destroy(held->pin);
    }
    free(held->copy);
    *held = (struct held){.data = NULL};
}

enum errc view_hold_soft(const struct view *view, const struct key *key, struct held *ret) {
    const enum errc code = view_hold(view, FAMILY_STATE, key, ret);

    if (code != OK || ret->data == NULL || (view->changes != NULL && !view->is_rehearsal)) {
        return code;
    }
    const struct hot_row stored = {FAMILY_STATE, key->data, key->len, ret->data, ret->len};
    size_t len = 0;
    uint8_t *newer = soft_rows_find(view->engine->soft, &stored, &len);

    if (newer != NULL) {
        view_release(ret);
        *ret = (struct held){.data = newer, .len = len, .copy = newer};
    }
    return OK;
}

/* Releases `held`. `code` is the outcome of holding it. */
static void *unpack_held(const struct view *view, struct held *held, enum errc code,
                         enum record_kind kind, enum errc *ret_code) {
    ProtobufCMessage *message = NULL;

    if (code == OK && held->data != NULL) {
        code = record_unpack(kind, held->data, held->len, &message);
    }
    view_release(held);
    *ret_code = view_outcome(view, code, "reading a record");
    return message;
}

void *view_get(const struct view *view, bool has_key, const struct key *key, enum record_kind kind,
               enum errc *ret_code) {
    struct held held = {.data = NULL};
    const enum errc code = has_key ? view_hold(view, FAMILY_STATE, key, &held) : OK;

    return unpack_held(view, &held, code, kind, ret_code);
}

void *view_get_soft(const struct view *view, bool has_key, const struct key *key,
                    enum record_kind kind, enum errc *ret_code) {
    struct held held = {.data = NULL};
    const enum errc code = has_key ? view_hold_soft(view, key, &held) : OK;

    return unpack_held(view, &held, code, kind, ret_code);
}

enum errc view_secret(const struct view *view, const char *account, const char *name,
                      Redoubt__Secret **ret) {
    struct key key;
    enum errc code;

    *ret = view_get(view, key_secret(&key, account, name), &key, RECORD_SECRET, &code);
    return code;
}

enum errc view_secret_labelled(const struct view *view, const char *account, const char *name,
                               Redoubt__Secret **ret) {
    struct held held = {.data = NULL};
    struct key key;
    enum errc code =
        key_secret(&key, account, name) ? view_hold(view, FAMILY_STATE, &key, &held) : OK;

    *ret = NULL;
    if (code == OK && held.data != NULL) {
        code = secret_unpack_labelled(held.data, held.len, ret);
    }
    view_release(&held);
    return view_outcome(view, code, "reading a record");
}

enum errc view_value(const struct view *view, const char *account, const char *name,
                     const char *version_id, Redoubt__Sealed **ret) {
    struct key key;
    enum errc code;

    *ret = view_get(view, key_value(&key, account, name, version_id), &key, RECORD_VALUE, &code);
    return code;
}

enum errc view_link(const struct view *view, const char *account, const char *name,
                    const char *region, Redoubt__Link **ret) {
    struct key key;
    enum errc code;

    *ret = view_get(view, key_link(&key, account, name, region), &key, RECORD_LINK, &code);
    return code;
}

enum errc view_outbox(const struct view *view, const char *region, const char *account,
                      const char *name, const char *suffix, Redoubt__Outbox **ret) {
    struct key key;
    enum errc code = OK;

    /* The kind is in the key, and there is one entry at most. */
    *ret = NULL;
    for (size_t i = 0; code == OK && *ret == NULL && i < KEY_OUTBOX_KINDS; i++) {
        *ret = view_get(view, key_outbox(&key, region, key_outbox_likely[i], account, name, suffix),
                        &key, RECORD_OUTBOX, &code);
    }
    return code;
}

enum errc view_tombstone(const struct view *view, const char *account, const char *name,
                         const char *suffix, Redoubt__Tombstone **ret) {
    struct key key;
    enum errc code;

    *ret =
        view_get(view, key_tombstone(&key, account, name, suffix), &key, RECORD_TOMBSTONE, &code);
    return code;
}

enum errc view_key(const struct view *view, const char *account, const char *key_id,
                   Redoubt__Key **ret) {
    struct key key;
    enum errc code;

    *ret = view_get(view, key_kms(&key, account, key_id), &key, RECORD_KEY, &code);
    return code;
}

enum errc view_region(const struct view *view, Redoubt__Region **ret) {
    struct key key;
    enum errc code;

    key_begin(&key, KEY_SPACE_REGION);
    *ret = view_get(view, true, &key, RECORD_REGION, &code);
    return code;
}

enum errc view_peer(const struct view *view, const char *region, Redoubt__Peer **ret) {
    struct key key;
    enum errc code;

    *ret = view_get(view, key_peer(&key, region), &key, RECORD_PEER, &code);
    return code;
}

enum errc view_watermark(const struct view *view, const char *region, Redoubt__Watermark **ret) {
    struct key key;
    enum errc code;

    *ret = view_get_soft(view, key_watermark(&key, region), &key, RECORD_WATERMARK, &code);
    return code;
}

enum errc view_level(const struct view *view, unsigned *ret) {
    Redoubt__Region *region = NULL;
    enum errc code = view_region(view, &region);

    *ret = region != NULL ? region->level : 0;
    redoubt__region__free_unpacked(region, NULL);
    return code;
}

enum errc view_root(const struct view *view, Redoubt__Root **ret) {
    struct key key;
    enum errc code;

    key_begin(&key, KEY_SPACE_ROOT);
    *ret = view_get(view, true, &key, RECORD_ROOT, &code);
    return code;
}

enum errc view_join_tokens(const struct view *view, Redoubt__JoinTokens **ret) {
    struct key key;
    enum errc code;

    key_begin(&key, KEY_SPACE_TOKENS);
    *ret = view_get(view, true, &key, RECORD_JOIN_TOKENS, &code);
    return code;
}

enum errc view_number(const struct view *view, const struct key *key, enum record_kind kind,
                      const char *doing, uint64_t *ret) {
    struct held held = {.data = NULL};
    const uint8_t *payload = NULL;
    size_t len = 0;
    enum errc code = view_hold(view, FAMILY_STATE, key, &held);

    if (code == OK && held.data != NULL) {
        code = record_unpack_bytes(kind, held.data, held.len, &payload, &len);
        if (code == OK && len != sizeof(*ret)) {
            code = ERR_CORRUPT;
        }
    }
    if (code == OK) {
        *ret = payload ? get_le64(payload) : 0;
    }
    view_release(&held);
    return view_outcome(view, code, doing);
}

enum errc view_applied(const struct view *view, uint64_t *ret) {
    struct key key;

    key_begin(&key, KEY_SPACE_APPLIED);
    return view_number(view, &key, RECORD_APPLIED, "reading the applied index", ret);
}

enum errc engine_applied(struct engine *engine, uint64_t *ret, struct err *err) {
    struct view *view = view_new(engine);
    const enum errc code = view == NULL ? ERR_NO_MEMORY : view_applied(view, ret);

    view_free(view);
    return code == OK ? OK : err_set(err, code, "cannot read the state: %s", errc_sentence(code));
}
