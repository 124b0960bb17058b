#include "server/rekey_keeper.h"

#include "base/folder.h"
#include "base/log.h"
#include "base/metrics.h"
#include "crypto/key_file.h"
#include "crypto/tls/tls_authorities.h"
#include "crypto/tls/tls_renewal.h"
#include "crypto/tls/tls_verify.h"
#include "server/config/renewed_files.h"
#include "storage/incident.h"

#include <stdio.h>
#include <string.h>

/* After a theft, the jobs that rotate KMS keys are woken repeatedly for this long. A key that
 * several regions share needs more than one run of its job. */
enum { HURRY_MS = 30 * 1000 };

void rekey_keeper_follow_incident(struct parts *parts) {
    const struct service *service = &parts->service;
    struct view *view = view_new(service->engine);
    const uint64_t now_ms = world_mono_ms(world_system());
    struct incident incident;

    if (view != NULL && view_incident(view, &incident) == OK) {
        keyring_set_token_salt(service->keyring, incident.token_salt);
        if (incident.keys_ms != parts->rekeying.keys_ms) {
            parts->rekeying.keys_ms = incident.keys_ms;
            parts->rekeying.hurry_until_ms = now_ms + HURRY_MS;
        }
    }
    view_free(view);
    if (now_ms < parts->rekeying.hurry_until_ms) {
        scheduler_wake(service->scheduler, JOB_EXPIRY, NULL);
        scheduler_wake(service->scheduler, JOB_KEY_EXCHANGE, NULL);
    }
}

/* --- the files --- */

/* The file's first line is not compared. It names the configured authority at the time of writing,
 * so that an operator who replaces that authority later overrides the order for good. */
static enum errc write_list(const struct config *config, const char *name, const char *first,
                            const char *others, bool *has_changed, struct err *err) {
    AUTO(secret_fini) struct secret present = {NULL, 0};
    AUTO(buf_fini) struct buf text;
    char path[PATH_MAX];

    buf_init(&text, LIMIT_PEM + REKEY_ORDER_TEXT);
    enum errc code = renewed_files_begin(config->authority.configured, &text, err);
    const size_t start = text.len;

    code = code == OK ? folder_path(path, config->data, name, NULL, err) : code;
    code = code == OK ? tls_authorities_write(first, &text, err) : code;
    code = code == OK ? tls_authorities_write(others, &text, err) : code;
    if (code != OK || (key_file_read_bytes(path, KEY_FILE_PUBLIC, text.cap, &present, NULL) == OK &&
                       present.len == text.len &&
                       memcmp(present.data + start, text.data + start, text.len - start) == 0)) {
        return code;
    }
    *has_changed = true;
    return key_file_replace(path, KEY_FILE_PUBLIC, text.data, text.len, err);
}

/* `redoubt rekey` leaves the new authority's key on the node where it runs. */
static enum errc adopt_key(const struct config *config, const struct rekey_order *order,
                           struct err *err) {
    char next[PATH_MAX], path[PATH_MAX];
    enum errc code = folder_path(next, config->data, REKEY_NEXT_KEY_FILE, NULL, err);

    code = code == OK ? folder_path(path, config->data, REKEY_KEY_FILE, NULL, err) : code;
    if (code != OK || !tls_words_have_key(order->authority, next)) {
        return code;
    }
    return rename(next, path) == 0 ? folder_sync(config->data, err)
                                   : err_set(err, ERR_IO, "cannot rename %.900s", next);
}

