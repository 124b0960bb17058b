#include "server/readiness.h"

#include "api/access/session_keys.h"
#include "api/request_regions.h"
#include "api/serving/health.h"
#include "replication/shipper.h"
#include "server/dev/test/test_node.h"
#include "server/subsystems.h"
#include "state/commands/state.h"
#include "storage/directory.h"

/* The pause between two checks grows with the time since the start. Otherwise many regions would
 * keep each other busy, and so would a node that waits for a majority or for its home. */
enum { PAUSE_DIVISOR = 16, PAUSE_MS_MAX = LIMIT_DIRECTORY_ASK_MS, TEST_PAUSE_MS_MAX = 100 };

static bool note_entry(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    *(bool *)arg = true;
    return false;
}

/* A full copy proceeds in order of name, so the session keys arrive before the users. A region that
 * repeats the copy still has its former entries after the current name. Returns true also if the
 * store cannot be read. */
static bool is_in_first_copy(const struct view *view) {
    AUTO(directory_release) Redoubt__Directory *head = NULL;
    bool has_former_entries = false;

    if (view_directory(view, &head) != OK || head == NULL) {
        return true;
    }
    if (head->place == NULL || head->place->after == NULL || head->reached != NULL) {
        return false;
    }
    return view_each_directory_entry(view, "", head->place->after, note_entry,
                                     &has_former_entries) != OK ||
           !has_former_entries;
}

/* An old copy counts, so the result does not depend on the home being reachable. */
static bool has_identities(struct engine *engine) {
    struct view *view = view_new(engine);
    const bool is_complete = view != NULL && session_keys_exist(view) && !is_in_first_copy(view);

    view_free(view);
    return is_complete;
}

/* Returns true if the region has its identities. Otherwise the leader wakes the worker that creates
 * or copies them. */
static bool obtain_identities(struct parts *parts) {
    struct service *service = &parts->service;

    if (service->is_witness || has_identities(service->engine)) {
        atomic_store(&service->awaits_identities, false);
        return true;
    }
    if (!node_is_leader(service->node)) {
        return false;
    }
    if (service->identity_home == NULL || strcmp(service->identity_home, service->region) == 0) {
        (void)scheduler_hurry(service->scheduler, JOB_EXPIRY);
    } else {
        shipper_hurry_directory(service->shipper);
    }
    return false;
}

/* Reads of secrets wait until the region has heard from its peers. They would wait for a timeout if
 * a test killed a peer before that. Returns true if reads no longer wait. */
static bool contact_peers(const struct service *service) {
    if (service->is_witness || confirmation_is_over(service->confirmation, service->engine,
                                                    service->regions, service->world)) {
        return true;
    }
    if (node_is_leader(service->node)) {
        shipper_resume(service->shipper);
    }
    return false;
}

/* Returns true once the dev process has been told that the node serves. */
static bool start_test_node(struct parts *parts, struct launch_order *order) {
    const struct service *service = &parts->service;
    struct node_status status;

    node_status(service->node, &status);
    if (status.leader == 0 && order->campaigns) {
        node_campaign(service->node);
    }
    /* Only a new store waits for its peers, because a restart must work while they are down. */
    if (!obtain_identities(parts) || health_service_reason(service, &status) != NULL ||
        (order->is_standby && !contact_peers(service))) {
        return false;
    }
    order->is_standby = order->campaigns = false; /* the server restarts after a snapshot */
    test_node_report(LAUNCH_SERVING);
    return true;
}

static uint64_t check(void *arg) {
    struct readiness *readiness = arg;
    struct test_node *test = readiness->test;
    const uint64_t pause_ms =
        1 + (world_mono_ms(world_system()) - readiness->began_ms) / PAUSE_DIVISOR;
    const uint64_t max_ms = test != NULL ? TEST_PAUSE_MS_MAX : PAUSE_MS_MAX;

    if (test != NULL ? start_test_node(readiness->parts, &test->order)
                     : obtain_identities(readiness->parts)) {
        ticker_stop(&readiness->ticker);
    }
    return pause_ms < max_ms ? pause_ms : max_ms;
}

void readiness_start(struct readiness *readiness, struct parts *parts, struct test_node *test) {
    readiness->parts = parts;
    readiness->test = test;
    readiness->began_ms = world_mono_ms(world_system());
    if (test != NULL) {
        test_node_report(LAUNCH_LISTENING);
    }
    ticker_start(&readiness->ticker, "readiness", 0, check, readiness);
}
