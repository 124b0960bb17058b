#include "api/status/overview_checks.h"

#include "api/identity_home.h"
#include "api/peer/duplicate_endpoint.h"
#include "api/public_endpoint.h"
#include "api/serving/health.h"
#include "api/serving/recovery.h"
#include "api/status/census.h"
#include "api/status/link_probes.h"
#include "api/status/telemetry.h"
#include "base/disk_space.h"
#include "base/metrics.h"
#include "net/cloud_address.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The maximum wait for fresh results. It must be well below the timeout with which other regions
 * request this region's status. */
enum { REFRESH_MS = 1200 };
/* A caller that polls waits less, because its next request gets the results that come later. */
enum { POLLING_REFRESH_MS = 200 };
/* `redoubt status` reports an unfinished first check for damage only if the store is larger than
 * this. The check of a smaller store ends within about ten seconds of the node's start. */
enum { QUICKLY_CHECKED_BYTES = 16 * 1024 * 1024 };

static struct census *census_of(const struct service *service) {
    return service->telemetry != NULL ? service->telemetry->census : NULL;
}

/* --- a node --- */

/* Appends one of a metric's label values to a comma-separated list. */
static void list_label(char *list, size_t size, enum metric_dimension dimension, unsigned place) {
    const size_t len = strlen(list);
    char label[LIMIT_METRIC_LABEL + 1];

    if (metrics_label_text(dimension, place, label)) {
        (void)snprintf(list + len, size - len, "%s%s", len > 0 ? ", " : "", label);
    }
}

static bool is_backup_target_unusable(const struct service *service) {
    struct backup_manager *manager = service->backups;
    struct backup_status status = {.is_unusable = false};

    if (manager != NULL) {
        backup_manager_status(manager, &status);
    }
    return status.is_unusable;
}

static void read_verdict(const struct service *service, const struct node_status *status,
                         struct overview_node_checks *ret) {
    const char *reason = serving_not_ready(service, status);

    (void)snprintf(ret->not_ready, sizeof(ret->not_ready), "%s", reason != NULL ? reason : "");
    (void)snprintf(ret->state, sizeof(ret->state), "%s", serving_state(service, status));
    ret->is_newcomer = serving_find(service, NULL, REASON(NEWCOMER)) != NULL;
    if (status->ready &&
        serving_find(service, NULL, REASON(LOST_GROUP) | REASON(WENT_BACK)) != NULL) {
        (void)recovery_lock(service);
        (void)snprintf(ret->awaited_regions, sizeof(ret->awaited_regions), "%s",
                       service->recovery->owing);
        recovery_unlock(service);
    }
}

