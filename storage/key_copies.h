/* Stores this region's copy of what another member of its failover groups knows about its customer
 * keys: their policies, tags, aliases and grants. A copy has no key material. Reads follow the
 * conventions of view.h, and writes those of txn.h. */
#ifndef STORAGE_KEY_COPIES_H
#define STORAGE_KEY_COPIES_H

#include "base/arena.h"
#include "model/levels.h"
#include "storage/txn.h"
#include "storage/view.h"

enum {
    /* The packed size of one region's copies, such as 10,000 keys with 2,000 different policies. */
    KEY_COPIES_BYTES_MAX = 4 * 1024 * 1024,
};

bool key_copies_are_valid(const Redoubt__KeyCopies *copies);
/* `name` is a key's id or an alias. Returns NULL if `copies` has no such key. */
const Redoubt__KeyCopy *key_copies_find(const Redoubt__KeyCopies *copies, const char *account,
                                        const char *name);
/* Finds a key by its id alone, in logarithmic time. `copies` must not be NULL. */
Redoubt__KeyCopy *key_copies_find_id(const Redoubt__KeyCopies *copies, const char *account,
                                     const char *key_id);
/* Describes the regional customer keys of the view's own region in *ret, which lives in `arena`. */
MUSTCHECK enum errc key_copies_of_own_keys(const struct view *view, const char *region,
                                           struct arena *arena, Redoubt__KeyCopies *ret);
/* Adds the view's position in the region's history to copies of the same view. */
MUSTCHECK enum errc key_copies_date(const struct view *view, struct arena *arena,
                                    Redoubt__KeyCopies *copies);

/* *ret is NULL if no copy has arrived. A region without customer keys has an empty copy. */
MUSTCHECK enum errc view_key_copies(const struct view *view, const char *region,
                                    Redoubt__KeyCopies **ret);
void key_copies_release(Redoubt__KeyCopies **copies);
/* Replaces all that is stored about the keys of copies->region. Call key_copies_are_valid first. */
void txn_put_key_copies(struct txn *txn, const Redoubt__KeyCopies *copies);

#endif
