/* Finds the series that continues the log where another series ends.
 *
 * A deposed leader may have begun a series and taken the newest backup, while the new leader wrote
 * the later entries to another series. Two series that contain the same entry have the same history
 * up to that entry, so a replay can switch from one to the other. */
#ifndef BACKUP_SUCCESSOR_H
#define BACKUP_SUCCESSOR_H

#include "backup/repository.h"

#include <stdbool.h>
#include <stdint.h>

/* `series` ends with the entry `index`. If another series continues after that entry, overwrites
 * `series` with its name and sets *ret_is_there. Returns the errors of series_read. */
MUSTCHECK enum errc series_successor(struct repository *repository, uint64_t index,
                                     char series[NUMBERED_NAME], bool *ret_is_there,
                                     struct err *err);

#endif
