#include "server/subsystems.h"

#include "api/access/used_keys.h"
#include "api/first_reads.h"
#include "api/group_monitor.h"
#include "api/http/http_server.h"
#include "api/listeners/admin_listener.h"
#include "api/listeners/console_page.h"
#include "api/listeners/peer_listener.h"
#include "api/listeners/test_listener.h"
#include "api/request.h"
#include "api/serving/currency.h"
#include "api/serving/recovery.h"
#include "api/serving/vitals.h"
#include "api/sign_in_calls.h"
#include "api/status/telemetry.h"
#include "api/watch_hub.h"
#include "api/write_turns.h"
#include "backup/manager/backup_manager.h"
#include "base/folder.h"
#include "base/log.h"
#include "base/open_files.h"
#include "base/shifted_world.h"
#include "base/world.h"
#include "cluster/raft/installer.h"
#include "cluster/raft/node.h"
#include "cluster/root_key/root_key_manager.h"
#include "crypto/keyring.h"
#include "jobs/key_use_recorder.h"
#include "jobs/recovery_keeper.h"
#include "net/link_faults.h"
#include "net/peer_client.h"
#include "net/resolver.h"
#include "net/test_controls.h"
#include "replication/shipper.h"
#include "server/administrators.h"
#include "server/certificates.h"
#include "server/config/audit_paths.h"
#include "server/config/member_list.h"
#include "server/config/node_identity.h"
#include "server/config/stored_settings.h"
#include "server/connections.h"
#include "server/dev/fault.h"
#include "server/duplicates.h"
#include "server/endpoint_keeper.h"
#include "server/live_parts.h"
#include "server/other_regions.h"
#include "server/replacement.h"
#include "server/rotations.h"
#include "server/web_identities.h"
#include "storage/checkpoint/checkpoint.h"
#include "storage/engine/engine.h"
#include "storage/engine/scrubber.h"
#include "storage/open.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    /* How long a shutdown waits for requests in flight. The time is long enough for a Raft
     * election, so a request that takes longer is probably waiting for an unresponsive machine. */
    SERVER_GRACE_MS = 2000,
    SERVER_PATH = CONFIG_TEXT + 64,
};

static enum errc made(const void *part, struct err *err) {
    return part != NULL ? OK : err_default(err, ERR_NO_MEMORY);
}

static const char *given(const char *text) {
    return text[0] != '\0' ? text : NULL;
}

static enum errc read_files(struct parts *parts, struct err *err) {
    const struct config *config = parts->config;
    struct service *service = &parts->service;
    enum errc code = made(parts->wanted = config_copy(config), err);

    settings_board_init(&parts->settings_board);
    endpoint_board_init(&parts->endpoint_board);
    rekey_board_init(&parts->rekey_board);
    code = code == OK ? live_settings_prepare(&parts->live, config, true, err) : code;
    code = code == OK ? live_parts_set_texts(parts, config, err) : code;
    if (code == OK) {
        live_settings_apply(&parts->live, config, service);
        root_source_read(config->root_key, config->passphrase, &parts->root_source);
        service->keyring = keyring_new_sealed(config->region, world_system());
        code = made(service->keyring, err);
    }
    if (code == OK) {
        code = live_parts_open_providers(parts, config, err);
    }
    if (code == OK) {
        code = rotations_open(service, config, err);
    }
    if (code == OK) {
        code = certificates_open(&parts->certificates, config, err);
    }
    if (code == OK) {
        parts->certificates.admit_cb = endpoint_keeper_admit;
        parts->certificates.admit_arg = parts;
        (void)endpoint_keeper_update(parts, NULL);
    }
    parts->is_configured = code == OK;
    return code;
}

static void free_files(struct parts *parts) {
    struct service *service = &parts->service;

    functions_free(service->functions);
    event_hook_free(service->rotation_events);
    certificates_close(&parts->certificates);
    keyring_free(service->keyring);
    sign_in_calls_free(service->sign_ins);
    web_identities_free(parts->web_identities);
    live_settings_free(&parts->live);
    settings_board_fini(&parts->settings_board);
    endpoint_board_fini(&parts->endpoint_board);
    rekey_board_fini(&parts->rekey_board);
    config_free(parts->wanted);
}