void overview_node_checks_read(const struct service *service, const struct node_status *status,
                               struct overview_node_checks *ret) {
    struct census *census = census_of(service);
    const int64_t offset_ms = atomic_load(&service->vitals.clock_offset_ms);
    struct engine_metrics store;

    *ret = (struct overview_node_checks){.is_there = census != NULL};
    if (census == NULL) {
        return;
    }
    engine_metrics(service->engine, &store);
    read_verdict(service, status, ret);
    duplicate_read_last(ret->copy_address);
    ret->generation = service->generation;
    ret->has_ca_key = service->peer_ca_key != NULL;
    ret->rekey = rekey_board_read(service->rekey);
    ret->has_exposed_credentials = exposure_of_credentials(service);
    ret->disk_reserve = status->disk_reserve;
    const uint64_t inodes = service->data != NULL ? disk_free_inodes(service->data) : UINT64_MAX;

    ret->lacks_inodes = inodes < LIMIT_DISK_INODES_LOW;
    ret->free_inodes = ret->lacks_inodes ? (int64_t)inodes : 0;
    ret->emergency_bytes = (uint64_t)metric_now(METRIC_DISK_HELD, 0);
    ret->emergency_target = (uint64_t)metric_now(METRIC_DISK_HELD_TARGET, 0);
    ret->store_errors = store.errors;
    ret->is_stuck = serving_verdict(service, status, FAILS_LIVE) != NULL;
    ret->is_damaged = status->is_damaged;
    ret->is_store_unchecked = !store.is_checked && store.table_bytes > QUICKLY_CHECKED_BYTES;
    ret->has_store_check_failed = store.has_check_failed;
    ret->is_disk_slow = status->is_disk_slow;
    ret->has_wrong_clock = atomic_load(&service->vitals.has_wrong_clock);
    ret->clock_ahead_ms = offset_ms >= LIMIT_CLOCK_OFF_MS ? offset_ms : 0;
    ret->clock_behind_ms = offset_ms <= -LIMIT_CLOCK_OFF_MS ? -offset_ms : 0;
    ret->is_reload_refused = metric_now(METRIC_RELOAD_REFUSED, 0) != 0;
    for (unsigned i = 0; i < TELEMETRY_CERTIFICATES; i++) {
        if (metric_now_at(METRIC_CERTIFICATE_REFUSED, i, 0) != 0) {
            list_label(ret->refused_certificates, sizeof(ret->refused_certificates),
                       METRIC_BY_CERTIFICATE, i);
        }
    }
    for (unsigned i = CENSUS_SINK_FAILURES; i < CENSUS_COUNTERS; i++) {
        if (census_increase(census, i, 1) > 0) {
            list_label(ret->failing_sinks, sizeof(ret->failing_sinks), METRIC_BY_SINK,
                       i - CENSUS_SINK_FAILURES);
        }
    }
    ret->requests = census_increase(census, CENSUS_REQUESTS, 1);
    ret->unserved = census_increase(census, CENSUS_UNSERVED, 1);
    ret->unrecorded = census_increase(census, CENSUS_UNRECORDED, 5);
    ret->records_missed = census_increase(census, CENSUS_RECORDS_MISSED, 15);
    ret->leader_changes = census_increase(census, CENSUS_LEADER_CHANGES, 15);
    settings_board_read(service->settings, &ret->settings);
    endpoint_board_read_report(service->endpoint, &ret->endpoint);
    ret->authority_ends_s = atomic_load(&service->telemetry->expiry[METRIC_CERTIFICATE_AUTHORITY]);
    ret->is_backup_target_unusable = is_backup_target_unusable(service);
}

enum errc overview_node_samples_read(const struct service *service, int64_t history_until_ms,
                                     int64_t history_seconds, struct overview_node_samples *ret) {
    struct census *census = census_of(service);

    *ret = (struct overview_node_samples){.n_probes = 0};
    if (census == NULL) {
        return OK;
    }
    const enum errc code = link_probes_read(service, &ret->probes, &ret->n_probes);
    return code == OK && history_seconds > 0
               ? history_ring_read(census_history(census), history_until_ms, history_seconds,
                                   &ret->history)
               : code;
}

static struct region_risks risks_of(const struct census_result *result) {
    return (struct region_risks){.is_there = result->counted_ms != 0,
                                 .secrets = result->secrets_at_risk,
                                 .replicated = result->replicated,
                                 .keys = result->keys_at_risk};
}

struct region_risks overview_own_risks(const struct service *service) {
    struct census_result *result = calloc(1, sizeof(*result));
    struct region_risks risks = {.is_there = false};

    if (result != NULL && census_of(service) != NULL) {
        census_read(census_of(service), result);
        risks = risks_of(result);
    }
    free(result);
    return risks;
}

/* --- new results --- */

void overview_refresh_begin(const struct service *service, bool is_polling,
                            struct overview_refresh *ret) {
    struct census *census = census_of(service);

    ret->began_ms = world_mono_ms(service->world);
    ret->until_ms = ret->began_ms + (is_polling ? POLLING_REFRESH_MS : REFRESH_MS);
    ret->ticket = census != NULL ? census_refresh(census, is_polling) : 0;
    for (unsigned i = 0; i < LIMIT_PEERS; i++) {
        ret->comparisons[i] = metric_total_at(METRIC_COMPARE_ROUNDS, i);
    }
    (void)scheduler_hurry(service->scheduler, JOB_COMPARISONS);
}

