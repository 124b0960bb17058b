/* Carries the records of ended sessions between regions, in the queries of directory_news.h.
 *
 * A query has the digest of the asker's records. If the other region's digest differs, the answer
 * has a page of that region's rows, and the asker merges the rows that tell it something new. No
 * region depends on the home for this. Any thread. */
#ifndef REPLICATION_IDENTITIES_SIGN_OUT_EXCHANGE_H
#define REPLICATION_IDENTITIES_SIGN_OUT_EXCHANGE_H

#include "replication/directory_page.h"
#include "storage/sign_outs.h"

enum { SIGN_OUT_PAGE_BYTES = 512 * 1024 }; /* the row that crosses this limit is still sent */

/* The identity after which the next page begins, or "". */
struct sign_out_cursor {
    char after[SIGN_OUT_IDENTITY_MAX + 1];
};

/* Extends a query. */
void sign_out_ask_add(struct buf *out, const Redoubt__Directory *head,
                      struct sign_out_cursor cursor);
/* Appends the rows that `ask` calls for to an answer. */
MUSTCHECK enum errc sign_out_answer_add(const struct view *view, const Redoubt__Directory *head,
                                        const Redoubt__DirectoryAsk *ask, struct buf *out);
/* Sets *ret to an owned SIGN_OUTS_MERGE, or to NULL if the page has nothing new, and advances the
 * cursor. The function reorders the page's rows and removes their expired records. */
MUSTCHECK enum errc sign_out_answer_take(const struct view *view, Redoubt__DirectoryPage *page,
                                         int64_t now_ms, struct sign_out_cursor *cursor,
                                         struct proposal **ret);

#endif
