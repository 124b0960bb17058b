/* The view that a background job has of its own thread.
 *
 * A job is a row of jobs.def and a function of straight-line code. It waits in the functions below.
 * They fail once the node stops or one of the job's conditions has ended, and the job must then
 * return. The scheduler calls it again when the conditions hold again, so the local variables of a
 * leader's job last for one period of leadership. Any other wait, such as node_confirm_leading,
 * must end when the node stops. */
#ifndef CLUSTER_SCHEDULER_JOB_H
#define CLUSTER_SCHEDULER_JOB_H

#include "cluster/raft/node.h"
#include "crypto/keyring.h"
#include "net/peer_calls.h"
#include "storage/view.h"

struct job;

typedef void job_fn(struct job *job, void *arg);

/* The parts of a node that every job may use. All pointers are borrowed. */
struct job_host {
    const char *region;
    const struct world *world;
    struct engine *engine;
    struct node *node;
    struct keyring *keyring;
    struct peer_client *peers;
    struct peer_regions *regions; /* may be NULL */
    bool shares_identities;
    bool is_witness;
    /* Reports that the store has every group that `peer` has named. May be NULL. */
    void (*groups_named_cb)(const void *arg, const char *peer, const char *protected_names);
    const void *groups_named_arg;
};

/* The reason why a wait has ended. Only JOB_OVER is false. */
enum job_wakeup { JOB_OVER, JOB_TIMEOUT, JOB_WOKEN, JOB_HURRIED };

const struct job_host *job_host(const struct job *job);
/* Returns the region that this thread of a job with FOR_PEERS serves. */
const char *job_peer(const struct job *job);
/* Returns the time on the monotonic clock. */
uint64_t job_now_ms(const struct job *job);
/* Returns the time since the node has started its jobs. */
uint64_t job_uptime_ms(const struct job *job);
/* Returns false if the job must return. Long work that does not wait should check it. */
bool job_may_continue(struct job *job);

/* Waits for new work. scheduler_wake and scheduler_hurry end the wait, also if they were called
 * before it began. */
enum job_wakeup job_sleep(struct job *job, uint64_t ms);
/* Waits before a retry, or to limit a rate. Only scheduler_hurry ends the wait early. */
enum job_wakeup job_pause(struct job *job, uint64_t ms);
/* Returns true if somebody has called scheduler_hurry, and the job has not caught up since. A call
 * that arrives while the job works counts only after the job's next wait. */
bool job_is_hurried(const struct job *job);
/* Reports that the job has found nothing left to do, which satisfies the callers that hurried it.
 */
void job_caught_up(struct job *job);

/* Returns the shorter of a job's last two rounds, and stores the latest one in `*previous_ms`. A
 * job that rests in proportion to its work must use this duration. Otherwise one delay, such as a
 * peer's late answer, would leave its results outdated for minutes. */
static inline uint64_t job_usual_duration(uint64_t *previous_ms, uint64_t latest_ms) {
    const uint64_t usual_ms = latest_ms < *previous_ms ? latest_ms : *previous_ms;

    *previous_ms = latest_ms;
    return usual_ms;
}

/* Makes the calls concurrently, and waits for all of them. An element may be NULL. Returns false
 * if the job is over. A call that was not made then has the code ERR_UNAVAILABLE. */
bool job_call(struct job *job, struct peer_call *const *calls, size_t n);
/* Works like node_decide_all, but proposes nothing if the job is over. */
size_t job_propose_all(struct job *job, struct proposal *const *proposals, size_t n);
/* Proposes one command, and returns OK if it was applied without a refusal. The caller still owns
 * the proposal. A NULL proposal results in ERR_NO_MEMORY. */
MUSTCHECK enum errc job_propose(struct job *job, struct proposal *proposal);

/* Reads one page of a long scan, and sets *ret_has_more if another page must follow. */
typedef enum errc job_page_fn(void *arg, struct view *view, bool *ret_has_more);
/* Calls `read_page` until it is done or fails, and waits for `pause_ms` between the pages. Each
 * page gets a new view, because an open view keeps the store from deleting obsolete files. Returns
 * ERR_UNAVAILABLE if the job is over. */
MUSTCHECK enum errc job_scan(struct job *job, unsigned pause_ms, job_page_fn *read_page, void *arg);

#endif
