#include "server/due_work.h"

#include "api/admin/admin.h"
#include "api/admin/due_board.h"
#include "base/shifted_world.h"
#include "net/test_controls.h"
#include "server/due_times.h"
#include "storage/groups/group_role.h"

#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    IDLE_MS = 100, /* between two checks for a jump of the clock or a change of the leader */
    RETRY_MS = 10, /* before a requested round that could not finish is tried again */
    POLL_MS = 1,
    FRESH_CONTACT_MS = LIMIT_GROUP_HEARTBEAT_MS + 500,
};

struct due_work {
    struct due_board board;
    const struct service *service;
    struct due_workers workers;
    bool rotates; /* false if [rotation] parallel is 0 */
    /* The remaining members belong to the thread. */
    int64_t shift_ms;          /* during the current round */
    int64_t finished_shift_ms; /* during the last round that has finished under this leadership */
};

static void PRINTF_LIKE(2, 3) set_pending(struct due_work *work, const char *format, ...) {
    struct due_board *board = &work->board;
    va_list args;

    va_start(args, format);
    CHECK(pthread_mutex_lock(&board->lock) == 0);
    (void)vsnprintf(board->progress.pending, sizeof(board->progress.pending), format, args);
    CHECK(pthread_mutex_unlock(&board->lock) == 0);
    va_end(args);
}

static bool may_continue(const struct due_work *work) {
    const struct service *service = work->service;

    return !atomic_load(&work->board.ticker.is_stopping) && node_is_current_leader(service->node) &&
           !keyring_is_sealed(service->keyring) && world_shift_ms(service->world) == work->shift_ms;
}

/* ---- contacts in failover groups ---- */

static bool is_unreachable(struct due_work *work, const char *region) {
    CHECK(pthread_mutex_lock(&work->board.lock) == 0);
    const bool ret = admin_how_has(work->board.unreachable, region);

    CHECK(pthread_mutex_unlock(&work->board.lock) == 0);
    return ret || peer_regions_is_paused(work->service->regions, region);
}

/* Returns true if the last contact with the peer is old only because the clock has jumped. */
static bool is_contact_stale(struct due_work *work, const Redoubt__Group *group,
                             const Redoubt__GroupPeer *peer) {
    const int64_t age_ms = world_wall_ms(work->service->world) - peer->heard_ms;
    const int64_t jump_ms = work->shift_ms - atomic_load(&work->board.accepted_shift_ms);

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
    if (atomic_load(&work->board.accepted_shift_ms) == work->shift_ms) {
        return true;
    }
    peer_client_wake(work->service->peers); /* the shipper sends heartbeats after a jump */
    while (has_stale_contact(work)) {
        if (!may_continue(work)) {
            return false;
        }
        (void)poll(NULL, 0, POLL_MS);
    }
    atomic_store(&work->board.accepted_shift_ms, work->shift_ms);
    return true;
}

/* ---- a round ---- */

static bool run_workers(struct due_work *work) {
    const struct catch_up *jobs = jobs_catch_up(work->workers.jobs);
    const struct catch_up *keys = key_syncer_catch_up(work->workers.key_syncer);
    const struct catch_up *rotations = runner_catch_up(work->workers.runner);
    char name[LIMIT_NAME + 1];

    while (may_continue(work)) {
        if (catch_up_is_open(rotations)) {
            runner_name_running(work->workers.runner, name);
            set_pending(work, "%s%s is still running",
                        name[0] != '\0' ? "the rotation of " : "a rotation", name);
        } else if (catch_up_is_open(jobs)) {
            set_pending(work, "expired secrets and keys are still being removed");
        } else if (catch_up_is_open(keys)) {
            set_pending(work, "multi-Region keys are still being exchanged");
        } else {
            return true;
        }
        (void)poll(NULL, 0, POLL_MS);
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
    if (work->rotates) {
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
    return code == OK && may_continue(work);
}

static uint64_t turn(void *arg) {
    struct due_work *work = arg;
    struct due_board *board = &work->board;
    int64_t next_ms = 0;

    CHECK(pthread_mutex_lock(&board->lock) == 0);
    const int64_t round = board->requested_round;
    const bool is_requested = round != board->progress.round;

    CHECK(pthread_mutex_unlock(&board->lock) == 0);
    work->shift_ms = world_shift_ms(work->service->world);
    if (!may_continue(work)) {
        work->finished_shift_ms = 0;
        set_pending(work, "the leader is not ready");
        return IDLE_MS;
    }
    if (!is_requested && work->shift_ms == work->finished_shift_ms &&
        work->shift_ms == atomic_load(&board->accepted_shift_ms)) {
        return IDLE_MS;
    }
    if (!run_round(work, &next_ms)) {
        return is_requested ? RETRY_MS : IDLE_MS;
    }
    work->finished_shift_ms = work->shift_ms;
    CHECK(pthread_mutex_lock(&board->lock) == 0);
    board->progress =
        (struct due_progress){.round = round,
                              .next_due_ms = next_ms,
                              .key_changes = (int64_t)key_syncer_changes(work->workers.key_syncer)};
    CHECK(pthread_mutex_unlock(&board->lock) == 0);
    atomic_fetch_add(&work->service->test->n_due_rounds, 1);
    return IDLE_MS;
}

/* ---- the thread ---- */

struct due_work *due_work_new(struct service *service, bool rotates) {
    struct due_work *work = calloc(1, sizeof(*work));

    if (work != NULL) {
        work->service = service;
        work->rotates = rotates;
        work->board.accepted_shift_ms = world_shift_ms(service->world);
        CHECK(pthread_mutex_init(&work->board.lock, NULL) == 0);
        service->due_board = &work->board;
    }
    return work;
}

void due_work_start(struct due_work *work, const struct due_workers *workers) {
    work->workers = *workers;
    CHECK(pthread_mutex_lock(&work->board.lock) == 0); /* RunDueWork may be waking the ticker */
    ticker_start(&work->board.ticker, "due-work", 0, turn, work);
    CHECK(pthread_mutex_unlock(&work->board.lock) == 0);
}

void due_work_join(struct due_work *work) {
    if (work != NULL) {
        ticker_join(&work->board.ticker);
    }
}

void due_work_free(struct due_work *work) {
    if (work != NULL) {
        CHECK(pthread_mutex_destroy(&work->board.lock) == 0);
        free(work);
    }
}
