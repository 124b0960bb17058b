#include "server/config/config.h"

#include "base/ini_file.h"
#include "crypto/tls/tls.h"
#include "model/secret_id.h"
#include "net/cloud_address.h"
#include "server/config/plain_url.h"
#include "server/config/renewed_files.h"
#include "server/config/settings.h"
#include "server/config/stored_settings.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct loading {
    struct config *config;
    struct reading reading;
    bool seen[SETTINGS_MAX];
    config_problem_cb *problem_cb;
    void *arg;
};

static enum errc refuse(struct err *err, const char *section, const char *key, const char *why) {
    return err_set(err, ERR_INVALID_PARAMETER, "[%s] %s: %s", section, key, why);
}

/* Accepts a comma-separated list of "host:port". */
static bool addresses_are_valid(const char *value) {
    char one[LIMIT_ADDRESS + 1];
    size_t len;

    do {
        len = strcspn(value, ",");
        if (len >= sizeof(one)) {
            return false;
        }
        (void)snprintf(one, sizeof(one), "%.*s", (int)len, value);
        if (!setting_address_is_valid(one)) {
            return false;
        }
        value += len;
    } while (*value++ == ',');
    return true;
}

static enum errc add_peer(struct config *config, const char *region, char *address,
                          struct err *err) {
    struct peer *peer = &config->peers[config->n_peers];

    setting_drop_blanks(address);
    char *mark = cloud_address_is(address) ? NULL : strstr(address, PEER_GENERATION_MARK);
    uint64_t generation = 0;

    if (mark != NULL) {
        const char *digits = mark + strlen(PEER_GENERATION_MARK);

        generation = strtoull(digits, NULL, 10);
        if (digits[strspn(digits, "0123456789")] != '\0' || generation == 0 ||
            generation > TLS_GENERATION_MAX) {
            return refuse(err, "peers", region, "the generation must be a positive number");
        }
        *mark = '\0';
    }
    if (!region_name_is_valid(region)) {
        return refuse(err, "peers", region, "must be a region name such as us-east-1");
    }
    if (cloud_address_is(address)) {
        struct cloud_address cloud;
        struct err why;
        if (cloud_address_read(address, &cloud, &why) != OK ||
            cloud_address_check_tls(&cloud, &why) != OK) {
            return refuse(err, "peers", region, why.message);
        }
    } else if (!addresses_are_valid(peer_addresses_bare(address))) {
        return refuse(err, "peers", region,
                      "must be host:port, or a comma-separated list of such addresses");
    }
    for (size_t i = 0; i < config->n_peers; i++) {
        if (strcmp(config->peers[i].region, region) == 0) {
            return refuse(err, "peers", region, "is given twice");
        }
    }
    if (config->n_peers == LIMIT_PEERS) {
        return refuse(err, "peers", region, "too many regions");
    }
    peer->region = strdup(region);
    peer->address = strdup(address);
    peer->generation = generation;
    CHECK(peer->region != NULL && peer->address != NULL);
    config->n_peers++;
    return OK;
}

bool config_is_path(const char *section, const char *key) {
    const struct setting *setting = setting_find(section, key);

    return setting != NULL && setting->type->is_path;
}

static enum errc refuse_unknown(const char *section, const char *key, struct err *err) {
    const struct setting *meant = setting_nearest(section, key);
    char why[128] = "no such setting";

    if (section[0] == '\0') {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "%s: this setting must follow a [section] header", key);
    }
    if (meant != NULL) {
        (void)snprintf(why, sizeof(why), "no such setting; did you mean [%s] %s?", meant->section,
                       meant->key);
    } else if (region_name_is_valid(key) && setting_name_is_near(section, "peers")) {
        return refuse(err, section, key, "no such setting; did you mean the section [peers]?");
    }
    return refuse(err, section, key, why);
}

static enum errc on_setting(void *arg, const struct ini_setting *given, struct err *err) {
    struct loading *loading = arg;
    const char *const section = given->section, *const key = given->key;
    const struct setting *setting;
    const char *why;

