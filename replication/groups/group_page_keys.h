/* Puts a failover group's KMS keys into a page (replication/GROUPS.md, "KMS keys").
 *
 * The log has a key at the stamp of its latest change, which may follow the secrets under that key.
 * A key therefore also accompanies the first item of a page that needs it, unless the receiver is
 * known to have the key. Any thread may call these functions. */
#ifndef REPLICATION_GROUPS_GROUP_PAGE_KEYS_H
#define REPLICATION_GROUPS_GROUP_PAGE_KEYS_H

#include "base/arena.h"
#include "replication/batch.pb-c.h"
#include "replication/groups/group_page.h"

struct page_key;

/* The keys that one page has used so far. The items borrow from the arena, which has key material
 * in clear and is wiped at its end. */
struct page_keys {
    const struct group_message *message;
    struct arena arena;
    struct page_key *seen;
    size_t former_bytes; /* the receiver encrypts so many bytes a second time, under former keys */
    /* These members describe the item that is being written. */
    Redoubt__WireItem *item;
    uint64_t known;  /* the receiver has every key up to this stamp */
    uint64_t newest; /* the highest stamp of the item's keys; UINT64_MAX if a key has none */
};

void page_keys_init(struct page_keys *keys, const struct group_message *message);
void page_keys_fini(struct page_keys *keys);
void page_keys_begin_item(struct page_keys *keys, Redoubt__WireItem *item, uint64_t known);

/* Completes the item of a key, an alias or a grant with its present state. */
MUSTCHECK enum errc page_keys_fill_item(struct page_keys *keys);
/* Sets the keys of a secret's value, or marks the value as destroyed. */
MUSTCHECK enum errc page_keys_fill_value(struct page_keys *keys, const Redoubt__Secret *secret,
                                         const Redoubt__Sealed *sealed, Redoubt__WireValue *value);
/* Does the same for a version with a former key, in any group. A regional key gets hints. */
MUSTCHECK enum errc page_keys_fill_former(struct page_keys *keys, const Redoubt__Sealed *sealed,
                                          Redoubt__WireValue *value);

#endif
