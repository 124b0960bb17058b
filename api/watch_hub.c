#include "api/watch_hub.h"

#include "api/request.h"
#include "api/serving/verdict.h"
#include "base/metrics.h"
#include "storage/recent_changes.h"

#include <stdlib.h>

enum {
    BUCKETS = 8192,
    SLICE_US = 1000,
    DISPATCH_EFFORT = 2048,
    TICK_MS = 1000,
    /* An election takes less time, so it releases no watchers. */
    LEADERLESS_MS = 2000,
    RESERVED_SHARE = 8,
    /* A caller may hold this many times what is still free, and so always leaves room for others.
     * See Choudhury and Hahne, Dynamic Queue Length Thresholds for Shared-Memory Packet Switches.
     */
    CALLER_FACTOR = 8,
    CALLER_BUCKETS = 4096,
    /* The number of connections bounds the memory of small watchers. Larger ones share a budget in
     * each worker, so that they can crowd out neither small watchers nor other requests. */
    SMALL_BYTES = 2048,
    LARGE_BUDGET = LIMIT_HTTP_BODIES / 4,
    /* A poll costs up to 250 microseconds, so this rate takes half a percent of a core. */
    POLLS_PER_S = 20,
};

_Static_assert(LARGE_BUDGET + LIMIT_HTTP_CLIENTS * SMALL_BYTES <= LIMIT_HTTP_BODIES / 2,
               "watchers leave room for the bodies of other requests");

TAILQ_HEAD(watcher_queue, watcher);
LIST_HEAD(watch_bucket, watch_link);

struct watch_link {
    LIST_ENTRY(watch_link) in_bucket;
    struct watcher *watcher;
    struct watch_key key;
};

/* Callers whose hashes collide share one entry. */
struct caller_share {
    size_t n_watchers, large_bytes;
};

/* The watchers of one worker. Other threads use only the atomic members, `next` and `worker`. */
struct watch_lane {
    struct watch_lane *next;
    struct worker *worker;
    struct watch_hub *hub;
    atomic_size_t n_watchers;
    atomic_bool has_unconfirmed;
    atomic_bool has_news;       /* secrets have changed since the last dispatch */
    atomic_bool has_group_news; /* a group has changed since the last run of `task` */
    atomic_bool is_posted;      /* `task` is in the worker's mailbox */
    struct worker_task task;
    struct worker_timer *tick;

    bool was_current; /* at the last tick, or when a watcher has arrived since */
    size_t large_bytes;
    uint64_t dispatched; /* the changes up to this log entry have woken their watchers */
    /* Each watcher is in one of these queues. */
    struct watcher_queue idle, unconfirmed, ready;
    unsigned n_prefixes[LIMIT_NAME + 1]; /* by length */
    struct watch_bucket buckets[BUCKETS];
    struct caller_share shares[CALLER_BUCKETS];
};

struct watch_hub {
    const struct service *service;
    size_t watchers_max; /* the limit for each worker */
    _Atomic uint64_t group_changes;
    struct watch_lane *_Atomic lanes; /* a list that only grows */
};

struct watch_hub *watch_hub_new(const struct service *service) {
    struct watch_hub *hub = calloc(1, sizeof(*hub));

    if (hub != NULL) {
        hub->service = service;
        watch_hub_set_connections(hub, LIMIT_HTTP_CONNECTIONS);
    }
    return hub;
}

void watch_hub_free(struct watch_hub *hub) {
    struct watch_lane *next = hub != NULL ? hub->lanes : NULL;

    while (next != NULL) {
        struct watch_lane *lane = next;

        next = lane->next;
        CHECK(lane->n_watchers == 0);
        free(lane);
    }
    free(hub);
}

void watch_hub_set_connections(struct watch_hub *hub, size_t connections) {
    hub->watchers_max = connections - connections / RESERVED_SHARE;
}

/* --- queues --- */

static void post(struct watch_lane *lane) {
    if (!atomic_exchange(&lane->is_posted, true)) {
        worker_post(lane->worker, &lane->task);
    }
}

static void enqueue(struct watcher *watcher, struct watcher_queue *queue) {
    if (watcher->queue != NULL) {
        TAILQ_REMOVE(watcher->queue, watcher, in_queue);
    }
    watcher->queue = queue;
    TAILQ_INSERT_TAIL(queue, watcher, in_queue);
}