    if (strcmp(section, "peers") == 0) {
        char *address = strdup(given->value);
        const enum errc code = address != NULL ? add_peer(loading->config, key, address, err)
                                               : err_default(err, ERR_NO_MEMORY);

        free(address);
        return code;
    }
    setting = setting_find(section, key);
    if (setting == NULL) {
        return refuse_unknown(section, key, err);
    }
    if (loading->seen[setting - settings_table]) {
        return refuse(err, section, key, "is given twice");
    }
    /* An empty required setting is accepted here, because name_missing reports it later. An empty
     * optional setting is refused unless conf.def marks it with "~". Otherwise an accidentally
     * empty tls_client_ca would admit every client. */
    if (given->value[0] == '\0' && setting->type->needs_text) {
        return setting_is_required(setting) || strcmp(setting->initial, "~") == 0
                   ? OK
                   : refuse(err, section, key, "has no value: give one, or leave the line out");
    }
    loading->seen[setting - settings_table] = true;
    loading->config->sources[setting - settings_table] = SOURCE_FILE;
    why = setting_read(setting, &loading->reading, given, loading->config);
    return why == NULL ? OK : refuse(err, section, key, why);
}

/* Lists all required settings that are missing, so that a new user can fix them in one edit. */
static enum errc name_missing(const struct loading *loading, struct err *err) {
    char names[1024] = "", first[256] = "";
    size_t len = 0;

    for (size_t i = 0; i < settings_len; i++) {
        const struct setting *setting = &settings_table[i];
        if (loading->seen[i] || !setting_is_required(setting)) {
            continue;
        }
        if (first[0] == '\0') {
            (void)snprintf(first, sizeof(first), "[%s] %s: is not set. %s", setting->section,
                           setting->key, setting->sentence);
        } else if (len < sizeof(names)) {
            len += (size_t)snprintf(names + len, sizeof(names) - len, "%s[%s] %s",
                                    len == 0 ? " Also missing: " : ", ", setting->section,
                                    setting->key);
        }
    }
    return first[0] == '\0' ? OK
                            : err_set(err, ERR_INVALID_PARAMETER, "%s%s%s", first, names,
                                      names[0] != '\0' ? "." : "");
}

bool host_is_loopback(const char *host) {
    struct in_addr v4;

    if (strcmp(host, "[::1]") == 0 || strcmp(host, "localhost") == 0) {
        return true;
    }
    return inet_pton(AF_INET, host, &v4) == 1 && ntohl(v4.s_addr) >> 24 == 127;
}

/* The only host name accepted as loopback is "localhost", because other
 * names may resolve to any address. */
bool address_is_loopback(const char *address) {
    const char *colon = strrchr(address, ':');
    char host[sizeof("255.255.255.255")];

    if (colon == NULL || (size_t)(colon - address) >= sizeof(host)) {
        return false;
    }
    (void)snprintf(host, sizeof(host), "%.*s", (int)(colon - address), address);
    return host_is_loopback(host);
}

/* Without TLS the API sends secrets in plaintext, so a non-loopback address needs allow_plain. */
static enum errc check_api_listener(const struct config *config, struct err *err) {
    bool is_loopback = address_is_loopback(config->api_listen);

    if ((config->api_cert[0] == '\0') != (config->api_key[0] == '\0')) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "[api] tls_cert and tls_key must be set together");
    }
    if (config->api_client_ca[0] != '\0' && config->api_cert[0] == '\0') {
        return err_set(
            err, ERR_INVALID_PARAMETER,
            "[api] tls_client_ca: client certificates require TLS; set tls_cert and tls_key");
    }
    if (config->api_cert[0] == '\0' && !is_loopback && !config->allow_plain) {
        return err_set(
            err, ERR_INVALID_PARAMETER,
            "[api] listen: %s is not loopback; set tls_cert and tls_key, or allow_plain = true",
            config->api_listen);
    }
    return OK;
}