/* Warns if other users can write to the folder, because they could replace its files. This is not
 * an error, because container volumes are often created with such a mode. */
static void warn_of_open_folder(const char *path) {
    struct stat st;

    if (stat(path, &st) == 0 && (st.st_mode & (S_IWGRP | S_IWOTH)) != 0) {
        LOG_WARN(
            "server.data_open", F_STR("path", path),
            F_STR("detail", "other users can write to the data folder: change its mode to 0700"));
    }
}

static void say_that_the_index_is_built(void *arg) {
    (void)arg;
    LOG_INFO("server.index_build",
             F_STR("detail", "building the index for listing secrets; with hundreds of thousands "
                             "of secrets this takes minutes"));
}

static enum errc open_store(struct parts *parts, struct err *err) {
    const struct config *config = parts->config;
    const uint64_t cache_bytes = (uint64_t)config->cache_mib << 20;
    char path[SERVER_PATH];
    /* No client reads a witness. */
    struct engine_options options = {.path = path,
                                     .cache_bytes =
                                         config->is_witness ? cache_bytes / 8 : cache_bytes,
                                     .on_index_build = say_that_the_index_is_built};
    bool was_switched = false;
    enum errc code;

    (void)snprintf(path, sizeof(path), "%s/store", config->data);
    code = open_files_raise(err);
    if (code == OK) {
        code = folder_make(config->data, err);
    }
    if (code != OK) {
        return code;
    }
    warn_of_open_folder(config->data);
    /* Nodes of `redoubt dev` allocate no emergency space, because together they would take a
     * gigabyte of the developer's disk. */
    disk_reserve_open(&parts->disk_reserve, config->data,
                      parts->service.dev_socket != NULL ? 0
                                                        : (uint64_t)config->disk_reserve_mib << 20);
    options.recovery_bytes = disk_reserve_size(&parts->disk_reserve);
    code = store_switch(config->data, &was_switched, err);
    if (code != OK) {
        return code;
    }
    if (was_switched) {
        LOG_INFO("server.store_switched");
    }
    if (parts->opened_store != NULL && *parts->opened_store != NULL) {
        parts->service.engine = *parts->opened_store;
        *parts->opened_store = NULL;
    } else {
        code = engine_open(&options, &parts->service.engine, err);
    }
    if (code == OK) {
        disk_reserve_start(&parts->disk_reserve);
        parts->scrubber = scrubber_start(parts->service.engine);
        code = parts->scrubber != NULL ? OK : err_default(err, ERR_NO_MEMORY);
    }
    return code;
}

static void close_store(struct parts *parts) {
    scrubber_stop(parts->scrubber);
    engine_close(parts->service.engine);
    disk_reserve_close(&parts->disk_reserve);
}

static enum errc make_service(struct parts *parts, struct err *err) {
    struct service *service = &parts->service;
    enum errc code;