/* No log entry up to `unconcerned` has changed a secret of the watcher. */
static void make_ready(struct watcher *watcher, uint64_t unconcerned) {
    if (watcher->is_current && watcher->position < unconcerned) {
        watcher->position = unconcerned;
    }
    watcher->is_current = false;
    if (watcher->queue != &watcher->lane->ready) {
        enqueue(watcher, &watcher->lane->ready);
        post(watcher->lane);
    }
}

static void release(void *arg) {
    struct watcher *watcher = arg;

    watcher->is_released = true;
    make_ready(watcher, watcher->lane->dispatched);
}

static void on_timeout(void *arg) {
    struct watcher *watcher = arg;

    watcher->timer = NULL;
    make_ready(watcher, watcher->lane->dispatched);
}

static void wake(struct watcher *watcher) {
    struct watch_lane *lane = watcher->lane;

    TAILQ_REMOVE(watcher->queue, watcher, in_queue);
    for (size_t i = 0; i < watcher->n_links; i++) {
        struct watch_link *link = &watcher->links[i];

        LIST_REMOVE(link, in_bucket);
        if (link->key.is_prefix) {
            lane->n_prefixes[link->key.len]--;
        }
    }
    free(watcher->links);
    lane->large_bytes -= watcher->charge;
    lane->shares[watcher->caller % CALLER_BUCKETS].n_watchers--;
    lane->shares[watcher->caller % CALLER_BUCKETS].large_bytes -= watcher->charge;
    worker_timer_cancel(watcher->timer);
    exchange_on_ending(watcher->exchange, NULL, NULL);
    atomic_fetch_sub(&lane->n_watchers, 1);
    metric_add(METRIC_FEED_WATCHERS, -1);
    watcher->wake_cb(watcher);
}

/* --- dispatching changes --- */

static struct watch_bucket *bucket_of(struct watch_lane *lane, uint64_t hash) {
    return &lane->buckets[(hash ^ hash >> 32) % BUCKETS];
}

static void match(struct watch_lane *lane, uint64_t hash, bool is_prefix,
                  const struct recent_change *change) {
    const uint64_t index = change->index;
    struct watch_link *link;

    LIST_FOREACH(link, bucket_of(lane, hash), in_bucket) {
        struct watcher *watcher = link->watcher;

        if (link->key.hash == hash && link->key.is_prefix == is_prefix &&
            (!link->key.skips_metadata || change->kind != RECENT_METADATA) &&
            watcher->position < index && watcher->queue == &lane->idle) {
            metric_add(METRIC_FEED_WAKEUPS, 1);
            make_ready(watcher, index - 1);
        }
    }
}

static bool dispatch_change(void *arg, const struct recent_change *change) {
    struct watch_lane *lane = arg;
    uint64_t hash = watch_hash_start(change->account);

    for (size_t len = 0;; len++) {
        if (lane->n_prefixes[len] > 0) {
            match(lane, hash, true, change);
        }
        if (change->name[len] == '\0') {
            break;
        }
        hash = fnv1a(hash, change->name + len, 1);
    }
    match(lane, hash, false, change);
    return true;
}

static void ready_all(struct watcher_queue *queue, bool is_released) {
    while (!TAILQ_EMPTY(queue)) {
        struct watcher *watcher = TAILQ_FIRST(queue);

        watcher->is_released = watcher->is_released || is_released;
        make_ready(watcher, watcher->lane->dispatched);
    }
}

static void dispatch(struct watch_lane *lane) {
    struct recent_walk walk = {.position = lane->dispatched, .effort = DISPATCH_EFFORT};
    struct view *view = view_new(lane->hub->service->engine);
    const enum errc code =
        view != NULL ? view_each_recent(view, &walk, dispatch_change, lane) : ERR_NO_MEMORY;

    lane->dispatched = walk.position;
    if (code != OK || walk.is_lost) { /* each watcher finds out for itself what it has missed */
        ready_all(&lane->idle, code != OK);
    } else if (!walk.is_complete) {
        lane->has_news = true;
        post(lane);
    }
    view_free(view);
}

