/* The part of view.h that walks over KMS keys and their aliases. */
#include "storage/view.h"
#include "storage/view_inner.h"

#include <string.h>

/* Of a key of the state that begins with its space's letter and an account. */
static bool account_of(const uint8_t *key, size_t len, char out[LIMIT_ACCOUNT + 1]) {
    if (len <= 1 + LIMIT_ACCOUNT) {
        return false;
    }
    memcpy(out, key + 1, LIMIT_ACCOUNT);
    out[LIMIT_ACCOUNT] = '\0';
    return true;
}

typedef bool each_key_fn(void *arg, const char *account, const Redoubt__Key *key);

/* Under the prefix; `from` may be NULL. */
static enum errc walk_keys(const struct view *view, const struct key *prefix,
                           const struct key *from, each_key_fn *each, void *arg) {
    char of[LIMIT_ACCOUNT + 1];
    struct scan scan;

    scan_begin(&scan, view, prefix, from);
    while (scan_row(&scan)) {
        Redoubt__Key *key = scan_message(&scan, RECORD_KEY);
        if (!account_of(scan.key, scan.key_len, of)) {
            scan.code = ERR_CORRUPT;
        } else if (key != NULL) {
            scan.is_over = !each(arg, of, key);
        }
        redoubt__key__free_unpacked(key, NULL);
    }
    return scan_outcome(&scan, "reading the KMS keys");
}

enum errc view_each_key(const struct view *view, const char *account, const char *after,
                        bool (*each)(void *arg, const char *account, const Redoubt__Key *key),
                        void *arg) {
    struct key prefix;
    struct key from;
    bool has_from = account != NULL && after[0] != '\0' && key_kms(&from, account, after);

    key_begin(&prefix, KEY_SPACE_KMS);
    if (account != NULL && !key_kms_prefix(&prefix, account)) {
        return OK;
    }
    return walk_keys(view, &prefix, has_from ? key_step(&from) : NULL, each, arg);
}

enum errc view_each_key_behind(const struct view *view, const char *account, const char *key_id,
                               bool (*each)(void *arg, const char *account,
                                            const Redoubt__Key *key),
                               void *arg) {
    struct key prefix;
    struct key from;

    CHECK(key_kms(&from, account, key_id));
    key_step(&from);
    key_begin(&prefix, KEY_SPACE_KMS);
    return walk_keys(view, &prefix, &from, each, arg);
}

/* A piece of the store's bytes as a text. */
static bool text_copy(const uint8_t *data, size_t len, char out[LIMIT_ALIAS + 1]) {
    if (len > LIMIT_ALIAS) {
        return false;
    }
    memcpy(out, data, len);
    out[len] = '\0';
    return true;
}

static enum errc alias_row(struct scan *scan, char alias[LIMIT_ALIAS + 1],
                           char key_id[LIMIT_ALIAS + 1]) {
    size_t value_len;
    const uint8_t *value = scan_value(scan, &value_len);
    const uint8_t *payload;
    size_t len;
    enum errc code = record_unpack_bytes(RECORD_ALIAS, value, value_len, &payload, &len);

    if (code != OK) {
        return code;
    }
    return text_copy(scan->key + scan->prefix.len, scan->key_len - scan->prefix.len, alias) &&
                   text_copy(payload, len, key_id)
               ? OK
               : ERR_CORRUPT;
}

enum errc view_each_alias(const struct view *view, const char *account, const char *after,
                          bool (*each)(void *arg, const char *alias, const char *key_id),
                          void *arg) {
    struct key prefix;
    struct key from;
    struct scan scan;
    bool has_from = after[0] != '\0' && key_alias(&from, account, after);

    if (!key_alias_prefix(&prefix, account)) {
        return OK;
    }
    scan_begin(&scan, view, &prefix, has_from ? key_step(&from) : NULL);
    while (scan_row(&scan)) {
        char alias[LIMIT_ALIAS + 1];
        char key_id[LIMIT_ALIAS + 1];
        scan.code = alias_row(&scan, alias, key_id);
        scan.is_over = scan.code != OK || !each(arg, alias, key_id);
    }
    return scan_outcome(&scan, "reading the aliases of KMS keys");
}

static enum errc count_rows(const struct view *view, const struct key *prefix, size_t *ret) {
    struct scan scan;

    scan_begin(&scan, view, prefix, NULL);
    for (*ret = 0; scan_row(&scan); (*ret)++) {
    }
    return scan_outcome(&scan, "counting KMS keys");
}

enum errc view_key_count(const struct view *view, const char *account, size_t *ret_keys,
                         size_t *ret_aliases) {
    struct key keys;
    struct key aliases;
    enum errc code;

    *ret_keys = 0;
    *ret_aliases = 0;
    if (!key_kms_prefix(&keys, account) || !key_alias_prefix(&aliases, account)) {
        return OK;
    }
    code = count_rows(view, &keys, ret_keys);
    return code == OK ? count_rows(view, &aliases, ret_aliases) : code;
}
