#include "storage/groups/group_key_hints.h"

#include "storage/vault.h"

#include <stdlib.h>
#include <string.h>

static bool add_alias(void *arg, const char *alias, const char *key_id) {
    struct group_key_hints *hints = arg;

    if (strcmp(key_id, hints->names[0]) == 0 && strcmp(alias, VAULT_DEFAULT_ALIAS) != 0) {
        hints->names[hints->n] = strdup(alias);
        hints->n += hints->names[hints->n] != NULL ? 1 : 0;
    }
    return hints->n < LIMIT_GROUP_KEY_HINTS;
}

enum errc group_key_hints_find(const struct view *view, const char *account, const char *key,
                               struct group_key_hints *ret) {
    struct err unused;

    if (vault_resolve_any_key(view, account, key, &ret->names[0], &unused) != OK) {
        return OK;
    }
    ret->n = 1;
    const enum errc code = view_each_alias(view, account, "", add_alias, ret);

    if (code != OK) {
        group_key_hints_fini(ret);
    }
    return code;
}

void group_key_hints_fini(struct group_key_hints *hints) {
    while (hints->n > 0) {
        free(hints->names[--hints->n]);
    }
}
