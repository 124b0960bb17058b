#include "storage/known_nodes.h"

#include "storage/txn_inner.h"

#include <string.h>

static bool key_of(struct key *out, const char *region) {
    key_begin(out, KEY_SPACE_KNOWN_NODES);
    return region != NULL && key_add_text(out, region, LIMIT_REGION_NAME);
}

void known_nodes_release(Redoubt__KnownNodes **list) {
    redoubt__known_nodes__free_unpacked(*list, NULL);
    *list = NULL;
}

bool known_nodes_are_valid(const Redoubt__KnownNodes *list) {
    struct key key;
    bool is_valid = key_of(&key, list->region) && list->n_nodes <= KNOWN_NODES_MAX;

    for (size_t i = 0; is_valid && i < list->n_nodes; i++) {
        const Redoubt__KnownNode *node = list->nodes[i];

        is_valid = node->id != 0 && node->address != NULL && node->certificate != NULL &&
                   strlen(node->address) <= LIMIT_ADDRESS &&
                   strlen(node->certificate) <= KNOWN_CERTIFICATE_MAX;
    }
    return is_valid;
}

Redoubt__KnownNode *known_nodes_find(const Redoubt__KnownNodes *list, uint64_t id) {
    for (size_t i = 0; list != NULL && i < list->n_nodes; i++) {
        if (list->nodes[i]->id == id) {
            return list->nodes[i];
        }
    }
    return NULL;
}

enum errc view_known_nodes(const struct view *view, const char *region, Redoubt__KnownNodes **ret) {
    struct key key;
    enum errc code;

    *ret = view_get(view, key_of(&key, region), &key, RECORD_KNOWN_NODES, &code);
    return code;
}

void txn_put_known_nodes(struct txn *txn, const char *region, const Redoubt__KnownNodes *list) {
    struct key key;

    CHECK(key_of(&key, region));
    if (list != NULL) {
        txn_put(txn, &key, RECORD_KNOWN_NODES, &list->base);
    } else {
        txn_delete(txn, &key);
    }
}

enum errc view_removed_nodes(const struct view *view, const char *region,
                             struct removed_nodes *ret) {
    AUTO(known_nodes_release) Redoubt__KnownNodes *list = NULL;
    const enum errc code = view_known_nodes(view, region, &list);

    ret->n = 0;
    for (size_t i = 0; list != NULL && i < list->n_nodes && ret->n < KNOWN_NODES_MAX; i++) {
        if (list->nodes[i]->is_removed) {
            ret->ids[ret->n++] = list->nodes[i]->id;
        }
    }
    return code;
}
