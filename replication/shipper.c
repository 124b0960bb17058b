/* One table of regions, one loop over it: the tick. Callbacks only store what came and wake it.
 *
 * A row scans its region's outbox from the start to the end, then rests until the region is dirty
 * again. What became due since, it mostly is told entry by entry, and sends without a scan, which
 * would pass all that was deleted before; while it scans, every other batch is of those. Each of
 * its lanes carries one batch on the wire and one of verdicts that were decided here; an entry is
 * in flight from the moment it is picked until the command that records its verdict was applied,
 * and is not picked again meanwhile. If it turns up in a scan while it is in flight, it has changed
 * since: the row scans again when it comes back. While clients call, the scan's batches are small
 * and paced; what is told never waits for that. Nothing here outlives the leadership: what is lost
 * is found in the outbox again. */
#include "replication/shipper_inner.h"

#include "base/limits.h"
#include "base/log.h"
#include "storage/groups/groups.h"
#include "storage/view.h"

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    BUILDS_PER_TICK = 8, /* of one region: then the others and the sockets have their turn */
    FOLLOWER_MS = 1000,  /* a leader is woken by shipper_dirty */
    PROPOSAL_WAIT_MS = 100,
    CLIENTS_MS = 200, /* their calls are counted over at least so long */
    /* On their way to one region, soft: small batches go side by side, of large ones a few, which
       the region takes one after the other anyway. */
    BYTES_IN_FLIGHT = 3 * LIMIT_BATCH_BYTES,
};

static struct node *shipper_node(const struct shipper *shipper) {
    return __atomic_load_n(shipper->options.node, __ATOMIC_ACQUIRE);
}

/* ---- Rows ---- */

static struct row *find_row(struct shipper *shipper, const char *region) {
    for (size_t i = 0; i < shipper->n_rows; i++) {
        if (strcmp(shipper->rows[i]->region, region) == 0) {
            return shipper->rows[i];
        }
    }
    return NULL;
}

/* There is a place for every peer always, whatever names clients make up; of those that nobody
 * knows, the rest wait for a sweep that finds places free. */
static bool has_place(const struct shipper *shipper, bool is_known) {
    size_t n_unknown = 0;

    for (size_t i = 0; i < shipper->n_rows; i++) {
        n_unknown += shipper->rows[i]->is_known ? 0 : 1;
    }
    return shipper->n_rows < LIMIT_SHIP_ROWS &&
           (is_known || n_unknown < LIMIT_SHIP_ROWS - LIMIT_PEERS);
}

/* NULL: a sweep finds it. */
static struct row *get_row(struct shipper *shipper, const char *region) {
    struct row *row = find_row(shipper, region);
    bool is_known = row == NULL && peer_client_knows(shipper->options.client, region);

    if (row == NULL && strlen(region) <= LIMIT_REGION_NAME && has_place(shipper, is_known)) {
        row = calloc(1, sizeof(*row));
        if (row == NULL) {
            return NULL;
        }
        row->shipper = shipper;
        row->is_known = is_known;
        (void)snprintf(row->region, sizeof(row->region), "%s", region);
        for (size_t i = 0; i < LIMIT_BATCHES_IN_FLIGHT; i++) {
            row->lanes[i].sent.row = row;
            row->lanes[i].decided.row = row;
        }
        CHECK(pthread_mutex_lock(&shipper->lock) == 0);
        shipper->rows[shipper->n_rows++] = row;
        CHECK(pthread_mutex_unlock(&shipper->lock) == 0);
    }
    return row;
}

/* `is_new`: for entries that came just now. */
static void mark_dirty(struct shipper *shipper, const char *region, bool is_new) {
    struct row *row = get_row(shipper, region);

    if (row != NULL) {
        row->is_dirty = true;
        row->hurries_next = row->hurries_next || (is_new && row->outage == OUTAGE_NONE);
        if (shipper->tries_again) { /* it may be elsewhere now, or know us */
            row->tries_next = true;
            row->retry_at_ms = 0;
        }
    }
}

