#include "api/status/census.h"

#include "api/access/lockout.h"
#include "api/peer/primaries_endpoint.h"
#include "api/status/history.h"
#include "api/status/link_probes.h"
#include "api/status/replication_report.h"
#include "base/bytes.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/shifted_world.h"
#include "base/ticker.h"
#include "storage/groups/group_role.h"
#include "storage/rotation.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    TICK_MS = 1000,
    ROUND_MS = 15 * 1000, /* minimum pause between scans; a typical scrape interval */
    ROUND_REST = 200,     /* pause for 200 times a scan's duration, to use 0.5% of a core */
    CHEAP_MS = 100,       /* after a scan faster than this, a refresh may start at once */
    REFRESH_REST = 20,    /* after a slower scan, a refresh waits 20 times its duration */
    /* The results expire if no tick begins for STALE_MS plus STALE_SCANS times the duration of the
     * last scan, because the census thread is then probably stuck. */
    STALE_MS = 15 * 1000,
    STALE_SCANS = 10,
    POLL_MS = 5,
    SAMPLE_MS = 10 * 1000,
    SAMPLES = 15 * 60 * 1000 / SAMPLE_MS + 2,
};

struct sample {
    uint64_t at_ms; /* monotonic */
    int64_t values[CENSUS_COUNTERS];
};

struct census {
    const struct service *service;
    struct ticker ticker;
    uint64_t round_at_ms; /* monotonic time of the next scan; private to the census thread */
    uint64_t observed_ms; /* monotonic time of the last call of `observe`; also private */
    uint64_t cost_ms;     /* the duration of the last scan; also private */
    struct history_ring *history;
    struct link_probes *probes;

    pthread_mutex_t lock; /* protects the members below */
    struct census_result result;
    uint64_t requested, served; /* the last ticket issued by census_refresh, and the last served */
    uint64_t expires_ms;        /* monotonic; `result` is not believed after this time */
    uint64_t refresh_from_ms;
    uint64_t poll_from_ms;          /* like refresh_from_ms, for callers that poll */
    struct sample samples[SAMPLES]; /* a ring buffer */
    size_t n_samples;               /* the total number taken, including overwritten samples */
};

struct question {
    struct peer_call *call; /* owned; NULL if the peer was not queried */
    atomic_bool is_pending;
    uint64_t unheard; /* promotions that the peer has not been notified of yet */
    uint64_t known;   /* duplicate primaries that the previous scan found */
};

struct round {
    struct census *census;
    struct census_result result;
    struct question questions[LIMIT_PEERS]; /* in the order of result.peers */
    struct buf fingerprints; /* one for each secret that was promoted in this region */
    bool has_too_many;
    uint64_t cost_ms; /* time spent scanning and waiting for peers that responded */
    const struct view *view;
    const Redoubt__Groups *groups; /* read from `view`; may be NULL */
    struct lockout_checker lockouts;
    struct name_place last;
    size_t n_in_turn;
    enum errc code;
};

static void lock(struct census *census) {
    CHECK(pthread_mutex_lock(&census->lock) == 0);
}

static void unlock(struct census *census) {
    CHECK(pthread_mutex_unlock(&census->lock) == 0);
}

static uint64_t now_ms(const struct census *census) {
    return world_mono_ms(census->service->world);
}

static bool is_stopping(struct census *census) {
    return atomic_load(&census->ticker.is_stopping);
}

/* --- recent increases of counters --- */

static int64_t counter_value(enum census_counter counter) {
    static const enum metric metrics[] = {[CENSUS_LEADER_CHANGES] = METRIC_RAFT_LEADER_CHANGES,
                                          [CENSUS_REQUESTS] = METRIC_REQUESTS,
                                          [CENSUS_UNSERVED] = METRIC_REQUESTS_UNSERVED,
                                          [CENSUS_RECORDS_MISSED] = METRIC_AUDIT_MISSED,
                                          [CENSUS_UNRECORDED] = METRIC_AUDIT_UNRECORDED};

    return counter < CENSUS_SINK_FAILURES
               ? metric_total(metrics[counter])
               : metric_total_at(METRIC_AUDIT_FAILURES, counter - CENSUS_SINK_FAILURES);
}

