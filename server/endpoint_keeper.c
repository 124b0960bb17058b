#include "server/endpoint_keeper.h"

#include "api/serving/verdict.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/text.h"
#include "crypto/tls/tls_hosts.h"
#include "crypto/tls/tls_renewal.h"
#include "model/levels.h"
#include "server/command/server_place.h"
#include "server/config/renewed_files.h"
#include "server/config/settings.h"
#include "storage/engine/key.h"

#include <inttypes.h>
#include <stdlib.h>

/* An unchanged certificate is verified again after this time, because it may have expired. */
enum { VERIFY_MS = 60 * 1000 };

#define APPEND(list, word) (void)tls_hosts_append(list, sizeof(list), word, strlen(word))

/* --- the settings --- */

/* Adds the URLs of one scope. `region` is NULL if they do not belong to one region. */
static void add_urls(struct public_endpoint *endpoint, const char *region, const char *urls) {
    char word[2 * PUBLIC_URL];
    struct public_url current, former;

    if (!public_urls_next(&urls, &current)) {
        return;
    }
    (void)snprintf(word, sizeof(word), "%s%s%s", region != NULL ? region : "",
                   region != NULL ? "=" : "", current.text);
    if (endpoint->urls[0] != '\0') {
        APPEND(endpoint->current_urls, word);
    }
    while (public_urls_next(&urls, &former)) {
        (void)snprintf(word, sizeof(word), "%s=%s", former.text, current.text);
        if (strcmp(former.text, current.text) != 0) {
            APPEND(endpoint->moves, word);
            APPEND(endpoint->former_urls, former.text);
        }
    }
}

static enum setting_source source_of_urls(const struct config *config) {
    return config->sources[setting_find_name(SETTING_PUBLIC_URL) - settings_table];
}

struct scan {
    struct public_endpoint *endpoint;
    uint64_t digest;
};

static uint64_t hash_text(uint64_t digest, const char *text) {
    return key_hash(digest, text, strlen(text) + 1);
}

static bool add_scope(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    struct scan *scan = arg;
    struct public_endpoint *endpoint = scan->endpoint;
    const bool is_all = strcmp(entry->settings->scope, SETTINGS_OF_ALL) == 0;
    const char *urls = settings_entry_find(entry, SETTING_PUBLIC_URL);

    if (urls != NULL) {
        add_urls(endpoint, is_all ? NULL : entry->settings->scope, urls);
        scan->digest = hash_text(hash_text(scan->digest, name), urls);
    }
    if (is_all) {
        (void)authorities_of_settings(entry, endpoint->own_authorities, endpoint->authorities,
                                      endpoint->stored_ids);
    }
    return true;
}

/* This region's URLs are added first, so that a new machine calls them first. */
static enum errc read_settings(const struct config *config, const struct view *view,
                               struct public_endpoint *endpoint) {
    const enum setting_source source = source_of_urls(config);
    struct scan scan = {.endpoint = endpoint, .digest = 0};
    struct directory_name prefix;
    enum errc code = OK;

    add_urls(endpoint, source == SOURCE_REGION ? config->region : NULL, endpoint->urls);
    memcpy(endpoint->authorities, endpoint->own_authorities, sizeof(endpoint->authorities));
    CHECK(directory_prefix(&prefix, DIRECTORY_SETTINGS, ""));
    if (view != NULL && config->follows_shared) {
        code = view_each_directory_entry(view, prefix.text, "", add_scope, &scan);
    }
    if (view != NULL && code == OK) {
        code = public_settings_hash(view, endpoint->stored_hash);
    }
    /* If neither a URL nor an authority is set, the node cannot know which authority the clients
     * trust for a certificate from elsewhere. */
    if (!public_endpoint_is_declared(endpoint) && !endpoint->is_own) {
        endpoint->authorities[0] = '\0';
    }
    tls_authorities_ids(endpoint->authorities, endpoint->authority_ids);
    const uint64_t rest =
        hash_text(hash_text(hash_text(0, source == SOURCE_FILE ? endpoint->urls : ""),
                            endpoint->authority_ids),
                  endpoint->stored_ids);

    (void)snprintf(endpoint->digest, sizeof(endpoint->digest), "%08" PRIx32 "%08" PRIx32,
                   (uint32_t)(scan.digest >> 32), (uint32_t)(rest >> 32));
    return code;
}

/* --- the node --- */

static void read_node(const struct parts *parts, const struct public_endpoint *former,
                      struct public_endpoint *endpoint) {
    const struct config *config = parts->config;
    const struct tls_files files = config_files_in_use(config, CERTIFICATE_API);
    const char *rest = config->public_url;
    char id[AUTHORITY_ID + 1];
    struct public_url url;
    struct tls_facts facts;

    while (public_urls_next(&rest, &url)) {
        APPEND(endpoint->urls, url.text);
    }
    /* The file is unreadable for a moment while an operator replaces it. */
    if (tls_authorities_read(config->authority.of_api, endpoint->own_authorities, NULL) != OK &&
        former != NULL) {
        memcpy(endpoint->own_authorities, former->own_authorities, AUTHORITIES_TEXT);
    }
    endpoint->is_behind_proxy = config->forwarded_for_from[0] != '\0';
    endpoint->has_balancer = endpoint->is_behind_proxy || config->proxy_protocol_from[0] != '\0';
    endpoint->needs_client_certificate =
        config->api_client_ca[0] != '\0' && !config->api_client_optional;
    if (parts->certificates.api != NULL &&
        tls_context_chain(parts->certificates.api, endpoint->chain)) {
        endpoint->is_own =
            tls_chain_verify(endpoint->chain, endpoint->own_authorities, id, NULL) == OK;
        /* A file that the node has refused says nothing about the certificate in use. */
        endpoint->gets_names =
            endpoint->is_own && config->renews &&
            (metric_now_at(METRIC_CERTIFICATE_REFUSED, METRIC_CERTIFICATE_API, 0) != 0 ||
             (tls_facts_read(&files, &facts, NULL) == OK && facts.is_own &&
              facts.name.region[0] == '\0'));
    }
}

