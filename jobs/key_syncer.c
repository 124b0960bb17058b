#include "jobs/key_syncer.h"

#include "api/due_board.h"
#include "api/kms/op_kms_regions.h"
#include "api/peer/key_changes.h"
#include "base/log.h"
#include "base/metrics.h"
#include "net/test_controls.h"
#include "storage/incident.h"
#include "storage/related_keys.h"

#include <stdio.h>
#include <string.h>

enum {
    REST_MS = 1000,
    BUSY_REST_MS = 20, /* after a turn that has changed a key, whose next step may be ready */
    REST_FACTOR = 9,   /* comparisons of many keys take at most a tenth of the time */
    KEY_ID_TEXT = 64,
};

/* The state of the exchanges with one region. A new leader starts without it. */
struct partner {
    char name[LIMIT_REGION_NAME + 1];
    uint64_t compare_ms; /* monotonic; from this time on, a turn exchanges all keys */
    uint64_t retry_ms;   /* monotonic; nothing is sent before this time */
    uint64_t failed_ms;  /* monotonic; the time of the first failure, if `is_failing` is set */
    bool is_failing;     /* the failure has been logged */
    bool is_needed;      /* in this turn: the region shares a key, and may be called */
    bool is_used;        /* in this turn */
    bool has_failed;     /* in this turn */
};

struct key_name {
    char account[LIMIT_ACCOUNT + 1];
    char id[KEY_ID_TEXT];
};

struct key_syncer {
    const struct service *service;
    struct job *job;
    struct partner partners[METRIC_PLACES_KEY_REGION]; /* in the order of the metric's labels */
    size_t n_partners;
    int64_t n_deleted_keys; /* see struct test_controls */
    /* The remaining members belong to the current turn. */
    struct kms_site site;
    struct arena arena;
    struct err err;
    uint64_t began_ms;
    bool has_changed;
    struct key_name after; /* the scan continues after this key */
    bool is_at_end;
    struct key_name batch[LIMIT_KEY_EXCHANGE];
    size_t n_batch;
    size_t batch_bytes;
};

/* --- Finding work --- */

static struct partner *partner_of(struct key_syncer *syncer, const char *region) {
    for (size_t i = 0; i < syncer->n_partners; i++) {
        if (strcmp(syncer->partners[i].name, region) == 0) {
            return &syncer->partners[i];
        }
    }
    if (syncer->n_partners == ARRAY_LEN(syncer->partners)) {
        return NULL;
    }
    struct partner *partner = &syncer->partners[syncer->n_partners];

    metrics_label(METRIC_BY_KEY_REGION, (unsigned)syncer->n_partners++, region);
    *partner = (struct partner){.is_failing = false};
    (void)snprintf(partner->name, sizeof(partner->name), "%s", region);
    return partner;
}

/* Returns true if the key should be exchanged with the region of `entry`, which may be NULL. */
static bool needs_exchange(struct key_syncer *syncer, const Redoubt__Key *key,
                           const Redoubt__KeyRegion *entry) {
    const struct service *service = syncer->service;

    if (entry == NULL || entry->is_deleted || !service_shares_identities(service, entry->name) ||
        peer_regions_is_paused(service->regions, entry->name)) {
        return false;
    }
    struct partner *partner = partner_of(syncer, entry->name);

    if (partner == NULL) {
        return false;
    }
    partner->is_needed = true;
    return partner->retry_ms <= syncer->began_ms &&
           (partner->compare_ms <= syncer->began_ms || entry->confirmed != kms_shared_digest(key) ||
            key->state == REDOUBT__KEY_STATE__KEY_CREATING);
}

static void note_failure(struct key_syncer *syncer, struct partner *partner, const char *key_id) {
    if (!partner->is_failing && job_may_continue(syncer->job)) {
        LOG_WARN("keys.exchange", F_STR("region", partner->name), F_STR("key", key_id),
                 F_STR("error", syncer->err.message));
        partner->failed_ms = world_mono_ms(syncer->service->world);
    }
    partner->is_failing = partner->has_failed = true;
}

/* Reports a region that the key depends on, but is not allowed to exchange keys with. A primary key
 * depends on all of its replicas, and a new replica key depends on its primary. */