static void on_task(struct worker_task *task) {
    struct watch_lane *lane = CONTAINER_OF(task, struct watch_lane, task);
    const uint64_t until_us = metric_clock_us() + SLICE_US;

    lane->is_posted = false; /* news from now on cause another run */
    if (atomic_exchange(&lane->has_news, false) && !TAILQ_EMPTY(&lane->idle)) {
        dispatch(lane);
    }
    if (atomic_exchange(&lane->has_group_news, false)) {
        lane->has_unconfirmed = false;
        ready_all(&lane->unconfirmed, false);
    }
    while (!TAILQ_EMPTY(&lane->ready)) {
        wake(TAILQ_FIRST(&lane->ready));
        if (metric_clock_us() >= until_us) {
            post(lane);
            break;
        }
    }
}

void watch_hub_notify(struct watch_hub *hub) {
    for (struct watch_lane *lane = hub->lanes; lane != NULL; lane = lane->next) {
        if (lane->n_watchers > 0) {
            lane->has_news = true;
            post(lane);
        }
    }
}

uint64_t watch_hub_group_changes(const struct watch_hub *hub) {
    return hub->group_changes;
}

void watch_hub_notify_groups(struct watch_hub *hub) {
    atomic_fetch_add(&hub->group_changes, 1);
    for (struct watch_lane *lane = hub->lanes; lane != NULL; lane = lane->next) {
        if (lane->has_unconfirmed) {
            lane->has_group_news = true;
            post(lane);
        }
    }
}

/* --- the node's health --- */

static bool can_serve(const struct service *service) {
    return node_age_ms(service->node) < LEADERLESS_MS &&
           serving_verdict(service, NULL, STOPS_ALL | STOPS_SIGNED | HOLDS_CLIENTS) == NULL &&
           (!node_lacks_room(service->node) || node_is_leader(service->node));
}

/* Log entries without changes of secrets cause no notification. The tick reads them, so that the
 * positions of idle watchers stay within the history. */
static void on_tick(void *arg) {
    struct watch_lane *lane = arg;
    const bool is_current = serving_verdict(lane->hub->service, NULL, LAGS) == NULL;
    /* Watchers are released once, so that they can leave. The last living region keeps them. */
    const bool has_lapsed = lane->was_current && !is_current;

    lane->was_current = is_current;
    lane->tick = NULL;
    if (!TAILQ_EMPTY(&lane->idle)) {
        dispatch(lane);
    }
    if (lane->n_watchers > 0) {
        lane->tick = worker_timer_start(lane->worker, TICK_MS, on_tick, lane);
    }
    if (lane->n_watchers > 0 &&
        (lane->tick == NULL || has_lapsed || !can_serve(lane->hub->service))) {
        ready_all(&lane->idle, true);
    }
}

/* --- parking --- */

static struct watch_lane *find_lane(const struct watch_hub *hub, const struct worker *worker) {
    struct watch_lane *lane = hub->lanes;

    while (lane != NULL && lane->worker != worker) {
        lane = lane->next;
    }
    return lane;
}

/* A worker adds only its own lane, so no lane can be added twice. */
static struct watch_lane *lane_of(struct watch_hub *hub, struct worker *worker) {
    struct watch_lane *lane = find_lane(hub, worker);

    if (lane != NULL) {
        return lane;
    }
    lane = calloc(1, sizeof(*lane));
    if (lane == NULL) {
        return NULL;
    }
    lane->worker = worker;
    lane->hub = hub;
    lane->task.run = on_task;
    TAILQ_INIT(&lane->idle);
    TAILQ_INIT(&lane->unconfirmed);
    TAILQ_INIT(&lane->ready);
    do {
        lane->next = hub->lanes;
    } while (!atomic_compare_exchange_weak(&hub->lanes, &lane->next, lane));
    return lane;
}

static size_t charge_of(const struct exchange *exchange, size_t n_keys) {
    const size_t bytes = exchange_request(exchange)->body.len + n_keys * sizeof(struct watch_link);

    return bytes > SMALL_BYTES ? bytes : 0;
}

static bool fits(size_t max, size_t used, size_t own, size_t wanted) {
    return wanted == 0 || (used + wanted <= max && own < CALLER_FACTOR * (max - used - wanted) + 1);
}

bool watch_hub_has_room(struct watch_hub *hub, const struct exchange *exchange, uint64_t caller,
                        size_t n_keys) {
    const struct watch_lane *lane = find_lane(hub, exchange_worker(exchange));

    if (lane == NULL) {
        return true;
    }
    const struct caller_share *share = &lane->shares[caller % CALLER_BUCKETS];

    return fits(hub->watchers_max, lane->n_watchers, share->n_watchers, 1) &&
           fits(LARGE_BUDGET, lane->large_bytes, share->large_bytes, charge_of(exchange, n_keys));
}

