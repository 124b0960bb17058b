#include "api/status/census.h"

#include "api/access/lockout.h"
#include "api/machine_lag.h"
#include "api/peer/primaries_endpoint.h"
#include "api/status/at_risk.h"
#include "api/status/history.h"
#include "api/status/key_drift.h"
#include "api/status/replication_report.h"
#include "base/bytes.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/shifted_world.h"
#include "state/commands/rotation.h"
#include "storage/former_keys.h"
#include "storage/groups/group_role.h"
#include "storage/related_keys.h"
#include "storage/rotation.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    TICK_MS = 1000,
    ROUND_MS = 15 * 1000, /* minimum pause between scans; a typical scrape interval */
    ROUND_REST = 200,     /* pause for 200 times a scan's duration, to use 0.5% of a core */
    CHEAP_MS = 100,       /* after a scan faster than this, a refresh may start at once */
    REFRESH_REST = 20,    /* after two slower scans, a refresh waits 20 times their duration */
    /* The results expire if the job begins no turn for STALE_MS plus STALE_SCANS times the duration
     * of the last scan, because the job is then probably stuck. */
    STALE_MS = 15 * 1000,
    STALE_SCANS = 10,
    SAMPLE_MS = 10 * 1000,
    SAMPLES = 15 * 60 * 1000 / SAMPLE_MS + 2,
};

struct sample {
    uint64_t at_ms; /* monotonic */
    int64_t values[CENSUS_COUNTERS];
};

struct census {
    const struct service *service;
    struct history_ring *history;

    pthread_mutex_t lock; /* protects the members below */
    struct census_result result;
    uint64_t expires_ms; /* monotonic; `result` is not believed after this time */
    uint64_t refresh_from_ms;
    uint64_t poll_from_ms;          /* like refresh_from_ms, for callers that poll */
    struct sample samples[SAMPLES]; /* a ring buffer */
    size_t n_samples;               /* the total number taken, including overwritten samples */
};

struct question {
    uint64_t unheard; /* promotions that the peer has not been notified of yet */
    uint64_t known;   /* duplicate primaries that the previous scan found */
};

struct cost {
    uint64_t scan_ms;  /* the time spent scanning the store */
    uint64_t total_ms; /* includes the wait for peers that responded */
};

struct round;
/* Counts one page of secrets or keys. `after` is NULL for the first page. */
typedef enum errc walk_fn(struct round *round, const struct name_place *after);

