/* Remembers that a table of a node's store has failed RocksDB's checksums.
 *
 * The record is the file DAMAGED in the store's folder, so it survives a restart and goes away with
 * the store. Only damage to the bytes counts. A record that decodes wrongly would be the same on
 * every node, and no rebuild could cure it. Any thread may call these functions. */
#ifndef STORAGE_ENGINE_DAMAGE_H
#define STORAGE_ENGINE_DAMAGE_H

#include "storage/engine/engine.h"

enum damage {
    DAMAGE_NONE,
    DAMAGE_FOUND, /* some reads fail, but the node can still follow the log */
    DAMAGE_FATAL, /* the store cannot be opened, or a command could not be applied to it */
};

/* Returns what is recorded for the store in the folder `path`. */
enum damage damage_read(const char *path);
/* Records and logs damage, unless as much is recorded already. Returns true if it was new. */
bool damage_record(const char *path, enum damage damage, const struct err *cause);

/* Works like damage_record for an open store, if `cause` is ERR_CORRUPT and the store is a node's.
 * New fatal damage also runs the handler, if there is one. */
void engine_note_damage(struct engine *engine, enum damage damage, const struct err *cause);

/* Replaces the process, and does not return. It runs on the thread that found the damage. */
typedef void damage_fn(const struct err *cause);
void damage_set_handler(damage_fn *handler);

#endif
