/* Emergency space that a node allocates in its data folder, in case another program fills the disk.
 *
 * `[node] disk_reserve_mib` makes the node stop writing when space is low, but cannot stop other
 * programs. The node therefore also holds eight preallocated files in `reserve/`. Another program
 * could take any space that the node frees, so the node deletes a file only when the Raft log or
 * the audit trail needs the space. The last two files are kept for startup. The node recreates the
 * files when that leaves enough free space for it to accept writes.
 *
 * Call the functions on the main thread, unless stated otherwise. */
#ifndef SERVER_DISK_RESERVE_H
#define SERVER_DISK_RESERVE_H

#include "base/ticker.h"

/* The members are private. The struct is declared here so that it can be embedded. */
struct disk_reserve {
    const char *data;       /* NULL until disk_reserve_open */
    uint64_t threshold;     /* `[node] disk_reserve_mib`, in bytes */
    uint64_t piece;         /* the size of each file; 0 disables the emergency space */
    unsigned held_at_start; /* number of files that disk_reserve_open deleted */
    uint64_t started_ms;    /* monotonic clock */
    bool has_failed;        /* the last allocation failed, and that was logged */
    pthread_mutex_t lock;   /* held while files are counted, created or deleted */
    atomic_uint held;       /* number of fully allocated files */
    struct ticker ticker;
};

/* Call before opening the store. Deletes the reserve files if the disk may otherwise be too full
 * for startup. Borrows `data`, the path of the data folder. */
void disk_reserve_open(struct disk_reserve *reserve, const char *data, uint64_t threshold);
/* Returns the size of the emergency space when all its files exist. */
uint64_t disk_reserve_size(const struct disk_reserve *reserve);
/* Call after opening the store. Allocates the space, and starts a thread that refills it. */
void disk_reserve_start(struct disk_reserve *reserve);
/* Leaves the reserve files on disk for the next run. Accepts a zeroed struct. */
void disk_reserve_close(struct disk_reserve *reserve);

/* The callbacks of struct node_options, with a struct disk_reserve as `arg`. Any thread may call
 * these functions. */
bool disk_reserve_has_spare(void *arg);
void disk_reserve_spend(void *arg, uint64_t bytes);

#endif
