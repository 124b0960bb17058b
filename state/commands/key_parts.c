#include "state/commands/key_parts.h"

#include "state/commands/state.h"
#include "storage/grants.h"

#include <stdlib.h>
#include <string.h>

struct alias_scan {
    const char *key_id;
    struct key_parts *parts;
};

static bool collect_alias(void *arg, const char *alias, const char *key_id) {
    const struct alias_scan *scan = arg;
    struct key_parts *parts = scan->parts;

    if (strcmp(key_id, scan->key_id) == 0) {
        parts->aliases = must_realloc(parts->aliases, parts->n_aliases + 1, sizeof(char *));
        parts->aliases[parts->n_aliases++] = text_dup(alias);
    }
    return true;
}

static bool collect_grant(void *arg, const Redoubt__Grant *grant) {
    struct key_parts *parts = arg;

    parts->grants[parts->n_grants++] = message_copy(&grant->base);
    return parts->n_grants < LIMIT_GRANTS_AT_ONCE;
}

static void forget_grants(struct key_parts *parts) {
    while (parts->n_grants > 0) {
        grant_release(&parts->grants[--parts->n_grants]);
    }
}

bool key_parts_next(struct txn *txn, const char *account, const Redoubt__Key *key,
                    struct key_parts *parts) {
    char after[GRANT_ID + 1] = "";

    if (parts->n_grants > 0) {
        memcpy(after, parts->grants[parts->n_grants - 1]->id, GRANT_ID);
    }
    forget_grants(parts);
    CHECK(view_each_grant(txn_view(txn), account, key->id, "", after, collect_grant, parts) == OK);
    return parts->n_grants > 0;
}

struct key_parts key_parts_read_grants(struct txn *txn, const char *account,
                                       const Redoubt__Key *key) {
    struct key_parts parts = {.grants =
                                  must_calloc(LIMIT_GRANTS_AT_ONCE, sizeof(Redoubt__Grant *))};

    (void)key_parts_next(txn, account, key, &parts);
    return parts;
}

struct key_parts key_parts_read(struct txn *txn, const char *account, const Redoubt__Key *key) {
    struct key_parts parts = key_parts_read_grants(txn, account, key);
    struct alias_scan scan = {.key_id = key->id, .parts = &parts};

    CHECK(view_each_alias_in(txn_view(txn), account, EVERY_REGION, "", collect_alias, &scan) == OK);
    return parts;
}

void key_parts_fini(struct key_parts *parts) {
    forget_grants(parts);
    free(parts->grants);
    texts_free(&parts->aliases, &parts->n_aliases);
}
