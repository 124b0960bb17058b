/* A temporary folder, which one command at a time may use. */
#ifndef SERVER_CLI_SCRATCH_FOLDER_H
#define SERVER_CLI_SCRATCH_FOLDER_H

#include "base/errc.h"

#include <limits.h>
#include <stdbool.h>

struct scratch_folder {
    char path[PATH_MAX];
    char store[PATH_MAX]; /* a path inside the folder, for the restored store */
    bool is_taken;
    int lock; /* the descriptor that holds the flock on `path`, while `is_taken` */
};

/* Creates and locks the folder `name` in `data`, and removes the store that a killed command may
 * have left in it. Returns ERR_BUSY, with a message that names `command`, if the folder is in use.
 * Call scratch_folder_leave afterwards, also after a failure. */
MUSTCHECK enum errc scratch_folder_take(struct scratch_folder *folder, const char *data,
                                        const char *name, const char *command, struct err *err);
/* Takes a new private folder in $TMPDIR, or else in /var/tmp, because /tmp is often in memory. */
MUSTCHECK enum errc scratch_folder_take_temporary(struct scratch_folder *folder,
                                                  const char *command, struct err *err);
/* Removes and unlocks the folder if it was taken. Prints a failure to the standard error. */
void scratch_folder_leave(struct scratch_folder *folder);

#endif