/* The file for peers comes last, because it puts the other two into effect. */
bool rekey_keeper_write_files(struct parts *parts) {
    AUTO(rekey_message_fini) struct rekey_message message;
    const struct config *config = parts->config;
    const struct rekey_order *order = &message.order;
    bool has_changed = false;
    struct err err;

    if (!rekey_message_load(config->data, &message)) {
        return false;
    }
    const bool is_done = message.stage == REKEY_DONE;
    enum errc code = write_list(config, REKEY_CLIENTS_FILE, order->authority,
                                is_done ? "" : order->former, &has_changed, &err);

    code = code == OK ? adopt_key(config, order, &err) : code;
    if (code == OK) {
        code = write_list(config, REKEY_PEERS_FILE, order->authority, is_done ? "" : order->pins,
                          &has_changed, &err);
    }
    if (code != OK) {
        LOG_ERROR("rekey.files_failed", F_STR("error", err.message));
        return has_changed;
    }
    if (message.stage != parts->rekeying.stage || order->started_ms != parts->rekeying.started_ms) {
        renewal_hurry(&parts->renewal);
    }
    parts->rekeying.started_ms = order->started_ms;
    parts->rekeying.stage = message.stage;
    return has_changed;
}

/* --- the progress --- */

/* Returns true if the deployment's authority has signed the certificate in use. */
static bool read_facts(const struct config *config, enum certificate_kind kind,
                       struct tls_facts *ret) {
    const struct tls_files files = config_files_in_use(config, kind);

    *ret = (struct tls_facts){.is_own = false};
    return files.cert_path[0] != '\0' && tls_facts_read(&files, ret, NULL) == OK &&
           (ret->is_own || tls_verify(files.ca_path, files.cert_path, NULL) == OK);
}

static const char *find_obstacle(const struct config *config, const struct tls_facts *peer,
                                 const struct tls_facts *api, bool serves_clients) {
    if (!config->renews) {
        return "it has [peer] renew = false";
    }
    if (!peer->is_own || (serves_clients && !api->is_own)) {
        return "another tool has created its certificates";
    }
    return serves_clients && api->name.region[0] != '\0' &&
                   strcmp(config->api_cert, config->peer_cert) != 0
               ? "its API has a node's certificate"
               : "";
}

static bool has_refused(unsigned listener) {
    return metric_now_at(METRIC_CERTIFICATE_REFUSED, listener, 0) != 0;
}

void rekey_keeper_publish(struct parts *parts) {
    AUTO(rekey_message_fini) struct rekey_message message;
    const struct config *config = parts->config;
    const struct rekey_order *order = &message.order;
    struct rekey_progress progress = {.started_ms = 0};
    char word[TLS_WORD + 1];
    struct tls_facts peer, api;

    (void)read_facts(config, CERTIFICATE_PEER, &peer);
    progress.serves_clients = read_facts(config, CERTIFICATE_API, &api);
    (void)snprintf(progress.obstacle, sizeof(progress.obstacle), "%s",
                   find_obstacle(config, &peer, &api, progress.serves_clients));
    parts->renewal.rekey_stage = 0;
    parts->renewal.wants_key = false;
    if (rekey_message_load(config->data, &message) &&
        order->started_ms == parts->rekeying.started_ms && tls_word_read(config->peer_ca, word) &&
        strcmp(word, order->authority) == 0) {
        const uint64_t stage = parts->rekeying.stage;

        parts->renewal.rekey_stage = stage;
        parts->renewal.wants_key = stage == REKEY_RENEW && config->peer_ca_key[0] != '\0' &&
                                   tls_words_have_key(order->former, config->peer_ca_key);
        const bool is_renewing =
            stage == REKEY_RENEW && (!peer.is_of_first || parts->renewal.wants_key ||
                                     (progress.serves_clients &&
                                      (!api.is_of_first || has_refused(METRIC_CERTIFICATE_API))));

        progress.started_ms = order->started_ms;
        progress.stage = has_refused(METRIC_CERTIFICATE_PEER) ? 0
                         : is_renewing                        ? REKEY_TRUST
                                                              : stage;
        progress.has_stale_files = stage == REKEY_DONE && renewed_files_are_needed(config);
        progress.node = order->node;
        memcpy(progress.region, order->region, sizeof(progress.region));
    }
    (void)!tls_word_read(config->peer_cert, word);
    rekey_board_publish(&parts->rekey_board, &progress, word);
    metric_set(METRIC_REKEY_UNFINISHED, rekey_is_open(&progress) || progress.has_stale_files);
}
