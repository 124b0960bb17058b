/* An entry of the Raft log, as the consensus core produces it and the state machine applies it.
 * The functions have no side effects. */
#ifndef STORAGE_LOG_ENTRY_H
#define STORAGE_LOG_ENTRY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* These numbers are stored on disk and must never change. */
enum core_entry_type { CORE_COMMAND = 1, CORE_BARRIER = 2, CORE_CHANGE = 3 };

struct core_entry {
    uint64_t term;
    enum core_entry_type type;
    const uint8_t *data;
    size_t len;
};

struct core_bytes {
    const uint8_t *data;
    size_t len;
};

/* The first entry of each term is a barrier, which may start a new incarnation of the state. A
 * leader starts an incarnation unless it has been a follower in a running Raft group since its
 * process started. Without that evidence, its state may come from a backup, and be older than a
 * state that the group once had. */
struct core_life {
    uint64_t id;      /* random, never 0 */
    int64_t began_ms; /* by the leader's wall clock */
    uint64_t since;   /* from this index on, the log may differ from that of earlier incarnations */
};

/* Returns true if `backup restore` or `node recover` has preceded the incarnation, whose barrier is
 * at `index`. Both replace the configuration, so the log differs before the barrier. */
static inline bool core_life_is_restored(const struct core_life *life, uint64_t index) {
    return life->since < index;
}

/* A barrier holds the three members of struct core_life in little-endian order, or zeros. */
enum { CORE_BARRIER_SIZE = 24 };

/* Returns false and leaves *ret untouched if the entry starts no incarnation. */
bool core_entry_life(const struct core_entry *entry, struct core_life *ret);

#endif
