/* Records the writer's recent changes in AWS, and schedules its retries.
 *
 * A read can show a state from before our own change. The history distinguishes such a read from a
 * change by somebody else. It is kept only in memory, so a new leader assumes that any replica may
 * have been written just before it took over. All times are monotonic. One thread. */
#ifndef TRANSFER_REGION_REPLICA_HISTORY_H
#define TRANSFER_REGION_REPLICA_HISTORY_H

#include "base/limits.h"
#include "storage/record.pb-c.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    /* Large enough: AWS's rate limits let us write fewer secrets within SERVICE_LAG_MAX_MS. */
    REPLICA_HISTORY_MAX = 4096,
    /* Room for two secrets with AWS's maximum of tags and labelled versions, and a description. */
    REPLICA_FACTS_MAX = 2 * (LIMIT_TAGS + LIMIT_STAGES_PER_SECRET + 1),
};

/* The hashes of the versions, tags and descriptions that the replica had when a change began, or
 * that we have written since. Anything else in the replica was written by somebody else. */
struct replica_facts {
    uint32_t hashes[REPLICA_FACTS_MAX];
    size_t n;
    bool is_partial; /* our own writes may be missing, so an unknown hash proves nothing */
};

void replica_facts_add(struct replica_facts *facts, const Redoubt__Secret *secret);
bool replica_facts_have_version(const struct replica_facts *facts, const char *id);
/* Returns true if `facts` is not partial and the secret has an attribute that is not in it. */
bool replica_facts_are_exceeded(const struct replica_facts *facts, const Redoubt__Secret *secret);

/* The parts of a mark tag (replica_mark.h) that tell which of two marks was written later. */
struct replica_progress {
    uint64_t generation, revision;
    bool is_complete;
};

bool replica_progress_is_before(const struct replica_progress *a, const struct replica_progress *b);

struct replica_memo {
    char account[LIMIT_ACCOUNT + 1];
    char name[LIMIT_NAME + 1];
    uint64_t written_ms; /* nothing was written to the replica after this time */
    bool has_written;    /* if false, `written_ms` is only an assumption */
    /* `mark` is the last mark tag that we have written successfully. */
    bool has_mark;
    bool is_unseen;   /* the replica is new, and no read has shown it yet */
    bool is_reopened; /* `mark` begins a rewrite of a revision that was already complete */
    struct replica_progress mark;
    int64_t epoch_ms; /* the Link.epoch_ms in that mark */
    struct replica_facts facts;
    bool has_seen_others; /* a read has shown a change by somebody else, last at `others_ms` */
    uint64_t others_ms;
    /* The item that is being worked on. */
    uint64_t generation, revision;
    bool is_removal;
    bool is_waiting; /* waiting since `waiting_ms` for the service to show a change */
    uint64_t waiting_ms;
    bool was_refused; /* refused since `refused_ms`, possibly because of a lagging read */
    uint64_t refused_ms;
    /* The retry state. */
    uint32_t refusal; /* the Redoubt__Verdict of the last attempt, if it was a refusal; else 0 */
    unsigned n_refusals;
    uint64_t retry_ms;
    bool is_scheduled;   /* a retry is pending, and the shipper has not been notified yet */
    bool is_failed_link; /* the link is Failed, so the shipper resends it only on request */
};

/* A zeroed struct is an empty history. */
struct replica_history {
    struct replica_memo *memos[REPLICA_HISTORY_MAX]; /* owned */
    size_t n;
    uint64_t unknown_ms; /* upper bound on the last write to any replica that has no memo */
};

/* Frees all memos, and assumes that any replica may have been written until `now_ms`. */
void replica_history_reset(struct replica_history *history, uint64_t now_ms);
/* Returns the secret's memo, borrowed until the next call with the history; NULL if memory runs
 * out. A new memo replaces the oldest one if the history is full. */
struct replica_memo *replica_history_get(struct replica_history *history, const char *account,
                                         const char *name);
size_t replica_history_count_refused(const struct replica_history *history);

struct replica_retries {
    bool has_waiting, has_failed; /* a retry is due for a link that is InProgress, or Failed */
    uint64_t next_ms;             /* the time of the next retry; UINT64_MAX if none */
};
/* Returns which kinds of retries have become due since the last call. Also frees old memos, except
 * those of unfinished changes. */
struct replica_retries replica_history_take_due(struct replica_history *history, uint64_t now_ms);

#endif
