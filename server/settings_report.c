#include "server/settings_report.h"

#include "base/metrics.h"
#include "crypto/tls/tls_hosts.h"
#include "crypto/tls/tls_renewal.h"
#include "server/config/renewed_files.h"
#include "server/config/settings.h"
#include "server/config/stored_settings.h"
#include "storage/engine/key.h"

#include <stdlib.h>
#include <string.h>

/* A word that does not fit is left out. */
static void append(char *list, size_t size, const char *word) {
    const size_t len = strlen(list);

    if (len + 1 + strlen(word) < size) {
        (void)snprintf(list + len, size - len, "%s%s", len > 0 ? "," : "", word);
    }
}
#define APPEND(list, word) append(list, sizeof(list), word)

/* Returns a value that equal nodes share. Each node has its own address for metrics, so only the
 * kind of that address counts. */
static const char *comparable(const struct setting *setting, const struct config *config,
                              char out[CONFIG_TEXT]) {
    if (setting != setting_find("metrics", "listen")) {
        return setting_text(setting, config, out);
    }
    return config->metrics_listen[0] == '\0'             ? "off"
           : address_is_loopback(config->metrics_listen) ? "loopback"
                                                         : "network";
}

static void add_digest(struct settings_report *report, const char *name, uint64_t digest) {
    char word[SETTING_NAME + 16];

    if (digest != 0) {
        (void)snprintf(word, sizeof(word), "%s=%06x", name, (unsigned)(digest & 0xffffff));
        APPEND(report->digests, word);
    }
}

/* The many rates and quotas have one digest for each of their two sections. */
static void add_digests(struct settings_report *report, const struct config *config,
                        const struct config *defaults) {
    uint64_t rates = 0, quotas = 0;

    for (size_t i = 0; i < settings_len; i++) {
        const struct setting *setting = &settings_table[i];
        const struct setting_name name = setting_name(setting);
        char own[CONFIG_TEXT], usual[CONFIG_TEXT];
        const char *value = comparable(setting, config, own);

        if (setting->change != CHANGE_SHARED || strcmp(setting->section, "node") == 0 ||
            strcmp(value, comparable(setting, defaults, usual)) == 0) {
            continue;
        }
        const uint64_t digest =
            key_hash(key_hash(0, name.text, strlen(name.text)), value, strlen(value));

        if (strcmp(setting->section, "throttle") == 0) {
            rates ^= digest;
        } else if (strcmp(setting->section, "quotas") == 0) {
            quotas ^= digest;
        } else {
            add_digest(report, name.text, digest);
        }
    }
    add_digest(report, "throttle", rates);
    add_digest(report, "quotas", quotas);
}

/* `shared` has the values that a node without a file would have. */
static void add_names(struct settings_report *report, const struct parts *parts,
                      const struct config *shared) {
    for (size_t i = 0; i < settings_len; i++) {
        const struct setting *setting = &settings_table[i];
        char own[CONFIG_TEXT], stored[CONFIG_TEXT];

        if (parts->wanted->sources[i] == SOURCE_INVALID ||
            setting_compare(setting, parts->config, parts->wanted) == SETTING_TAKEN) {
            APPEND(report->refused, setting_name(setting).text);
        } else if (shared->sources[i] != SOURCE_DEFAULT &&
                   (parts->wanted->sources[i] == SOURCE_FILE || !parts->wanted->follows_shared) &&
                   strcmp(comparable(setting, parts->config, own),
                          comparable(setting, shared, stored)) != 0) {
            APPEND(report->overridden, setting_name(setting).text);
        }
    }
}

/* The node cannot add names to a certificate of another authority, or to a node's certificate. */
static void add_certificate(struct settings_report *report, const struct config *config) {
    const struct tls_files files = config_files_in_use(config, CERTIFICATE_API);
    const char *rest = config->tls_names, *host;
    struct tls_facts facts;
    size_t len;

    if (config->api_cert[0] == '\0' || tls_facts_read(&files, &facts, NULL) != OK) {
        return;
    }
    APPEND(report->hosts, facts.hosts);
    const bool gets_names = facts.is_own && facts.name.region[0] == '\0' && config->renews;

    while (!gets_names && tls_hosts_next(&rest, &host, &len)) {
        char name[CONFIG_TEXT];

        (void)snprintf(name, sizeof(name), "%.*s", (int)len, host);
        if (!tls_cert_has_host(config->api_cert, name)) {
            APPEND(report->refused, "api.tls_names");
            return;
        }
    }
}

void settings_report_publish(struct parts *parts, const struct shared_settings *stored) {
    const struct config *config = parts->config;
    struct config *other = calloc(1, sizeof(*other));
    struct settings_report report = {
        .is_there = true,
        .has_audit_copy =
            config->audit && (config->audit_syslog[0] != '\0' || config->audit_http[0] != '\0'),
        .is_renewal_failing = parts->renewal.is_failing};

    if (other == NULL) {
        return;
    }
    config_set_defaults(other);
    add_digests(&report, config, other);
    stored_settings_merge(other, stored);
    add_names(&report, parts, other);
    add_certificate(&report, config);
    config_free(other);
    metric_set(METRIC_SETTINGS_REFUSED, report.refused[0] != '\0');
    settings_board_publish(&parts->settings_board, &report);
}
