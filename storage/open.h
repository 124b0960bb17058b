/* Opens a node's store: the database, its log, and the index over its state. */
#ifndef STORAGE_OPEN_H
#define STORAGE_OPEN_H

#include "storage/engine/engine.h"

/* The caller owns *ret. Returns ERR_LEVEL if a newer release wrote the store, and otherwise
 * ERR_CORRUPT, ERR_IO or ERR_DISK_FULL on failure. */
MUSTCHECK enum errc engine_open(const struct engine_options *options, struct engine **ret,
                                struct err *err);

#endif
