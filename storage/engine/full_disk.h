/* Handles a disk that fills while a store is open, so that the store cannot go on.
 *
 * Most writes return ERR_DISK_FULL. Two kinds of failure cannot be returned. The state machine and
 * the log writer have no way to fail, and RocksDB cannot resume through its C interface. Debian's
 * RocksDB also fails an assertion when any thread touches a file after a failed write. In both
 * cases a handler of the program takes over, instead of an abort. The files are then as after a
 * crash, so nothing that was acknowledged is lost. Any thread. */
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

/* engine.c calls this before it opens the store at `path`. Until full_disk_forget_scratch is
 * called, a scratch store is removed before the handler runs. */
void full_disk_watch(const char *path, bool is_scratch);
void full_disk_forget_scratch(void);

#endif
