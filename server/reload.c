#include "server/reload.h"

#include "api/serving/verdict.h"
#include "base/log.h"
#include "base/metrics.h"
#include "server/certificate_check.h"
#include "server/config/renewed_files.h"
#include "server/config/stored_settings.h"
#include "server/endpoint_keeper.h"
#include "server/live_parts.h"
#include "server/rekey_keeper.h"
#include "server/settings_report.h"
#include "storage/engine/key.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { RETRY_MS = 30 * 1000 }; /* between two attempts to apply the same refused settings */

struct counts {
    size_t taken, waiting;
};

/* --- applying --- */

static enum log_level level_of(const struct config *config) {
    enum log_level level = LOG_LEVEL_INFO;

    CHECK(log_level_parse(config->log_level, &level) == 0);
    return level;
}

/* Returns the running configuration with every change that needs no restart, or NULL. */
static struct config *find_next(const struct config *running, const struct config *wanted) {
    struct config *next = config_copy(running);

    for (size_t i = 0; next != NULL && i < settings_len; i++) {
        if (setting_compare(&settings_table[i], running, wanted) != SETTING_WAITS) {
            setting_copy(&settings_table[i], wanted, next);
        }
    }
    if (next != NULL) {
        memcpy(next->configured, wanted->configured, sizeof(next->configured));
        next->authority = wanted->authority;
    }
    return next;
}

/* [backup] credentials also counts as changed if the same path moves between the stored settings
 * and the node's file, because only the node's file may enable credential_process. */
static bool is_changed(const struct setting *setting, const struct config *running,
                       const struct config *next) {
    return setting_compare(setting, running, next) != SETTING_SAME ||
           (setting == setting_find("backup", "credentials") &&
            stored_settings_name_credentials(running) != stored_settings_name_credentials(next));
}

/* If the part refuses its new settings, they get their old values back in `next`. */
static void apply_part(struct parts *parts, const struct live_part *part, struct config *next) {
    const struct setting *changed = NULL;
    struct err err;

    for (size_t i = 0; changed == NULL && i < settings_len; i++) {
        if (live_part_has(part, &settings_table[i]) &&
            is_changed(&settings_table[i], parts->config, next)) {
            changed = &settings_table[i];
        }
    }
    if (changed == NULL || part->apply(parts, next, &err) == OK) {
        return;
    }
    LOG_ERROR("server.setting_refused", F_STR("setting", setting_name(changed).text),
              F_STR("error", err.message));
    for (size_t i = 0; i < settings_len; i++) {
        if (live_part_has(part, &settings_table[i])) {
            setting_copy(&settings_table[i], parts->config, next);
        }
    }
}

/* Logs only the setting's name, because a value such as a URL may hold a token. */
static void log_setting(const struct setting *setting, enum setting_verdict verdict) {
    char name[SETTING_NAME + 4] = "[peers]";

    if (setting != NULL) {
        (void)snprintf(name, sizeof(name), "[%s] %s", setting->section, setting->key);
    }
    if (verdict == SETTING_TAKEN) {
        LOG_INFO("server.setting_changed", F_STR("setting", name));
    } else {
        LOG_WARN("server.setting_needs_restart", F_STR("setting", name));
    }
}

/* Other threads read the settings that need a restart, so only changed members are written. */
static void adopt(struct parts *parts, const struct config *next, struct counts *counts) {
    for (size_t i = 0; i < settings_len; i++) {
        if (setting_compare(&settings_table[i], parts->config, next) != SETTING_SAME) {
            setting_copy(&settings_table[i], next, parts->config);
            log_setting(&settings_table[i], SETTING_TAKEN);
            counts->taken++;
        }
    }
    memcpy(parts->config->sources, next->sources, sizeof(next->sources));
    memcpy(parts->config->configured, next->configured, sizeof(next->configured));
    parts->config->authority = next->authority;
}

/* The events of a change are logged at the old or the new level, whichever is more verbose. The
 * caller sets the new level afterwards. */