static void evaluate(const struct public_endpoint *endpoint, struct public_report *report) {
    struct err why;

    if (!report->has_tls || endpoint->is_behind_proxy || !public_endpoint_is_declared(endpoint)) {
        return;
    }
    /* A node that can get a missing name does so within seconds. If all nodes left the balancer
     * meanwhile, a new name would interrupt the clients of the former one. */
    if (public_chain_check(endpoint->chain, endpoint->authorities,
                           endpoint->gets_names ? "" : endpoint->urls, report->authority,
                           &why) != OK) {
        (void)snprintf(report->refusal, sizeof(report->refusal), "%.*s", ENDPOINT_WHY - 1,
                       why.message);
    } else if (endpoint->is_own && !tls_hosts_have(endpoint->stored_ids, report->authority,
                                                   strlen(report->authority))) {
        (void)snprintf(report->authority, sizeof(report->authority), AUTHORITY_DEPLOYMENT);
    }
}

static void set_verdict(struct parts *parts, const char *refusal) {
    const bool was_unfit = (parts->service.own_reasons & REASON(UNFIT_CERTIFICATE)) != 0;

    if (refusal[0] == '\0') {
        parts->service.own_reasons &= ~REASON(UNFIT_CERTIFICATE);
    } else if (!was_unfit) {
        parts->service.own_reasons |= REASON(UNFIT_CERTIFICATE);
        LOG_ERROR("server.certificate_unfit", F_STR("error", refusal));
    }
    metric_set(METRIC_CERTIFICATE_UNFIT, refusal[0] != '\0');
}

/* A certificate is not evaluated until the stored authorities are known. */
static void publish(struct parts *parts, struct public_endpoint *endpoint, bool has_settings) {
    const struct config *config = parts->config;
    struct public_report report = {.is_there = true,
                                   .is_for_region = source_of_urls(config) == SOURCE_REGION,
                                   .has_tls = endpoint->chain[0] != '\0',
                                   .is_own = endpoint->is_own,
                                   .is_behind_proxy = endpoint->is_behind_proxy,
                                   .has_balancer = endpoint->has_balancer,
                                   .needs_client_certificate = endpoint->needs_client_certificate};
    struct server_access access;

    memcpy(report.urls, endpoint->urls, sizeof(report.urls));
    memcpy(report.stored_ids, endpoint->stored_ids, sizeof(report.stored_ids));
    if (server_place_access(config, &access) || endpoint->urls[0] == '\0') {
        (void)snprintf(report.node_url, sizeof(report.node_url), "%.*s", PUBLIC_URLS - 1,
                       access.url);
    }
    if (has_settings) {
        evaluate(endpoint, &report);
    }
    set_verdict(parts, report.refusal);
    endpoint_board_publish(&parts->endpoint_board, endpoint, &report);
    parts->following.has_verified = has_settings;
    parts->following.verify_ms = has_settings ? world_mono_ms(world_system()) + VERIFY_MS : 0;
}

/* Only this thread replaces the board's endpoint, so it reads that member without the lock. */
bool endpoint_keeper_update(struct parts *parts, const struct view *view) {
    struct endpoint_board *board = &parts->endpoint_board;
    const struct public_endpoint *former = board->endpoint;
    struct public_endpoint *endpoint = parts->config->is_witness || (view == NULL && former != NULL)
                                           ? NULL
                                           : calloc(1, sizeof(*endpoint));
    unsigned level = 0;

    if (endpoint == NULL) {
        return false;
    }
    read_node(parts, former, endpoint);
    if (read_settings(parts->config, view, endpoint) != OK ||
        (view != NULL && view_level(view, &level) != OK)) {
        free(endpoint);
        return false;
    }
    const bool is_new = former == NULL || !texts_are_equal(former->digest, endpoint->digest);
    const bool has_changed = former == NULL || memcmp(former, endpoint, sizeof(*endpoint)) != 0;

    board->digest = level >= LEVEL_OF_PUBLIC_ENDPOINT ? strtoull(endpoint->digest, NULL, 16) : 0;
    if (former != NULL && strcmp(former->chain, endpoint->chain) != 0) {
        board->loaded_ms = world_mono_ms(parts->service.world);
    }
    if (has_changed || board->report.refusal[0] != '\0' ||
        world_mono_ms(world_system()) >= parts->following.verify_ms) {
        publish(parts, endpoint, view != NULL);
    } else {
        free(endpoint);
    }
    if (has_changed && former != NULL) {
        scheduler_wake(parts->service.scheduler, JOB_URL_PROBES, NULL);
    }
    return is_new;
}

/* If the present certificate is unfit, the node accepts any other one. The node is out of service,
 * so no client can be harmed. */
enum errc endpoint_keeper_admit(void *arg, const char *cert_path, struct err *err) {
    const struct parts *parts = arg;
    const struct endpoint_board *board = &parts->endpoint_board;
    char chain[TLS_CHAIN_TEXT], id[AUTHORITY_ID + 1];
    struct err why;

    if (!parts->following.has_verified || !public_endpoint_is_declared(board->endpoint) ||
        board->report.refusal[0] != '\0') {
        return OK;
    }
    const enum errc code = tls_chain_read(cert_path, chain, err);

    return code != OK || public_chain_admit(board->endpoint, chain, id, &why) == OK
               ? code
               : err_set(err, why.code, "clients would refuse the certificate, because %.600s",
                         why.message);
}