/* Returns true while `refresh` must wait for a peer's replicas to be compared with their primaries.
 * `place` is the peer's index in the per-region metrics. A refresh triggers a new comparison only
 * if there is no result yet, or if the last comparison found differences. */
static bool awaits_comparison(const struct service *service, const struct overview_refresh *refresh,
                              unsigned place) {
    const int64_t open = metric_now_at(METRIC_COMPARE_OPEN, place, -1);
    char region[LIMIT_METRIC_LABEL + 1];

    return open != 0 && (open > 0 || ship_board_compares(service->board)) &&
           metrics_label_text(METRIC_BY_REGION, place, region) &&
           peer_regions_know(service->regions, region) &&
           !peer_regions_have_cloud(service->regions, region) &&
           !peer_regions_is_paused(service->regions, region) &&
           metric_now_at(METRIC_SHIP_OUTAGE, place, 0) == 0 &&
           metric_total_at(METRIC_COMPARE_ROUNDS, place) == refresh->comparisons[place];
}

bool overview_refresh_is_over(const struct service *service,
                              const struct overview_refresh *refresh) {
    struct census *census = census_of(service);

    if (census == NULL || world_mono_ms(service->world) >= refresh->until_ms) {
        return true;
    }
    if (!link_probes_refresh(service, refresh->began_ms)) {
        return false;
    }
    for (unsigned i = 0; i < LIMIT_PEERS; i++) {
        if (awaits_comparison(service, refresh, i)) {
            return false;
        }
    }
    /* Also wait until overdue rotations are counted. A new leader does that within a second. */
    return scheduler_has_served(service->scheduler, JOB_CENSUS, refresh->ticket) &&
           (metric_now(METRIC_ROTATIONS_OVERDUE, -1) >= 0 || keyring_is_sealed(service->keyring));
}

/* --- the leader --- */

static void add_peer(void *arg, const struct peer_region *region) {
    struct overview_checks *checks = arg;
    const unsigned place = metrics_place(METRIC_BY_REGION, region->name);
    struct overview_peer *peer = &checks->peers[checks->n_peers];
    struct cloud_address address;
    struct err err;

    if (!peer_region_is_peer(region) || checks->n_peers == ARRAY_LEN(checks->peers)) {
        return;
    }
    checks->n_peers++;
    *peer = (struct overview_peer){.is_cloud = peer_region_is_cloud(region),
                                   .differences = metric_now_at(METRIC_COMPARE_OPEN, place, -1),
                                   .cloud_seen_ms = metric_now_at(METRIC_CLOUD_SEEN, place, -1)};
    (void)snprintf(peer->region, sizeof(peer->region), "%s", region->name);
    if (peer->is_cloud && cloud_address_read(region->all, &address, &err) == OK) {
        peer->cloud_delay_ms = ((int64_t)address.interval_s + address.lag_s) * 1000;
    }
}

static enum errc find_missing_home(const struct service *service, struct overview_checks *checks) {
    struct identity_home home;
    const enum errc code = identity_home_find(service, &home);

    if (code == OK && checks->copies_identities &&
        !peer_client_knows(service->peers, home.region)) {
        memcpy(checks->missing_home, home.region, sizeof(checks->missing_home));
    }
    return code;
}