static void take_sample(struct census *census) {
    struct sample sample = {.at_ms = now_ms(census)};

    if (census->n_samples > 0 &&
        sample.at_ms < census->samples[(census->n_samples - 1) % SAMPLES].at_ms + SAMPLE_MS) {
        return;
    }
    for (unsigned i = 0; i < CENSUS_COUNTERS; i++) {
        sample.values[i] = counter_value(i);
    }
    lock(census);
    census->samples[census->n_samples++ % SAMPLES] = sample;
    unlock(census);
}

uint64_t census_increase(struct census *census, enum census_counter counter, unsigned minutes) {
    const uint64_t now = now_ms(census);
    int64_t before = 0; /* if no sample is old enough, count from the start of the process */

    lock(census);
    for (size_t i = 1; i <= SAMPLES && i <= census->n_samples; i++) {
        const struct sample *sample = &census->samples[(census->n_samples - i) % SAMPLES];
        if (sample->at_ms + (uint64_t)minutes * 60 * 1000 <= now) {
            before = sample->values[counter];
            break;
        }
    }
    unlock(census);
    return (uint64_t)(counter_value(counter) - before);
}

/* --- the history and the probes --- */

/* Returns the highest lag of any replica or failover group that this region feeds. */
static int64_t highest_lag_ms(const struct service *service) {
    static const struct group_conflicts no_conflicts;
    struct group_summary *groups = NULL;
    size_t n = 0;
    int64_t highest = 0;

    for (unsigned i = 0; i < LIMIT_PEERS; i++) {
        const int64_t lag_ms = metric_now_at(METRIC_SHIP_LAG, i, 0);
        highest = lag_ms > highest ? lag_ms : highest;
    }
    if (group_summaries_read(service->engine, &no_conflicts, world_wall_ms(service->world), &groups,
                             &n) != OK) {
        n = 0;
        highest = -1;
    }
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < groups[i].n_members; k++) {
            const int64_t lag_ms = groups[i].members[k].lag_ms;
            highest = lag_ms > highest ? lag_ms : highest;
        }
    }
    free(groups);
    return highest;
}

/* Does the work that is due every second. A long round calls this too, so that it leaves no gap. */
static void observe(struct census *census) {
    const struct service *service = census->service;
    const int64_t real_ms = world_real_ms(service->world);

    if (history_ring_is_due(census->history, real_ms)) {
        struct history_counts totals;
        history_counts_read(&totals);
        history_ring_close_slot(census->history, real_ms, &totals);
    }
    if (now_ms(census) < census->observed_ms + TICK_MS / 2) {
        return;
    }
    const bool is_leader = node_is_current_leader(service->node);
    census->observed_ms = now_ms(census);
    take_sample(census);
    link_probes_tick(census->probes, is_leader);
    if (is_leader) {
        history_ring_note_lag(census->history, highest_lag_ms(service));
    }
}

struct history_ring *census_history(struct census *census) {
    return census->history;
}

struct link_probes *census_probes(struct census *census) {
    return census->probes;
}

/* --- the scan --- */

/* AWS Secrets Manager is skipped, because it cannot be asked about duplicate primaries. */
static void add_peer(void *arg, const struct peer_region *region) {
    struct census_result *result = arg;

    if (peer_region_is_peer(region) && !peer_region_is_cloud(region) &&
        result->n_peers < LIMIT_PEERS) {
        struct census_peer *peer = &result->peers[result->n_peers++];
        (void)snprintf(peer->region, sizeof(peer->region), "%s", region->name);
    }
}

static void count_promoted(struct round *round, const struct name_place *place,
                           const Redoubt__Secret *secret) {
    const char *origin = secret->promoted_from->region;

    if (round->fingerprints.len < PRIMARIES_MAX * sizeof(uint64_t)) {
        buf_append_le64(&round->fingerprints, primary_fingerprint(place, secret));
    } else {
        round->has_too_many = true;
    }
    for (size_t i = 0; origin != NULL && i < round->result.n_peers; i++) {
        Redoubt__Outbox *entry = NULL;
        if (strcmp(round->result.peers[i].region, origin) != 0) {
            continue;
        }
        round->code =
            view_outbox(round->view, origin, place->account, place->name, secret->suffix, &entry);
        if (entry != NULL && entry->kind == REDOUBT__OUTBOX_KIND__OUTBOX_PROMOTED) {
            round->questions[i].unheard++;
        }
        redoubt__outbox__free_unpacked(entry, NULL);
    }
}

