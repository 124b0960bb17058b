/* Connects WatchSecrets with the pipeline (api/pipeline/request_watch.h).
 *
 * A watch runs in passes. Each pass authenticates and authorizes the request anew, and reads the
 * changes since the previous pass. The operation then either answers or says what it waits for. */
#ifndef API_FEED_WATCH_PASS_H
#define API_FEED_WATCH_PASS_H

#include "base/bytes.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

enum {
    WATCH_IDS_MAX = 256, /* one pass authorizes so many secrets in a few milliseconds */
    WATCH_WAIT_DEFAULT_S = 20,
    WATCH_WAIT_MAX_S = 600,
    /* A change that no majority of its failover group has stored is withheld for this long. The
     * client is then told to read again, so that one group cannot stall its other secrets. */
    WATCH_MAJORITY_MS = 2000,
};

/* A position in the change log of a failover group, which every member can continue from. */
struct group_position {
    uint64_t group; /* the group's id; 0 if there is no position */
    uint64_t epoch; /* a hash of the epoch in whose history the stamps count */
    uint64_t since; /* the watcher knows of all changes up to this stamp */
    uint64_t after; /* it also knows of the secrets whose latest stamp is at most this one */
};

enum watch_source {
    WATCH_FROM_NOWHERE,   /* the cursor has not been read yet, or is of no use */
    WATCH_FROM_REGION,    /* this region's recent changes, after `position` */
    WATCH_FROM_GROUP_LOG, /* the group's log, until the watcher has caught up with this member */
};

/* The state that one pass leaves for the next. */
struct watch_progress {
    enum watch_source source;
    uint64_t position; /* no log entry up to this one has a change to report */
    uint64_t rights;   /* see feed_cursor.rights */
    struct group_position in_group;
    bool is_roaming; /* see group_cursor.is_roaming */
};

enum watch_outcome {
    WATCH_CHANGES,
    WATCH_EMPTY,
    WATCH_RESET,
    /* After the remaining outcomes, the request waits for another pass. */
    WATCH_IDLE,        /* all changes have been read */
    WATCH_BEHIND,      /* more changes remain, but other requests get a turn first */
    WATCH_UNCONFIRMED, /* the next change waits for a majority, or this member for an epoch */
};

/* A change wakes the watchers that have the key of the secret's name, or of one of its prefixes. */
struct watch_key {
    uint64_t hash;
    uint16_t len;
    bool is_prefix;
    bool skips_metadata; /* the caller may not see a change of the secret's metadata */
};

struct watch_pass {
    bool is_first;
    bool is_due;           /* the request's time is up, so it no longer waits for new changes */
    bool must_answer;      /* the request cannot wait for anything */
    bool is_majority_late; /* WATCH_MAJORITY_MS have passed */
    unsigned suggested_wait_s;
    struct watch_progress progress;

    /* The operation sets the remaining members. It sets the keys even if it refuses the caller. */
    enum watch_outcome outcome;
    const struct watch_key *keys; /* in the arena */
    size_t n_keys;
};

/* Returns the hash of the empty name. fnv1a() extends it with the bytes of a name. A collision only
 * causes a pass that finds nothing. */
static inline uint64_t watch_hash_start(const char *account) {
    return fnv1a(FNV1A_START, account, strlen(account));
}

static inline struct watch_key watch_key_of(const char *account, const char *name, bool is_prefix) {
    const size_t len = strlen(name);

    return (struct watch_key){.hash = fnv1a(watch_hash_start(account), name, len),
                              .len = (uint16_t)len,
                              .is_prefix = is_prefix};
}

/* Returns the time for which a decoded request of WatchSecrets may wait. */
unsigned watch_wait_ms(const void *in);

#endif
