/* Stores overwritten secrets (Overwritten in record.proto) and their values. They are stored by id
 * instead of by name, so no Secrets Manager operation finds them. Reads follow the conventions of
 * view.h, and writes those of txn.h. */
#ifndef STORAGE_OVERWRITTEN_H
#define STORAGE_OVERWRITTEN_H

#include "model/levels.h"
#include "storage/txn.h"
#include "storage/view.h"

/* The conflicts of failover groups have ids above this number, after all entries that expire. */
#define OVERWRITTEN_CONFLICTS (UINT64_C(1) << 62)

MUSTCHECK enum errc view_overwritten(const struct view *view, uint64_t id,
                                     Redoubt__Overwritten **ret);
MUSTCHECK enum errc view_overwritten_value(const struct view *view, uint64_t id,
                                           const char *version_id, Redoubt__Sealed **ret);
MUSTCHECK enum errc view_overwritten_count(const struct view *view, const char *account,
                                           uint64_t *ret);
/* Visits the entries of all accounts whose id is above `after`, the oldest first, until the
 * callback returns false. The callback borrows the entry and may read the same view. */
MUSTCHECK enum errc
view_each_overwritten(const struct view *view, uint64_t after,
                      bool (*each)(void *arg, const Redoubt__Overwritten *entry), void *arg);

/* Adds an entry with an id that is not in use. */
void txn_add_overwritten(struct txn *txn, const Redoubt__Overwritten *entry);
void txn_put_overwritten_value(struct txn *txn, uint64_t id, const char *version_id,
                               const Redoubt__Sealed *sealed);
/* Deletes an entry that exists, with the values of its versions. */
void txn_delete_overwritten(struct txn *txn, const Redoubt__Overwritten *entry);

/* The cleanup function for AUTO(). *entry may be NULL. */
void overwritten_release(Redoubt__Overwritten **entry);

#endif
