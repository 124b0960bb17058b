#include "api/serving/vitals.h"

#include "api/response.h"
#include "api/serving/currency_check.h"
#include "api/serving/health.h"
#include "base/bytes.h"
#include "base/log.h"
#include "base/shifted_world.h"
#include "base/ticker.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    TURN_MS = 250,
    NODE_INTERVAL_MS = 1000,
    REGION_INTERVAL_MS = 5000,
    /* Readings are stored against the monotonic clock, so even an old one reveals a clock jump. */
    QUIET_INTERVAL_MS = 4 * 60 * 1000,
    CALL_MS = 1500,
    /* If all clocks jump together, the last readings of the others are out of date. So a node asks
     * again for this long before it believes that its own clock is wrong. */
    DOUBT_MS = 1500,
    /* The clock of a silent node still counts for this long. Otherwise the loss of one node of
     * three would leave no majority against a wrong clock. */
    CLOCK_MEMORY_MS = 10 * 60 * 1000,
    WITNESSES_MAX = 2 * LIMIT_PEERS,
};

#define TIME_MASK (UINT64_MAX >> 4) /* keeps differences of times from overflowing */

/* Another node of this region, or any node of a peer region. Times are monotonic. */
struct witness {
    struct vitals_checker *checker;
    uint64_t node;                      /* 0 for a region */
    char region[LIMIT_REGION_NAME + 1]; /* "" if the entry is free */
    bool is_wanted;
    bool is_called;
    int status; /* its latest HTTP status, or 0 if the latest call has failed */
    uint64_t called_ms;
    uint64_t failing_ms; /* the start of the first of the latest calls that failed, or 0 */
    uint64_t heard_ms;   /* 0 if its clock is unknown */
    int64_t ahead_ms;    /* its wall clock, minus this node's monotonic clock */
};

struct vitals_checker {
    struct service *service;
    const struct http_server *http;
    struct ticker ticker;
    struct currency_checker *currency; /* owned */
    pthread_mutex_t lock;              /* protects `witnesses` */
    struct witness witnesses[WITNESSES_MAX];
    uint64_t leader, leader_ms; /* the leader, and since when it has been known */
    uint64_t doubt_ms;          /* since when this node's clock has been outvoted, or 0 */
    bool needs_peers; /* the region's own nodes are too few to judge a clock, or have no leader */
};

/* Selects the clocks to compare with: all, those of this region's nodes, or those of its peers. */
enum jury { JURY_ALL, JURY_NODES, JURY_PEERS };

void vitals_handle(struct exchange *exchange, const struct service *service) {
    struct node_status status;
    uint8_t time[sizeof(uint64_t)];

    node_status(service->node, &status);
    put_be64(time, (uint64_t)world_real_ms(service->world));
    response_send_terse(exchange, serving_not_ready(service, &status) == NULL ? 200 : 503, time,
                        sizeof(time));
}

/* --- calls --- */

/* Runs on the peer client's thread. After a 503, the next call to a region goes to another node. */
static void call_done(struct peer_call *call) {
    struct witness *witness = call->arg;
    struct vitals_checker *checker = witness->checker;
    const uint64_t now_ms = world_mono_ms(checker->service->world);

    CHECK(pthread_mutex_lock(&checker->lock) == 0);
    witness->is_called = false;
    witness->status = call->code == OK ? call->status : 0;
    if (call->code == OK) {
        witness->failing_ms = 0;
    } else if (call->code != ERR_BUSY && witness->failing_ms == 0) {
        witness->failing_ms = witness->called_ms;
    }
    if (call->code == OK && call->response.len == sizeof(uint64_t) &&
        (call->status == 200 || call->status == 503)) {
        witness->heard_ms = now_ms;
        witness->ahead_ms = (int64_t)(get_be64(call->response.data) & TIME_MASK) - (int64_t)now_ms;
    }
    CHECK(pthread_mutex_unlock(&checker->lock) == 0);
    peer_call_free(call);
}

/* Returns how far this node's clock is ahead of the witness's. The witness must have answered. */
static int64_t offset_from(const struct witness *witness, uint64_t now_ms) {
    return world_real_ms(witness->checker->service->world) - (int64_t)now_ms - witness->ahead_ms;
}

static uint64_t interval_of(const struct witness *witness, uint64_t now_ms) {
    if (witness->node != 0 || witness->checker->doubt_ms != 0) {
        return NODE_INTERVAL_MS;
    }
    const bool agrees =
        witness->status == 200 && llabs(offset_from(witness, now_ms)) < LIMIT_CLOCK_OFF_MS;

    return agrees && !witness->checker->needs_peers ? QUIET_INTERVAL_MS : REGION_INTERVAL_MS;
}

