/* Carries the records of deactivated and deleted access keys between regions.
 *
 * Regions ask each other for these records (directory_news.h). A home can be lost before anybody
 * has asked it, so the pages of the identities' group carry the records too. A record is then as
 * durable as the change that has created it. Any thread may call these functions. */
#ifndef REPLICATION_IDENTITIES_DEACTIVATION_EXCHANGE_H
#define REPLICATION_IDENTITIES_DEACTIVATION_EXCHANGE_H

#include "replication/directory_page.h"

/* Appends records to the encoded page in `out`. `page` is its decoded form, and was written from
 * `view`. The first page of a whole copy gets all records, because it does not name deleted keys.
 * Every other page gets the records of the keys that it names. */
MUSTCHECK enum errc deactivation_page_add(const struct view *view,
                                          const Redoubt__DirectoryPage *page, struct buf *out);
/* Sets *ret to an owned DIRECTORY_MERGE with the page's records that this region lacks, or to NULL
 * if it lacks none. `region` is this region. */
MUSTCHECK enum errc deactivation_page_take(const struct view *view, const char *region,
                                           const Redoubt__DirectoryPage *page,
                                           struct proposal **ret);

#endif