static void row_free(struct row *row) {
    free(row->due);
    free(row);
}

static bool row_has_work(const struct row *row) {
    return row->n_due > 0 || row->is_scanning || row->is_dirty;
}

static bool row_is_paced(const struct row *row) {
    return row->shipper->has_clients && !row->hurries && !row->hurries_next;
}

/* Until the next batch may go that nobody waits for; 0: it may. */
static unsigned row_pace_ms(const struct row *row, uint64_t now_ms) {
    return row_is_paced(row) ? pace_wait_ms(&row->shipper->pace, &row->paced, now_ms) : 0;
}

static bool row_may_scan(const struct row *row, uint64_t now_ms) {
    return (row->is_scanning || row->is_dirty) && row_pace_ms(row, now_ms) == 0;
}

/* After midnight every replica that is read has a READ to send, at two commits a batch. So READs
 * gather until they fill a small batch, a change takes them along, or the pace lets them go. */
static bool row_due_is_urgent(const struct row *row) {
    return row->n_due >= LIMIT_SHIP_PACED_ITEMS || (row->n_due > 0 && row->has_change_due);
}

static bool row_may_build(const struct row *row, uint64_t now_ms) {
    return row_due_is_urgent(row) || (row_has_work(row) && row_pace_ms(row, now_ms) == 0);
}

static void row_begin_scan(struct row *row) {
    row->is_scanning = true;
    row->is_dirty = false;
    row->cursor.is_set = false;
    row->tries_again = row->tries_next;
    row->tries_next = false;
    row->hurries = row->hurries_next;
    row->hurries_next = false;
}

static bool row_is_idle(const struct row *row) {
    for (size_t i = 0; i < LIMIT_BATCHES_IN_FLIGHT; i++) {
        if (row->lanes[i].sent.state != BATCH_FREE || row->lanes[i].decided.state != BATCH_FREE) {
            return false;
        }
    }
    return true;
}

static struct lane *row_free_lane(struct row *row) {
    /* While the region is away one batch tries the way, the others would only be lost with it. */
    size_t n = row->outage == OUTAGE_NONE ? LIMIT_BATCHES_IN_FLIGHT : 1;
    struct lane *free_one = NULL;
    size_t bytes = 0;

    for (size_t i = n; i > 0; i--) {
        struct lane *lane = &row->lanes[i - 1];
        bytes += lane->sent.state == BATCH_SENT ? lane->sent.bytes : 0;
        if (lane->sent.state == BATCH_FREE && lane->decided.state == BATCH_FREE) {
            free_one = lane;
        }
    }
    return bytes < BYTES_IN_FLIGHT ? free_one : NULL;
}

static bool row_is_busy(struct row *row) {
    return row->outage != OUTAGE_NONE ||
           (row->is_scanning && (row_is_paced(row) || row_free_lane(row) == NULL));
}

/* A notice of a promotion and a READ travel towards the primary, so they are never held. */
static bool is_held(void *arg, const struct outbox_key *key) {
    const struct row *row = arg;

    return key->kind != REDOUBT__OUTBOX_KIND__OUTBOX_PROMOTED &&
           key->kind != REDOUBT__OUTBOX_KIND__OUTBOX_READ &&
           test_holds_block(row->shipper->options.holds, key->name, row->shipper->region,
                            row->region);
}

static struct outgoing_request row_request(struct row *row, const struct view *view,
                                           int64_t picture_ms) {
    struct shipper *shipper = row->shipper;

    return (struct outgoing_request){
        .region = shipper->region,
        .to = row->region,
        .to_is_known = row->is_known,
        .tries_again = row->tries_again,
        .takes_parts = !row->is_whole,
        .now_ms = picture_ms,
        .view = view,
        .keyring = shipper->options.keyring,
        .skip = ship_skip_in_flight,
        .is_held = shipper->held != NULL ? is_held : NULL,
        .arg = row,
        .due = row->was_due ? row->due : NULL,
        .n_due = row->was_due ? row->n_due : 0,
        .items_max = !row->was_due && row_is_paced(row) ? LIMIT_SHIP_PACED_ITEMS : 0,
    };
}

