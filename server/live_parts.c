#include "server/live_parts.h"

#include "api/http/http_server.h"
#include "api/serving/verdict.h"
#include "api/sign_in_calls.h"
#include "backup/manager/backup_manager.h"
#include "base/self.h"
#include "net/public_urls.h"
#include "server/certificate_check.h"
#include "server/config/stored_settings.h"

#include <string.h>

enum { DAY_MS = 24 * 60 * 60 * 1000 };

/* Returns a copy that lasts as long as the server, or NULL for an empty text. */
static const char *keep(struct parts *parts, const char *text) {
    return text[0] != '\0' ? live_settings_keep(&parts->live, text) : NULL;
}

static const char *given(const char *text) {
    return text[0] != '\0' ? text : NULL;
}

/* --- texts that requests read --- */

enum errc live_parts_set_texts(struct parts *parts, const struct config *config, struct err *err) {
    struct service *service = &parts->service;
    const enum errc code = live_settings_check_room(&parts->live, err);
    char names[TLS_HOSTS_MAX + 1] = "";

    if (code != OK) {
        return code;
    }
    public_hosts_add(config->public_url, config->tls_names, names);
    service->private_networks = live_settings_keep(&parts->live, config->private_networks);
    service->tls_names = keep(parts, names);
    service->peer_ca_key = keep(parts, config->peer_ca_key);
    if (parts->http != NULL && !config->is_witness) {
        http_server_set_balancers(parts->http, API_LISTENER,
                                  keep(parts, config->proxy_protocol_from),
                                  keep(parts, config->forwarded_for_from));
    }
    renewal_hurry(&parts->renewal);
    return OK;
}

/* --- certificates at new paths --- */

static void ignore_finding(bool is_error, const char *text) {
}

/* reload_certificates loads them afterwards. */
static enum errc check_certificates(struct parts *parts, const struct config *next,
                                    struct err *err) {
    struct findings findings = {.show_cb = ignore_finding};

    certificate_check_new_paths(parts->config, next, &findings);
    return findings.errors == 0
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER,
                         "the certificate cannot be used: `redoubt config check` says why");
}

/* --- backups --- */

/* Backups pause while the region may lack data. Otherwise an incomplete backup would become the
 * newest one, and the next restore would use it. */
static bool are_backups_held(const void *service) {
    return serving_verdict(service, NULL, HOLDS_JOBS) != NULL;
}

/* The manager is needed even without [backup] target, because a request can name a target. */
enum errc live_parts_new_backups(struct parts *parts, const struct config *config,
                                 struct backup_manager **ret, struct err *err) {
    const struct service *service = &parts->service;
    const struct backup_manager_options options = {
        .region = service->region,
        .engine = service->engine,
        .node = service->node,
        .clock = service->clock,
        .keyring = service->keyring,
        .world = service->world,
        .data = service->data,
        .disk_reserve = (uint64_t)config->disk_reserve_mib << 20,
        .target = keep(parts, config->backup_target),
        .credentials = keep(parts, config->backup_credentials),
        .is_keys_only = stored_settings_name_credentials(config),
        .uses_worker = true,
        .root_keys = service->manager,
        .recovery_key = keep(parts, config->backup_recovery_key),
        .program = self_running_program(),
        .interval_ms = (uint64_t)config->backup_interval * 1000,
        .keep_ms = (uint64_t)config->backup_keep_days * DAY_MS,
        .log_interval_ms = (uint64_t)config->backup_log_interval_ms,
        .check_interval_ms = (uint64_t)config->backup_check_interval * 1000,
        .verify_interval_ms = (uint64_t)config->backup_verify_interval * 1000,
        .is_held_cb = are_backups_held,
        .is_held_arg = service,
    };
    struct err why;
    const enum errc code = backup_manager_new(&options, ret, &why);

    return code == OK ? OK : err_set(err, code, "[backup] target: %.1900s", why.message);
}

static void free_backups(void *manager) {
    backup_manager_free(manager);
}

/* The new manager continues the log in the target, as it would after a restart. */
static enum errc replace_backups(struct parts *parts, const struct config *next, struct err *err) {
    struct backup_manager *former = parts->service.backups, *manager = NULL;
    enum errc code = live_settings_check_room(&parts->live, err);

