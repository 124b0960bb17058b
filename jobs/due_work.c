#include "jobs/due_work.h"

#include "api/admin/admin.h"
#include "base/shifted_world.h"
#include "jobs/due_times.h"
#include "net/test_controls.h"
#include "storage/groups/group_role.h"

#include <stdarg.h>
#include <stdio.h>

enum {
    IDLE_MS = 100, /* between two checks for a jump of the clock */
    RETRY_MS = 10, /* before a requested round that could not finish is tried again */
    POLL_MS = 1,
    FRESH_CONTACT_MS = LIMIT_GROUP_HEARTBEAT_MS + 500,
};

#define NOT_READY "the leader is not ready"

struct due_work {
    struct job *job;
    const struct service *service;
    struct due_board *board;
    struct runner *runner;
    int64_t shift_ms;          /* during the current round */
    int64_t finished_shift_ms; /* during the last round that has finished under this leadership */
};

static void PRINTF_LIKE(2, 3) set_pending(struct due_work *work, const char *format, ...) {
    struct due_board *board = work->board;
    va_list args;

    va_start(args, format);
    CHECK(pthread_mutex_lock(&board->lock) == 0);
    (void)vsnprintf(board->progress.pending, sizeof(board->progress.pending), format, args);
    CHECK(pthread_mutex_unlock(&board->lock) == 0);
    va_end(args);
}

/* Waits for `ms`. Returns false if the round must end. */
static bool pause_round(const struct due_work *work, uint64_t ms) {
    return job_pause(work->job, ms) && world_shift_ms(work->service->world) == work->shift_ms;
}

/* ---- contacts in failover groups ---- */

static bool is_unreachable(struct due_work *work, const char *region) {
    CHECK(pthread_mutex_lock(&work->board->lock) == 0);
    const bool ret = admin_how_has(work->board->unreachable, region);

    CHECK(pthread_mutex_unlock(&work->board->lock) == 0);
    return ret || peer_regions_is_paused(work->service->regions, region);
}

/* Returns true if the last contact with the peer is old only because the clock has jumped. */
static bool is_contact_stale(struct due_work *work, const Redoubt__Group *group,
                             const Redoubt__GroupPeer *peer) {
    const int64_t age_ms = world_wall_ms(work->service->world) - peer->heard_ms;
    const int64_t jump_ms = work->shift_ms - atomic_load(&work->board->accepted_shift_ms);

    /* Heartbeats travel only between the primary and another member. */
    return (group_is_led_by(group, work->service->region) ||
            group_is_led_by(group, peer->region)) &&
           age_ms > FRESH_CONTACT_MS && age_ms - jump_ms < LIMIT_GROUP_SILENCE_MS &&
           !is_unreachable(work, peer->region);
}

static bool has_stale_contact(struct due_work *work) {
    struct view *view = view_new(work->service->engine);
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    enum errc code = view != NULL ? view_groups(view, &groups) : ERR_NO_MEMORY;
    bool ret = false;

    for (size_t i = 0; code == OK && groups != NULL && i < groups->n_items; i++) {
        AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
        code = view_group_log(view, groups->items[i]->id, &log);
        for (size_t k = 0; log != NULL && k < log->n_peers && !ret; k++) {
            ret = is_contact_stale(work, groups->items[i], log->peers[k]);
            if (ret) {
                set_pending(work, "%s has not answered a heartbeat", log->peers[k]->region);
            }
        }
    }
    view_free(view);
    return ret;
}

/* The wait ends by itself, because a peer that stays silent for LIMIT_GROUP_SILENCE_MS of real time
 * no longer counts as stale. */
static bool refresh_contacts(struct due_work *work) {
    if (atomic_load(&work->board->accepted_shift_ms) == work->shift_ms) {
        return true;
    }
    peer_client_wake(work->service->peers); /* the shipper sends heartbeats after a jump */
    (void)scheduler_hurry(work->service->scheduler, JOB_WATERMARKS);
    while (has_stale_contact(work)) {
        if (!pause_round(work, POLL_MS)) {
            return false;
        }
    }
    atomic_store(&work->board->accepted_shift_ms, work->shift_ms);
    return true;
}