    service->scheduler = scheduler_new();
    service->signing_cache = signing_cache_new();
    service->policies = policy_cache_new();
    service->first_reads = first_reads_new();
    service->write_turns = write_turns_new();
    service->used_keys = used_keys_new();
    service->currency = currency_new(service->world);
    service->recovery = recovery_new(service);
    service->group_monitor = group_monitor_new(service->engine, service->currency);
    service->watch_hub = watch_hub_new(service);
    if (service->scheduler == NULL || service->signing_cache == NULL || service->policies == NULL ||
        service->first_reads == NULL || service->used_keys == NULL || service->currency == NULL ||
        service->recovery == NULL || service->group_monitor == NULL || service->watch_hub == NULL ||
        service->write_turns == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    code = administrators_open(service, err);
    code = code == OK ? duplicates_check_start(parts, err) : code;
    if (code == OK) {
        code = other_regions_open(service, parts->config, &parts->runner, &parts->others, err);
    }
    if (code == OK) {
        peer_client_on_replacement(service->peers, replacement_note, parts);
    }
    return code;
}

/* Also frees objects that later subsystems created. They cannot be freed earlier, because HTTP
 * workers may use the node and the peer client until the listeners are closed. */
static void free_service(struct parts *parts) {
    struct service *service = &parts->service;

    telemetry_fini(&parts->telemetry);
    peer_client_close(service->peers);
    other_regions_free(&parts->others);
    runner_free(parts->runner);
    if (service->due_board != NULL) {
        due_board_fini(service->due_board);
    }
    backup_manager_free(parts->service.backups);
    root_key_manager_free(service->manager);
    trail_free(service->trail);
    node_free(service->node);
    ship_board_free(service->board);
    region_clock_free(service->clock);
    peer_client_stop(service->peers);
    administrators_close(service);
    watch_hub_free(service->watch_hub);
    group_monitor_free(service->group_monitor);
    recovery_free(service->recovery);
    currency_free(service->currency);
    first_reads_free(service->first_reads);
    write_turns_free(service->write_turns);
    used_keys_free(service->used_keys);
    policy_cache_free(service->policies);
    signing_cache_free(service->signing_cache);
    scheduler_free(service->scheduler);
}

static enum errc open_listeners(struct parts *parts, struct err *err) {
    const struct config *config = parts->config;
    struct connections connections = {.api = 0};
    char admin_address[SERVER_PATH];
    struct err why;
    enum errc code = http_server_new((unsigned)config->workers, &parts->http, err);

    if (code == OK) {
        code =
            connections_share(http_server_workers(parts->http), config->n_peers, &connections, err);
        watch_hub_set_connections(parts->service.watch_hub, connections.api);
        parts->metrics_connections = connections.metrics;
        code = code == OK ? config_check_metrics(config, err) : code;
    }
    const struct {
        const char *setting; /* the setting's name, for error messages */
        struct listener_options options;
    } listeners[] = {
        {"[api] listen: ",
         {.address = config->is_witness ? "" : config->api_listen,
          .tls = parts->certificates.api,
          .body_max = LIMIT_HTTP_BODY,
          .connections_max = connections.api,
          .sheds_load = true,
          .fit_until_ms = currency_deadline(parts->service.currency),
          .handler = parts->service.test != NULL ? test_listener_handle : api_listener_handle,
          .arg = &parts->service}},
        {"[peer] listen: ",
         {.address = config->peer_listen,
          .tls = parts->certificates.peer,
          .label = METRIC_DOOR_PEER,
          .body_max = LIMIT_PEER_BODY,
          .need_peer_region = true,
          .anonymous_body_max = LIMIT_ADMIN_BODY,
          .connections_max = connections.peer,
          .handler = peer_handle,
          .arg = &parts->service}},
        {"",
         {.address = admin_address,
          .label = METRIC_DOOR_ADMIN,
          .body_max = LIMIT_HTTP_BODY,
          .connections_max = connections.admin,
          .handler = admin_handle,
          .arg = &parts->service}},
        {"[metrics] listen: ", live_parts_metrics_listener(parts, config->metrics_listen)},
    };
    (void)snprintf(admin_address, sizeof(admin_address), "unix:%s/admin.sock", config->data);
    for (size_t i = 0; code == OK && i < ARRAY_LEN(listeners); i++) {
        if (listeners[i].options.address[0] != '\0' &&
            http_server_listen(parts->http, &listeners[i].options, &why) != OK) {
            code = err_set(err, why.code, "%s%s", listeners[i].setting, why.message);
        }
    }
    return code == OK ? live_parts_set_texts(parts, config, err) : code;
}

static void close_listeners(struct parts *parts) {
    http_server_stop(parts->http, 0);
}

static enum errc open_trail(struct parts *parts, struct err *err) {
    const struct config *config = parts->config;
    struct audit_paths *paths = &parts->audit_paths;
    struct trail_options options = {
        .folder = paths->folder,
        .region = config->region,
        .world = parts->service.world,
        .file = config->audit_to_file ? paths->file : NULL,
        .file_bytes = (uint64_t)config->audit_file_mib << 20,
        .files = (unsigned)config->audit_files,
        .sync = config->audit_sync,
        .syslog = given(config->audit_syslog),
        .http = given(config->audit_http),
    };
    enum errc code;