static void check_trust(struct key_syncer *syncer, const Redoubt__Key *key,
                        const Redoubt__KeyRegion *entry) {
    const char *here = syncer->site.region;
    const bool is_new = kms_is_primary(key, entry->name) && kms_awaits_primary(&syncer->site, key);

    if (!(is_new || kms_is_primary(key, here)) || strcmp(entry->name, here) == 0 ||
        service_shares_identities(syncer->service, entry->name) ||
        !kms_region_counts(syncer->site.view, entry)) {
        return;
    }
    struct partner *partner = partner_of(syncer, entry->name);

    if (partner != NULL) {
        (void)err_set(&syncer->err, ERR_KMS_UNSUPPORTED,
                      "%s has a related key, but is not a peer that shares its identities with %s, "
                      "so %s. Make it such a peer.",
                      entry->name, here,
                      is_new ? "the replica key stays in the state Creating"
                             : "no rotation of the key can complete");
        note_failure(syncer, partner, key->id);
    }
}

static void name_key(struct key_name *name, const char *account, const char *id) {
    (void)snprintf(name->account, sizeof(name->account), "%s", account);
    (void)snprintf(name->id, sizeof(name->id), "%s", id);
}

static bool batch_has_room(const struct key_syncer *syncer) {
    return syncer->n_batch < LIMIT_KEY_EXCHANGE && syncer->batch_bytes < LIMIT_KEY_EXCHANGE_BYTES;
}

/* The ids of an account's single-Region keys sort before "mrk-", so the scan skips them at once. */
static bool scan_key(void *arg, const char *account, const Redoubt__Key *key) {
    struct key_syncer *syncer = arg;

    if (strcmp(key->id, KMS_MULTI_REGION_PREFIX) < 0) {
        name_key(&syncer->after, account, KMS_MULTI_REGION_PREFIX);
        syncer->is_at_end = false;
        return false;
    }
    name_key(&syncer->after, account, key->id);
    if (!key_is_exchanged(key)) {
        return true;
    }
    bool has_work = kms_regions_have_work(&syncer->site, key);

    for (size_t i = 0; i < key->multi_region->n_regions; i++) {
        check_trust(syncer, key, key->multi_region->regions[i]);
        has_work = needs_exchange(syncer, key, key->multi_region->regions[i]) || has_work;
    }
    if (has_work) {
        syncer->batch[syncer->n_batch++] = syncer->after;
        syncer->batch_bytes += redoubt__key__get_packed_size(key);
    }
    syncer->is_at_end = batch_has_room(syncer);
    return syncer->is_at_end;
}

/* Replaces the site's view, so that it shows the commands that were just applied. */
static enum errc renew_view(struct key_syncer *syncer) {
    view_free((struct view *)(uintptr_t)syncer->site.view);
    syncer->site.view = view_new(syncer->service->engine);
    syncer->site.now_ms = region_clock_date_ms(syncer->service->clock);
    syncer->site.is_early = !region_clock_may_remove(syncer->service->clock, syncer->site.now_ms);
    syncer->site.exposed_ms = syncer->site.view != NULL ? incident_keys_ms(syncer->site.view) : 0;
    return syncer->site.view != NULL ? OK : err_default(&syncer->err, ERR_NO_MEMORY);
}

static enum errc find_batch(struct key_syncer *syncer) {
    enum errc code = renew_view(syncer);

    syncer->n_batch = syncer->batch_bytes = 0;
    while (code == OK && !syncer->is_at_end && batch_has_room(syncer)) {
        const struct key_name after = syncer->after;
        syncer->is_at_end = true;
        code = after.account[0] == '\0'
                   ? view_each_key(syncer->site.view, NULL, "", scan_key, syncer)
                   : view_each_key_behind(syncer->site.view, after.account, after.id, scan_key,
                                          syncer);
    }
    return code == OK ? OK : err_default(&syncer->err, code);
}

/* --- Changing keys --- */

static enum errc read_key(struct key_syncer *syncer, const struct key_name *name,
                          struct key_change *ret) {
    syncer->site.account = name->account;
    return key_change_begin(&syncer->site, name->id, ret);
}

/* If the command is not applied, a later turn finds the same work again. */
static enum errc store_key(struct key_syncer *syncer, struct key_change *change) {
    const enum errc code = key_change_propose(&syncer->site, change);

    if (change->proposal != NULL && job_propose(syncer->job, change->proposal) == OK &&
        key_change_report(syncer->service, change)) {
        syncer->has_changed = true;
        if (syncer->service->due_board != NULL) {
            atomic_fetch_add(&syncer->service->due_board->key_changes, 1);
        }
    }
    return code;
}

static enum errc advance_batch(struct key_syncer *syncer) {
    enum errc code = renew_view(syncer);

    for (size_t i = 0; code == OK && i < syncer->n_batch; i++) {
        struct key_change change;
        code = read_key(syncer, &syncer->batch[i], &change);
        if (code == OK && change.key != NULL) {
            code = kms_regions_advance(&syncer->site, change.key);
            code = code == OK ? store_key(syncer, &change) : code;
        }
    }
    return code;
}