static void count_lockout(struct round *round, const struct name_place *place,
                          const Redoubt__Secret *secret) {
    enum { NAMED_MAX = 5 };
    struct census_result *result = &round->result;
    struct lockout lockout;

    round->code = lockout_check(&round->lockouts, round->view, place->account, secret, &lockout);
    result->partly_locked += lockout.kind == LOCKOUT_OTHER;
    if (lockout.kind != LOCKOUT_READS || ++result->locked > NAMED_MAX) {
        return;
    }
    const size_t len = strlen(result->locked_names);
    if (len + strlen(place->name) + sizeof(", ") <= sizeof(result->locked_names)) {
        char *end = stpcpy(result->locked_names + len, len > 0 ? ", " : "");
        memcpy(end, place->name, strlen(place->name) + 1);
    }
}

/* A copy in another account is not counted, because its source stands for it. */
static void count_unreplicated(struct round *round, const struct name_place *place,
                               const Redoubt__Secret *secret) {
    const Redoubt__Group *group = groups_find_secret(round->groups, place->account, place->name);
    struct view_links links;

    if (secret->account_origin != NULL ||
        (secret->group != NULL && group != NULL && group->config->n_members > 1)) {
        return;
    }
    round->code = view_links(round->view, place->account, place->name, &links);
    if (round->code == OK) {
        round->result.unreplicated += links.n == 0;
        view_links_free(&links);
    }
}

static bool count_secret(void *arg, const struct name_place *place, const Redoubt__Secret *secret) {
    struct round *round = arg;
    struct census_result *result = &round->result;

    round->last = *place;
    if (primary_is_writable(round->groups, place, secret)) {
        const Redoubt__RotationRun *run = rotation_run(secret);
        const Redoubt__AccountLink *copy = secret->account_link;
        result->promoted_elsewhere += secret->successor != NULL;
        result->rotations_failing += run != NULL && run->failures > 0;
        result->copies_failed += copy != NULL && copy->failure != NULL && !copy->detached;
        count_unreplicated(round, place, secret);
        if (secret->promoted_from != NULL && round->code == OK) {
            count_promoted(round, place, secret);
        }
    }
    if (secret->policy != NULL && round->code == OK) {
        count_lockout(round, place, secret);
    }
    return ++round->n_in_turn < PRIMARIES_TURN && round->code == OK;
}

/* Scans the secrets in chunks of PRIMARIES_TURN. Each chunk uses a new view, because an open view
 * prevents the storage engine from deleting obsolete table files. */
static enum errc scan(struct round *round) {
    enum errc code = OK;

    do {
        const struct name_place after = round->last;
        AUTO(groups_release) Redoubt__Groups *groups = NULL;
        struct view *view = view_new(round->census->service->engine);
        if (view == NULL) {
            return ERR_NO_MEMORY;
        }
        view_spare_cache(view);
        round->view = view;
        round->n_in_turn = 0;
        code = view_groups(view, &groups);
        round->groups = groups;
        if (code == OK) {
            code =
                view_each_name(view, after.account[0] != '\0' ? &after : NULL, count_secret, round);
        }
        view_free(view);
        observe(round->census);
        code = code == OK ? round->code : code;
        code = is_stopping(round->census) ? ERR_UNAVAILABLE : code;
    } while (code == OK && round->n_in_turn == PRIMARIES_TURN);
    return code == OK && round->fingerprints.failed ? ERR_NO_MEMORY : code;
}

/* --- the results --- */