/* Takes the contents of `out`. */
static void lane_fill(struct lane *lane, struct row *row, struct outgoing *out) {
    lane->sent.list = out->sent;
    lane->decided.list = out->decided;
    ship_in_flight_add(row, &lane->sent.list);
    ship_in_flight_add(row, &lane->decided.list);
    if (lane->decided.list.n > 0) {
        lane->decided.state = BATCH_JUDGED;
    } else {
        outgoing_list_fini(&lane->decided.list);
    }
    if (lane->sent.list.n > 0) {
        ship_batch_send(&lane->sent, &out->body);
    } else {
        outgoing_list_fini(&lane->sent.list);
    }
}

/* The next batch: with `was_due` of entries that are due, else of the scan. */
static bool row_build(struct row *row, const struct view *view, int64_t picture_ms,
                      struct lane *lane) {
    const struct outgoing_request request = row_request(row, view, picture_ms);
    struct outgoing out;
    struct err err;

    if (outgoing_build(&request, &row->cursor, &out, &err) != OK) {
        row->is_dirty = true;
        ship_row_back_off(row, OUTAGE_LOCAL, err.message);
        return false;
    }
    if (row->outage == OUTAGE_LOCAL && out.sent.n + out.decided.n == 0) {
        ship_row_restore(row); /* there is nothing left that could fail again */
    }
    if (row->was_due) {
        row->n_due -= out.n_due;
        memmove(row->due, row->due + out.n_due, row->n_due * sizeof(*row->due));
    } else {
        row->is_scanning = !out.is_exhausted;
        row->hurries = row->hurries && row->is_scanning;
    }
    row->tries_next = row->tries_next || out.tries_later; /* with the next sweep */
    lane_fill(lane, row, &out);
    return true;
}

/* Sends a held change that a test has let through. Its response brings the next tick. */
static void row_ship_step(struct row *row) {
    struct lane *lane = row_free_lane(row);
    struct view *view = lane != NULL ? view_new(row->shipper->options.engine) : NULL;
    const struct outgoing_request request = row_request(row, view, 0);
    struct outgoing out;
    struct err err;

    if (view != NULL && held_changes_build(row->shipper->held, &request, &out, &err) == OK) {
        lane_fill(lane, row, &out);
    } else if (view != NULL) {
        ship_row_back_off(row, OUTAGE_LOCAL, err.message);
    }
    view_free(view);
}

/* Fill the free lanes from a fresh picture of the state. */
static void row_ship(struct row *row) {
    struct shipper *shipper = row->shipper;
    uint64_t now_ms = world_mono_ms(shipper->options.world);
    int64_t picture_ms = world_wall_ms(shipper->options.world); /* not after it is taken */
    struct view *view = NULL;
    unsigned builds = 0;

    if (now_ms < row->retry_at_ms) {
        ship_wait_at_most(shipper, row->retry_at_ms - now_ms);
        return;
    }
    if (shipper->held != NULL) {
        row_ship_step(row);
    }
    while (builds < BUILDS_PER_TICK && now_ms >= row->retry_at_ms) {
        struct lane *lane = row_free_lane(row);
        if (lane == NULL || !row_may_build(row, now_ms)) {
            break;
        }
        if (view == NULL && (view = view_new(shipper->options.engine)) == NULL) {
            ship_wait_at_most(shipper, SHIP_BUSY_MS);
            return;
        }
        view_spare_cache(view);
        row->was_due = row->n_due > 0 && !(row->was_due && row_may_scan(row, now_ms));
        if (!row->was_due && !row->is_scanning) {
            row_begin_scan(row);
        }
        if (row_is_paced(row) && !(row->was_due && row_due_is_urgent(row))) {
            pace_begin(&shipper->pace, &row->paced, now_ms);
        }
        if (!row_build(row, view, picture_ms, lane)) {
            break;
        }
        builds++;
    }
    view_free(view);
    if (!row_has_work(row) || row_free_lane(row) == NULL) {
        return;
    }
    if (now_ms < row->retry_at_ms) {
        ship_wait_at_most(shipper, row->retry_at_ms - now_ms);
    } else {
        ship_wait_at_most(shipper, row_due_is_urgent(row) ? 0 : row_pace_ms(row, now_ms));
    }
}