/* --- Exchanging keys --- */

/* The keys of the batch that are sent to one region. */
struct exchange_round {
    struct partner *partner;
    const struct key_name *names[LIMIT_KEY_EXCHANGE];
    Redoubt__SharedKey *keys[LIMIT_KEY_EXCHANGE];
    size_t n;
};

static enum errc send_round(struct key_syncer *syncer, struct exchange_round *round,
                            Redoubt__KeyExchange **ret) {
    Redoubt__KeyExchange message = REDOUBT__KEY_EXCHANGE__INIT;

    message.keys = round->keys;
    message.n_keys = round->n;
    const char *body = key_exchange_encode(&syncer->arena, &message);
    struct peer_call *call = body != NULL ? peer_call_to(round->partner->name, KEY_EXCHANGE_PATH,
                                                         "application/octet-stream")
                                          : NULL;

    if (call == NULL) {
        return err_default(&syncer->err, ERR_NO_MEMORY);
    }
    buf_append_str(&call->body, body);
    call->timeout_ms = LIMIT_KEY_CALL_MS;
    (void)job_call(syncer->job, &call, 1);
    const enum errc code = key_exchange_response(&syncer->arena, call, round->n, ret, &syncer->err);

    peer_call_free(call);
    return code;
}

static enum errc add_key(struct key_syncer *syncer, struct exchange_round *round,
                         const struct key_name *name, const Redoubt__Key *key,
                         const Redoubt__Key *known) {
    const enum errc code = shared_key_describe(&syncer->site, key, round->partner->name, known,
                                               &round->keys[round->n]);

    if (code == OK) {
        round->names[round->n++] = name;
    }
    return code;
}

/* Merges the response about one key. If the region lacks material, adds the key to `next`. */
static enum errc accept_key(struct key_syncer *syncer, const struct key_name *name,
                            const Redoubt__Key *sent, const Redoubt__SharedKey *response,
                            struct exchange_round *next) {
    const char *region = next->partner->name;
    struct key_change change;
    enum errc code = read_key(syncer, name, &change);

    if (code != OK || change.key == NULL) {
        return code;
    }
    code = shared_key_accept_response(&syncer->site, change.key, sent, region, response);
    code = code == OK ? store_key(syncer, &change) : code;
    return code == OK && response->key != NULL &&
                   shared_key_lacks_version(response->key, change.was)
               ? add_key(syncer, next, name, change.was, response->key)
               : code;
}

/* A key that fails does not hold up the other keys. */
static enum errc run_round(struct key_syncer *syncer, struct exchange_round *round,
                           struct exchange_round *next) {
    Redoubt__KeyExchange *response = NULL;

    if (round->n == 0) {
        return OK;
    }
    round->partner->is_used = true;
    if (send_round(syncer, round, &response) != OK) {
        note_failure(syncer, round->partner, round->names[0]->id);
        round->partner->retry_ms = world_mono_ms(syncer->service->world) + REST_MS;
        round->partner->compare_ms = 0; /* the first response can then end the failure */
        return OK;
    }
    const enum errc code = renew_view(syncer);

    for (size_t i = 0; code == OK && i < round->n; i++) {
        if (accept_key(syncer, round->names[i], round->keys[i]->key, response->keys[i], next) !=
            OK) {
            note_failure(syncer, round->partner, round->names[i]->id);
        }
    }
    return code;
}

/* The first round has no material. The second one has the material that the region has reported
 * as missing, so a region whose replica key was deleted receives none. */
static enum errc exchange_batch(struct key_syncer *syncer, struct partner *partner) {
    struct exchange_round first = {.partner = partner};
    struct exchange_round second = {.partner = partner};
    enum errc code = renew_view(syncer);

    for (size_t i = 0; code == OK && i < syncer->n_batch; i++) {
        const struct key_name *name = &syncer->batch[i];
        Redoubt__Key *key = NULL;
        syncer->site.account = name->account;
        code = kms_site_read(&syncer->site, name->id, &key);
        if (key != NULL && needs_exchange(syncer, key, kms_region_find(key, partner->name)) &&
            add_key(syncer, &first, name, key, NULL) != OK) {
            note_failure(syncer, partner, name->id);
        }
    }
    code = code == OK ? run_round(syncer, &first, &second) : code;
    first.n = 0;
    return code == OK ? run_round(syncer, &second, &first) : code;
}

/* --- The job --- */