static void publish(struct census *census, const struct census_result *result) {
    lock(census);
    census->result = *result;
    unlock(census);
    metric_set(METRIC_PROMOTED_ELSEWHERE, (int64_t)result->promoted_elsewhere);
    metric_set(METRIC_ROTATIONS_FAILING, (int64_t)result->rotations_failing);
    metric_set(METRIC_COPIES_FAILED, (int64_t)result->copies_failed);
    metric_set(METRIC_SECRETS_LOCKED, (int64_t)result->locked);
    metric_set(METRIC_SECRETS_UNREPLICATED, (int64_t)result->unreplicated);
    metric_unset(METRIC_DUPLICATE_PRIMARIES);
    for (size_t i = 0; i < result->n_peers; i++) {
        metric_set_at(METRIC_DUPLICATE_PRIMARIES,
                      metrics_place(METRIC_BY_REGION, result->peers[i].region),
                      (int64_t)result->peers[i].duplicates);
    }
}

static void forget(struct census *census) {
    static const enum metric gauges[] = {
        METRIC_PROMOTED_ELSEWHERE,  METRIC_ROTATIONS_FAILING, METRIC_COPIES_FAILED,
        METRIC_DUPLICATE_PRIMARIES, METRIC_SHIP_PAUSED,       METRIC_SHIP_UNCONFIRMED,
        METRIC_SHIP_WITHOUT_PEER,   METRIC_SECRETS_LOCKED,    METRIC_SECRETS_UNREPLICATED};

    lock(census);
    census->result.counted_ms = 0;
    census->result.n_peers = 0;
    census->result.conflicts.n = 0;
    unlock(census);
    for (size_t i = 0; i < ARRAY_LEN(gauges); i++) {
        metric_unset(gauges[i]);
    }
}

static enum errc publish_links(const struct service *service) {
    struct replication_report *report = calloc(1, sizeof(*report));
    enum errc code = report != NULL ? replication_regions_read(service, report) : ERR_NO_MEMORY;
    uint64_t without_peer = 0;

    metric_unset(METRIC_SHIP_PAUSED);
    metric_unset(METRIC_SHIP_UNCONFIRMED);
    for (size_t i = 0; code == OK && i < report->n_regions; i++) {
        const struct replication_region *to = &report->regions[i];
        const unsigned place = metrics_place(METRIC_BY_REGION, to->region);
        if (to->is_peer) {
            metric_set_at(METRIC_SHIP_PAUSED, place, to->is_paused);
            metric_set_at(METRIC_SHIP_UNCONFIRMED, place,
                          to->is_unconfirmed && !to->is_paused && to->outage[0] == '\0');
        } else {
            without_peer += to->waiting + to->failed;
        }
    }
    if (code == OK) {
        metric_set(METRIC_SHIP_WITHOUT_PEER, (int64_t)without_peer);
    }
    free(report);
    return code;
}

/* --- the peers --- */

/* Uses the previous scan's result for the peer at index `at` until that peer responds. If the peer
 * has not been notified of a promotion, the secret is assumed to be a duplicate primary: the peer
 * still has the former primary, unless a user has deleted it. */
static void assume_answer(struct round *round, size_t at) {
    const struct census_result *before = &round->census->result; /* only this thread writes it */
    struct census_peer *peer = &round->result.peers[at];
    struct question *question = &round->questions[at];

    (void)snprintf(peer->unchecked, sizeof(peer->unchecked), "the region has not answered yet");
    for (size_t i = 0; i < before->n_peers; i++) {
        if (strcmp(before->peers[i].region, peer->region) == 0) {
            *peer = before->peers[i];
        }
    }
    question->known = peer->unchecked[0] == '\0' ? peer->duplicates : 0;
    if (question->unheard > peer->duplicates) {
        peer->duplicates = question->unheard;
    }
}

/* Runs on the peer client's thread. */
static void call_done(struct peer_call *call) {
    struct question *question = call->arg;

    atomic_store(&question->is_pending, false);
}

static void send_question(struct round *round, size_t at) {
    struct question *question = &round->questions[at];
    struct peer_call *call = peer_call_new();

    if (call == NULL) {
        return;
    }
    call->region = round->result.peers[at].region;
    call->path = PRIMARIES_PATH;
    call->content_type = "application/octet-stream";
    call->done_cb = call_done;
    call->arg = question;
    buf_append(&call->body, round->fingerprints.data, round->fingerprints.len);
    atomic_store(&question->is_pending, true);
    if (call->body.failed || peer_client_call(round->census->service->peers, call) != OK) {
        peer_call_free(call);
    } else {
        question->call = call;
    }
}

