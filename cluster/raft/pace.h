/* A rate limiter for background work. The work is split into small pieces, and the gap between two
 * pieces is a multiple of the group's average commit time.
 *
 * A commit takes longer when clients queue for the log, when the disk is slow, and when the
 * processors are busy. The work then slows down, but never below one piece per `gap_max_ms`, so it
 * always finishes. Times are monotonic. One thread at a time. */
#ifndef CLUSTER_RAFT_PACE_H
#define CLUSTER_RAFT_PACE_H

#include <stdint.h>

struct pace {
    unsigned commits;    /* gap between two pieces, as a multiple of `commit_us`; 0: no gap */
    unsigned gap_max_ms; /* upper bound of the gap */
    unsigned burst;      /* extra pieces that may start at once after an idle period */
    uint64_t commit_us;  /* moving average of the commit time; initially 0 */
};

/* The state of one rate-limited job; zeroed means idle. Jobs may share one struct pace. */
struct paced {
    uint64_t until_us; /* earliest start of the next piece of work, not counting `burst` */
};

/* Records how long a command took from its proposal to its result. */
void pace_note_commit(struct pace *pace, uint64_t took_ms);
/* Returns the time until the next piece may begin, or 0 if it may begin now. */
unsigned pace_wait_ms(const struct pace *pace, const struct paced *work, uint64_t now_ms);
void pace_begin(const struct pace *pace, struct paced *work, uint64_t now_ms);

#endif