static void row_tick(struct row *row, struct node *node, bool is_leader) {
    const struct peer_client *client = row->shipper->client;

    row->is_known = peer_client_knows(client, row->region);
    for (size_t i = 0; i < LIMIT_BATCHES_IN_FLIGHT; i++) {
        ship_batch_advance(&row->lanes[i].sent, node, is_leader);
        ship_batch_advance(&row->lanes[i].decided, node, is_leader);
    }
    if (!is_leader) {
        row->is_scanning = false;
        row->is_dirty = false;
        row->n_due = 0;
        row->tries_next = false;
        row->hurries_next = row->hurries = false;
        ship_row_resign(row); /* another's to find out, so the row can go */
        return;
    }
    if (peer_client_is_paused(client, row->region)) {
        ship_row_put_off(row);
        ship_row_resign(row); /* nobody tries */
        return;               /* what is due stays so; what is on its way may arrive */
    }
    if (!row->is_known && row->outage != OUTAGE_LOCAL) {
        ship_row_resign(row);
    }
    row_ship(row);
    /* Verdicts decided just now. */
    for (size_t i = 0; i < LIMIT_BATCHES_IN_FLIGHT; i++) {
        ship_batch_advance(&row->lanes[i].decided, node, is_leader);
    }
    /* Only a batch finds out that a region is back, so an outage must not outlast the entries. */
    if (row_is_idle(row) && !row_has_work(row) && !row->tries_next) {
        ship_row_resign(row);
    }
}

/* Names that nobody knows must not fill the table. */
static void drop_idle_rows(struct shipper *shipper) {
    for (size_t i = 0; i < shipper->n_rows;) {
        struct row *row = shipper->rows[i];
        if (row_is_idle(row) && !row_has_work(row) && !row->tries_next &&
            row->outage == OUTAGE_NONE) {
            CHECK(pthread_mutex_lock(&shipper->lock) == 0);
            shipper->rows[i] = shipper->rows[--shipper->n_rows];
            CHECK(pthread_mutex_unlock(&shipper->lock) == 0);
            row_free(row);
        } else {
            i++;
        }
    }
}

/* ---- The tick ---- */

static bool mark_region(void *arg, const char *region) {
    mark_dirty(arg, region, false);
    return true;
}

/* Every region that has entries. Also now and then, so that nothing depends on a wake-up. */
static void sweep(struct shipper *shipper, uint64_t now_ms) {
    struct view *view = view_new(shipper->options.engine);

    shipper->sweep_at_ms = now_ms + LIMIT_SHIP_SWEEP_MS;
    if (view == NULL || view_each_outbox_region(view, mark_region, shipper) != OK) {
        LOG_ERROR("ship.sweep", F_STR("reason", "the outbox cannot be read"));
    }
    view_free(view);
}

static void take_dirty(struct shipper *shipper, uint64_t now_ms, bool is_leader) {
    char names[SHIP_DIRTY_NAMES][LIMIT_REGION_NAME + 1];
    const struct due_entry *due = shipper->taken;
    size_t n, n_due;
    bool all;

    CHECK(pthread_mutex_lock(&shipper->lock) == 0);
    n_due = shipper->n_told;
    memcpy(shipper->taken, shipper->told, n_due * sizeof(*due));
    shipper->n_told = 0;
    n = shipper->n_dirty;
    memcpy(names, shipper->dirty, n * sizeof(names[0]));
    all = shipper->all_dirty;
    shipper->n_dirty = 0;
    shipper->all_dirty = false;
    CHECK(pthread_mutex_unlock(&shipper->lock) == 0);

    if (!is_leader) {
        return;
    }
    if (all || !shipper->was_leader || now_ms >= shipper->sweep_at_ms) {
        shipper->tries_again = all || !shipper->was_leader;
        sweep(shipper, now_ms);
        shipper->tries_again = false;
    }
    for (size_t i = 0; i < n; i++) {
        mark_dirty(shipper, names[i], true);
        scheduler_wake(shipper->options.scheduler, JOB_WATERMARKS, names[i]);
    }
    for (size_t i = 0; i < n_due; i++) {
        struct row *row = get_row(shipper, due[i].region);
        if (row != NULL) {
            ship_row_add_due(row, &due[i].key);
        }
        scheduler_wake(shipper->options.scheduler, JOB_WATERMARKS, due[i].region);
    }
}

