#include "base/log.h"
#include "cluster/scheduler/scheduler_internal.h"
#include "model/levels.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    REVIEW_MS = 1000,
    /* Nothing reports the moment at which a new leader has caught up, or has got the root key. */
    NEW_LEADER_REVIEW_MS = 20,
};

/* The threads that one job should have. A job without FOR_PEERS has one, with the name "". */
struct wanted {
    unsigned conditions;
    char peers[LIMIT_PEERS][LIMIT_REGION_NAME + 1];
    size_t n;
};

/* --- conditions --- */

bool job_kind_may_run(const struct job_kind *kind, const struct job_host *host) {
    return kind->binding.run != NULL &&
           (!(kind->conditions & SHARED_IDENTITIES) || host->shares_identities) &&
           (!(kind->conditions & ON_LEADER) || node_is_current_leader(host->node)) &&
           (!(kind->conditions & UNSEALED) || !keyring_is_sealed(host->keyring));
}

static bool has_level(struct engine *engine, unsigned lowest) {
    struct view *view = view_new(engine);
    unsigned level = 0;
    const bool is_read = view != NULL && view_level(view, &level) == OK;

    view_free(view);
    return is_read && level >= lowest;
}

static void want_peer(void *arg, const struct peer_region *region) {
    struct wanted *wanted = arg;
    const unsigned unmet = (peer_region_is_cloud(region) ? PEER_RUNS_REDOUBT : 0) |
                           (region->is_isolated ? PEER_NOT_ISOLATED : 0) |
                           (region->is_paused ? PEER_NOT_PAUSED : 0);
    const bool is_wanted = peer_region_is_peer(region) ||
                           (peer_region_is_witness(region) && (wanted->conditions & FOR_WITNESSES));

    if (is_wanted && !(wanted->conditions & unmet) && wanted->n < LIMIT_PEERS) {
        memcpy(wanted->peers[wanted->n++], region->name, sizeof(region->name));
    }
}

/* A region's level never falls while its node runs, so a running job needs no check of it. */
static void find_wanted(const struct job_host *host, const struct job_kind *kind,
                        struct wanted *ret) {
    ret->conditions = kind->conditions;
    ret->n = 0;
    if (!job_kind_may_run(kind, host) || (host->is_witness && !(kind->conditions & IN_WITNESS)) ||
        (kind->level > 0 && kind->jobs == NULL && !has_level(host->engine, kind->level))) {
        return;
    }
    if (!(kind->conditions & FOR_PEERS)) {
        ret->peers[ret->n++][0] = '\0';
    } else if (host->regions != NULL) {
        peer_regions_each(host->regions, want_peer, ret);
    }
}

/* Removes `peer` from the wanted threads. Returns false if it is not among them. */
static bool take_wanted(struct wanted *wanted, const char *peer) {
    for (size_t i = 0; i < wanted->n; i++) {
        if (strcmp(wanted->peers[i], peer) == 0) {
            memmove(wanted->peers[i], wanted->peers[--wanted->n], sizeof(wanted->peers[i]));
            return true;
        }
    }
    return false;
}

/* --- the threads of jobs --- */

/* A job that returns while its conditions hold has failed. It starts again with the next regular
 * review, so that it cannot keep a core busy. */
static void run_job(void *arg) {
    struct job *job = arg;

    job->kind->binding.run(job, job->kind->binding.arg);
    atomic_store(&job->has_returned, true);
    if (atomic_load(&job->is_over)) {
        scheduler_review(job->scheduler);
    }
}

static void end_job(struct job *job) {
    if (!atomic_exchange(&job->is_over, true)) {
        bell_ring(&job->bell);
    }
}

/* The job joins the list before its thread starts, so that it misses no signal. */
static void start_job(struct scheduler *scheduler, struct job_kind *kind, const char *peer) {
    struct job *job = calloc(1, sizeof(*job));
    bool has_started = false;

    CHECK(pthread_mutex_lock(&scheduler->lock) == 0);
    const bool is_stopping = !scheduler->is_running;

    if (job != NULL && !is_stopping) {
        *job = (struct job){.next = kind->jobs,
                            .scheduler = scheduler,
                            .kind = kind,
                            .request = atomic_load(&kind->requested)};
        (void)snprintf(job->peer, sizeof(job->peer), "%s", peer);
        bell_init(&job->bell);
        has_started = thread_start(&job->thread, kind->name, run_job, job);
        if (has_started) {
            kind->jobs = job;
        } else {
            bell_fini(&job->bell);
        }
    }
    CHECK(pthread_mutex_unlock(&scheduler->lock) == 0);
    if (has_started) {
        return;
    }
    free(job);
    if (!is_stopping) {
        LOG_ERROR("jobs.no_thread", F_STR("job", kind->name),
                  F_STR("detail", "the system has refused a thread for a background job, and the "
                                  "node tries again every second. Check the limits on the "
                                  "service's tasks and memory"));
    }
}