static enum errc run_batch(struct key_syncer *syncer) {
    enum errc code = find_batch(syncer);

    for (size_t i = 0; code == OK && syncer->n_batch > 0 && i <= syncer->n_partners; i++) {
        arena_init(&syncer->arena, LIMIT_REQUEST_ARENA);
        code = i < syncer->n_partners ? exchange_batch(syncer, &syncer->partners[i])
                                      : advance_batch(syncer);
        arena_fini(&syncer->arena);
    }
    return code;
}

/* The gauge grows only when an attempt fails. A single failure therefore stays short, however long
 * the wait for the comparison that clears it. */
static void publish_failure(const struct partner *partner, unsigned place, uint64_t now_ms) {
    if (!partner->is_failing) {
        metric_set_at(METRIC_KEY_EXCHANGE_FAILING, place, 0);
    } else if (partner->has_failed) {
        metric_set_at(METRIC_KEY_EXCHANGE_FAILING, place, (int64_t)(now_ms - partner->failed_ms));
    }
}

static void end_turn(struct key_syncer *syncer) {
    const uint64_t now_ms = world_mono_ms(syncer->service->world);
    const uint64_t rest_ms = (now_ms - syncer->began_ms) * REST_FACTOR;
    bool has_compared_all = syncer->is_at_end;

    for (size_t i = 0; i < syncer->n_partners; i++) {
        struct partner *partner = &syncer->partners[i];
        const bool is_reached = partner->is_used && partner->retry_ms <= syncer->began_ms;
        if (is_reached && partner->compare_ms <= syncer->began_ms) {
            partner->compare_ms =
                now_ms + (rest_ms > LIMIT_KEY_COMPARE_MS ? rest_ms : LIMIT_KEY_COMPARE_MS);
            if (partner->is_failing && !partner->has_failed) {
                LOG_INFO("keys.exchanged", F_STR("region", partner->name));
                partner->is_failing = false;
            }
        }
        has_compared_all = has_compared_all && (!partner->is_needed || partner->compare_ms != 0);
        /* A failure also ends when the region is removed or paused, or shares no key any more. */
        partner->is_failing = partner->is_failing && (partner->is_needed || partner->has_failed);
        publish_failure(partner, (unsigned)i, now_ms);
        partner->is_needed = partner->is_used = partner->has_failed = false;
    }
    if (has_compared_all && syncer->service->due_board != NULL) {
        atomic_store(&syncer->service->due_board->n_compared_deletions, syncer->n_deleted_keys);
    }
}

/* A test does not wait for the regular comparison after a key was deleted. */
static void note_deletions(struct key_syncer *syncer) {
    const struct test_controls *test = syncer->service->test;
    const int64_t n = test != NULL ? atomic_load(&test->n_deleted_keys) : 0;

    for (size_t i = 0; n != syncer->n_deleted_keys && i < syncer->n_partners; i++) {
        syncer->partners[i].compare_ms = 0;
    }
    syncer->n_deleted_keys = n;
}

/* Returns the time until the next turn. */
static uint64_t turn(struct key_syncer *syncer) {
    enum errc code = OK;

    note_deletions(syncer);
    syncer->began_ms = job_now_ms(syncer->job);
    syncer->after = (struct key_name){.account = ""};
    syncer->is_at_end = syncer->has_changed = false;
    while (code == OK && !syncer->is_at_end && job_may_continue(syncer->job)) {
        code = run_batch(syncer);
    }
    view_free((struct view *)(uintptr_t)syncer->site.view);
    syncer->site.view = NULL;
    if (!syncer->has_changed) {
        job_caught_up(syncer->job);
    }
    if (code != OK) {
        LOG_ERROR("keys.synchronize", F_STR("error", syncer->err.message));
        return REST_MS;
    }
    end_turn(syncer);
    return syncer->has_changed ? BUSY_REST_MS : REST_MS;
}

void key_syncer_job(struct job *job, void *arg) {
    const struct service *service = arg;
    struct key_syncer syncer = {.service = service,
                                .job = job,
                                .site = {.region = service->region,
                                         .keyring = service->keyring,
                                         .world = service->world,
                                         .arena = &syncer.arena,
                                         .err = &syncer.err}};
    enum job_wakeup wakeup;

    while ((wakeup = job_sleep(job, turn(&syncer))) != JOB_OVER) {
        for (size_t i = 0; wakeup == JOB_HURRIED && i < syncer.n_partners; i++) {
            syncer.partners[i].retry_ms = 0;
        }
    }
    metric_unset(METRIC_KEY_EXCHANGE_FAILING);
}