static void count_clients(struct shipper *shipper, uint64_t now_ms) {
    const uint64_t passed_ms = now_ms - shipper->calls_ms;
    uint64_t calls;

    if (shipper->options.client_calls == NULL || passed_ms < CLIENTS_MS) {
        return;
    }
    calls = atomic_load_explicit(shipper->options.client_calls, memory_order_relaxed);
    shipper->has_clients = (calls - shipper->calls) * 1000 >= LIMIT_SHIP_CLIENT_CALLS * passed_ms;
    shipper->calls = calls;
    shipper->calls_ms = now_ms;
}

static void tick_groups(struct shipper *shipper, struct node *leader) {
    CHECK(pthread_mutex_lock(&shipper->lock) == 0);
    const bool is_dirty = shipper->groups_dirty;

    shipper->groups_dirty = false;
    CHECK(pthread_mutex_unlock(&shipper->lock) == 0);
    ship_wait_at_most(shipper, group_driver_tick(shipper->groups, leader, is_dirty));
    ship_wait_at_most(shipper, group_detector_tick(shipper->detector, leader, is_dirty));
}

static void tick_holds(struct shipper *shipper) {
    held_changes_prune(shipper->held);
    if (atomic_exchange(&shipper->must_resume, false)) {
        for (size_t i = 0; i < shipper->n_rows; i++) {
            shipper->rows[i]->backoff_ms = 0;
            shipper->rows[i]->retry_at_ms = 0;
        }
        group_driver_resume(shipper->groups);
    }
}

/* The client is going: its calls are all back, proposals come back until shipper_free. */
static void last_tick(struct shipper *shipper) {
    CHECK(pthread_mutex_lock(&shipper->lock) == 0);
    shipper->client = NULL;
    CHECK(pthread_mutex_unlock(&shipper->lock) == 0);
}

static void tick(void *arg, unsigned *ret_wait_ms) {
    struct shipper *shipper = arg;
    struct node *node;
    bool is_leader;
    uint64_t now_ms;

    if (ret_wait_ms == NULL) {
        last_tick(shipper);
        return;
    }
    node = shipper_node(shipper);
    /* Without keys nothing can be opened. To lead is enough, no read has to be confirmed: an item
     * of an old state is STALE where a newer one has been, what it is answered is recorded by a
     * command that names link and revision, and of two leaders only one can commit. */
    is_leader =
        node != NULL && !keyring_is_sealed(shipper->options.keyring) && node_is_leader(node);
    now_ms = world_mono_ms(shipper->options.world);
    ship_take_recorded(shipper);
    if (shipper->held != NULL) {
        tick_holds(shipper);
    }
    count_clients(shipper, now_ms);
    take_dirty(shipper, now_ms, is_leader);
    shipper->wait_ms = is_leader ? (unsigned)(shipper->sweep_at_ms - now_ms) : FOLLOWER_MS;
    shipper->was_leader = is_leader;
    for (size_t i = 0; i < shipper->n_rows; i++) {
        struct row *row = shipper->rows[i];

        row_tick(row, node, is_leader);
        atomic_store(&row->is_busy, row_is_busy(row));
    }
    drop_idle_rows(shipper);
    ship_wait_at_most(shipper, directory_follower_tick(shipper->follower, is_leader ? node : NULL));
    tick_groups(shipper, is_leader ? node : NULL);
    *ret_wait_ms = shipper->wait_ms;
}