struct round {
    struct job *job;
    walk_fn *walk;
    struct census *census;
    struct census_result result;
    struct question questions[LIMIT_PEERS]; /* in the order of result.peers */
    struct buf fingerprints; /* one for each secret that was promoted in this region */
    bool has_too_many;
    struct cost cost;
    const struct view *view;
    const Redoubt__Groups *groups; /* read from `view`; may be NULL */
    struct lockout_checker lockouts;
    struct key_drift_checker drift;
    struct name_place last;
    struct exposure_cursor exposed;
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

/* --- the history --- */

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

/* The turns follow the wall clock, so that all nodes close a slot of the history together. */
void census_samples_job(struct job *job, void *arg) {
    struct census *census = arg;
    const struct service *service = census->service;

    do {
        const int64_t real_ms = world_real_ms(service->world);

        if (history_ring_is_due(census->history, real_ms)) {
            struct history_counts totals;
            history_counts_read(&totals);
            history_ring_close_slot(census->history, real_ms, &totals);
        }
        take_sample(census);
        if (node_is_current_leader(service->node)) {
            history_ring_note_lag(census->history, highest_lag_ms(service));
        }
    } while (job_sleep(job, TICK_MS - (uint64_t)world_real_ms(service->world) % TICK_MS));
}

struct history_ring *census_history(struct census *census) {
    return census->history;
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

static void count_protection(struct round *round, const struct name_place *place,
                             const Redoubt__Secret *secret) {
    struct census_result *result = &round->result;
    struct view_links links = {.n = 0};

    if (secret_protection(round->groups, place->account, secret, &links) != SECRET_AT_RISK) {
        return;
    }
    round->code = view_links(round->view, place->account, place->name, &links);
    if (round->code == OK) {
        const bool is_at_risk =
            secret_protection(round->groups, place->account, secret, &links) == SECRET_AT_RISK;

        result->unreplicated += links.n == 0;
        result->secrets_at_risk += is_at_risk;
        result->replicated += !is_at_risk;
        view_links_free(&links);
    }
}

/* A failover that interrupts an adoption leaves such secrets in the former primary. */
static bool is_ungrouped(const struct round *round, const struct name_place *place,
                         const Redoubt__Secret *secret) {
    const Redoubt__Group *group = groups_find_secret(round->groups, place->account, place->name);

    return group != NULL && !group->is_leaving && secret->account_origin == NULL &&
           group_role(group, round->groups->region, secret) == GROUP_OUTSIDE;
}

static void count_key_drift(struct round *round, const struct name_place *place,
                            const Redoubt__Secret *secret) {
    const Redoubt__Group *group = groups_find_secret(round->groups, place->account, place->name);
    bool has_drifted = false;

    if (group != NULL && secret->group != NULL) {
        round->code = key_drift_check(&round->drift, round->view, round->groups->region,
                                      group->config, secret, &has_drifted);
    }
    round->result.keys_differ += has_drifted;
}

/* A misdated rotation that is due soon corrects its own dates, so it needs no repair. */
static bool is_postponed(const Redoubt__Secret *secret, int64_t now_ms) {
    int64_t due_ms = 0;

    return rotation_due(secret, &due_ms) && due_ms > now_ms + LIMIT_FUTURE_MS &&
           rotation_is_misdated(secret, now_ms);
}

/* Counts a secret if the other members of its group may have one of its versions under the wrong
 * KMS key. Every member checks this, because only the region that wrote a version has it under the
 * right key. The result covers one group at a time, since the advice names that group. */
static void count_unguarded(struct round *round, const struct name_place *place,
                            const Redoubt__Secret *secret) {
    const Redoubt__Group *group = groups_find_secret(round->groups, place->account, place->name);
    struct census_result *result = &round->result;
    AUTO(secret_keys_fini) struct secret_keys keys = {.present = NULL};
    const char *former = NULL;

    if (group == NULL || group->config->marks_former_keys ||
        (result->unguarded > 0 && strcmp(result->unguarded_group, group->config->name) != 0)) {
        return;
    }
    round->code = view_secret_keys(round->view, place->account, secret, &keys);
    for (size_t i = 0; round->code == OK && former == NULL && i < secret->n_versions; i++) {
        round->code =
            view_unmarked_key(round->view, place->account, &keys, secret->versions[i], &former);
    }
    if (former != NULL) {
        result->unguarded++;
        (void)snprintf(result->unguarded_group, sizeof(result->unguarded_group), "%s",
                       group->config->name);
    }
}

static void count_replica(struct census_result *result, const Redoubt__Origin *origin) {
    for (size_t i = 0; i < result->n_peers; i++) {
        result->peers[i].replicas += strcmp(result->peers[i].region, origin->region) == 0;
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
        result->misdated += is_postponed(secret, result->counted_ms);
        result->copies_failed += copy != NULL && copy->failure != NULL && !copy->detached;
        result->ungrouped += is_ungrouped(round, place, secret);
        count_protection(round, place, secret);
        if (secret->kms_key_id != NULL && round->code == OK) {
            count_key_drift(round, place, secret);
        }
        if (secret->promoted_from != NULL && round->code == OK) {
            count_promoted(round, place, secret);
        }
    }
    if (secret->replica_of != NULL && secret->group == NULL) {
        count_replica(result, secret->replica_of);
    }
    if (secret->group != NULL && round->code == OK) {
        count_unguarded(round, place, secret);
    }
    if (secret->policy != NULL && round->code == OK) {
        count_lockout(round, place, secret);
    }
    return ++round->n_in_turn < PRIMARIES_TURN && round->code == OK;
}

static bool count_key(void *arg, const char *account, const Redoubt__Key *key) {
    struct round *round = arg;

    for (size_t i = 0; round->code == OK && i < key_count_parts(key); i++) {
        struct lockout lockout;
        char arn[ARN_MAX];

        round->code =
            lockout_check_key(&round->lockouts, round->view, account, key, i, arn, &lockout);
        round->result.keys_locked += lockout.kind == LOCKOUT_READS;
        round->result.keys_partly_locked += lockout.kind == LOCKOUT_OTHER;
    }
    round->result.keys_at_risk += key_is_at_risk(round->groups, account, key);
    (void)snprintf(round->last.account, sizeof(round->last.account), "%s", account);
    (void)snprintf(round->last.name, sizeof(round->last.name), "%s", key->id);
    return ++round->n_in_turn < PRIMARIES_TURN;
}

static enum errc walk_secrets(struct round *round, const struct name_place *after) {
    return view_each_name(round->view, after, count_secret, round);
}

static enum errc walk_keys(struct round *round, const struct name_place *after) {
    return after != NULL
               ? view_each_key_behind(round->view, after->account, after->name, count_key, round)
               : view_each_key(round->view, NULL, "", count_key, round);
}

static enum errc scan_page(void *arg, struct view *view, bool *ret_has_more) {
    struct round *round = arg;
    const struct name_place after = round->last;
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    enum errc code = view_groups(view, &groups);