static void call_if_due(struct witness *witness, uint64_t now_ms) {
    const uint64_t interval_ms = interval_of(witness, now_ms);
    /* A leader that was unreachable may be back, and clients wait for this node to be ready. */
    const bool is_urgent =
        witness->node != 0 && witness->node == witness->checker->leader && witness->failing_ms != 0;
    const bool is_due = witness->called_ms == 0 || now_ms - witness->called_ms >= interval_ms;
    struct peer_call *call = !witness->is_called && (is_due || is_urgent) ? peer_call_new() : NULL;

    if (call == NULL) {
        return;
    }
    call->node = witness->node;
    call->region = witness->region;
    call->path = PEER_VITALS_PATH;
    call->content_type = "application/octet-stream";
    call->timeout_ms = CALL_MS;
    call->is_probe = call->may_be_to_witness = true;
    call->done_cb = call_done;
    call->arg = witness;
    witness->called_ms = now_ms;
    witness->is_called = peer_client_call(witness->checker->service->peers, call) == OK;
    if (!witness->is_called) {
        peer_call_free(call);
    }
}

static void want(struct vitals_checker *checker, uint64_t node, const char *region) {
    struct witness *unused = NULL;

    for (size_t i = 0; i < WITNESSES_MAX; i++) {
        struct witness *witness = &checker->witnesses[i];

        if (witness->node == node && strcmp(witness->region, region) == 0) {
            witness->is_wanted = true;
            return;
        }
        unused = unused == NULL && witness->region[0] == '\0' ? witness : unused;
    }
    if (unused != NULL) {
        *unused = (struct witness){.checker = checker, .node = node, .is_wanted = true};
        (void)snprintf(unused->region, sizeof(unused->region), "%s", region);
    }
}

/* An isolated peer is not trusted, so it must not be able to take this node out of service. */
static void want_region(void *arg, const struct peer_region *region) {
    if (peer_region_can_be_called(region) && !peer_region_is_cloud(region) &&
        !region->is_isolated) {
        want(arg, 0, region->name);
    }
}

/* Asks the other nodes and the peer regions for their time. The peers are needed because all clocks
 * of a region can be wrong together, and because only they can tell a node without a leader that
 * its site was replaced. interval_of decides how often each one is asked. */
static void call_witnesses(struct vitals_checker *checker, const struct node_status *status,
                           uint64_t now_ms) {
    const struct service *service = checker->service;

    for (size_t i = 0; i < status->n_members; i++) {
        if (!status->members[i].is_self) {
            want(checker, status->members[i].id, service->region);
        }
    }
    if (service->regions != NULL && service->test == NULL) {
        peer_regions_each(service->regions, want_region, checker);
    }
    for (size_t i = 0; i < WITNESSES_MAX; i++) {
        struct witness *witness = &checker->witnesses[i];

        if (witness->is_wanted) {
            call_if_due(witness, now_ms);
        } else if (!witness->is_called) {
            *witness = (struct witness){.node = 0};
        }
        witness->is_wanted = false;
    }
}

/* --- findings --- */

static bool misses_leader(struct vitals_checker *checker, const struct node_status *status,
                          uint64_t now_ms) {
    if (checker->leader != status->leader) {
        checker->leader = status->leader;
        checker->leader_ms = now_ms;
    }
    for (size_t i = 0; status->leader != 0 && i < WITNESSES_MAX; i++) {
        const struct witness *witness = &checker->witnesses[i];

        if (witness->node == status->leader && witness->failing_ms != 0) {
            return now_ms - witness->failing_ms >= LIMIT_STUCK_MS &&
                   now_ms - checker->leader_ms >= LIMIT_STUCK_MS;
        }
    }
    return false;
}

/* Returns true if at least half of the answers are 403, which a node sends to a non-member. One
 * answer is not enough: its sender may have missed that this node joined, or may have been removed
 * itself. */
static bool is_refused(const struct vitals_checker *checker) {
    size_t n_answers = 0, n_refusals = 0;

    for (size_t i = 0; i < WITNESSES_MAX; i++) {
        const struct witness *witness = &checker->witnesses[i];

        n_answers += witness->node != 0 && witness->status != 0;
        n_refusals += witness->node != 0 && witness->status == 403;
    }
    return n_refusals > 0 && 2 * n_refusals >= n_answers;
}

static int compare_offsets(const void *a, const void *b) {
    return (*(const int64_t *)a > *(const int64_t *)b) -
           (*(const int64_t *)a < *(const int64_t *)b);
}

/* JURY_PEERS leaves out a peer whose node answered 503 (not ready), because that node's own clock
 * may be the wrong one. */
static bool is_in_jury(const struct witness *witness, enum jury jury) {
    return jury == JURY_ALL ||
           (witness->node != 0 ? jury == JURY_NODES : jury == JURY_PEERS && witness->status != 503);
}

/* Returns how far this node's clock is ahead of the others: of the one in the middle, or of the
 * nearer one of two in the middle. Sets *ret_is_outvoted if at least two others, and most of them,
 * agree on that time. If all clocks differ, nobody is outvoted, and the region goes on serving. */
