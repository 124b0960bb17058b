/* The state that the scheduler shares with its jobs. */
#ifndef CLUSTER_SCHEDULER_SCHEDULER_INTERNAL_H
#define CLUSTER_SCHEDULER_SCHEDULER_INTERNAL_H

#include "base/thread.h"
#include "base/ticker.h"
#include "cluster/scheduler/scheduler.h"

enum job_condition {
    ON_ANY_NODE = 0,
    ON_LEADER = 1 << 0, /* the node leads, and has applied all entries of former leaders */
    UNSEALED = 1 << 1,
    SHARED_IDENTITIES = 1 << 2,
    FOR_PEERS = 1 << 3,
    PEER_RUNS_REDOUBT = 1 << 4, /* the peer is not a region of AWS */
    PEER_NOT_ISOLATED = 1 << 5,
    PEER_NOT_PAUSED = 1 << 6,
    FOR_WITNESSES = 1 << 7, /* with FOR_PEERS: each witness gets a thread too */
    IN_WITNESS = 1 << 8,    /* the job also runs in a region that is a witness */
};

/* One row of jobs.def on this node. */
struct job_kind {
    const char *name;
    unsigned conditions;
    unsigned level;
    struct job_binding binding;
    struct job *jobs; /* an owned list; only the scheduler's thread changes it, under the lock */
    /* Requests to hurry are numbered, so work that began before a request cannot satisfy it. */
    _Atomic uint64_t requested, served;
};

/* One running thread of a job. */
struct job {
    struct job *next;
    struct scheduler *scheduler;
    struct job_kind *kind;
    char peer[LIMIT_REGION_NAME + 1];
    struct thread thread;
    struct bell bell;
    atomic_bool is_woken;
    atomic_bool is_over; /* is never cleared */
    atomic_bool has_returned;
    uint64_t request; /* kind->requested at the end of the last wait; private to the thread */
};

struct scheduler {
    struct job_host host;
    uint64_t started_ms;
    struct ticker ticker;
    pthread_mutex_t lock; /* guards the lists of jobs, and `is_running` */
    bool is_running;
    struct job_kind kinds[JOB_KINDS];
};

/* Checks the conditions that can end at any moment, and that are cheap to check. */
bool job_kind_may_run(const struct job_kind *kind, const struct job_host *host);

#endif
