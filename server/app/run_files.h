/* The files of `redoubt run --file`. Main thread only.
 *
 * Each value lies in a private folder on a memory file system, and the user's path is a symbolic
 * link to it. The folder is locked while it is in use, so a later run can recognize and remove what
 * a killed run has left. All changes go through open descriptors, because the program's user may be
 * able to rename things in the link's folder. */
#ifndef SERVER_APP_RUN_FILES_H
#define SERVER_APP_RUN_FILES_H

#include "server/app/run_plan.h"
#include "server/app/run_program.h"

struct run_files;

/* Creates the folders and links, which lead nowhere until run_files_write. Borrows `plan` and
 * `access`. The caller owns *ret. Nothing is left after an error. */
MUSTCHECK enum errc run_files_new(const struct run_plan *plan, const struct run_access *access,
                                  struct run_files **ret, struct err *err);
/* Replaces each file that differs from `former` atomically. `former` is NULL for the first call. No
 * file is replaced until all have been written. */
MUSTCHECK enum errc run_files_write(struct run_files *files, const struct run_values *values,
                                    const struct run_values *former, struct err *err);
/* Removes the files, folders and links. Accepts NULL. A forked process may call it too. */
void run_files_free(struct run_files *files);

#endif
