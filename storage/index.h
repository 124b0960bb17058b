/* The index family: what makes lists, counts and due work cost what they find, not what there is.
 *
 * It is derived from the state, local to the node, and no part of the state hash; it changes in the
 * same write as the state, and is built anew where it is missing, of another format, or was not
 * finished. What its rows are, FORMAT.md says. Not for other folders. */
#ifndef STORAGE_INDEX_H
#define STORAGE_INDEX_H

#include "storage/engine/engine_inner.h"
#include "storage/index_rows.h"
#include "storage/view_inner.h"

struct txn;

/* Of the rows and of what they are made from: keys, values, due times. Any change of one of them is
 * a new number. */
enum { INDEX_FORMAT = 4 };

/* Part of opening, the last: the index is there and of this format afterwards. Calls `on_build`
 * (may be NULL) before it begins to build one. */
MUSTCHECK enum errc index_open(struct engine *engine, void (*on_build)(void *arg), void *arg,
                               struct err *err);

/* Where rows go: into a transaction, or (while building) into a plain batch. */
struct index_sink {
    struct txn *txn;
    rocksdb_writebatch_t *plain;
    rocksdb_column_family_handle_t *family; /* with `plain` */
};
void index_put(const struct index_sink *sink, const struct key *key, const void *value, size_t len);

/* The rows of an account's secret that has none yet; not the account's count. */
void index_add(const struct index_sink *sink, const char *account, const Redoubt__Secret *secret,
               bool has_links, struct buf *scratch);

/* The row of a secret. *ret_found false: there is none. */
MUSTCHECK enum errc index_find(const struct view *view, const char *account, uint64_t seq,
                               struct index_secret *ret, bool *ret_found);

/* --- For transactions, before the state's own change unless it says otherwise; all abort on a
 * failure of the store. --------------------------------------------------------------------- */

/* False: there is no secret of this number, and nothing was changed. */
MUSTCHECK bool index_update_secret(struct txn *txn, const char *account,
                                   const Redoubt__Secret *secret);
/* The number is new, and nothing else has the name. */
void index_insert_secret(struct txn *txn, const char *account, const Redoubt__Secret *secret);
/* What the state holds. */
void index_delete_secret(struct txn *txn, const char *account, const Redoubt__Secret *secret);
/* Behind the change: the secret of this name, if there is one, may have got its first link
 * (`is_added`), or lost its last. */
void index_links_changed(struct txn *txn, const char *account, const char *name, bool is_added);
/* Of a secret that is there. */
bool index_has_links(struct txn *txn, const char *account, const Redoubt__Secret *secret);

#endif