/* A stored URL is checked when it is merged, so it is never the cause of this error. */
static enum errc check_api_urls(const struct config *config, struct err *err) {
    const char *why = plain_url_fault(config, config->public_url);

    if (why != NULL) {
        return err_set(err, ERR_INVALID_PARAMETER, "[api] public_url: %s", why);
    }
    why = plain_url_fault(config, config->api_url);
    return why == NULL ? OK : err_set(err, ERR_INVALID_PARAMETER, "[api] url: %s", why);
}

/* Metrics reveal details of the installation, and are served without authentication. */
enum errc config_check_metrics(const struct config *config, struct err *err) {
    if (config->metrics_listen[0] != '\0' && !address_is_loopback(config->metrics_listen) &&
        !config->metrics_allow_plain) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "[metrics] listen: %s is not loopback, and metrics are served without TLS; "
                       "set allow_plain = true to accept that",
                       config->metrics_listen);
    }
    return OK;
}

static enum errc check_audit(const struct config *config, struct err *err) {
    if (config->audit && !config->audit_to_file && config->audit_syslog[0] == '\0' &&
        config->audit_http[0] == '\0') {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "[audit] to_file = false leaves the audit trail without a destination; set "
                       "syslog or http, or enabled = false");
    }
    return OK;
}

static enum errc check_witness(const struct config *config, struct err *err) {
    if (config->is_witness && (config->identity_home[0] != '\0' || config->credentials[0] != '\0' ||
                               config->peer_ca_key[0] != '\0')) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "[node] witness: a witness must hold no identities and no key of the "
                       "authority; remove [identity] home, [api] credentials and [peer] ca_key");
    }
    return OK;
}

/* Ignores this node's own region in [peers], so that all regions can share one list. */
static void drop_own_region(struct config *config) {
    for (size_t i = 0; i < config->n_peers; i++) {
        if (strcmp(config->peers[i].region, config->region) != 0) {
            continue;
        }
        free((char *)(uintptr_t)config->peers[i].region);
        free((char *)(uintptr_t)config->peers[i].address);
        config->n_peers--;
        memmove(&config->peers[i], &config->peers[i + 1],
                (config->n_peers - i) * sizeof(config->peers[0]));
        return;
    }
}

static void on_refused(void *arg, const struct err *err) {
    struct loading *loading = arg;

    loading->problem_cb(loading->arg, err);
}

/* A stored address is no error of the file. The server checks it before it listens. */
static enum errc check_metrics_listener(const struct config *config, struct err *err) {
    return config->sources[setting_find("metrics", "listen") - settings_table] == SOURCE_FILE
               ? config_check_metrics(config, err)
               : OK;
}

static void check(struct loading *loading, const char *path) {
    static enum errc (*const rules[])(const struct config *, struct err *) = {
        check_api_listener, check_api_urls, check_metrics_listener, check_audit, check_witness};
    struct err err;

    if (name_missing(loading, &err) != OK) {
        (void)ini_file_blame(path, err.code, &err);
        on_refused(loading, &err);
    }
    for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
        if (rules[i](loading->config, &err) != OK) {
            (void)ini_file_blame(path, err.code, &err);
            on_refused(loading, &err);
        }
    }
}

void config_set_defaults(struct config *config) {
    for (size_t i = 0; i < settings_len; i++) {
        setting_set_default(&settings_table[i], config);
    }
}

static void add_data_folder(struct config *config) {
    memcpy(config->configured[CERTIFICATE_PEER].cert, config->peer_cert, CONFIG_TEXT);
    memcpy(config->configured[CERTIFICATE_PEER].key, config->peer_key, CONFIG_TEXT);
    memcpy(config->configured[CERTIFICATE_API].cert, config->api_cert, CONFIG_TEXT);
    memcpy(config->configured[CERTIFICATE_API].key, config->api_key, CONFIG_TEXT);
    memcpy(config->authority.configured, config->peer_ca, CONFIG_TEXT);
    memcpy(config->authority.configured_key, config->peer_ca_key, CONFIG_TEXT);
    renewed_files_select(config);
    stored_settings_load(config);
}

