/* Each use is stored twice: by the key's id for GetAccessKeyLastUsed, and by revision for the
 * regions that copy it. */
#include "storage/access_key_uses.h"

#include "base/bytes.h"
#include "storage/txn_inner.h"

#include <stdio.h>
#include <string.h>

/* The second byte of a key. */
enum row {
    ROW_HEAD = 'h',        /* a single row */
    ROW_BY_ID = 'i',       /* key-id */
    ROW_BY_REVISION = 'r', /* revision (u64, big endian) */
};

static void key_of_row(struct key *out, enum row row) {
    key_begin(out, KEY_SPACE_KEY_USE);
    out->data[out->len++] = (uint8_t)row;
}

static bool key_by_id(struct key *out, const char *key_id) {
    key_of_row(out, ROW_BY_ID);
    return key_add_text(out, key_id, ACCESS_KEY_USE_ID_MAX);
}

static void key_by_revision(struct key *out, uint64_t revision) {
    key_of_row(out, ROW_BY_REVISION);
    put_be64(out->data + out->len, revision);
    out->len += sizeof(revision);
}

enum errc view_access_key_use(const struct view *view, const char *key_id,
                              Redoubt__AccessKeyUse **ret) {
    struct key key;
    enum errc code;

    *ret = view_get(view, key_by_id(&key, key_id), &key, RECORD_ACCESS_KEY_USE, &code);
    return code;
}

enum errc view_access_key_use_head(const struct view *view, Redoubt__AccessKeyUseHead **ret) {
    struct key key;
    enum errc code;

    key_of_row(&key, ROW_HEAD);
    *ret = view_get(view, true, &key, RECORD_ACCESS_KEY_USE_HEAD, &code);
    return code;
}

enum errc view_each_access_key_use(const struct view *view, uint64_t after,
                                   bool (*each)(void *arg, const Redoubt__AccessKeyUse *use),
                                   void *arg) {
    struct key prefix;
    struct key from;
    struct scan scan;

    key_of_row(&prefix, ROW_BY_REVISION);
    key_by_revision(&from, after);
    scan_begin(&scan, view, &prefix, key_step(&from));
    while (scan_row(&scan)) {
        Redoubt__AccessKeyUse *use = scan_message(&scan, RECORD_ACCESS_KEY_USE);

        if (use != NULL) {
            scan.is_over = !each(arg, use);
        }
        redoubt__access_key_use__free_unpacked(use, NULL);
    }
    return scan_outcome(&scan, "reading the uses of access keys");
}

Redoubt__AccessKeyUseSource *access_key_use_source(const Redoubt__AccessKeyUseHead *head,
                                                   const char *region) {
    for (size_t i = 0; head != NULL && i < head->n_sources; i++) {
        if (strcmp(head->sources[i]->region, region) == 0) {
            return head->sources[i];
        }
    }
    return NULL;
}

/* Returns false if the key has no use. */
static bool drop_by_revision(struct txn *txn, const char *key_id) {
    Redoubt__AccessKeyUse *former = NULL;
    struct key key;

    CHECK(view_access_key_use(&txn->view, key_id, &former) == OK);
    if (former == NULL) {
        return false;
    }
    key_by_revision(&key, former->revision);
    txn_delete(txn, &key);
    redoubt__access_key_use__free_unpacked(former, NULL);
    return true;
}

void txn_put_access_key_use(struct txn *txn, const Redoubt__AccessKeyUse *use) {
    struct key key;

    CHECK(use->has_revision && key_by_id(&key, use->key_id));
    (void)drop_by_revision(txn, use->key_id);
    txn_put(txn, &key, RECORD_ACCESS_KEY_USE, &use->base);
    key_by_revision(&key, use->revision);
    txn_put(txn, &key, RECORD_ACCESS_KEY_USE, &use->base);
}

void txn_delete_access_key_use(struct txn *txn, const char *key_id) {
    struct key key;

    if (key_by_id(&key, key_id) && drop_by_revision(txn, key_id)) {
        txn_delete(txn, &key);
    }
}

void txn_put_access_key_use_head(struct txn *txn, const Redoubt__AccessKeyUseHead *head) {
    struct key key;

    key_of_row(&key, ROW_HEAD);
    txn_put(txn, &key, RECORD_ACCESS_KEY_USE_HEAD, &head->base);
}

bool access_key_use_subject(const char *id, unsigned level, struct directory_name *ret) {
    if (level >= LEVEL_OF_ROLE_USES && directory_kind_of(id) == DIRECTORY_ROLE) {
        return snprintf(ret->text, sizeof(ret->text), "%s", id) < (int)sizeof(ret->text);
    }
    return directory_name(ret, DIRECTORY_ACCESS_KEY, "", id);
}