static void remove_job(struct scheduler *scheduler, struct job **link) {
    struct job *job = *link;

    thread_join(&job->thread);
    CHECK(pthread_mutex_lock(&scheduler->lock) == 0);
    *link = job->next;
    CHECK(pthread_mutex_unlock(&scheduler->lock) == 0);
    bell_fini(&job->bell);
    free(job);
}

/* Starts the missing threads of a job, and ends those that are no longer wanted. A thread is
 * replaced only after it has returned, so two threads never do the same work. */
static void review_kind(struct scheduler *scheduler, struct job_kind *kind) {
    UNZEROED struct wanted wanted;

    find_wanted(&scheduler->host, kind, &wanted);
    for (struct job **link = &kind->jobs; *link != NULL;) {
        struct job *job = *link;

        if (atomic_load(&job->has_returned)) {
            remove_job(scheduler, link);
            continue;
        }
        if (!take_wanted(&wanted, job->peer)) {
            end_job(job);
        }
        link = &job->next;
    }
    for (size_t i = 0; i < wanted.n; i++) {
        start_job(scheduler, kind, wanted.peers[i]);
    }
}

static uint64_t review(void *arg) {
    struct scheduler *scheduler = arg;
    const struct job_host *host = &scheduler->host;
    const bool is_new_leader = node_is_leader(host->node) && (!node_is_current_leader(host->node) ||
                                                              keyring_is_sealed(host->keyring));

    for (size_t i = 0; i < JOB_KINDS; i++) {
        review_kind(scheduler, &scheduler->kinds[i]);
    }
    return is_new_leader ? NEW_LEADER_REVIEW_MS : REVIEW_MS;
}

/* --- the scheduler --- */

struct scheduler *scheduler_new(void) {
    struct scheduler *scheduler = calloc(1, sizeof(*scheduler));

    if (scheduler == NULL) {
        return NULL;
    }
#define JOB(symbol, thread_name, needs, lowest_level)                                              \
    scheduler->kinds[JOB_##symbol] =                                                               \
        (struct job_kind){.name = (thread_name), .conditions = (needs), .level = (lowest_level)};
#include "cluster/scheduler/jobs.def"
#undef JOB
    CHECK(pthread_mutex_init(&scheduler->lock, NULL) == 0);
    return scheduler;
}

void scheduler_start(struct scheduler *scheduler, const struct job_host *host,
                     const struct job_binding bindings[JOB_KINDS]) {
    CHECK(pthread_mutex_lock(&scheduler->lock) == 0);
    scheduler->host = *host;
    scheduler->started_ms = world_mono_ms(host->world);
    for (size_t i = 0; i < JOB_KINDS; i++) {
        scheduler->kinds[i].binding = bindings[i];
    }
    scheduler->is_running = true;
    ticker_start(&scheduler->ticker, "scheduler", 0, review, scheduler);
    CHECK(pthread_mutex_unlock(&scheduler->lock) == 0);
}

bool scheduler_has_served(struct scheduler *scheduler, enum job_id id, uint64_t ticket) {
    if (scheduler == NULL || atomic_load(&scheduler->kinds[id].served) >= ticket) {
        return true;
    }
    CHECK(pthread_mutex_lock(&scheduler->lock) == 0);
    const bool may_run =
        scheduler->is_running && job_kind_may_run(&scheduler->kinds[id], &scheduler->host);

    CHECK(pthread_mutex_unlock(&scheduler->lock) == 0);
    return !may_run;
}

void scheduler_stop(struct scheduler *scheduler) {
    if (scheduler == NULL) {
        return;
    }
    CHECK(pthread_mutex_lock(&scheduler->lock) == 0);
    scheduler->is_running = false;
    for (size_t i = 0; i < JOB_KINDS; i++) {
        for (struct job *job = scheduler->kinds[i].jobs; job != NULL; job = job->next) {
            end_job(job);
        }
    }
    CHECK(pthread_mutex_unlock(&scheduler->lock) == 0);
}

void scheduler_join(struct scheduler *scheduler) {
    if (scheduler == NULL) {
        return;
    }
    scheduler_stop(scheduler);
    ticker_join(&scheduler->ticker);
    for (size_t i = 0; i < JOB_KINDS; i++) {
        while (scheduler->kinds[i].jobs != NULL) {
            remove_job(scheduler, &scheduler->kinds[i].jobs);
        }
    }
}

void scheduler_free(struct scheduler *scheduler) {
    if (scheduler != NULL) {
        scheduler_join(scheduler);
        CHECK(pthread_mutex_destroy(&scheduler->lock) == 0);
        free(scheduler);
    }
}
