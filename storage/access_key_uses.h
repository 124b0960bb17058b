/* The latest known use of each access key, and how far this region has copied the uses of its
 * peers (directory.proto). Getters return owned records and fail as in view.h. */
#ifndef STORAGE_ACCESS_KEY_USES_H
#define STORAGE_ACCESS_KEY_USES_H

#include "model/levels.h"
#include "storage/directory.h"
#include "storage/directory.pb-c.h"
#include "storage/txn.h"
#include "storage/view.h"

enum {
    ACCESS_KEY_USE_ID_MAX = 128,     /* IAM's limit for the id of an access key */
    ACCESS_KEY_USE_SERVICE_MAX = 63, /* a service's name is a label of a host name */
    /* One command or one page has at most this many uses, which take about 64 bytes each. */
    ACCESS_KEY_USES_BATCH = 512,
};

/* Finds the directory entry that a use is about. Returns false if `id` can name none at `level`. */
MUSTCHECK bool access_key_use_subject(const char *id, unsigned level, struct directory_name *ret);

/* *ret is NULL if no use of the key is known. */
MUSTCHECK enum errc view_access_key_use(const struct view *view, const char *key_id,
                                        Redoubt__AccessKeyUse **ret);
/* *ret is NULL if nothing was ever recorded. */
MUSTCHECK enum errc view_access_key_use_head(const struct view *view,
                                             Redoubt__AccessKeyUseHead **ret);
/* Calls `each` for the uses that were written after the revision `after`, in order of revision,
 * until it returns false. The callback borrows the use. */
MUSTCHECK enum errc
view_each_access_key_use(const struct view *view, uint64_t after,
                         bool (*each)(void *arg, const Redoubt__AccessKeyUse *use), void *arg);
/* Returns the record of a peer region, or NULL. `head` may be NULL. */
Redoubt__AccessKeyUseSource *access_key_use_source(const Redoubt__AccessKeyUseHead *head,
                                                   const char *region);

/* Replaces the key's use. `use` must have a revision that no other use has. */
void txn_put_access_key_use(struct txn *txn, const Redoubt__AccessKeyUse *use);
/* Does nothing if no use of the key is known. */
void txn_delete_access_key_use(struct txn *txn, const char *key_id);
void txn_put_access_key_use_head(struct txn *txn, const Redoubt__AccessKeyUseHead *head);

#endif