    code = code == OK ? live_parts_new_backups(parts, next, &manager, err) : code;
    if (code != OK) {
        return code;
    }
    backup_manager_join(former);
    node_hold_log(parts->service.node, next->backup_target[0] != '\0' ? 0 : UINT64_MAX);
    backup_manager_start(manager);
    parts->service.backups = manager;
    live_settings_retire(&parts->live, former, free_backups);
    return OK;
}

/* --- the audit trail --- */

static enum errc replace_sinks(struct parts *parts, const struct config *next, struct err *err) {
    return parts->service.trail != NULL
               ? trail_set_sinks(parts->service.trail, given(next->audit_syslog),
                                 given(next->audit_http), err)
               : OK;
}

/* --- identity providers --- */

static void free_identities(void *identities) {
    web_identities_free(identities);
}

enum errc live_parts_open_providers(struct parts *parts, const struct config *config,
                                    struct err *err) {
    struct service *service = &parts->service;
    struct web_identities *identities = NULL;
    enum errc code = live_settings_check_room(&parts->live, err);

    if (code == OK) {
        code = web_identities_open(live_settings_keep(&parts->live, config->web_providers),
                                   live_settings_keep(&parts->live, config->provider_hosts),
                                   &identities, err);
    }
    if (code == OK && service->sign_ins == NULL && identities->providers != NULL &&
        web_providers_have_console(identities->providers)) {
        service->sign_ins = sign_in_calls_new();
        code = service->sign_ins != NULL ? OK : err_default(err, ERR_NO_MEMORY);
    }
    if (code != OK) {
        web_identities_free(identities);
        return code;
    }
    service->web_providers = identities->providers;
    if (parts->web_identities != NULL) {
        web_identities_stop(parts->web_identities);
        live_settings_retire(&parts->live, parts->web_identities, free_identities);
    }
    parts->web_identities = identities;
    return OK;
}

/* --- the metrics listener --- */

struct listener_options live_parts_metrics_listener(struct parts *parts, const char *address) {
    return (struct listener_options){.address = address,
                                     .label = METRIC_DOOR_METRICS,
                                     .connections_max = parts->metrics_connections,
                                     .handler = telemetry_handle,
                                     .arg = &parts->telemetry};
}

/* A running HTTP server takes no further listener, so a moved listener gets a server of its own. */
static enum errc listen_for_metrics(struct parts *parts, const char *address, struct err *err) {
    const struct listener_options options = live_parts_metrics_listener(parts, address);
    struct http_server *http = NULL;
    enum errc code = address[0] != '\0' ? http_server_new(1, &http, err) : OK;

    code = code == OK && http != NULL ? http_server_listen(http, &options, err) : code;
    code = code == OK && http != NULL ? http_server_start(http, err) : code;
    if (code != OK) {
        http_server_stop(http, 0);
    }
    parts->metrics_http = code == OK ? http : NULL;
    return code;
}

/* The old listener closes first, because the new one often has the same port. */
static enum errc move_metrics(struct parts *parts, const struct config *next, struct err *err) {
    enum errc code = config_check_metrics(next, err);

    if (code != OK || strcmp(parts->config->metrics_listen, next->metrics_listen) == 0) {
        return code;
    }
    http_server_stop_listening(parts->http, METRIC_DOOR_METRICS);
    http_server_stop(parts->metrics_http, 0);
    code = listen_for_metrics(parts, next->metrics_listen, err);
    if (code != OK) {
        (void)listen_for_metrics(parts, parts->config->metrics_listen, &(struct err){.code = OK});
    }
    return code;
}

/* --- the table --- */

const struct live_part live_parts[] = {
    {"api.proxy_protocol_from api.forwarded_for_from api.tls_names peer.ca_key peer.renew "
     "api.public_url rotation.private_networks",
     live_parts_set_texts},
    {"api.tls_cert api.tls_key peer.cert peer.key", check_certificates},
    {"backup.", replace_backups},
    {"audit.syslog audit.http", replace_sinks},
    {"identity.web_providers identity.provider_hosts", live_parts_open_providers},
    {"metrics.", move_metrics},
    {NULL, NULL},
};

bool live_part_has(const struct live_part *part, const struct setting *setting) {
    const struct setting_name name = setting_name(setting);

    for (const char *word = part->names; *word != '\0'; word += strspn(word, " ")) {
        const size_t len = strcspn(word, " ");

        if (strncmp(name.text, word, len) == 0) {
            return true;
        }
        word += len;
    }
    return false;
}
