/* How it goes with the regions that this one ships to, for whoever asks: at the leader.
 *
 * The shipper writes what went wrong and when it tries again, the counting thread (backlog.h) how
 * much waits. Keeps a region from its first trouble or entry on, also when that is over. Bounded:
 * at LIMIT_SHIP_ROWS regions one that is well makes room. Texts are those of the log: they tell of
 * connections and keys, never of a value. Any thread. */
#ifndef REPLICATION_SHIP_BOARD_H
#define REPLICATION_SHIP_BOARD_H

#include "base/limits.h"
#include "storage/view.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum outage {
    OUTAGE_NONE,
    OUTAGE_UNREACHABLE,
    OUTAGE_REFUSED, /* it answers, but takes no batch of ours */
    OUTAGE_LOCAL,   /* this region cannot make batches, or not record what was answered */
};

enum { SHIP_ERROR = 256, SHIP_UNREADABLE_NAMES = 32 };

struct ship_unreadable_secret {
    char name[LIMIT_NAME + 1];
    char reason[SHIP_ERROR + 1];
};

/* The secrets that AWS's service refuses to hand over or to describe. */
struct ship_unreadable {
    uint64_t n;
    /* So many of them have a missing or outdated replica here, and these are named first. The
     * others are our replicas in the service, which cannot be checked. */
    uint64_t n_outdated;
    struct ship_unreadable_secret named[SHIP_UNREADABLE_NAMES];
    size_t n_named;
};

struct ship_state {
    char region[LIMIT_REGION_NAME + 1];
    enum outage outage;
    int64_t since_ms;           /* when the outage began; wall clock */
    uint64_t retry_at_ms;       /* the next try; monotonic clock, 0: at once */
    char error[SHIP_ERROR + 1]; /* the last one; "": there was none */
    int64_t error_ms;           /* wall clock */
    struct outbox_sum sum;
    int64_t counted_ms; /* when; 0: not yet. Wall clock */
    /* Of a region that is AWS's service. */
    uint64_t calls_today; /* since midnight UTC */
    int64_t seen_ms;      /* all that had changed there by then is here; 0: it is no such region, or
                             was not seen yet */
};

struct ship_board;

/* Returns owned; NULL without memory. */
struct ship_board *ship_board_new(void);
void ship_board_free(struct ship_board *board); /* takes NULL too */

/* Something went wrong on the way to `region`, and is tried again then. A NULL board is nobody who
 * asks, here and below. */
void ship_board_fail(struct ship_board *board, const char *region, enum outage outage,
                     const char *error, int64_t now_ms, uint64_t retry_at_ms);
/* Its outage is over, or is another leader's to find out. */
void ship_board_restore(struct ship_board *board, const char *region);

/* The region is AWS's service, and this is how far it has been seen. Copies `unreadable`, which may
 * be NULL. */
void ship_board_service(struct ship_board *board, const char *region, uint64_t calls_today,
                        int64_t seen_ms, const struct ship_unreadable *unreadable);
void ship_board_read_unreadable(struct ship_board *board, const char *region,
                                struct ship_unreadable *ret);

/* Something was decided here that only a look at all of a service finds. */
void ship_board_decide(struct ship_board *board);
/* How often. */
unsigned ship_board_decisions(struct ship_board *board);

/* Whether regular comparisons are on: [peer] compare_interval is not 0. */
void ship_board_set_compares(struct ship_board *board, bool compares);
bool ship_board_compares(struct ship_board *board);

struct ship_count {
    char region[LIMIT_REGION_NAME + 1];
    struct outbox_sum sum;
};
/* All regions that have entries; nothing waits for the others. */
void ship_board_count(struct ship_board *board, const struct ship_count *counts, size_t n,
                      int64_t now_ms);
/* Nobody counts any more: this node does not lead. */
void ship_board_forget_counts(struct ship_board *board);

/* Zero but for the name where nothing is known. */
void ship_board_read(struct ship_board *board, const char *region, struct ship_state *ret);

/* "unreachable", "refused", "unable"; "" for none. */
const char *outage_name(enum outage outage);

#endif
