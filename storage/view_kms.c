/* The part of view.h that reads KMS keys and their aliases. */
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

static enum errc read_targets(const uint8_t *value, size_t value_len, struct alias_targets *ret) {
    const uint8_t *payload;
    size_t len;
    const enum errc code = record_unpack_bytes(RECORD_ALIAS, value, value_len, &payload, &len);

    return code != OK || alias_targets_read((const char *)payload, len, ret) ? code : ERR_CORRUPT;
}

enum errc view_alias_targets(const struct view *view, const char *account, const char *alias,
                             struct alias_targets *ret) {
    struct key key;
    struct held held = {.data = NULL};
    enum errc code =
        key_alias(&key, account, alias) ? view_hold(view, FAMILY_STATE, &key, &held) : OK;

    ret->n = 0;
    if (code == OK && held.data != NULL) {
        code = read_targets(held.data, held.len, ret);
    }
    view_release(&held);
    return view_outcome(view, code, "reading an alias");
}

/* An ordinary alias needs no name of a region, which spares most calls a read. */
static enum errc resolve_targets(const struct view *view, const struct alias_targets *targets,
                                 const char *region, const struct alias_target **ret) {
    Redoubt__Region *own = NULL;
    const enum errc code = region == NULL && targets->n > 1 ? view_region(view, &own) : OK;

    *ret = alias_targets_resolve(targets, own != NULL ? own->name : region != NULL ? region : "");
    redoubt__region__free_unpacked(own, NULL);
    return code;
}

enum errc view_alias_in(const struct view *view, const char *account, const char *alias,
                        const char *region, char **ret) {
    UNZEROED struct alias_targets targets;
    const struct alias_target *target = NULL;
    enum errc code = view_alias_targets(view, account, alias, &targets);

    code = code == OK ? resolve_targets(view, &targets, region, &target) : code;
    if (code != OK) {
        return code;
    }
    *ret = target != NULL ? strdup(target->key_id) : NULL;
    return target == NULL || *ret != NULL ? OK : ERR_NO_MEMORY;
}

enum errc view_alias(const struct view *view, const char *account, const char *alias, char **ret) {
    return view_alias_in(view, account, alias, NULL, ret);
}

typedef bool each_alias_fn(void *arg, const char *alias, const char *key_id);

static enum errc visit_alias(const struct view *view, struct scan *scan, const char *region,
                             each_alias_fn *each, void *arg) {
    const size_t len = scan->key_len - scan->prefix.len;
    const bool visits_all = region != NULL && strcmp(region, EVERY_REGION) == 0;
    const struct alias_target *wanted = NULL;
    struct alias_targets targets;
    char alias[LIMIT_ALIAS + 1];
    size_t value_len;
    const uint8_t *value = scan_value(scan, &value_len);
    enum errc code = len <= LIMIT_ALIAS ? read_targets(value, value_len, &targets) : ERR_CORRUPT;

    code = code == OK ? resolve_targets(view, &targets, region, &wanted) : code;
    if (code != OK) {
        return code;
    }
    memcpy(alias, scan->key + scan->prefix.len, len);
    alias[len] = '\0';
    for (size_t i = 0; !scan->is_over && i < targets.n; i++) {
        const struct alias_target *target = &targets.items[i];

        if (visits_all ? target->key_id[0] != '\0' : target == wanted) {
            scan->is_over = !each(arg, alias, target->key_id);
        }
    }
    return OK;
}

enum errc view_each_alias_in(const struct view *view, const char *account, const char *region,
                             const char *after, each_alias_fn *each, void *arg) {
    struct key prefix;
    struct key from;
    struct scan scan;
    bool has_from = after[0] != '\0' && key_alias(&from, account, after);

    if (!key_alias_prefix(&prefix, account)) {
        return OK;
    }
    scan_begin(&scan, view, &prefix, has_from ? key_step(&from) : NULL);
    while (scan_row(&scan)) {
        scan.code = visit_alias(view, &scan, region, each, arg);
        scan.is_over = scan.is_over || scan.code != OK;
    }
    return scan_outcome(&scan, "reading the aliases of KMS keys");
}

enum errc view_each_alias(const struct view *view, const char *account, const char *after,
                          each_alias_fn *each, void *arg) {
    return view_each_alias_in(view, account, NULL, after, each, arg);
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
