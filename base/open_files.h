/* Divides the process's limit on open files. The store and the rest of the node each get a fixed
 * share, and client connections get the remainder. Any thread may call these functions. */
#ifndef BASE_OPEN_FILES_H
#define BASE_OPEN_FILES_H

#include "base/check.h"
#include "base/errc.h"

#include <stddef.h>

/* Raises the soft limit on open files as far as allowed, or returns ERR_IO. Call it once, before
 * the other functions. */
MUSTCHECK enum errc open_files_raise(struct err *err);
size_t open_files_limit(void);
/* Returns how many files the store may keep open. */
size_t open_files_of_store(void);
/* Returns the share for everything except the store and client connections: logs, files being
 * written, connections to other members, child processes and name lookups. */
size_t open_files_of_node(void);

#endif