    if (!config->audit) {
        return OK;
    }
    audit_paths_read(config, paths);
    code = node_identity_load(config->data, &options.node, err);
    if (code == OK) {
        code = folder_make(paths->folder, err);
    }
    if (config->audit_to_file) {
        parts->service.audit_file = paths->file;
        parts->service.audit_files = (unsigned)config->audit_files;
    }
    return code == OK ? trail_open(&options, &parts->service.trail, err) : code;
}

static void close_trail(struct parts *parts) {
    trail_close(parts->service.trail); /* after the last request has written its audit record */
}

/* Runs on the Raft thread. A node may lead only while it can write audit records. */
static bool may_lead(void *arg) {
    const struct service *service = arg;

    return service->trail == NULL || trail_is_working(service->trail);
}

/* Called on the Raft thread when changes are queued for replication to `region`. The special value
 * COPIES means that a cross-account copy is stale. NULL means that the node has begun to lead, or
 * that anything may have changed. */
static void on_dirty(void *arg, const char *region) {
    struct parts *parts = arg;

    if (region == NULL) {
        scheduler_review(parts->service.scheduler);
        (void)scheduler_hurry(parts->service.scheduler, JOB_RECOVERY);
    }
    if (region == NULL || strcmp(region, COPIES) == 0) {
        scheduler_wake(parts->service.scheduler, JOB_COPIES, NULL);
    }
    if (region == NULL || strcmp(region, COPIES) != 0) {
        shipper_dirty(parts->others.shipper, region);
    }
}

static void on_due(void *arg, const char *region, const struct outbox_key *key) {
    struct parts *parts = arg;

    if (strcmp(region, COPIES) == 0) {
        scheduler_wake(parts->service.scheduler, JOB_COPIES, NULL);
    } else {
        shipper_due(parts->others.shipper, region, key);
    }
}

static void on_groups(void *arg) {
    const struct parts *parts = arg;

    group_monitor_notify(parts->service.group_monitor);
    watch_hub_notify_groups(parts->service.watch_hub);
    scheduler_wake(parts->service.scheduler, JOB_IDENTITY_KEEPER, NULL);
    scheduler_wake(parts->service.scheduler, JOB_RECOVERY, NULL);
    if (!atomic_load(&parts->service.has_key_receivers)) {
        scheduler_wake(parts->service.scheduler, JOB_KEY_COPIES, NULL);
    }
}

static void on_secrets(void *arg) {
    const struct parts *parts = arg;

    watch_hub_notify(parts->service.watch_hub);
}

static enum errc run_node(struct parts *parts, struct err *err) {
    const struct config *config = parts->config;
    static struct member_list places; /* too large for the stack; main thread only */
    char address[LIMIT_ADDRESS + 1];
    struct node_options options = {
        .region = config->region,
        .engine = parts->service.engine,
        .world = parts->service.world,
        .election_timeout_ms = (unsigned)config->election_timeout_ms,
        .snapshot_entries = (uint64_t)config->log_entries,
        .snapshot_bytes = (uint64_t)config->log_mib << 20,
        .data = config->data,
        .listen = given(config->raft_listen),
        .address = address,
        .tls = *live_settings_peer_files(&parts->live),
        .dropped = &parts->service.dropped,
        .peers = parts->service.peers,
        .installer = parts->installer,
        .faults = parts->service.faults,
        .keyring = parts->service.keyring,
        .holds_log = config->backup_target[0] != '\0',
        .disk_reserve = (uint64_t)config->disk_reserve_mib << 20,
        .dirty_cb = on_dirty,
        .due_cb = on_due,
        .groups_cb = on_groups,
        .secrets_cb = on_secrets,
        .dirty_arg = parts,
        .may_lead_cb = may_lead,
        .may_lead_arg = &parts->service,
        .has_spare_cb = disk_reserve_has_spare,
        .spend_cb = disk_reserve_spend,
        .spare_arg = &parts->disk_reserve,
    };
    enum errc code = node_identity_load(config->data, &options.id, err);

