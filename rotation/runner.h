/* What makes rotations happen: on the leader it looks for secrets whose rotation is due, and gives
 * each to a thread, which makes one attempt (rotation/attempt.h).
 *
 * Nothing is kept that matters: what is due is in the state, so that another leader goes on. At
 * most `parallel` are under way at once, the oldest first, none twice. One account gets more than
 * half of the places only while no other waits, and never the last quarter, so that a function that
 * hangs holds up nobody else's. Clients go first: the threads have a low priority, and many
 * rotations begin at a pace. */
#ifndef ROTATION_RUNNER_H
#define ROTATION_RUNNER_H

#include "cluster/scheduler/scheduler.h"
#include "rotation/attempt.h"

struct runner;

struct runner_options {
    struct rotation_tools tools;
    struct scheduler *scheduler; /* runs runner_job; may be NULL */
    unsigned parallel; /* at most LIMIT_ROTATION_PARALLEL; 0: what is due is only counted */
    /* Beyond `parallel` in a row, they begin so many commits apart (cluster/raft/pace.h); 0: as
       soon as there is a place. */
    unsigned paced_commits;
    bool keeps_priority; /* the threads do not yield to clients, because a test waits for them */
    /* Rotations wait for promotions in these regions (promotion_check.h). Borrowed; may be NULL. */
    struct peer_regions *regions;
    /* No attempt begins while this optional callback returns true. It gets tools.told_arg. */
    bool (*is_held_cb)(void *arg);
};

/* Returns owned; NULL without memory. */
struct runner *runner_new(const struct runner_options *options);
/* The job ROTATIONS. Its argument is the runner. Wake the job after a request for a rotation. It
 * has caught up when no rotation is running or can begin. */
job_fn runner_job;
/* Cancels the running attempts, and does not wait. Accepts NULL. Any thread may call it. */
void runner_stop(struct runner *runner);
/* Cancels the running attempts and waits for them. Call scheduler_join and node_stop first. Accepts
 * NULL. */
void runner_join(struct runner *runner);
/* Calls runner_join, and frees the runner. Accepts NULL. */
void runner_free(struct runner *runner);

/* Returns true while an attempt is running for a secret of `account` whose name begins with
 * `prefix`. Accepts a NULL runner. Any thread may call it, and it does not wait for attempts. */
bool runner_is_rotating(struct runner *runner, const char *account, const char *prefix);
/* Copies the name of a secret for which an attempt is running, or "". Any thread may call it. */
void runner_name_running(struct runner *runner, char ret[LIMIT_NAME + 1]);

/* Starts the rotations that are due, and returns how many are running. The job calls this in each
 * turn. A test may call it instead of running the job. */
unsigned runner_poll(struct runner *runner);

#endif
