#include "jobs/exposed_secrets.h"

#include "api/request.h"
#include "api/service_event.h"
#include "api/status/exposure.h"
#include "api/status/rotation_read.h"
#include "model/secret_id.h"
#include "storage/groups/groups.h"
#include "storage/rotation.h"

#include <stdio.h>

enum {
    TICK_MS = 1000,
    /* A region that hears of the request later, for example after a restore, starts nothing. Within
     * this time it scans again, because a group's primary may have moved during a scan. */
    REQUEST_MS = 60 * 60 * 1000,
    RESCAN_MS = 60 * 1000,
};

struct scan_state {
    struct job *job;
    const struct service *service;
    int64_t rotate_ms;
    struct exposure_cursor cursor;
    struct proposal *proposals[LIMIT_JOBS_BATCH];
    char accounts[LIMIT_JOBS_BATCH][LIMIT_ACCOUNT + 1];
    size_t n;
};

/* One request rotates a secret once. A second rotation would lock out the clients of alternating
 * users that have not yet fetched the result of the first one. */
static bool may_start(const Redoubt__Secret *secret, int64_t rotate_ms) {
    const Redoubt__RotationWork *work = secret->rotation_work;

    return rotation_run(secret) == NULL && !rotation_is_paused(secret) &&
           rotation_abandoned_version(secret) == NULL &&
           secret->rotation->last_rotated_ms < rotate_ms &&
           (work == NULL || work->n_past == 0 || work->past[0]->began_ms < rotate_ms);
}

static bool add_rotation(void *arg, const struct exposed *item) {
    struct scan_state *scan = arg;
    Redoubt__RotationSet set = REDOUBT__ROTATION_SET__INIT;
    Redoubt__SecretRef ref = REDOUBT__SECRET_REF__INIT;
    Redoubt__Quotas quotas;
    char token[UUID_TEXT];

    if (!item->rotates || !may_start(item->secret, scan->rotate_ms)) {
        return true;
    }
    world_uuid(scan->service->world, token);
    command_quotas(scan->service->quotas != NULL ? scan->service->quotas : &quotas_default,
                   &quotas);
    quotas.versions_kept = (uint32_t)quotas_most.versions_kept; /* the job `expiry` prunes */
    ref.account = op_lend(item->account);
    ref.name = item->secret->name;
    ref.suffix = item->secret->suffix;
    set.ref = &ref;
    set.token = token;
    set.quotas = &quotas;
    FIELD_SET(&set, immediately, true);
    FIELD_SET(&set, now_ms, region_clock_date_ms(scan->service->clock));
    (void)snprintf(scan->accounts[scan->n], sizeof(scan->accounts[0]), "%s", item->account);
    scan->proposals[scan->n] = proposal_new(COMMAND_ROTATION_SET, &set.base);
    scan->n += scan->proposals[scan->n] != NULL;
    return scan->n < LIMIT_JOBS_BATCH;
}

static void report_start(const struct service *service, const char *account,
                         const Redoubt__Result *result) {
    char arn[ARN_MAX];
    const struct rotation_event event = {.news = ROTATION_NEWS_STARTED,
                                         .account = account,
                                         .arn = arn,
                                         .token = result->version_id,
                                         .time_ms = world_wall_ms(service->world)};

    secret_arn(arn, sizeof(arn), service->region, account, result->name, result->suffix);
    service_event_report_rotation(service, &event);
    scheduler_wake(service->scheduler, JOB_ROTATIONS, NULL);
}

static enum errc rotate_page(void *arg, struct view *view, bool *ret_has_more) {
    struct scan_state *scan = arg;
    const enum errc code = exposure_scan(scan->service, view, &scan->cursor, add_rotation, scan);
    const size_t n_tried = job_propose_all(scan->job, scan->proposals, scan->n);

    for (size_t i = 0; i < scan->n; i++) {
        const struct proposal *proposal = scan->proposals[i];

        if (i < n_tried && proposal->code == OK && proposal->result->code == OK) {
            report_start(scan->service, scan->accounts[i], proposal->result);
        }
        proposal_free(scan->proposals[i]);
    }
    scan->n = 0;
    *ret_has_more = scan->cursor.kind < EXPOSED_KINDS;
    return code;
}

void exposed_secrets_job(struct job *job, void *arg) {
    struct scan_state scan = {.job = job, .service = arg};
    uint64_t rescan_ms = 0;

    while (job_sleep(job, TICK_MS)) {
        struct view *view = view_new(scan.service->engine);
        struct incident incident = {.is_there = false};
        const bool is_read = view != NULL && view_incident(view, &incident) == OK;

        view_free(view);
        if (is_read && !incident.is_accepted && incident.rotate_ms != 0 &&
            world_wall_ms(scan.service->world) < incident.rotate_ms + REQUEST_MS &&
            (incident.rotate_ms != scan.rotate_ms || job_now_ms(job) >= rescan_ms)) {
            scan.rotate_ms = incident.rotate_ms;
            scan.cursor = (struct exposure_cursor){.kind = EXPOSED_SECRET};
            (void)!job_scan(job, 0, rotate_page, &scan);
            rescan_ms = job_now_ms(job) + RESCAN_MS;
        }
    }
}