/* The steps are coarse, so that the result says little about other clients. */
unsigned watch_hub_suggested_wait_s(const struct watch_hub *hub) {
    static const unsigned steps[] = {WATCH_WAIT_DEFAULT_S, 50, 120, 300};
    size_t n = 0;

    for (const struct watch_lane *lane = hub->lanes; lane != NULL; lane = lane->next) {
        n += lane->n_watchers;
    }
    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        if (n <= (size_t)steps[i] * POLLS_PER_S) {
            return steps[i];
        }
    }
    return WATCH_WAIT_MAX_S;
}

static void link_keys(struct watcher *watcher, const struct watch_key *keys, size_t n_keys) {
    watcher->n_links = n_keys;
    for (size_t i = 0; i < n_keys; i++) {
        struct watch_link *link = &watcher->links[i];

        *link = (struct watch_link){.watcher = watcher, .key = keys[i]};
        LIST_INSERT_HEAD(bucket_of(watcher->lane, keys[i].hash), link, in_bucket);
        if (keys[i].is_prefix) {
            CHECK(keys[i].len <= LIMIT_NAME);
            watcher->lane->n_prefixes[keys[i].len]++;
        }
    }
}

/* A lane dispatches nothing while it has no idle watcher, and may then have missed a notification.
 * It starts again at the position that the pass has reached, or at the present for a refusal. */
static void restart_dispatch(struct watch_lane *lane, const struct watcher *watcher) {
    struct err ignored;

    if (watcher->is_current) {
        lane->dispatched = watcher->position;
    } else if (engine_applied(lane->hub->service->engine, &lane->dispatched, &ignored) != OK) {
        lane->dispatched = 0;
    }
    lane->has_news = true;
    post(lane);
}

static void start_waiting(struct watcher *watcher) {
    struct watch_lane *lane = watcher->lane;

    if (watcher->awaits == WATCH_BEHIND) {
        make_ready(watcher, 0);
    } else if (watcher->awaits == WATCH_UNCONFIRMED) {
        enqueue(watcher, &lane->unconfirmed);
        lane->has_unconfirmed = true;
        if (lane->hub->group_changes != watcher->group_changes) { /* a receipt may have arrived */
            make_ready(watcher, 0);
        }
    } else {
        if (TAILQ_EMPTY(&lane->idle)) {
            restart_dispatch(lane, watcher);
        }
        enqueue(watcher, &lane->idle);
    }
}

enum errc watch_hub_park(struct watch_hub *hub, struct watcher *watcher,
                         const struct watch_key *keys, size_t n_keys, unsigned ms) {
    struct worker *worker = exchange_worker(watcher->exchange);
    struct watch_lane *lane = lane_of(hub, worker);

    if (lane != NULL && lane->tick == NULL) {
        lane->tick = worker_timer_start(worker, TICK_MS, on_tick, lane);
    }
    if (lane == NULL || lane->tick == NULL) {
        return ERR_NO_MEMORY;
    }
    watcher->links = calloc(n_keys > 0 ? n_keys : 1, sizeof(*watcher->links));
    watcher->timer = worker_timer_start(worker, ms, on_timeout, watcher);
    if (watcher->links == NULL || watcher->timer == NULL) {
        free(watcher->links);
        worker_timer_cancel(watcher->timer);
        return ERR_NO_MEMORY;
    }
    watcher->lane = lane;
    watcher->queue = NULL;
    watcher->is_released = false;
    watcher->charge = charge_of(watcher->exchange, n_keys);
    lane->large_bytes += watcher->charge;
    lane->shares[watcher->caller % CALLER_BUCKETS].n_watchers++;
    lane->shares[watcher->caller % CALLER_BUCKETS].large_bytes += watcher->charge;
    link_keys(watcher, keys, n_keys);
    lane->was_current = lane->was_current || serving_verdict(hub->service, NULL, LAGS) == NULL;
    atomic_fetch_add(&lane->n_watchers, 1);
    metric_add(METRIC_FEED_WATCHERS, 1);
    start_waiting(watcher);
    exchange_on_ending(watcher->exchange, release, watcher);
    if (exchange_is_ending(watcher->exchange)) {
        release(watcher);
    }
    return OK;
}
