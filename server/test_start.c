#include "server/test_start.h"

#include "api/request.h"
#include "api/serving/verdict.h"
#include "replication/shipper.h"
#include "server/dev/test/test_node.h"

/* The pause grows with the time since the start, or many regions would keep each other busy. */
enum { PAUSE_DIVISOR = 16, PAUSE_MS_MAX = 100 };

/* Reads of secrets wait until the region has heard from its peers, and would wait for a timeout if
 * a test killed a peer before that. Only a new store waits here, because a restart must work while
 * the peers are down. */
static bool serves(const struct service *service, const struct launch_order *order) {
    struct node_status status;

    node_status(service->node, &status);
    if (status.leader == 0 && order->campaigns) {
        node_campaign(service->node);
    }
    (void)scheduler_hurry(service->scheduler, JOB_RECOVERY);
    if (serving_verdict(service, &status, FAILS_READY) != NULL) {
        return false;
    }
    const bool waits = order->is_standby && serving_verdict(service, NULL, HOLDS_SECRETS) != NULL;

    if (waits && node_is_leader(service->node)) {
        shipper_resume(service->shipper);
    }
    return !waits;
}

static uint64_t check(void *arg) {
    struct test_start *start = arg;
    struct launch_order *order = &start->test->order;
    const uint64_t pause_ms = 1 + (world_mono_ms(world_system()) - start->began_ms) / PAUSE_DIVISOR;

    if (serves(start->service, order)) {
        order->is_standby = order->campaigns = false; /* the server restarts after a snapshot */
        test_node_report(LAUNCH_SERVING);
        ticker_stop(&start->ticker);
    }
    return pause_ms < PAUSE_MS_MAX ? pause_ms : PAUSE_MS_MAX;
}

void test_start_begin(struct test_start *start) {
    start->began_ms = world_mono_ms(world_system());
    test_node_report(LAUNCH_LISTENING);
    ticker_start(&start->ticker, "test-start", 0, check, start);
}