    if (code == OK) {
        code = member_list_own_address(config, address, err);
    }
    if (code == OK && config->raft_members[0] != '\0') {
        code = member_list_read("[raft] members", config->raft_members, &places, err);
        options.places = places.servers;
        options.n_places = places.n;
    }
    return code == OK ? node_start(&options, &parts->service.node, err) : code;
}

/* SIGUSR2 makes the main thread restart all subsystems on the store that was fetched. */
static void on_snapshot_fetched(void *arg) {
    CHECK(kill(getpid(), SIGUSR2) == 0);
}

static enum errc make_installer(struct parts *parts, struct err *err) {
    const struct installer_options options = {.data = parts->config->data,
                                              .peers = parts->service.peers,
                                              .world = world_system(),
                                              .ready_cb = on_snapshot_fetched};

    return installer_new(&options, &parts->installer, err);
}

static enum errc make_runner(struct parts *parts, struct err *err) {
    struct service *service = &parts->service;

    if (service->test != NULL) {
        due_board_init(&parts->due_board, service->world, parts->config->rotation_parallel > 0);
        service->due_board = &parts->due_board;
    }
    parts->runner = rotations_runner(service, parts->config);
    return made(parts->runner, err);
}

static enum errc make_manager(struct parts *parts, struct err *err) {
    struct service *service = &parts->service;
    const struct root_key_manager_options options = {.region = service->region,
                                                     .source = &parts->root_source,
                                                     .cache = parts->root_key_cache,
                                                     .keyring = service->keyring,
                                                     .engine = service->engine,
                                                     .node = service->node,
                                                     .peers = service->peers,
                                                     .world = service->world};

    service->manager = root_key_manager_new(&options);
    return made(service->manager, err);
}

/* Starts the Raft node, and creates the background workers that propose commands to it. */
static enum errc start_node(struct parts *parts, struct err *err) {
    struct service *service = &parts->service;
    struct backup_manager *backups = NULL;
    enum errc code = make_installer(parts, err);

    if (code == OK) {
        code = run_node(parts, err);
    }
    if (code == OK) {
        service->clock = region_clock_new(service->node, service->peers, service->world);
        code = made(service->clock, err);
    }
    if (code == OK) {
        code = make_runner(parts, err);
    }
    if (code == OK) {
        code = make_manager(parts, err);
    }
    code = code == OK ? live_parts_new_backups(parts, parts->config, &backups, err) : code;
    service->backups = backups;
    return code;
}

/* node_stop fails all pending proposals, which unblocks the threads that are joined after it. */
static void stop_node(struct parts *parts) {
    cloud_regions_join(parts->others.clouds);
    peer_client_close(parts->service.peers);
    vitals_free(parts->vitals);
    node_stop(parts->service.node);
    installer_free(parts->installer);
    scheduler_join(parts->service.scheduler);
    runner_join(parts->runner);
    backup_manager_join(parts->service.backups);
    root_key_manager_join(parts->service.manager);
}

static enum errc open_telemetry(struct parts *parts, struct err *err) {
    const struct config *config = parts->config;

    parts->telemetry = (struct telemetry){
        .service = &parts->service,
        .installer = parts->installer,
        .data = config->data,
        .certificates = {[METRIC_CERTIFICATE_API] = given(config->api_cert),
                         [METRIC_CERTIFICATE_PEER] = config->peer_cert,
                         [METRIC_CERTIFICATE_AUTHORITY] = config->peer_ca},
    };
    parts->service.telemetry = &parts->telemetry;
    return telemetry_open(&parts->telemetry, err);
}

static void close_telemetry(struct parts *parts) {
    telemetry_close(&parts->telemetry);
}

static enum errc serve(struct parts *parts, struct err *err) {
    recovery_keeper_begin(&parts->service);
    enum errc code = peer_client_start(parts->service.peers, err);