static int64_t compare_clocks(const struct vitals_checker *checker, enum jury jury, uint64_t now_ms,
                              bool *ret_is_outvoted) {
    int64_t offsets[WITNESSES_MAX];
    size_t n = 0, agreeing = 0;

    for (size_t i = 0; i < WITNESSES_MAX; i++) {
        const struct witness *witness = &checker->witnesses[i];

        if (is_in_jury(witness, jury) && witness->heard_ms != 0 &&
            now_ms < witness->heard_ms + CLOCK_MEMORY_MS) {
            offsets[n++] = offset_from(witness, now_ms);
        }
    }
    qsort(offsets, n, sizeof(*offsets), compare_offsets);
    const int64_t low = n > 0 ? offsets[(n - 1) / 2] : 0;
    const int64_t high = n > 0 ? offsets[n / 2] : 0;
    const int64_t offset_ms = llabs(low) < llabs(high) ? low : high;

    for (size_t i = 0; i < n; i++) {
        agreeing += llabs(offsets[i] - offset_ms) < LIMIT_CLOCK_OFF_MS ? 1 : 0;
    }
    *ret_is_outvoted = llabs(offset_ms) > LIMIT_CLOCK_APART_MS && agreeing >= 2 && agreeing > n / 2;
    return offset_ms;
}

static uint64_t turn(void *arg) {
    struct vitals_checker *checker = arg;
    struct service *service = checker->service;
    struct vitals *vitals = &service->vitals;
    const uint64_t now_ms = world_mono_ms(service->world);
    UNZEROED struct node_status status;
    bool is_outvoted = false;

    node_status(service->node, &status);
    CHECK(pthread_mutex_lock(&checker->lock) == 0);
    atomic_store(&vitals->misses_leader, misses_leader(checker, &status, now_ms));
    atomic_store(&vitals->is_refused, is_refused(checker));
    checker->needs_peers = status.n_members < 3 || status.leader == 0;
    int64_t offset_ms =
        compare_clocks(checker, checker->needs_peers ? JURY_ALL : JURY_NODES, now_ms, &is_outvoted);
    const bool agrees_with_site = !checker->needs_peers && llabs(offset_ms) < LIMIT_CLOCK_OFF_MS;

    if (agrees_with_site) {
        const int64_t site_ms = compare_clocks(checker, JURY_PEERS, now_ms, &is_outvoted);

        offset_ms = llabs(site_ms) < LIMIT_CLOCK_OFF_MS ? offset_ms : site_ms;
    }
    atomic_store(&vitals->clock_offset_ms, offset_ms);
    checker->doubt_ms = !is_outvoted ? 0 : checker->doubt_ms != 0 ? checker->doubt_ms : now_ms;
    is_outvoted = is_outvoted && now_ms - checker->doubt_ms >= DOUBT_MS;
    call_witnesses(checker, &status, now_ms);
    CHECK(pthread_mutex_unlock(&checker->lock) == 0);
    atomic_store(&vitals->has_stuck_thread,
                 http_server_stalled_ms(checker->http) >= LIMIT_STUCK_MS ||
                     peer_client_stalled_ms(service->peers) >= LIMIT_STUCK_MS);
    atomic_store(&vitals->checked_ms, now_ms);
    if (atomic_exchange(&vitals->has_wrong_clock, is_outvoted) != is_outvoted && is_outvoted) {
        LOG_ERROR("clock.outvoted", F_I64("ahead_ms", atomic_load(&vitals->clock_offset_ms)),
                  F_STR("detail", "most other nodes disagree with this node's clock. The node is "
                                  "not ready until its clock is corrected"));
    }
    /* A leader hands over only if the other nodes of its region have a better clock. */
    node_set_unfit(service->node, is_outvoted && !agrees_with_site);
    currency_checker_turn(checker->currency);
    return TURN_MS;
}

struct vitals_checker *vitals_start(struct service *service, const struct http_server *http) {
    struct vitals_checker *checker = calloc(1, sizeof(*checker));
    struct currency_checker *currency = checker != NULL ? currency_checker_new(service) : NULL;

    if (currency == NULL) {
        free(checker);
        return NULL;
    }
    checker->service = service;
    checker->http = http;
    checker->currency = currency;
    CHECK(pthread_mutex_init(&checker->lock, NULL) == 0);
    ticker_start(&checker->ticker, "vitals", 0, turn, checker);
    return checker;
}

void vitals_stop(struct vitals_checker *checker) {
    if (checker != NULL) {
        ticker_join(&checker->ticker);
        atomic_store(&checker->service->vitals.checked_ms, 0);
    }
}

void vitals_free(struct vitals_checker *checker) {
    if (checker != NULL) {
        currency_checker_free(checker->currency);
        CHECK(pthread_mutex_destroy(&checker->lock) == 0);
        free(checker);
    }
}