    view_spare_cache(view);
    round->view = view;
    round->groups = groups;
    round->n_in_turn = 0;
    if (code == OK) {
        code = round->walk(round, after.account[0] != '\0' ? &after : NULL);
    }
    *ret_has_more = round->n_in_turn == PRIMARIES_TURN;
    code = code == OK ? round->code : code;
    return code == OK && round->fingerprints.failed ? ERR_NO_MEMORY : code;
}

static enum errc scan_all(struct round *round, walk_fn *walk) {
    round->walk = walk;
    round->last.account[0] = '\0';
    return job_scan(round->job, 0, scan_page, round);
}

static enum errc find_affected(void *arg, struct view *view, bool *ret_has_more) {
    struct census_result *result = &((struct round *)arg)->result;
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    enum errc code = view_groups(view, &groups);

    *ret_has_more = false;
    for (size_t i = 0; code == OK && groups != NULL && i < groups->n_items; i++) {
        if (result->affected.n == 0 && group_is_led_by(groups->items[i], groups->region)) {
            code = failover_callers_find(view, groups->region, groups->items[i]->config,
                                         &result->affected);
        }
    }
    return code;
}

static enum errc count_machines(void *arg, struct view *view, bool *ret_has_more) {
    struct round *round = arg;
    struct public_endpoint *endpoint = malloc(sizeof(*endpoint));
    struct machine_tally tally;

    *ret_has_more = false;
    if (endpoint == NULL) {
        return ERR_NO_MEMORY;
    }
    endpoint_board_read(round->census->service->endpoint, endpoint);
    const enum errc code =
        machines_count(view, round->result.counted_ms, machine_is_lagging, endpoint, &tally);

    round->result.lagging_machines = tally.n;
    free(endpoint);
    return code;
}

static enum errc count_exposed(void *arg, struct view *view, bool *ret_has_more) {
    struct round *round = arg;

    view_spare_cache(view);
    const enum errc code =
        exposure_count(round->census->service, view, &round->exposed, &round->result.exposure);

