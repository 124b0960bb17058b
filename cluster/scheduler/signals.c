/* The functions with which other threads signal jobs. */
#include "cluster/scheduler/scheduler_internal.h"

#include <string.h>

void scheduler_review(struct scheduler *scheduler) {
    if (scheduler == NULL) {
        return;
    }
    CHECK(pthread_mutex_lock(&scheduler->lock) == 0);
    if (scheduler->is_running) {
        ticker_wake(&scheduler->ticker);
    }
    CHECK(pthread_mutex_unlock(&scheduler->lock) == 0);
}

/* A job that is already woken is not signalled again, so a burst of writes costs it one wake-up. */
void scheduler_wake(struct scheduler *scheduler, enum job_id id, const char *peer) {
    if (scheduler == NULL) {
        return;
    }
    CHECK(pthread_mutex_lock(&scheduler->lock) == 0);
    for (struct job *job = scheduler->kinds[id].jobs; job != NULL; job = job->next) {
        if ((peer == NULL || strcmp(job->peer, peer) == 0) &&
            !atomic_exchange(&job->is_woken, true)) {
            bell_ring(&job->bell);
        }
    }
    CHECK(pthread_mutex_unlock(&scheduler->lock) == 0);
}

uint64_t scheduler_hurry(struct scheduler *scheduler, enum job_id id) {
    if (scheduler == NULL) {
        return 0;
    }
    struct job_kind *kind = &scheduler->kinds[id];
    const uint64_t ticket = atomic_fetch_add(&kind->requested, 1) + 1;

    CHECK(pthread_mutex_lock(&scheduler->lock) == 0);
    for (struct job *job = kind->jobs; job != NULL; job = job->next) {
        bell_ring(&job->bell);
    }
    if (kind->jobs == NULL && scheduler->is_running) {
        ticker_wake(&scheduler->ticker);
    }
    CHECK(pthread_mutex_unlock(&scheduler->lock) == 0);
    return ticket;
}
