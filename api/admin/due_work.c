/* Lets `redoubt dev --test` wait for the work that an advance of its clock has made due. */
#include "api/admin/admin.h"
#include "api/due_board.h"
#include "base/metrics.h"

#include <stdio.h>

#define IN(X) OP_PLAIN(X, INT, round, "round") IN_TEXT(X, unreachable, F_NONE, DUE_REGIONS_TEXT)
#define OUT(X)                                                                                     \
    OUT_MEMBER(X, BOOL, leads)                                                                     \
    OUT_MEMBER(X, BOOL, done)                                                                      \
    OUT_MEMBER(X, STR, pending)                                                                    \
    OUT_MEMBER(X, INT, next_due_ms)                                                                \
    OUT_MEMBER(X, INT, key_changes)                                                                \
    OUT_MEMBER(X, INT, rotated)                                                                    \
    OUT_MEMBER(X, INT, failed)                                                                     \
    OUT_MEMBER(X, INT, deleted)                                                                    \
    OUT_MEMBER(X, INT, keys_rotated)                                                               \
    OUT_MEMBER(X, INT, keys_deleted)
OP_IN(IN)
OP_OUT(OUT)

/* The counts are totals since the start of the process. */
static void read_counts(struct out *out) {
    out->rotated = op_int(metric_total_at(METRIC_ROTATION_EVENTS, METRIC_ROTATION_SUCCEEDED));
    out->failed = op_int(metric_total_at(METRIC_ROTATION_EVENTS, METRIC_ROTATION_FAILED));
    out->deleted = op_int(metric_total(METRIC_JOBS_PURGED));
    out->keys_rotated = op_int(metric_total(METRIC_JOBS_KEYS_ROTATED));
    out->keys_deleted = op_int(metric_total(METRIC_JOBS_KEYS_PURGED));
}

static enum errc run_due_work(struct task *task) {
    const struct service *service = task->service;
    struct due_board *board = service->due_board;
    const struct in *in = task->in;
    struct out *out = task->out;

    if (board == NULL) {
        return err_set(task->err, ERR_ACCESS_DENIED,
                       "This node is not run by redoubt dev --test, so its clock cannot advance.");
    }
    CHECK(pthread_mutex_lock(&board->lock) == 0);
    const struct due_progress progress = board->progress;
    const bool is_new = board->requested_round != in->round.value;

    read_counts(out); /* while the lock keeps a new round from starting */
    board->requested_round = in->round.value;
    (void)snprintf(board->unreachable, sizeof(board->unreachable), "%s", in->unreachable);
    if (is_new) {
        scheduler_wake(service->scheduler, JOB_DUE_WORK, NULL);
    }
    CHECK(pthread_mutex_unlock(&board->lock) == 0);
    out->leads = op_bool(node_is_current_leader(service->node));
    out->done = op_bool(progress.round == in->round.value);
    out->next_due_ms = op_int(progress.next_due_ms);
    out->key_changes = op_int(progress.key_changes);
    out->pending = arena_strdup(task->arena, progress.pending);
    return out->pending != NULL ? OK : ERR_NO_MEMORY;
}

/* This counts as a read, because each change that follows has an audit record of its own. */
const struct op op_admin_run_due_work = {
    ADMIN_OP(READ, "RunDueWork", "POST /v1/dev/due-work", VIA_SOCKET),
    .summary = "Do the scheduled work that is due, and report its progress. Only the nodes of "
               "`redoubt dev --test` accept this operation",
    .in = &in_shape,
    .out = &out_shape,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = run_due_work,
};
