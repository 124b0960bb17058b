/* Helpers for creating, syncing and removing folders and files. Any thread may call these
 * functions. */
#ifndef BASE_FOLDER_H
#define BASE_FOLDER_H

#include "base/errc.h"

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>

/* Writes the path "folder/a" to `out`, or "folder/a/b" if `b` is not NULL. Returns ERR_IO if the
 * path is too long. */
MUSTCHECK enum errc folder_path(char out[PATH_MAX], const char *folder, const char *a,
                                const char *b, struct err *err);
/* Syncs a folder, so that a creation, rename or deletion in it survives a power loss. ERR_IO. */
MUSTCHECK enum errc folder_sync(const char *path, struct err *err);
/* Syncs the folder that contains `path`. */
MUSTCHECK enum errc folder_sync_of(const char *path, struct err *err);
/* Writes all bytes at the current offset. Returns false and sets errno if it wrote fewer. */
MUSTCHECK bool file_write_all(int fd, const void *data, size_t len);
/* Writes a new file's whole content and syncs it. Large files are written in pieces with pauses,
 * because other syncs on the same disk would otherwise wait for the whole file. */
MUSTCHECK bool file_write_synced(int fd, const void *data, size_t len);
/* Creates a folder with mode 0700 and syncs its parent. An existing folder is unchanged. ERR_IO. */
MUSTCHECK enum errc folder_make(const char *path, struct err *err);
/* Removes `path` recursively, without following links. A missing path is not an error. */
MUSTCHECK enum errc folder_remove(const char *path, struct err *err);

/* Records the program's start time for folder_hand_over. Call it once. */
void folder_note_start(void);
/* If the program runs as root and `path` belongs to another user, makes that user the owner of the
 * files in it that root has written since folder_note_start. Symbolic links and files with several
 * hard links are skipped. Does nothing unless the program runs as root. ERR_IO. */
MUSTCHECK enum errc folder_hand_over(const char *path, struct err *err);

#endif