/* ---- Construction, and other threads ---- */

bool shipper_is_busy(struct shipper *shipper, const char *region) {
    CHECK(pthread_mutex_lock(&shipper->lock) == 0);
    const struct row *row = find_row(shipper, region);
    const bool is_busy = row != NULL && atomic_load(&row->is_busy);

    CHECK(pthread_mutex_unlock(&shipper->lock) == 0);
    return is_busy;
}

static struct directory_follower *make_follower(struct shipper *shipper) {
    const struct directory_follower_options options = {.region = shipper->region,
                                                       .home = shipper->options.identity_home,
                                                       .board = shipper->options.board,
                                                       .engine = shipper->options.engine,
                                                       .keyring = shipper->options.keyring,
                                                       .client = shipper->options.client,
                                                       .regions = shipper->options.regions,
                                                       .world = shipper->options.world};

    return directory_follower_new(&options);
}

struct shipper *shipper_new(const struct shipper_options *options) {
    struct shipper *shipper = calloc(1, sizeof(*shipper));

    if (shipper == NULL) {
        return NULL;
    }
    CHECK(strlen(options->region) <= LIMIT_REGION_NAME);
    (void)snprintf(shipper->region, sizeof(shipper->region), "%s", options->region);
    shipper->options = *options;
    shipper->options.region = shipper->region;
    shipper->pace =
        (struct pace){.commits = LIMIT_SHIP_PACED_COMMITS, .gap_max_ms = LIMIT_SHIP_PACED_GAP_MS};
    shipper->recorded = mailbox_new(1); /* replies only: no bound of its own */
    shipper->follower = make_follower(shipper);
    shipper->groups = group_driver_new(&shipper->options, ship_wake, shipper);
    shipper->detector = group_detector_new(&shipper->options, ship_wake, shipper);
    if (options->holds != NULL) {
        shipper->held = held_changes_new(options->holds, options->engine, options->world);
    }
    if (shipper->recorded == NULL || shipper->follower == NULL || shipper->groups == NULL ||
        shipper->detector == NULL || (options->holds != NULL && shipper->held == NULL)) {
        held_changes_free(shipper->held);
        group_detector_free(shipper->detector);
        group_driver_free(shipper->groups);
        directory_follower_free(shipper->follower);
        mailbox_free(shipper->recorded);
        free(shipper);
        return NULL;
    }
    CHECK(pthread_mutex_init(&shipper->lock, NULL) == 0);
    shipper->client = options->client;
    world_random(options->world, &shipper->bucket_seed, sizeof(shipper->bucket_seed));
    peer_client_set_ticker(options->client, tick, shipper);
    return shipper;
}

static bool any_proposed(const struct shipper *shipper) {
    for (size_t i = 0; i < shipper->n_rows; i++) {
        for (size_t k = 0; k < LIMIT_BATCHES_IN_FLIGHT; k++) {
            const struct lane *lane = &shipper->rows[i]->lanes[k];
            if (lane->sent.state == BATCH_PROPOSED || lane->decided.state == BATCH_PROPOSED) {
                return true;
            }
        }
    }
    return false;
}

void shipper_free(struct shipper *shipper) {
    struct pollfd recorded;

    if (shipper == NULL) {
        return;
    }
    CHECK(shipper->client == NULL);
    recorded = (struct pollfd){.fd = mailbox_fd(shipper->recorded), .events = POLLIN};
    for (ship_take_recorded(shipper); any_proposed(shipper); ship_take_recorded(shipper)) {
        (void)poll(&recorded, 1, PROPOSAL_WAIT_MS);
    }
    for (size_t i = 0; i < shipper->n_rows; i++) {
        for (size_t k = 0; k < LIMIT_BATCHES_IN_FLIGHT; k++) {
            ship_batch_release(&shipper->rows[i]->lanes[k].sent, true);
            ship_batch_release(&shipper->rows[i]->lanes[k].decided, true);
        }
        row_free(shipper->rows[i]);
    }
    held_changes_free(shipper->held);
    group_detector_free(shipper->detector);
    group_driver_free(shipper->groups);
    directory_follower_free(shipper->follower);
    mailbox_free(shipper->recorded);
    CHECK(pthread_mutex_destroy(&shipper->lock) == 0);
    free(shipper);
}