static void converge(struct parts *parts, struct counts *counts) {
    struct config *next = find_next(parts->config, parts->wanted);
    struct err err = {.code = ERR_NO_MEMORY, .message = "out of memory"};

    if (level_of(parts->wanted) < level_of(parts->config)) {
        log_set_level(level_of(parts->wanted));
    }
    log_set_json(parts->wanted->log_json);
    for (const struct live_part *part = live_parts; next != NULL && part->names != NULL; part++) {
        apply_part(parts, part, next);
    }
    if (next != NULL) {
        adopt(parts, next, counts);
    }
    if (next != NULL && live_settings_prepare(&parts->live, next, false, &err) == OK) {
        live_settings_apply(&parts->live, parts->config, &parts->service);
    } else {
        LOG_ERROR("server.reload_problem", F_STR("error", err.message));
    }
    if (stored_settings_save(parts->config, &err) != OK) {
        LOG_WARN("server.settings_not_saved", F_STR("error", err.message));
    }
    config_free(next);
    parts->following.retry_ms = world_mono_ms(world_system()) + RETRY_MS;
}

/* --- the stored settings --- */

/* A node keeps the settings from its cache until it has the directory. */
static bool read_stored(struct parts *parts, struct shared_settings *ret) {
    if (parts->service.is_witness) {
        return settings_board_read_received(&parts->settings_board, ret);
    }
    struct view *view = serving_verdict(&parts->service, NULL, LACKS_SETTINGS) != NULL
                            ? NULL
                            : view_new(parts->service.engine);
    const bool is_read =
        view != NULL && shared_settings_read(view, parts->config->region, ret) == OK;

    view_free(view);
    return is_read;
}

static uint64_t digest_entry(uint64_t digest, const Redoubt__DirectoryEntry *entry) {
    for (size_t i = 0; entry != NULL && i < entry->settings->n_values; i++) {
        const Redoubt__Tag *pair = entry->settings->values[i];

        digest = key_hash(digest, pair->key, strlen(pair->key) + 1);
        digest = key_hash(digest, pair->value, strlen(pair->value) + 1);
    }
    return key_hash(digest, "", 1);
}

static uint64_t digest_of(const struct shared_settings *stored) {
    return digest_entry(digest_entry(0, stored->of_all), stored->of_region);
}

static bool has_work(const struct parts *parts) {
    for (size_t i = 0; i < settings_len; i++) {
        if (setting_compare(&settings_table[i], parts->config, parts->wanted) == SETTING_TAKEN) {
            return true;
        }
    }
    return false;
}

/* Returns true if the paths that the node should use have changed. */
static bool select_certificates(struct config *wanted) {
    const char *const paths[] = {wanted->api_cert, wanted->peer_cert, wanted->peer_ca,
                                 wanted->peer_ca_key};
    char former[ARRAY_LEN(paths)][CONFIG_TEXT];
    bool has_moved = false;

    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        memcpy(former[i], paths[i], CONFIG_TEXT);
    }
    renewed_files_select(wanted);
    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        has_moved = has_moved || strcmp(former[i], paths[i]) != 0;
    }
    return has_moved;
}

/* Returns true if the public URLs or the clients' authorities have changed. */
static bool update_endpoint(struct parts *parts) {
    struct view *view = serving_verdict(&parts->service, NULL, LACKS_SETTINGS) != NULL
                            ? NULL
                            : view_new(parts->service.engine);
    const bool has_changed = endpoint_keeper_update(parts, view);

    view_free(view);
    return has_changed;
}

