#include "api/public_endpoint.h"

#include "base/metrics.h"
#include "crypto/tls/tls_hosts.h"
#include "storage/engine/key.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* --- the stored authorities --- */

enum errc authority_setting_check(const struct shared_settings *settings, const char *name,
                                  const char *value, struct err *err) {
    const char *id = name + strlen(SETTING_AUTHORITY);
    const bool is_word = strcmp(id, AUTHORITY_DEPLOYMENT) == 0 || strcmp(id, AUTHORITY_SYSTEM) == 0;
    struct tls_authority authority;

    if (value == NULL) {
        return OK;
    }
    if (settings->of_region != NULL) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "%.64s: Authorities are the same in all regions, so they cannot be stored "
                       "for one region.",
                       name);
    }
    if (is_word ? strcmp(value, AUTHORITY_TRUSTED) == 0
                : strpbrk(value, ", \t\r\n") == NULL &&
                      tls_authority_describe(value, strlen(value), &authority) &&
                      authority.is_root && strcmp(authority.id, id) == 0) {
        return OK;
    }
    return err_set(err, ERR_INVALID_PARAMETER,
                   "%.64s: The value is not the root certificate that has this id. Use `redoubt "
                   "authority add`.",
                   name);
}

bool authorities_of_settings(const Redoubt__DirectoryEntry *entry, const char *own,
                             char out[AUTHORITIES_TEXT], char out_stored_ids[PUBLIC_STORED_IDS]) {
    bool fits = true;

    out[0] = out_stored_ids[0] = '\0';
    for (size_t i = 0; entry != NULL && i < entry->settings->n_values; i++) {
        const Redoubt__Tag *pair = entry->settings->values[i];

        if (!setting_is_authority(pair->key)) {
            continue;
        }
        const char *id = pair->key + strlen(SETTING_AUTHORITY), *word;
        const char *words = strcmp(id, AUTHORITY_DEPLOYMENT) == 0 ? own
                            : strcmp(id, AUTHORITY_SYSTEM) == 0   ? AUTHORITY_SYSTEM
                                                                  : pair->value;
        size_t len;

        fits = tls_hosts_append(out_stored_ids, PUBLIC_STORED_IDS, id, strlen(id)) && fits;
        while (tls_hosts_next(&words, &word, &len)) {
            fits = tls_authorities_add(out, word, len) && fits;
        }
    }
    if (out_stored_ids[0] == '\0') {
        (void)snprintf(out, AUTHORITIES_TEXT, "%s", own);
    }
    return fits;
}

static bool hash_scope(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    uint64_t *hash = arg;

    for (size_t i = 0; i < entry->settings->n_values; i++) {
        const Redoubt__Tag *pair = entry->settings->values[i];

        if (setting_is_authority(pair->key) || strcmp(pair->key, SETTING_PUBLIC_URL) == 0) {
            *hash = key_hash(*hash, name, strlen(name) + 1);
            *hash = key_hash(*hash, pair->key, strlen(pair->key) + 1);
            *hash = key_hash(*hash, pair->value, strlen(pair->value) + 1);
        }
    }
    return true;
}

enum errc public_settings_hash(const struct view *view, char out[ENDPOINT_DIGEST + 1]) {
    struct directory_name prefix;
    uint64_t hash = 0;

    CHECK(directory_prefix(&prefix, DIRECTORY_SETTINGS, ""));
    const enum errc code = view_each_directory_entry(view, prefix.text, "", hash_scope, &hash);

    (void)snprintf(out, ENDPOINT_DIGEST + 1, "%016" PRIx64, hash);
    return code;
}

/* --- certificates --- */

enum errc public_chain_check(const char *chain, const char *authorities, const char *urls,
                             char out_id[AUTHORITY_ID + 1], struct err *err) {
    const enum errc code = tls_chain_verify(chain, authorities, out_id, err);
    struct public_url url;

    while (code == OK && public_urls_next(&urls, &url)) {
        if (url.is_https && !tls_chain_has_host(chain, url.host)) {
            return err_set(err, ERR_ACCESS_DENIED, "it lacks the name %s", url.host);
        }
    }
    return code;
}

enum errc public_chain_admit(const struct public_endpoint *endpoint, const char *chain,
                             char out_id[AUTHORITY_ID + 1], struct err *err) {
    char needed[PUBLIC_URLS] = "";
    const char *rest = endpoint->urls;
    struct public_url url;

    out_id[0] = '\0';
    if (endpoint->is_behind_proxy) {
        return OK;
    }
    /* The deployment's own certificate may gain its names one renewal at a time. */
    const bool is_own = tls_chain_verify(chain, endpoint->own_authorities, out_id, NULL) == OK;

    while (public_urls_next(&rest, &url)) {
        if (!is_own || tls_chain_has_host(endpoint->chain, url.host)) {
            (void)tls_hosts_append(needed, sizeof(needed), url.text, strlen(url.text));
        }
    }
    return public_chain_check(
        chain, endpoint->authorities[0] != '\0' ? endpoint->authorities : endpoint->own_authorities,
        needed, out_id, err);
}

/* --- the board --- */

void endpoint_board_init(struct endpoint_board *board) {
    *board = (struct endpoint_board){.endpoint = NULL};
    CHECK(pthread_mutex_init(&board->lock, NULL) == 0);
}

void endpoint_board_fini(struct endpoint_board *board) {
    free(board->endpoint);
    CHECK(pthread_mutex_destroy(&board->lock) == 0);
}

/* The caller has the lock. */
static void set_probe(struct endpoint_board *board, const struct url_probe_result *result) {
    board->report.probe = *result;
    metric_set(METRIC_PUBLIC_URL_FAILING, result->failing_url[0] != '\0');
    metric_set(METRIC_PUBLIC_URL_UNREACHED, result->is_unreached);
}

void endpoint_board_publish(struct endpoint_board *board, struct public_endpoint *endpoint,
                            const struct public_report *report) {
    CHECK(pthread_mutex_lock(&board->lock) == 0);
    struct public_endpoint *former = board->endpoint;
    const struct url_probe_result probe = strcmp(board->report.urls, report->urls) == 0
                                              ? board->report.probe
                                              : (struct url_probe_result){.is_known = false};

    board->endpoint = endpoint;
    board->report = *report;
    set_probe(board, &probe);
    CHECK(pthread_mutex_unlock(&board->lock) == 0);
    free(former);
}

void endpoint_board_note_probe(struct endpoint_board *board, const char *urls,
                               const struct url_probe_result *result) {
    CHECK(pthread_mutex_lock(&board->lock) == 0);
    if (strcmp(board->report.urls, urls) == 0) {
        set_probe(board, result);
    }
    CHECK(pthread_mutex_unlock(&board->lock) == 0);
}

bool endpoint_board_was_reached(const struct endpoint_board *board) {
    return board->reached_ms > board->loaded_ms + LOAD_MARGIN_MS;
}

void endpoint_board_read(struct endpoint_board *board, struct public_endpoint *ret) {
    memset(ret, 0, sizeof(*ret));
    if (board != NULL) {
        CHECK(pthread_mutex_lock(&board->lock) == 0);
        if (board->endpoint != NULL) {
            *ret = *board->endpoint;
        }
        CHECK(pthread_mutex_unlock(&board->lock) == 0);
    }
}

void endpoint_board_read_report(struct endpoint_board *board, struct public_report *ret) {
    *ret = (struct public_report){.is_there = false};
    if (board != NULL) {
        CHECK(pthread_mutex_lock(&board->lock) == 0);
        *ret = board->report;
        CHECK(pthread_mutex_unlock(&board->lock) == 0);
    }
}
