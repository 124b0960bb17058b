#include "server/jobs.h"

#include "api/copies/copier.h"
#include "api/peer/known_node_lists.h"
#include "api/serving/recovery.h"
#include "api/status/census.h"
#include "api/status/link_probes.h"
#include "api/status/url_probes.h"
#include "jobs/access_day_sender.h"
#include "jobs/exposed_secrets.h"
#include "jobs/identity_keeper.h"
#include "jobs/key_copy_sender.h"
#include "jobs/key_syncer.h"
#include "jobs/key_use_recorder.h"
#include "jobs/recovery_keeper.h"
#include "jobs/witness_settings.h"
#include "replication/backlog.h"
#include "replication/watermarks.h"
#include "server/duplicates.h"
#include "server/subsystems.h"

static struct job_options options_of(const struct parts *parts) {
    const struct service *service = &parts->service;

    return (struct job_options){
        .expiry = {.clock = service->clock,
                   .makes_session_keys = true,
                   .identity_home = service->identity_home,
                   .quotas = service->quotas,
                   .trail = service->trail,
                   .interval_ms = (unsigned)parts->config->jobs_interval * 1000,
                   /* Without the folder, the job does not pause after a jump of the test clock. */
                   .data = service->test == NULL ? service->data : NULL},
        .comparisons = {.shipper = service->shipper,
                        .interval_ms = (uint64_t)parts->config->compare_interval * 1000},
        .due_work = {.service = service, .runner = parts->runner},
    };
}

void jobs_start(struct parts *parts) {
    struct service *service = &parts->service;
    struct job_options *options = &parts->job_options;
    const struct job_host host = {.region = service->region,
                                  .world = service->world,
                                  .engine = service->engine,
                                  .node = service->node,
                                  .keyring = service->keyring,
                                  .peers = service->peers,
                                  .regions = service->regions,
                                  .shares_identities = service->identity_home != NULL,
                                  .is_witness = service->is_witness,
                                  .groups_named_cb = recovery_note_answer,
                                  .groups_named_arg = service};
    const struct job_binding bindings[JOB_KINDS] = {
        [JOB_ACCESS_DAYS] = {access_days_job, service},
        [JOB_BACKLOG] = {backlog_job, service->board},
        [JOB_CENSUS] = {census_job, parts->telemetry.census},
        [JOB_COMPARISONS] = {anti_entropy_job, &options->comparisons},
        [JOB_COPIES] = {copier_job, service},
        [JOB_DUE_WORK] = {service->test != NULL ? due_work_job : NULL, &options->due_work},
        [JOB_DUPLICATES] = {service->test == NULL ? duplicates_job : NULL, parts},
        [JOB_EXPIRY] = {expiry_job, &options->expiry},
        [JOB_EXPOSED_SECRETS] = {service->test == NULL ? exposed_secrets_job : NULL, service},
        [JOB_IDENTITY_KEEPER] = {identity_keeper_job, service},
        [JOB_KEY_COPIES] = {key_copies_job, service},
        [JOB_KEY_EXCHANGE] = {key_syncer_job, service},
        [JOB_KNOWN_NODES] = {service->test == NULL ? known_nodes_job : NULL, service},
        [JOB_LINK_PROBES] = {link_probes_job, service},
        [JOB_OWN_KEY_USES] = {own_key_uses_job, service},
        [JOB_PEER_KEY_USES] = {peer_key_uses_job, service},
        [JOB_RECOVERY] = {recovery_keeper_job, service},
        [JOB_ROTATIONS] = {runner_job, parts->runner},
        [JOB_SAMPLES] = {census_samples_job, parts->telemetry.census},
        [JOB_URL_PROBES] = {service->test == NULL ? url_probes_job : NULL, service},
        [JOB_WATERMARKS] = {watermarks_job, service->board},
        [JOB_WITNESS_SETTINGS] = {service->is_witness ? witness_settings_job : NULL,
                                  service->settings},
    };

    *options = options_of(parts);
    scheduler_start(service->scheduler, &host, bindings);
}