void reload_follow(struct parts *parts, bool reads_files) {
    AUTO(shared_settings_fini) struct shared_settings stored = {.of_all = NULL};
    const uint64_t now_ms = world_mono_ms(world_system());
    const bool is_read = read_stored(parts, &stored);
    const uint64_t digest = digest_of(&stored);
    const bool is_new = is_read && digest != parts->following.digest;
    const bool has_tried = renewal_collect(&parts->renewal);
    const bool is_first = is_read && (parts->service.own_reasons & REASON(UNCONFIGURED)) != 0;

    rekey_keeper_follow_incident(parts);
    if (!atomic_exchange(&parts->rekey_board.has_news, false) && !reads_files && !is_new &&
        !is_first && !has_tried && !renewal_wants_look(&parts->renewal)) {
        return;
    }
    if (is_new) {
        stored_settings_merge(parts->wanted, &stored);
        parts->following.digest = digest;
    }
    const bool has_new_trust = rekey_keeper_write_files(parts);
    const bool has_moved = select_certificates(parts->wanted);

    if (is_new || has_moved || (now_ms >= parts->following.retry_ms && has_work(parts))) {
        converge(parts, &(struct counts){.taken = 0});
        log_set_level(level_of(parts->config));
    }
    /* Other authorities or URLs may make a refused certificate acceptable. */
    const bool may_admit = update_endpoint(parts) && metric_now_at(METRIC_CERTIFICATE_REFUSED,
                                                                   METRIC_CERTIFICATE_API, 0) != 0;

    if (has_moved || has_new_trust || may_admit ||
        (has_tried && parts->renewal.outcome.code == OK) ||
        (reads_files && certificates_check(&parts->certificates))) {
        reload_certificates(parts);
    }
    rekey_keeper_publish(parts);
    if (is_read || parts->service.is_witness) {
        renewal_look(&parts->renewal, &parts->service, parts->config);
    }
    /* A balancer must not send clients to a node whose certificate they would refuse. If no node
     * signs, the node serves the clients that call it by its own name. */
    if (is_first && (parts->following.has_verified || parts->service.is_witness) &&
        (!parts->renewal.lacks_names || parts->renewal.is_failing)) {
        parts->service.own_reasons &= ~REASON(UNCONFIGURED);
    }
    settings_report_publish(parts, &stored);
}

/* --- SIGHUP --- */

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

/* Checks the certificates and reads the credentials, with the new values. */
static void prepare(struct parts *parts, const struct config *wanted, struct findings *findings) {
    struct config *next = find_next(parts->config, wanted);
    struct err err;

    if (next == NULL) {
        findings_error(findings, "%s", errc_sentence(ERR_NO_MEMORY));
        return;
    }
    certificate_check_new_paths(parts->config, next, findings);
    if (findings->errors == 0 && live_settings_prepare(&parts->live, next, true, &err) != OK) {
        findings_error(findings, "[api] credentials: %s", err.message);
    }
    config_free(next);
}

static void log_waiting(const struct parts *parts, struct counts *counts) {
    for (size_t i = 0; i < settings_len; i++) {
        if (setting_compare(&settings_table[i], parts->config, parts->wanted) == SETTING_WAITS) {
            log_setting(&settings_table[i], SETTING_WAITS);
            counts->waiting++;
        }
    }
    if (!config_peers_equal(parts->config, parts->wanted)) {
        log_setting(NULL, SETTING_WAITS);
        counts->waiting++;
    }
}

static void take(struct parts *parts, const struct shared_settings *stored) {
    const bool has_new_keys = parts->live.has_new_keys;
    struct counts counts = {.taken = 0};
    struct err err;

    converge(parts, &counts);
    if (web_identities_are_outdated(parts->web_identities) &&
        live_parts_open_providers(parts, parts->config, &err) != OK) {
        LOG_ERROR("server.setting_refused", F_STR("setting", "identity.web_providers"),
                  F_STR("error", err.message));
        metric_set(METRIC_RELOAD_REFUSED, 1);
    }
    log_waiting(parts, &counts);
    live_settings_note(&parts->live, parts->config);
    if (has_new_keys) {
        LOG_INFO("server.credentials_changed", F_STR("path", parts->config->credentials));
    }
    settings_report_publish(parts, stored);
    LOG_INFO("server.reloaded", F_U64("changed", counts.taken),
             F_U64("need_restart", counts.waiting));
    log_set_level(level_of(parts->config));
}

void reload_configuration(struct parts *parts) {
    AUTO(shared_settings_fini) struct shared_settings stored = {.of_all = NULL};
    struct findings findings = {.show_cb = log_finding};
    struct config *wanted = read_again(parts->config->path, &findings);

    const bool is_read = wanted != NULL && read_stored(parts, &stored);

    if (is_read) {
        stored_settings_merge(wanted, &stored);
    }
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
    config_free(parts->wanted);
    parts->wanted = wanted;
    parts->following.digest = is_read ? digest_of(&stored) : 0;
    take(parts, &stored);
}

void reload_certificates(struct parts *parts) {
    if (certificates_reload(&parts->certificates)) {
        node_reload(parts->service.node, live_settings_peer_files(&parts->live));
        peer_client_reload(parts->service.peers, live_settings_peer_files(&parts->live));
    }
    (void)update_endpoint(parts);
    telemetry_reload(&parts->telemetry);
    if (parts->service.trail != NULL) {
        trail_reopen(parts->service.trail);
    }
}
