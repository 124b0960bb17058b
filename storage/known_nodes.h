/* Reads and writes the list of a region's present and former nodes (cluster/REGION.md, "Known
 * nodes"). A region has its own list and a copy of each peer's. The rules of view.h and txn.h
 * apply. */
#ifndef STORAGE_KNOWN_NODES_H
#define STORAGE_KNOWN_NODES_H

#include "storage/txn.h"
#include "storage/view.h"

enum {
    /* The list has room for a full region, and for as many removed nodes again. */
    KNOWN_NODES_MAX = 2 * LIMIT_PEERS,
    KNOWN_CERTIFICATE_MAX = 4096,
};

void known_nodes_release(Redoubt__KnownNodes **list);
bool known_nodes_are_valid(const Redoubt__KnownNodes *list);
/* Accepts a NULL list. Returns NULL if the list lacks the node. */
Redoubt__KnownNode *known_nodes_find(const Redoubt__KnownNodes *list, uint64_t id);

/* Sets *ret to NULL if the region has no list. */
MUSTCHECK enum errc view_known_nodes(const struct view *view, const char *region,
                                     Redoubt__KnownNodes **ret);
/* A `list` of NULL deletes the row. */
void txn_put_known_nodes(struct txn *txn, const char *region, const Redoubt__KnownNodes *list);

struct removed_nodes {
    uint64_t ids[KNOWN_NODES_MAX];
    size_t n;
};

MUSTCHECK enum errc view_removed_nodes(const struct view *view, const char *region,
                                       struct removed_nodes *ret);

static inline bool removed_nodes_have(const struct removed_nodes *removed, uint64_t id) {
    for (size_t i = 0; i < removed->n; i++) {
        if (removed->ids[i] == id) {
            return true;
        }
    }
    return false;
}

#endif
