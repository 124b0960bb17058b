#include "api/status/link_probes.h"

#include "api/peer/introductions.h"
#include "api/peer/known_node_lists.h"
#include "api/peer/ping_endpoint.h"
#include "api/status/overview_checks.h"
#include "api/task.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    TIMEOUT_MS = 2500,      /* `redoubt status` waits equally long for a region */
    RETRY_MS = 1000,        /* from the start of a failed probe to the start of the next one */
    FRESH_MS = 1000,        /* a status request accepts a success of this age */
    SPACING_MS = 200,       /* the least time between two probes of a peer */
    REFRESH_WAIT_MS = 400,  /* the longest that a status request waits for probes */
    REFUSED_MS = 60 * 1000, /* the pause after a refused introduction */
};

/* A walk over the table of peers. */
struct survey {
    const struct service *service;
    uint64_t since_ms;
    bool are_settled;
    struct overview_probe *probes;
    size_t n;
};

/* No introduction is made before the monotonic time *quiet_until_ms. */
static void probe(struct job *job, const struct service *service, struct peer_probes *probes,
                  uint64_t *quiet_until_ms) {
    struct peer_regions *regions = job_host(job)->regions;
    struct peer_call *call =
        peer_call_to(job_peer(job), probes->failures > 0 ? LINK_RETRY_PATH : LINK_PROBE_PATH,
                     "application/octet-stream");

    probes->sent_ms = job_now_ms(job);
    if (call == NULL) {
        return;
    }
    const struct region_risks risks =
        peer_regions_trust(regions, job_peer(job)) && !service->is_witness
            ? overview_own_risks(service)
            : (struct region_risks){.is_there = false};

    json_struct_write(&call->body, &region_risks_json, &risks);
    call->timeout_ms = TIMEOUT_MS;
    call->is_probe = call->may_be_to_witness = true;
    call->address = probes->failures; /* retries try the peer's nodes in turn, as one may hang */
    probes->is_running = true;
    peer_regions_note_probes(regions, job_peer(job), probes);
    /* ERR_BUSY says nothing about the link. */
    if (job_call(job, &call, 1) && call->code != ERR_BUSY) {
        probes->result_sent_ms = probes->sent_ms;
        probes->result_ms = job_now_ms(job);
        probes->failures = call->code == OK ? 0 : probes->failures + 1;
        probes->is_refused = call->code == OK && call->status == 403;
        probes->was_refused = call->code == OK ? probes->is_refused : probes->was_refused;
        (void)snprintf(probes->error, sizeof(probes->error), "%s",
                       call->code == OK ? "" : call->error);
    }
    probes->is_running = false;
    peer_regions_note_probes(regions, job_peer(job), probes);
    struct roster roster;

    if (job_may_continue(job) && task_call_read(call, &roster_json, &roster)) {
        if (job_now_ms(job) >= *quiet_until_ms && !introductions_make(job, service, &roster)) {
            *quiet_until_ms = job_now_ms(job) + REFUSED_MS;
        }
        known_nodes_copy(job, service, roster.nodes_digest);
    }
    peer_call_free(call);
}

/* A node that has just started waits for one interval, because its peers may be starting too.
 * A site that has replaced another one does not wait, because a peer may not know of it yet. */
void link_probes_job(struct job *job, void *arg) {
    const struct service *service = arg;
    uint64_t quiet_until_ms = 0;
    struct peer_probes probes = {.failures = 0};
    uint64_t passed_ms = job_uptime_ms(job);
    uint64_t interval_ms = service->generation != 0 ? 0 : OVERVIEW_PROBE_INTERVAL_MS;

    while (job_sleep(job, passed_ms < interval_ms ? interval_ms - passed_ms : 0)) {
        probe(job, service, &probes, &quiet_until_ms);
        passed_ms = job_now_ms(job) - probes.sent_ms;
        interval_ms = probes.failures > 0 ? RETRY_MS : OVERVIEW_PROBE_INTERVAL_MS;
    }
    probes = (struct peer_probes){.failures = 0};
    peer_regions_note_probes(job_host(job)->regions, job_peer(job), &probes);
}

/* AWS Secrets Manager is not probed, because AWS charges for calls. */
static bool is_probed(const struct peer_region *region) {
    return peer_region_can_be_called(region) && !peer_region_is_cloud(region);
}

static bool is_settled(const struct peer_probes *probes, uint64_t since_ms) {
    if (probes->result_ms == 0) {
        return false;
    }
    return probes->failures == 0 && !probes->is_refused
               ? probes->result_sent_ms + FRESH_MS >= since_ms
               : probes->result_sent_ms >= since_ms &&
                     (probes->is_refused || probes->failures >= OVERVIEW_PROBE_FAILURES);
}

static void refresh(void *arg, const struct peer_region *region) {
    struct survey *survey = arg;
    const struct peer_probes *probes = &region->probes;

    if (!is_probed(region) || is_settled(probes, survey->since_ms)) {
        return;
    }
    survey->are_settled = false;
    if (!probes->is_running &&
        world_mono_ms(survey->service->world) >= probes->sent_ms + SPACING_MS) {
        scheduler_wake(survey->service->scheduler, JOB_LINK_PROBES, region->name);
    }
}

bool link_probes_refresh(const struct service *service, uint64_t since_ms) {
    struct survey survey = {.service = service, .since_ms = since_ms, .are_settled = true};

    if (service->regions != NULL) {
        peer_regions_each(service->regions, refresh, &survey);
    }
    return survey.are_settled || world_mono_ms(service->world) >= since_ms + REFRESH_WAIT_MS;
}

static void describe(void *arg, const struct peer_region *region) {
    struct survey *survey = arg;
    const struct peer_probes *probes = &region->probes;
    const uint64_t now_ms = world_mono_ms(survey->service->world);

    if (!is_probed(region) || survey->n == LIMIT_PEERS) {
        return;
    }
    struct overview_probe *ret = &survey->probes[survey->n++];

    *ret = (struct overview_probe){
        .age_ms = probes->result_ms != 0 ? (int64_t)(now_ms - probes->result_ms) : -1,
        .round_trip_ms = probes->result_ms != 0 && probes->failures == 0
                             ? (int64_t)(probes->result_ms - probes->result_sent_ms)
                             : -1,
        .failures = probes->failures,
        .is_refused = probes->is_refused,
        .arrived_ms = region->arrival.at_ms != 0 ? (int64_t)(now_ms - region->arrival.at_ms) : -1,
        .is_arrival_retry = region->arrival.is_retry,
        .risks = region->arrival.risks};
    memcpy(ret->region, region->name, sizeof(ret->region));
    (void)snprintf(ret->error, sizeof(ret->error), "%s", probes->error);
}

enum errc link_probes_read(const struct service *service, struct overview_probe **ret,
                           size_t *ret_n) {
    struct survey survey = {.service = service, .probes = calloc(LIMIT_PEERS, sizeof(**ret))};

    if (survey.probes != NULL && service->regions != NULL) {
        peer_regions_each(service->regions, describe, &survey);
    }
    *ret = survey.probes;
    *ret_n = survey.n;
    return survey.probes != NULL ? OK : ERR_NO_MEMORY;
}
