/* Logs the changes of identities that a former home loses when it learns of a forced move. */
#ifndef REPLICATION_IDENTITIES_DIRECTORY_LOSSES_H
#define REPLICATION_IDENTITIES_DIRECTORY_LOSSES_H

#include "replication/directory_page.h"

/* Logs the changes that only `region` has. Call this function before the region adopts the new home
 * that `page` announces. It logs nothing if the region is not the former home, or if the new home
 * copies its identities from this region. */
void directory_log_losses(const struct view *view, const char *region,
                          const Redoubt__Directory *head, const Redoubt__DirectoryPage *page);

#endif