    *ret_has_more = round->exposed.kind < EXPOSED_KINDS;
    return code;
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
    metric_set(METRIC_KEYS_LOCKED, (int64_t)result->keys_locked);
    metric_set(METRIC_SECRETS_UNREPLICATED, (int64_t)result->unreplicated);
    metric_set(METRIC_SECRETS_AT_RISK, (int64_t)result->secrets_at_risk);
    metric_set(METRIC_KEYS_AT_RISK, (int64_t)result->keys_at_risk);
    metric_set(METRIC_EXPOSED, (int64_t)exposure_total(&result->exposure) +
                                   exposure_of_credentials(census->service));
    metric_unset(METRIC_DUPLICATE_PRIMARIES);
    for (size_t i = 0; result->has_promoted && i < result->n_peers; i++) {
        metric_set_at(METRIC_DUPLICATE_PRIMARIES,
                      metrics_place(METRIC_BY_REGION, result->peers[i].region),
                      (int64_t)result->peers[i].duplicates);
    }
}

static void forget(struct census *census) {
    static const enum metric gauges[] = {METRIC_PROMOTED_ELSEWHERE,
                                         METRIC_ROTATIONS_FAILING,
                                         METRIC_COPIES_FAILED,
                                         METRIC_DUPLICATE_PRIMARIES,
                                         METRIC_SHIP_PAUSED,
                                         METRIC_SHIP_UNCONFIRMED,
                                         METRIC_SHIP_WITHOUT_PEER,
                                         METRIC_SECRETS_LOCKED,
                                         METRIC_SECRETS_UNREPLICATED,
                                         METRIC_SECRETS_AT_RISK,
                                         METRIC_KEYS_AT_RISK,
                                         METRIC_KEYS_LOCKED,
                                         METRIC_EXPOSED};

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
            without_peer += replication_region_stranded(to);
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
    for (size_t i = 0; before->has_promoted && i < before->n_peers; i++) {
        if (strcmp(before->peers[i].region, peer->region) == 0) {
            const uint64_t replicas = peer->replicas;

            *peer = before->peers[i];
            peer->replicas = replicas;
        }
    }
    question->known = peer->unchecked[0] == '\0' ? peer->duplicates : 0;
    if (question->unheard > peer->duplicates) {
        peer->duplicates = question->unheard;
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

static bool take_answer(struct round *round, size_t at, const struct peer_call *call) {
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

/* Queries the peers one at a time, so that only one copy of the request body is in memory. */
static void ask_peers(struct round *round) {
    struct census *census = round->census;

    qsort(round->fingerprints.data, round->fingerprints.len / sizeof(uint64_t), sizeof(uint64_t),
          primary_fingerprint_order);
    for (size_t i = 0; i < round->result.n_peers && job_may_continue(round->job); i++) {
        const uint64_t began_ms = now_ms(census);
        struct peer_call *call =
            peer_call_to(round->result.peers[i].region, PRIMARIES_PATH, "application/octet-stream");

        if (call != NULL) {
            buf_append(&call->body, round->fingerprints.data, round->fingerprints.len);
        }
        const bool is_called = call != NULL && !call->body.failed && job_call(round->job, &call, 1);

        if (take_answer(round, i, is_called ? call : NULL)) {
            round->cost.total_ms += now_ms(census) - began_ms;
        }
        peer_call_free(call);
        publish(census, &round->result);
    }
}

/* --- the job --- */

static enum errc run_round(struct round *round) {
    struct census *census = round->census;
    const struct service *service = census->service;
    const uint64_t began_ms = now_ms(census);
    enum errc code = publish_links(service);

    round->result.counted_ms = world_wall_ms(service->world);
    if (service->regions != NULL) {
        peer_regions_each(service->regions, add_peer, &round->result);
    }
    code = code == OK ? scan_all(round, walk_secrets) : code;
    code = code == OK ? scan_all(round, walk_keys) : code;
    code = code == OK ? job_scan(round->job, 0, find_affected, round) : code;
    code = code == OK ? job_scan(round->job, 0, count_machines, round) : code;
    code = code == OK ? job_scan(round->job, 0, count_exposed, round) : code;
    code = code == OK ? group_conflicts_count(service->engine, &round->result.conflicts) : code;
    round->cost.scan_ms = now_ms(census) - began_ms;
    round->cost.total_ms = round->cost.scan_ms;
    if (code != OK) {
        return code;
    }
    round->result.has_promoted = round->fingerprints.len > 0;
    for (size_t i = 0; round->result.has_promoted && i < round->result.n_peers; i++) {
        assume_answer(round, i);
    }
    publish(census, &round->result);
    if (round->result.has_promoted) {
        ask_peers(round);
    }
    return OK;
}

/* Scans the secrets and queries the peers. */
static struct cost count_all(struct census *census, struct job *job) {
    struct round *round = calloc(1, sizeof(*round));
    enum errc code = ERR_NO_MEMORY;
    struct cost cost = {0, 0};

    if (round != NULL) {
        round->job = job;
        round->census = census;
        round->lockouts.region = census->service->region;
        round->lockouts.principals.credentials = census->service->credentials;
        buf_init(&round->fingerprints, LIMIT_HTTP_BODY);
        code = run_round(round);
        cost = round->cost;
        buf_fini(&round->fingerprints);
        lockout_checker_fini(&round->lockouts);
        key_drift_checker_fini(&round->drift);
        free(round);
    }
    if (code != OK && job_may_continue(job)) {
        LOG_WARN("census.failed", F_STR("error", errc_sentence(code)));
        forget(census);
    }
    return cost;
}

static void set_times(struct census *census, uint64_t refresh_from_ms, uint64_t poll_from_ms) {
    lock(census);
    census->refresh_from_ms = refresh_from_ms;
    census->poll_from_ms = poll_from_ms;
    unlock(census);
}

void census_job(struct job *job, void *arg) {
    struct census *census = arg;
    uint64_t round_at_ms = 0, refresh_from_ms = 0;
    struct cost last = {0, 0};

    do {
        lock(census);
        census->expires_ms = now_ms(census) + STALE_MS + STALE_SCANS * last.total_ms;
        unlock(census);
        /* A request that has arrived during a slow scan gets the result of that scan. */
        if (now_ms(census) >= round_at_ms ||
            (job_is_hurried(job) && now_ms(census) >= refresh_from_ms)) {
            const struct cost cost = count_all(census, job);
            const uint64_t scan_ms = job_usual_duration(&last.scan_ms, cost.scan_ms);
            const uint64_t rest_ms = job_usual_duration(&last.total_ms, cost.total_ms) * ROUND_REST;

            round_at_ms = now_ms(census) + (rest_ms > ROUND_MS ? rest_ms : ROUND_MS);
            /* The round trips to far peers must not delay a refresh. `redoubt status` would repeat
             * a problem that the operator has just cured. */
            refresh_from_ms = scan_ms < CHEAP_MS ? 0 : now_ms(census) + scan_ms * REFRESH_REST;
            set_times(census, refresh_from_ms, now_ms(census) + rest_ms);
        }
        job_caught_up(job);
    } while (job_sleep(job, TICK_MS));
    forget(census);
    set_times(census, 0, 0);
}

struct census *census_new(const struct service *service) {
    struct census *census = calloc(1, sizeof(*census));
    struct history_counts totals;

    if (census == NULL) {
        return NULL;
    }
    history_counts_read(&totals);
    census->service = service;
    census->history = history_ring_new(world_real_ms(service->world), &totals);
    CHECK(pthread_mutex_init(&census->lock, NULL) == 0);
    if (census->history == NULL) {
        census_free(census);
        return NULL;
    }
    return census;
}

void census_free(struct census *census) {
    if (census != NULL) {
        history_ring_free(census->history);
        CHECK(pthread_mutex_destroy(&census->lock) == 0);
        free(census);
    }
}

uint64_t census_refresh(struct census *census, bool is_polling) {
    lock(census);
    const bool may_scan =
        now_ms(census) >= (is_polling ? census->poll_from_ms : census->refresh_from_ms);

    unlock(census);
    return may_scan ? scheduler_hurry(census->service->scheduler, JOB_CENSUS) : 0;
}

void census_read(struct census *census, struct census_result *ret) {
    lock(census);
    *ret = census->result;
    ret->counted_ms = now_ms(census) <= census->expires_ms ? ret->counted_ms : 0;
    unlock(census);
}
