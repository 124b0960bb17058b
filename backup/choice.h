/* Chooses the backup from which a point in time is restored. */
#ifndef BACKUP_CHOICE_H
#define BACKUP_CHOICE_H

#include "backup/repository.h"

/* Finds the last backup that was taken at or before `at_ms`. Returns ERR_RESOURCE_NOT_FOUND if the
 * target has no such backup. */
MUSTCHECK enum errc backup_choose(struct repository *repository, int64_t at_ms,
                                  char ret[NUMBERED_NAME], struct err *err);

/* Returns whether the first backup after `at_ms` belongs to `series` and was taken at or before the
 * log entry `index`. If so, a replay that has reached `index` has applied every change made until
 * `at_ms`, and damage later in the log does not matter. */
MUSTCHECK bool backup_follows(struct repository *repository, int64_t at_ms, const char *series,
                              uint64_t index);

#endif
