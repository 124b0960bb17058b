#include "server/reload.h"

#include "base/log.h"
#include "base/metrics.h"
#include "server/certificate_check.h"
#include "server/config/findings.h"
#include "server/config/settings.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

static void log_finding(bool is_error, const char *text) {
    if (is_error) {
        LOG_ERROR("server.reload_problem", F_STR("error", text));
    } else {
        LOG_WARN("server.reload_warning", F_STR("detail", text));
    }
}

/* Returns a configuration that the caller must free, or NULL if the file has an error. */
static struct config *read_again(const char *path, struct findings *findings) {
    struct config *wanted;
    struct stat st;

    /* If the file is a pipe, startup has drained it, and opening it again could block forever. */
    if (stat(path, &st) == 0 && !S_ISREG(st.st_mode)) {
        findings_error(findings, "%s is not a regular file and cannot be read again", path);
        return NULL;
    }
    wanted = config_read(path, findings_on_problem, findings);
    if (findings->errors > 0) {
        config_free(wanted);
        return NULL;
    }
    return wanted;
}

static bool differs(const char *a, const char *b) {
    return strcmp(a, b) != 0;
}

/* Checks the certificates whose paths have changed. They must be valid, because after the reload
 * the server no longer knows the old paths. Unchanged paths need no check: reload_certificates
 * keeps the old certificate if the new one is invalid. */
static void check_new_paths(const struct config *running, const struct config *next,
                            struct findings *findings) {
    if (differs(running->api_cert, next->api_cert) || differs(running->api_key, next->api_key) ||
        differs(running->api_client_ca, next->api_client_ca)) {
        certificate_check_api(next, findings);
    }
    if (differs(running->peer_ca, next->peer_ca) || differs(running->peer_cert, next->peer_cert) ||
        differs(running->peer_key, next->peer_key)) {
        certificate_check_peer(next, findings);
    }
}

/* Runs every step that can fail, on a copy of the configuration with the new values. */
static void prepare(struct parts *parts, const struct config *wanted, struct findings *findings) {
    struct config *next = malloc(sizeof(*next)); /* a shallow copy, which borrows `peers` */
    struct err err;

    if (next == NULL) {
        findings_error(findings, "%s", errc_sentence(ERR_NO_MEMORY));
        return;
    }
    memcpy(next, parts->config, sizeof(*next));
    for (size_t i = 0; i < settings_len; i++) {
        if (setting_compare(&settings_table[i], next, wanted) == SETTING_TAKEN) {
            setting_copy(&settings_table[i], wanted, next);
        }
    }
    check_new_paths(parts->config, next, findings);
    if (findings->errors == 0 && live_settings_prepare(&parts->live, next, &err) != OK) {
        findings_error(findings, "[api] credentials: %s", err.message);
    }
    free(next);
}

static enum log_level level_of(const struct config *config) {
    enum log_level level = LOG_LEVEL_INFO;

    CHECK(log_level_parse(config->log_level, &level) == 0);
    return level;
}

struct counts {
    size_t taken, waiting;
};

/* Logs only the setting's name, because a value such as a URL may hold a token. */
static void tell(enum setting_verdict verdict, const char *name, struct counts *counts) {
    if (verdict == SETTING_TAKEN) {
        LOG_INFO("server.setting_changed", F_STR("setting", name));
        counts->taken++;
    } else if (verdict == SETTING_WAITS) {
        LOG_WARN("server.setting_needs_restart", F_STR("setting", name));
        counts->waiting++;
    }
}

static void take(struct parts *parts, const struct config *wanted, struct counts *counts) {
    for (size_t i = 0; i < settings_len; i++) {
        const struct setting *setting = &settings_table[i];
        const enum setting_verdict verdict = setting_compare(setting, parts->config, wanted);
        char name[64];
        if (verdict == SETTING_TAKEN) {
            setting_copy(setting, wanted, parts->config);
        }
        (void)snprintf(name, sizeof(name), "[%s] %s", setting->section, setting->key);
        tell(verdict, name, counts);
    }
    tell(config_peers_equal(parts->config, wanted) ? SETTING_SAME : SETTING_WAITS, "[peers]",
         counts);
    live_settings_apply(&parts->live, parts->config, &parts->service);
    live_settings_note(&parts->live, parts->config);
    if (parts->live.has_new_keys) {
        LOG_INFO("server.credentials_changed", F_STR("path", parts->config->credentials));
    }
}

void reload_configuration(struct parts *parts) {
    struct findings findings = {.show_cb = log_finding};
    struct config *wanted = read_again(parts->config->path, &findings);
    struct counts counts = {.taken = 0};

    if (wanted != NULL) {
        prepare(parts, wanted, &findings);
    }
    metric_set(METRIC_RELOAD_REFUSED, wanted == NULL || findings.errors > 0);
    if (wanted == NULL || findings.errors > 0) {
        LOG_ERROR("server.reload_refused", F_U64("problems", findings.errors),
                  F_STR("detail", "the server keeps its previous settings and access keys"));
        config_free(wanted);
        return;
    }
    /* Log the reload's own events at the old or the new log level, whichever is more verbose. */
    if (level_of(wanted) < level_of(parts->config)) {
        log_set_level(level_of(wanted));
    }
    log_set_json(wanted->log_json);
    take(parts, wanted, &counts);
    LOG_INFO("server.reloaded", F_U64("changed", counts.taken),
             F_U64("need_restart", counts.waiting));
    log_set_level(level_of(wanted));
    config_free(wanted);
}

void reload_certificates(struct parts *parts) {
    if (certificates_reload(&parts->certificates)) {
        node_reload(parts->service.node, live_settings_peer_files(&parts->live));
        peer_client_reload(parts->service.peers, live_settings_peer_files(&parts->live));
    }
    telemetry_reload(&parts->telemetry);
    if (parts->service.trail != NULL) {
        trail_reopen(parts->service.trail);
    }
}
