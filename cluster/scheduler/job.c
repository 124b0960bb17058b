#include "cluster/scheduler/job.h"

#include "cluster/raft/decide.h"
#include "cluster/scheduler/scheduler_internal.h"

const struct job_host *job_host(const struct job *job) {
    return &job->scheduler->host;
}

const char *job_peer(const struct job *job) {
    return job->peer;
}

uint64_t job_now_ms(const struct job *job) {
    return world_mono_ms(job_host(job)->world);
}

uint64_t job_uptime_ms(const struct job *job) {
    return job_now_ms(job) - job->scheduler->started_ms;
}

bool job_may_continue(struct job *job) {
    if (!job_kind_may_run(job->kind, job_host(job))) {
        atomic_store(&job->is_over, true);
    }
    return !atomic_load(&job->is_over);
}

/* Waits until the time has passed, or until a signal arrives that is at least as strong as
 * `weakest`. A weaker signal stays pending. With JOB_OVER, no signal ends the wait. */
static enum job_wakeup wait_for(struct job *job, uint64_t ms, enum job_wakeup weakest) {
    const uint64_t until_ms = job_now_ms(job) + ms;

    while (job_may_continue(job)) {
        const bool is_woken = weakest == JOB_WOKEN && atomic_exchange(&job->is_woken, false);
        const uint64_t request = atomic_load(&job->kind->requested);
        const uint64_t now_ms = job_now_ms(job);

        if (weakest != JOB_OVER && request != job->request) {
            job->request = request;
            return JOB_HURRIED;
        }
        if (is_woken || now_ms >= until_ms) {
            return is_woken ? JOB_WOKEN : JOB_TIMEOUT;
        }
        (void)bell_wait(&job->bell, until_ms - now_ms);
    }
    return JOB_OVER;
}

enum job_wakeup job_sleep(struct job *job, uint64_t ms) {
    return wait_for(job, ms, JOB_WOKEN);
}

enum job_wakeup job_pause(struct job *job, uint64_t ms) {
    return wait_for(job, ms, JOB_HURRIED);
}

bool job_is_hurried(const struct job *job) {
    return job->request > atomic_load(&job->kind->served);
}

void job_caught_up(struct job *job) {
    atomic_store(&job->kind->served, job->request);
}

bool job_call(struct job *job, struct peer_call *const *calls, size_t n) {
    if (job_may_continue(job)) {
        peer_client_call_all(job_host(job)->peers, calls, n);
        return job_may_continue(job);
    }
    for (size_t i = 0; i < n; i++) {
        if (calls[i] != NULL) {
            peer_call_refuse(calls[i], ERR_UNAVAILABLE);
        }
    }
    return false;
}

size_t job_propose_all(struct job *job, struct proposal *const *proposals, size_t n) {
    return job_may_continue(job) ? node_decide_all(job_host(job)->node, proposals, n) : 0;
}

enum errc job_propose(struct job *job, struct proposal *proposal) {
    if (proposal == NULL) {
        return ERR_NO_MEMORY;
    }
    if (job_propose_all(job, &proposal, 1) == 0) {
        return ERR_UNAVAILABLE;
    }
    return proposal->code != OK ? proposal->code : (enum errc)proposal->result->code;
}

enum errc job_scan(struct job *job, unsigned pause_ms, job_page_fn *read_page, void *arg) {
    for (uint64_t wait_ms = 0; wait_for(job, wait_ms, JOB_OVER); wait_ms = pause_ms) {
        struct view *view = view_new(job_host(job)->engine);
        bool has_more = false;
        const enum errc code = view != NULL ? read_page(arg, view, &has_more) : ERR_NO_MEMORY;

        view_free(view);
        if (code != OK || !has_more) {
            return code;
        }
    }
    return ERR_UNAVAILABLE;
}