void shipper_hurry_directory(struct shipper *shipper) {
    directory_follower_hurry(shipper->follower);
    ship_wake(shipper);
}

int shipper_answer_probe(struct shipper *shipper, const char *from, uint32_t known,
                         struct buf *out) {
    return group_detector_answer(shipper->detector, from, known, out);
}

void shipper_read_verdict(struct shipper *shipper, struct region_verdict *ret) {
    const uint64_t copied_ms = directory_follower_current_ms(shipper->follower);

    group_detector_read_verdict(shipper->detector, ret);
    if (copied_ms != 0) {
        ret->groups[ret->n_groups++] =
            (struct group_verdict){.id = CURRENCY_IDENTITY_COPY_ID,
                                   .until_ms = copied_ms + LIMIT_DIRECTORY_AWAY_MS,
                                   .fresh_ms = copied_ms};
    }
}

void shipper_resume(struct shipper *shipper) {
    atomic_store(&shipper->must_resume, true);
    (void)scheduler_hurry(shipper->options.scheduler, JOB_WATERMARKS);
    shipper_dirty(shipper, NULL);
}

struct held_changes *shipper_held_changes(const struct shipper *shipper) {
    return shipper->held;
}

/* Lock held. */
static void dirty_add(struct shipper *shipper, const char *region) {
    for (size_t i = 0; i < shipper->n_dirty; i++) {
        if (strcmp(shipper->dirty[i], region) == 0) {
            return;
        }
    }
    if (shipper->n_dirty == SHIP_DIRTY_NAMES || strlen(region) > LIMIT_REGION_NAME) {
        shipper->all_dirty = true;
        return;
    }
    (void)snprintf(shipper->dirty[shipper->n_dirty], sizeof(shipper->dirty[0]), "%s", region);
    shipper->n_dirty++;
}

void shipper_dirty(void *arg, const char *region) {
    struct shipper *shipper = arg;
    const bool is_group_write = region != NULL && strcmp(region, GROUPS_WRITTEN) == 0;

    if (is_group_write && !group_driver_awaits_writes(shipper->groups)) {
        return;
    }
    if (shipper->held != NULL && !is_group_write &&
        (region == NULL || strcmp(region, GROUPS_CHANGED) != 0)) {
        held_changes_scan(shipper->held);
    }
    CHECK(pthread_mutex_lock(&shipper->lock) == 0);
    if (region == NULL) {
        shipper->all_dirty = shipper->groups_dirty = true;
    } else if (is_group_write || strcmp(region, GROUPS_CHANGED) == 0) {
        shipper->groups_dirty = true;
    } else {
        dirty_add(shipper, region);
    }
    if (shipper->client != NULL) {
        peer_client_wake(shipper->client);
    }
    CHECK(pthread_mutex_unlock(&shipper->lock) == 0);
}
void shipper_due(void *arg, const char *region, const struct outbox_key *key) {
    struct shipper *shipper = arg;

    if (shipper->held != NULL) {
        held_changes_note(shipper->held, region, key);
    }
    CHECK(pthread_mutex_lock(&shipper->lock) == 0);
    if (shipper->n_told == SHIP_TOLD_MAX || strlen(region) > LIMIT_REGION_NAME) {
        dirty_add(shipper, region);
    } else {
        struct due_entry *told = &shipper->told[shipper->n_told++];
        (void)snprintf(told->region, sizeof(told->region), "%s", region);
        told->key = *key;
    }
    if (shipper->client != NULL) {
        peer_client_wake(shipper->client);
    }
    CHECK(pthread_mutex_unlock(&shipper->lock) == 0);
}