static void log_duplicates(const struct census_peer *peer, const struct buf *answer) {
    const size_t len = answer->len - PRIMARIES_COUNTS;
    char names[PRIMARIES_NAMES];

    (void)snprintf(names, sizeof(names), "%.*s", (int)(len < sizeof(names) ? len : sizeof(names)),
                   (const char *)answer->data + PRIMARIES_COUNTS);
    LOG_WARN("primaries.duplicate", F_STR("region", peer->region), F_U64("count", peer->duplicates),
             F_STR("secrets", names));
}

static bool take_answer(struct round *round, size_t at) {
    const struct peer_call *call = round->questions[at].call;
    struct census_peer *peer = &round->result.peers[at];
    const bool is_answered = call != NULL && call->code == OK && call->status == 200 &&
                             call->response.len >= PRIMARIES_COUNTS &&
                             get_le64(call->response.data) <= PRIMARIES_MAX &&
                             get_le64(call->response.data + sizeof(uint64_t)) <= PRIMARIES_MAX;
    const char *why = round->has_too_many ? "there are too many promoted secrets" : "";

    if (is_answered) {
        peer->duplicates = get_le64(call->response.data);
        peer->kept = get_le64(call->response.data + sizeof(uint64_t));
    } else if (call != NULL && call->code == OK && call->status == 404) {
        why = "the region runs an older release";
    } else {
        why = "the region does not answer";
    }
    if (is_answered && peer->duplicates > 0 && peer->duplicates != round->questions[at].known) {
        log_duplicates(peer, &call->response);
    }
    (void)snprintf(peer->unchecked, sizeof(peer->unchecked), "%s", why);
    return is_answered;
}

static void wait_for_answer(struct round *round, struct question *question) {
    bool is_cancelled = false;

    while (question->call != NULL && atomic_load(&question->is_pending)) {
        if (!is_cancelled && is_stopping(round->census)) {
            peer_client_cancel(round->census->service->peers, question->call);
            is_cancelled = true;
        }
        observe(round->census);
        (void)poll(NULL, 0, POLL_MS);
    }
}

/* Queries the peers one at a time, so that only one copy of the request body is in memory. */
static void ask_peers(struct round *round) {
    struct census *census = round->census;

    qsort(round->fingerprints.data, round->fingerprints.len / sizeof(uint64_t), sizeof(uint64_t),
          primary_fingerprint_order);
    for (size_t i = 0; i < round->result.n_peers && !is_stopping(census); i++) {
        const uint64_t began_ms = now_ms(census);
        send_question(round, i);
        wait_for_answer(round, &round->questions[i]);
        if (take_answer(round, i)) {
            round->cost_ms += now_ms(census) - began_ms;
        }
        peer_call_free(round->questions[i].call);
        publish(census, &round->result);
    }
}

/* --- the thread --- */

static enum errc run_round(struct round *round) {
    struct census *census = round->census;
    const struct service *service = census->service;
    const uint64_t began_ms = now_ms(census);
    enum errc code = publish_links(service);

    round->result.counted_ms = world_wall_ms(service->world);
    if (service->regions != NULL) {
        peer_regions_each(service->regions, add_peer, &round->result);
    }
    code = code == OK ? scan(round) : code;
    code = code == OK ? group_conflicts_count(service->engine, &round->result.conflicts) : code;
    round->cost_ms = now_ms(census) - began_ms;
    if (code != OK) {
        return code;
    }
    if (round->fingerprints.len == 0) {
        round->result.n_peers = 0;
    }
    for (size_t i = 0; i < round->result.n_peers; i++) {
        assume_answer(round, i);
    }
    publish(census, &round->result);
    if (round->result.n_peers > 0) {
        ask_peers(round);
    }
    return OK;
}

/* Scans the secrets and queries the peers. Returns the time spent, in milliseconds. */
static uint64_t count_all(struct census *census) {
    struct round *round = calloc(1, sizeof(*round));
    enum errc code = ERR_NO_MEMORY;
    uint64_t cost_ms = 0;

    if (round != NULL) {
        round->census = census;
        round->lockouts.region = census->service->region;
        round->lockouts.principals.credentials = census->service->credentials;
        buf_init(&round->fingerprints, LIMIT_HTTP_BODY);
        code = run_round(round);
        cost_ms = round->cost_ms;
        buf_fini(&round->fingerprints);
        lockout_checker_fini(&round->lockouts);
        free(round);
    }
    if (code != OK && !is_stopping(census)) {
        LOG_WARN("census.failed", F_STR("error", errc_sentence(code)));
        forget(census);
    }
    return cost_ms;
}