static void add_census(const struct census_result *result, struct overview_checks *checks) {
    checks->counted_ms = result->counted_ms;
    if (result->counted_ms == 0) {
        return;
    }
    checks->promoted_elsewhere = result->promoted_elsewhere;
    checks->lagging_machines = result->lagging_machines;
    checks->exposure = result->exposure;
    checks->rotations_failing = result->rotations_failing;
    checks->copies_failed = result->copies_failed;
    checks->unreplicated = result->unreplicated;
    checks->risks = risks_of(result);
    checks->locked = result->locked;
    checks->partly_locked = result->partly_locked;
    checks->keys_locked = result->keys_locked;
    checks->keys_partly_locked = result->keys_partly_locked;
    checks->keys_differ = result->keys_differ;
    checks->ungrouped = result->ungrouped;
    checks->misdated = result->misdated;
    checks->affected = result->affected;
    checks->unguarded = result->unguarded;
    memcpy(checks->unguarded_group, result->unguarded_group, sizeof(checks->unguarded_group));
    (void)snprintf(checks->locked_names, sizeof(checks->locked_names), "%s", result->locked_names);
    for (size_t i = 0; i < checks->n_peers; i++) {
        struct overview_peer *peer = &checks->peers[i];
        for (size_t k = 0; k < result->n_peers; k++) {
            if (strcmp(result->peers[k].region, peer->region) == 0) {
                peer->has_no_replicas = result->peers[k].replicas == 0;
                peer->duplicates = result->peers[k].duplicates;
                peer->kept = result->peers[k].kept;
                (void)snprintf(peer->duplicates_unchecked, sizeof(peer->duplicates_unchecked), "%s",
                               result->peers[k].unchecked);
            }
        }
    }
}

static void add_key_failures(struct overview_checks *checks) {
    for (unsigned i = 0;
         i < METRIC_PLACES_KEY_REGION && checks->n_key_failures < ARRAY_LEN(checks->key_failures);
         i++) {
        struct overview_key_failure *failure = &checks->key_failures[checks->n_key_failures];
        failure->failing_ms = metric_now_at(METRIC_KEY_EXCHANGE_FAILING, i, 0);
        if (failure->failing_ms > 0 &&
            metrics_label_text(METRIC_BY_KEY_REGION, i, failure->region)) {
            checks->n_key_failures++;
        }
    }
}

static void add_backups(const struct service *service, struct overview_checks *checks) {
    struct backup_status status = {.leads = false};

    if (service->backups != NULL) {
        backup_manager_status(service->backups, &status);
    }
    checks->has_backup_target = status.target[0] != '\0';
    checks->is_backup_known = status.leads && status.is_known;
    checks->first_backup_ms = status.oldest_ms;
    checks->backup_interval_ms = metric_now(METRIC_BACKUP_INTERVAL, 0);
    checks->verify_interval_ms = metric_now(METRIC_BACKUP_VERIFY_INTERVAL, 0);
}

enum errc overview_region_checks_read(const struct service *service,
                                      struct overview_region *region) {
    struct overview_checks *checks = &region->checks;
    struct census *census = census_of(service);
    struct census_result *result;

    if (census == NULL) {
        return OK;
    }
    result = malloc(sizeof(*result));
    if (result == NULL) {
        return ERR_NO_MEMORY;
    }
    checks->is_there = true;
    checks->compares = ship_board_compares(service->board);
    checks->is_overdue_known = metric_now(METRIC_ROTATIONS_OVERDUE, -1) >= 0;
    checks->copies_identities = metric_now(METRIC_DIRECTORY_HOME, 1) == 0;
    checks->identity_age_ms = metric_now(METRIC_DIRECTORY_AGE, -1);
    if (service->regions != NULL) {
        peer_regions_each(service->regions, add_peer, checks);
    }
    census_read(census, result);
    add_census(result, checks);
    enum errc code =
        group_summaries_read(service->engine, &result->conflicts, world_wall_ms(service->world),
                             &region->groups, &region->n_groups);
    free(result);
    add_key_failures(checks);
    add_backups(service, checks);
    code = code == OK ? find_missing_home(service, checks) : code;
    return code == OK ? group_summary_of_identities(service->engine, world_wall_ms(service->world),
                                                    &checks->identities)
                      : code;
}