/* ---- a round ---- */

static bool run_workers(struct due_work *work) {
    struct scheduler *scheduler = work->service->scheduler;
    const uint64_t expiry = scheduler_hurry(scheduler, JOB_EXPIRY);
    const uint64_t keys = scheduler_hurry(scheduler, JOB_KEY_EXCHANGE);
    const uint64_t rotations = scheduler_hurry(scheduler, JOB_ROTATIONS);
    char name[LIMIT_NAME + 1];

    while (pause_round(work, POLL_MS)) {
        if (!scheduler_has_served(scheduler, JOB_ROTATIONS, rotations)) {
            runner_name_running(work->runner, name);
            set_pending(work, "%s%s is still running",
                        name[0] != '\0' ? "the rotation of " : "a rotation", name);
        } else if (!scheduler_has_served(scheduler, JOB_EXPIRY, expiry)) {
            set_pending(work, "expired secrets and keys are still being removed");
        } else if (!scheduler_has_served(scheduler, JOB_KEY_EXCHANGE, keys)) {
            set_pending(work, "multi-Region keys are still being exchanged");
        } else {
            return true;
        }
    }
    return false;
}

/* Returns false if the round has to be repeated. The workers run first, because the runner moves
 * a rotation that has missed its window into the next window, which may be open already. */
static bool run_round(struct due_work *work, int64_t *ret_next_ms) {
    const struct service *service = work->service;
    const int64_t now_ms = world_wall_ms(service->world);
    unsigned n_started = 0;
    enum errc code = OK;

    if (!refresh_contacts(work) || !run_workers(work)) {
        return false;
    }
    if (work->board->rotates) {
        code = due_times_start_rotations(service, world_wall_ms(service->world), &n_started);
    }
    if (n_started > 0 && !run_workers(work)) {
        return false;
    }
    /* Work that has become due during the round counts as future work, so it cannot be missed. */
    code = code == OK ? due_times_next(service, now_ms, ret_next_ms) : code;
    if (code != OK) {
        set_pending(work, "the search for due work has failed: %s", errc_sentence(code));
    }
    return code == OK && pause_round(work, 0);
}

/* Returns the time until the next turn. */
static uint64_t turn(struct due_work *work) {
    struct due_board *board = work->board;
    int64_t next_ms = 0;

    CHECK(pthread_mutex_lock(&board->lock) == 0);
    const int64_t round = board->requested_round;
    const bool is_requested = round != board->progress.round;

    CHECK(pthread_mutex_unlock(&board->lock) == 0);
    work->shift_ms = world_shift_ms(work->service->world);
    if (!is_requested && work->shift_ms == work->finished_shift_ms &&
        work->shift_ms == atomic_load(&board->accepted_shift_ms)) {
        return IDLE_MS;
    }
    if (!run_round(work, &next_ms)) {
        return is_requested ? RETRY_MS : IDLE_MS;
    }
    work->finished_shift_ms = work->shift_ms;
    CHECK(pthread_mutex_lock(&board->lock) == 0);
    board->progress = (struct due_progress){
        .round = round, .next_due_ms = next_ms, .key_changes = atomic_load(&board->key_changes)};
    CHECK(pthread_mutex_unlock(&board->lock) == 0);
    atomic_fetch_add(&work->service->test->n_due_rounds, 1);
    return IDLE_MS;
}

/* ---- the job ---- */

void due_work_job(struct job *job, void *arg) {
    const struct due_work_options *options = arg;
    struct due_work work = {.job = job,
                            .service = options->service,
                            .board = options->service->due_board,
                            .runner = options->runner};

    while (job_sleep(job, turn(&work))) {
    }
    set_pending(&work, NOT_READY);
}

void due_board_init(struct due_board *board, const struct world *world, bool rotates) {
    *board = (struct due_board){.rotates = rotates,
                                .accepted_shift_ms = world_shift_ms(world),
                                .progress.pending = NOT_READY};
    CHECK(pthread_mutex_init(&board->lock, NULL) == 0);
}

void due_board_fini(struct due_board *board) {
    CHECK(pthread_mutex_destroy(&board->lock) == 0);
}
