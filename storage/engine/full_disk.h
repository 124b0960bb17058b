/* Handles a disk that fills up while a store is open. Any thread may call these functions.
 *
 * Most writes simply return ERR_DISK_FULL, but two failures are fatal. First, the state machine and
 * the log writer cannot return an error, and RocksDB's C interface cannot resume after a failed
 * write. Second, Debian's RocksDB fails an assertion when any thread uses a file after a failed
 * write. In both cases the handler set with full_disk_set_handler runs instead of an abort. The
 * files are left as after a crash, so no acknowledged write is lost. */
#ifndef STORAGE_ENGINE_FULL_DISK_H
#define STORAGE_ENGINE_FULL_DISK_H

#include "base/errc.h"

/* Ends or replaces the process, and does not return. `err` names the disk. It runs on the thread
 * that failed, which may hold any lock of the store, while the other threads go on. */
typedef void full_disk_fn(const struct err *err);

/* Replaces the previous handler. Also catches SIGABRT, but an abort that a full disk did not cause
 * still ends the process as usual. */
void full_disk_set_handler(full_disk_fn *handler);
/* Runs the handler after a fatal write failure. Returns only if `err` is not ERR_DISK_FULL, or if
 * the program has no handler. The caller then aborts. */
void full_disk_give_up(const struct err *err);

/* engine.c calls this before it opens the store at `path`. If `is_scratch` is set and the disk
 * fills up, the store is deleted before the handler runs. full_disk_forget_scratch cancels that. */
void full_disk_watch(const char *path, bool is_scratch);
void full_disk_forget_scratch(void);

#endif