static uint64_t tick(void *arg) {
    struct census *census = arg;
    uint64_t refresh_from_ms, poll_from_ms;
    uint64_t ticket;
    bool is_requested;

    observe(census);
    lock(census);
    census->expires_ms = now_ms(census) + STALE_MS + STALE_SCANS * census->cost_ms;
    ticket = census->requested;
    is_requested = census->served < ticket;
    refresh_from_ms = census->refresh_from_ms;
    poll_from_ms = census->poll_from_ms;
    unlock(census);
    if (!node_is_current_leader(census->service->node)) {
        forget(census);
        census->round_at_ms = refresh_from_ms = poll_from_ms = 0;
    } else if (is_requested || now_ms(census) >= census->round_at_ms) {
        const uint64_t former_ms = census->cost_ms;
        const uint64_t cost_ms = census->cost_ms = count_all(census);
        /* The pause before the next scan is based on the faster of the last two scans. Otherwise
         * one delay, such as a peer's late answer, would leave the metrics outdated for minutes. */
        const uint64_t rest_ms = (cost_ms < former_ms ? cost_ms : former_ms) * ROUND_REST;
        census->round_at_ms = now_ms(census) + (rest_ms > ROUND_MS ? rest_ms : ROUND_MS);
        refresh_from_ms = cost_ms < CHEAP_MS ? 0 : now_ms(census) + cost_ms * REFRESH_REST;
        poll_from_ms = now_ms(census) + rest_ms;
    }
    lock(census);
    census->refresh_from_ms = refresh_from_ms;
    census->poll_from_ms = poll_from_ms;
    /* After a slow scan, also mark as served the refresh requests that arrived during the scan. */
    census->served = refresh_from_ms != 0 && census->requested > ticket && is_requested
                         ? census->requested
                         : ticket;
    unlock(census);
    /* Ticks follow the wall clock, so that all nodes close a slot of the history together. */
    return TICK_MS - (uint64_t)world_real_ms(census->service->world) % TICK_MS;
}

struct census *census_start(const struct service *service) {
    struct census *census = calloc(1, sizeof(*census));
    struct history_counts totals;

    if (census == NULL) {
        return NULL;
    }
    history_counts_read(&totals);
    census->service = service;
    census->history = history_ring_new(world_real_ms(service->world), &totals);
    census->probes = link_probes_new(service);
    CHECK(pthread_mutex_init(&census->lock, NULL) == 0);
    if (census->history == NULL || census->probes == NULL) {
        census_free(census);
        return NULL;
    }
    ticker_start(&census->ticker, "census", 0, tick, census);
    return census;
}

void census_stop(struct census *census) {
    if (census != NULL) {
        ticker_join(&census->ticker);
    }
}

void census_free(struct census *census) {
    if (census != NULL) {
        ticker_join(&census->ticker);
        forget(census);
        link_probes_free(census->probes);
        history_ring_free(census->history);
        CHECK(pthread_mutex_destroy(&census->lock) == 0);
        free(census);
    }
}

uint64_t census_refresh(struct census *census, bool is_polling) {
    uint64_t ticket = 0;

    lock(census);
    if (now_ms(census) >= (is_polling ? census->poll_from_ms : census->refresh_from_ms)) {
        ticket = ++census->requested;
    }
    unlock(census);
    ticker_wake(&census->ticker);
    return ticket;
}

bool census_is_done(struct census *census, uint64_t ticket) {
    bool is_done;

    lock(census);
    is_done = census->served >= ticket;
    unlock(census);
    return is_done;
}

void census_read(struct census *census, struct census_result *ret) {
    lock(census);
    *ret = census->result;
    ret->counted_ms = now_ms(census) <= census->expires_ms ? ret->counted_ms : 0;
    unlock(census);
}
