#include "storage/former_keys.h"

#include "base/text.h"
#include "storage/vault.h"

#include <stdlib.h>
#include <string.h>

enum errc view_secret_keys(const struct view *view, const char *account,
                           const Redoubt__Secret *secret, struct secret_keys *ret) {
    struct err ignored;
    const enum errc code = vault_resolve_key_of(view, account, secret, &ret->present, &ignored);

    return code != OK && errc_http_status(code) >= 500
               ? code
               : view_alias(view, account, VAULT_DEFAULT_ALIAS, &ret->by_default);
}

void secret_keys_fini(struct secret_keys *keys) {
    free(keys->present);
    free(keys->by_default);
}

const char *version_former_key(const struct secret_keys *keys, const Redoubt__Version *version) {
    if (version->key_id == NULL || texts_are_equal(version->key_id, keys->present)) {
        return NULL;
    }
    for (size_t i = 0; i < version->n_other_key_ids; i++) {
        if (texts_are_equal(version->other_key_ids[i], keys->present)) {
            return NULL;
        }
    }
    return texts_are_equal(version->key_id, keys->by_default) ? VAULT_DEFAULT_ALIAS
                                                              : version->key_id;
}

enum errc view_has_key(const struct view *view, const char *account, const char *name, bool *ret) {
    char owner[LIMIT_ACCOUNT + 1];
    Redoubt__Key *key = NULL;
    const char *key_id = vault_key_of(account, name, owner);
    const enum errc code = view_key(view, owner, key_id, &key);

    *ret = key != NULL;
    redoubt__key__free_unpacked(key, NULL);
    return code;
}

enum errc view_unmarked_key(const struct view *view, const char *account,
                            const struct secret_keys *keys, const Redoubt__Version *version,
                            const char **ret) {
    const char *former = version->former_key == NULL ? version_former_key(keys, version) : NULL;
    bool exists = false;
    const enum errc code =
        former != NULL ? view_has_key(view, account, version->key_id, &exists) : OK;

    *ret = exists ? former : NULL;
    return code;
}

Redoubt__Grouped grouped_under_former_key(const Redoubt__Grouped *grouped,
                                          const Redoubt__Version *version) {
    Redoubt__Grouped former = *grouped;

    former.key =
        strcmp(version->former_key->name, VAULT_DEFAULT_ALIAS) != 0 ? version->former_key : NULL;
    former.key_id = NULL;
    return former;
}
