/* Logs the changes of identities that a former home loses when it learns of a forced move. */
#ifndef REPLICATION_DIRECTORY_LOSSES_H
#define REPLICATION_DIRECTORY_LOSSES_H

#include "replication/directory_page.h"

/* Call this before `region` follows the move in `page`. It logs nothing unless the region still is
 * the home and the move has another source. */
void directory_log_losses(const struct view *view, const char *region,
                          const Redoubt__Directory *head, const Redoubt__DirectoryPage *page);

#endif
