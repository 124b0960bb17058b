/* A folder target whose file operations run in a child process.
 *
 * A system call on a hung or frozen mount cannot be interrupted, and a process cannot exit while
 * one of its threads is in such a call. With a worker, only the child is stuck: the caller gets an
 * error after a timeout, and a server can stop. The worker sees only encrypted objects.
 *
 * The child is this program, started with the arguments FOLDER_WORKER and the folder's path. It
 * starts with the first operation, and again after a failure. One thread at a time. */
#ifndef BACKUP_TARGET_FOLDER_WORKER_H
#define BACKUP_TARGET_FOLDER_WORKER_H

#include "backup/target/target.h"

#define FOLDER_WORKER "folder-worker"

/* Opens a folder like folder_target_open, but accesses it through the child process. */
MUSTCHECK enum errc folder_worker_open(const struct target_options *options, struct target **ret,
                                       struct err *err);
/* The child's main function. Serves requests until its input ends, and returns the exit status. */
int folder_worker_run(const char *path);

#endif