    if (code == OK) {
        root_key_manager_start(parts->service.manager);
        code = http_server_start(parts->http, err);
    }
    if (code == OK) {
        jobs_start(parts);
        cloud_regions_start(parts->others.clouds);
        backup_manager_start(parts->service.backups);
        parts->vitals = vitals_start(&parts->service, parts->http);
        code = made(parts->vitals, err);
    }
    return code;
}

static void drain(struct parts *parts) {
    renewal_stop(&parts->renewal);
    http_server_stop(parts->metrics_http, 0);
    vitals_stop(parts->vitals);
    key_use_recorder_flush(&parts->service);
    http_server_drain(parts->http, SERVER_GRACE_MS);
    write_turns_stop(parts->service.write_turns);
}

/* Subsystems start in this order and stop in reverse, so each may use those listed before it.
 * `stop` is also called for a subsystem whose `start` failed halfway. */
static const struct subsystem {
    enum errc (*start)(struct parts *parts, struct err *err);
    void (*stop)(struct parts *parts);
} subsystems[] = {
    {read_files, free_files},
    {open_store, close_store},
    {make_service, free_service},
    {open_listeners, close_listeners}, /* early, so that a busy port fails before the log replay */
    {open_trail, close_trail},
    {start_node, stop_node},
    {open_telemetry, close_telemetry},
    {serve, drain}, /* finishes open requests before anything else stops */
};

void subsystems_init(struct parts *parts, struct config *config, struct link_faults *faults,
                     struct test_controls *test, struct root_key_cache *root_key_cache) {
    *parts = (struct parts){
        .config = config,
        .root_key_cache = root_key_cache,
        .service = {.region = config->region,
                    .data = config->data,
                    .world = world_system(),
                    .identity_home = given(config->identity_home),
                    .own_reasons =
                        REASON_IF(UNCONFIGURED, config->api_cert[0] != '\0' && test == NULL),
                    .faults = faults,
                    .test = test,
                    .dev_socket = faults != NULL ? getenv(FAULT_SOCKET_VARIABLE) : NULL,
                    .joins_by_certificate = config->join_by_certificate,
                    .is_witness = config->is_witness,
                    .quotas = &config->quotas,
                    .check_setting = config->allow_plain ? stored_setting_check_allowing_plain
                                                         : stored_setting_check,
                    .settings = &parts->settings_board,
                    .endpoint = &parts->endpoint_board,
                    .rekey = &parts->rekey_board},
    };
    if (test != NULL) {
        parts->test_world = world_shifted(&test->clock_offset_ms);
        parts->service.world = &parts->test_world;
    }
}

size_t subsystems_start(struct parts *parts, enum errc *ret_code, struct err *err) {
    size_t n = 0;

    resolver_set_stopping(false); /* subsystems_stop sets this flag, and may have run before */
    do {
        *ret_code = subsystems[n++].start(parts, err);
    } while (*ret_code == OK && n < ARRAY_LEN(subsystems));
    return n;
}

/* Outbound calls are cancelled first, so that an unresponsive host cannot delay the shutdown. */
void subsystems_stop(struct parts *parts, size_t n) {
    resolver_set_stopping(true);
    parts->endpoint_board.is_stopping = true;
    scheduler_stop(parts->service.scheduler);
    cloud_regions_stop(parts->others.clouds);
    runner_stop(parts->runner);
    backup_manager_stop(parts->service.backups);
    sign_in_calls_stop(parts->service.sign_ins);
    web_identities_stop(parts->web_identities);
    root_key_manager_stop(parts->service.manager);
    functions_stop(parts->service.functions); /* requests may be blocked on a rotation function */
    while (n > 0) {
        subsystems[--n].stop(parts);
    }
}
