#include "replication/backlog.h"

#include "base/limits.h"
#include "base/log.h"
#include "base/metrics.h"
#include "replication/ship_board.h"

#include <stdio.h>
#include <string.h>

struct backlog {
    struct ship_count counts[LIMIT_SHIP_ROWS];
    size_t n;
};

static bool add_region(void *arg, const char *region) {
    struct backlog *backlog = arg;

    if (backlog->n == LIMIT_SHIP_ROWS) {
        return false;
    }
    (void)snprintf(backlog->counts[backlog->n++].region, sizeof(backlog->counts[0].region), "%s",
                   region);
    return true;
}

static enum errc count(void *arg, struct view *view, bool *ret_has_more) {
    struct backlog *backlog = arg;
    enum errc code;

    backlog->n = 0;
    code = view_each_outbox_region(view, add_region, backlog);
    for (size_t i = 0; code == OK && i < backlog->n; i++) {
        code = view_outbox_sum(view, backlog->counts[i].region, &backlog->counts[i].sum);
    }
    return code;
}

/* Every region that has a label, also one that nothing waits for: a graph of zeros says more than
 * none. */
static void set_metrics(const struct backlog *backlog, int64_t now_ms) {
    char region[LIMIT_METRIC_LABEL + 1];

    for (unsigned place = 0; place < LIMIT_PEERS; place++) {
        struct outbox_sum sum = {.waiting = 0};
        if (!metrics_label_text(METRIC_BY_REGION, place, region)) {
            continue;
        }
        for (size_t i = 0; i < backlog->n; i++) {
            if (strcmp(backlog->counts[i].region, region) == 0) {
                sum = backlog->counts[i].sum;
            }
        }
        metric_set_at(METRIC_SHIP_LAG, place,
                      sum.since_ms != 0 && sum.since_ms < now_ms ? now_ms - sum.since_ms : 0);
        metric_set_at(METRIC_SHIP_WAITING, place, (int64_t)sum.waiting);
        metric_set_at(METRIC_SHIP_FAILED_LINKS, place, (int64_t)sum.failed);
    }
}

void backlog_job(struct job *job, void *board) {
    struct backlog backlog;
    uint64_t rest_ms, took_ms = 0;

    do {
        const uint64_t began_ms = job_now_ms(job);
        const int64_t now_ms = world_wall_ms(job_host(job)->world);

        if (job_scan(job, 0, count, &backlog) == OK) {
            set_metrics(&backlog, now_ms);
            ship_board_count(board, backlog.counts, backlog.n, now_ms);
        } else if (job_may_continue(job)) {
            LOG_WARN("backlog.look", F_STR("reason", "the outbox cannot be read"));
        }
        rest_ms = job_usual_duration(&took_ms, job_now_ms(job) - began_ms) * LIMIT_BACKLOG_REST;
    } while (job_sleep(job, rest_ms < LIMIT_BACKLOG_MS ? LIMIT_BACKLOG_MS : rest_ms));
    metric_unset(METRIC_SHIP_LAG);
    metric_unset(METRIC_SHIP_WAITING);
    metric_unset(METRIC_SHIP_FAILED_LINKS);
    ship_board_forget_counts(board);
}