struct config *config_read(const char *path, config_problem_cb *problem_cb, void *arg) {
    struct loading loading = {.config = calloc(1, sizeof(struct config)),
                              .reading = {.path = path},
                              .problem_cb = problem_cb,
                              .arg = arg};
    struct err err;

    if (loading.config == NULL) {
        (void)err_default(&err, ERR_NO_MEMORY);
        problem_cb(arg, &err);
        return NULL;
    }
    (void)snprintf(loading.config->path, sizeof(loading.config->path), "%s", path);
    config_set_defaults(loading.config);
    if (ini_file_read_all(path, on_setting, on_refused, &loading, &err) != OK) {
        problem_cb(arg, &err);
        config_free(loading.config);
        return NULL;
    }
    add_data_folder(loading.config);
    check(&loading, path);
    drop_own_region(loading.config);
    return loading.config;
}

void config_keep_first(void *first, const struct err *problem) {
    struct err *err = first;

    if (err->code == OK) {
        *err = *problem;
    }
}

enum errc config_load(const char *path, struct config **ret, struct err *err) {
    struct err first = {.code = OK};
    struct config *config = config_read(path, config_keep_first, &first);

    if (first.code != OK) {
        config_free(config);
        return err_set(err, first.code, "%s", first.message);
    }
    *ret = config;
    return OK;
}

bool config_peers_equal(const struct config *a, const struct config *b) {
    size_t found = 0;

    for (size_t i = 0; i < a->n_peers; i++) {
        for (size_t j = 0; j < b->n_peers; j++) {
            found += strcmp(a->peers[i].region, b->peers[j].region) == 0 &&
                     strcmp(a->peers[i].address, b->peers[j].address) == 0 &&
                     a->peers[i].generation == b->peers[j].generation;
        }
    }
    return found == a->n_peers && found == b->n_peers;
}

struct config *config_copy(const struct config *config) {
    struct config *copy = malloc(sizeof(*copy));

    if (copy != NULL) {
        memcpy(copy, config, sizeof(*copy));
        copy->n_peers = 0;
    }
    return copy;
}

void config_free(struct config *config) {
    if (config == NULL) {
        return;
    }
    for (size_t i = 0; i < config->n_peers; i++) {
        free((char *)(uintptr_t)config->peers[i].region);
        free((char *)(uintptr_t)config->peers[i].address);
    }
    free(config);
}

static void print_setting(FILE *out, const struct setting *setting) {
    if (setting->unit != NULL && setting->unit[0] != '\0') {
        (void)fprintf(out, "; %s In %s.\n", setting->sentence, setting->unit);
    } else {
        (void)fprintf(out, "; %s\n", setting->sentence);
    }
    if (setting->initial == NULL) {
        (void)fprintf(out, "; %s = %" PRId64 "\n", setting->key, setting->usual);
    } else if (setting_is_required(setting)) {
        (void)fprintf(out, "%s =\n", setting->key);
    } else if (setting_is_optional(setting)) {
        (void)fprintf(out, "; %s =\n", setting->key);
    } else {
        (void)fprintf(out, "; %s = %s\n", setting->key, setting->initial);
    }
}

void config_print_example(FILE *out) {
    const char *section = "";

    for (size_t i = 0; i < settings_len; i++) {
        if (strcmp(section, settings_table[i].section) != 0) {
            section = settings_table[i].section;
            (void)fprintf(out, "%s[%s]\n", i == 0 ? "" : "\n", section);
        }
        print_setting(out, &settings_table[i]);
    }
    (void)fprintf(out,
                  "\n[peers]\n; Other regions to use without redoubt region add, one per line: "
                  "region = host:port\n; Give the address of the peer listener. Separate several "
                  "nodes with commas.\n; us-west-2 = 192.0.2.7:7500,192.0.2.8:7500\n");
}
