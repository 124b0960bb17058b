#include "server/renewal.h"

#include "api/rekey_order.h"
#include "base/folder.h"
#include "base/log.h"
#include "base/metrics.h"
#include "cluster/raft/transport/member.h"
#include "crypto/key_file.h"
#include "crypto/tls/tls_hosts.h"
#include "crypto/tls/tls_renewal.h"
#include "net/public_urls.h"
#include "server/command/members.h"
#include "server/config/renewed_files.h"
#include "server/node/join.h"

#include <stdlib.h>
#include <string.h>

enum {
    RENEW_BEFORE_S = 365 * 24 * 60 * 60, /* half of a certificate's life */
    CALL_MS = 10 * 1000,
    PAUSE_FIRST_MS = 1000,
    PAUSE_MAX_MS = 10 * 60 * 1000,
    /* A new name can reach this node before it reaches the signer, so first failures are normal. */
    PAUSE_OF_FAILURE_MS = 4 * PAUSE_FIRST_MS,
    HTTP_NOT_FOUND = 404,
};

/* --- the thread --- */

struct attempt {
    struct renewal *renewal;
    const char *path;
    const json_t *request;
    bool has_expired; /* no listener accepts the node's certificate any more */
    json_t *response; /* owned; NULL until a node has signed */
};

/* A node without the key answers 404, and so does a former release. */
static void ask(struct attempt *attempt, const char *label, const char *address) {
    struct renewal *renewal = attempt->renewal;
    struct join_call call = {.address = address,
                             .region = label,
                             .ca_path = renewal->config->peer_ca,
                             .cert_path = attempt->has_expired ? NULL : renewal->config->peer_cert,
                             .key_path = attempt->has_expired ? NULL : renewal->config->peer_key,
                             .path =
                                 attempt->has_expired ? "/v1/certificates/revive" : attempt->path,
                             .timeout_ms = CALL_MS,
                             .is_cancelled = &renewal->is_cancelled};
    struct err why;

    if (attempt->response == NULL && !atomic_load(&renewal->is_cancelled) &&
        join_post(&call, attempt->request, &attempt->response, &why) != OK &&
        call.status != HTTP_NOT_FOUND &&
        (call.status != 0 || renewal->outcome.code == ERR_RESOURCE_NOT_FOUND)) {
        renewal->outcome = why;
    }
}

static void ask_own_region(struct attempt *attempt) {
    const struct service *service = attempt->renewal->service;
    struct node_status status;

    node_status(service->node, &status);
    for (size_t i = 0; i < status.n_members; i++) {
        struct member_address address;

        if (!status.members[i].is_self &&
            member_address_parse(status.members[i].address, &address) == OK) {
            ask(attempt, service->region, address.peer);
        }
    }
}

static void ask_other_regions(struct attempt *attempt) {
    struct peer_regions *regions = attempt->renewal->service->regions;
    char region[LIMIT_REGION_NAME + 1] = "", next[LIMIT_REGION_NAME + 1];

    for (peer_regions_next(regions, region, next); next[0] != '\0';
         peer_regions_next(regions, region, next)) {
        struct peer_turn turn = {.wanted = 0};
        char address[LIMIT_ADDRESS + 1];

        memcpy(region, next, sizeof(region));
        while (!peer_regions_have_cloud(regions, region) &&
               peer_regions_address(regions, region, &turn, address)) {
            ask(attempt, region, address);
        }
    }
}

static void sign_here(struct attempt *attempt, const struct tls_name *name) {
    struct renewal *renewal = attempt->renewal;
    const char *request = member_text(attempt->request, "request");
    const struct tls_order order = {.ca_cert_path = renewal->config->peer_ca,
                                    .ca_key_path = renewal->config->peer_ca_key,
                                    .region = renewal->config->region,
                                    .node = name->node,
                                    .generation = name->generation,
                                    .hosts =
                                        renewal->kind == CERTIFICATE_API ? renewal->hosts : NULL};
    AUTO(buf_fini) struct buf pem;

    buf_init(&pem, TLS_RENEWAL_TEXT);
    if (tls_request_sign(&order, (const uint8_t *)request, strlen(request), &pem,
                         &renewal->outcome) == OK) {
        attempt->response = json_pack("{s:s%}", "certificate", (const char *)pem.data, pem.len);
    }
}

static void obtain(struct renewal *renewal, const struct tls_renewal *order,
                   const struct tls_facts *facts, struct buf *file) {
    AUTO(json_text_release)
    json_t *request =
        MEMBERS("certificate", (const char *)order->certificate.data, "request",
                (const char *)order->request.data, "proof", (const char *)order->proof.data,
                "hosts", renewal->kind == CERTIFICATE_API ? renewal->hosts : "");
    struct attempt attempt = {.renewal = renewal,
                              .path = "/v1/certificates/renew",
                              .request = request,
                              .has_expired = renewal->kind == CERTIFICATE_PEER &&
                                             facts->ends_s <= world_wall_ms(world_system()) / 1000};
    struct node_status status;

    (void)err_set(&renewal->outcome, ERR_RESOURCE_NOT_FOUND,
                  "no node has the authority's key: set [peer] ca_key on one of them");
    node_status(renewal->service->node, &status);
    /* A node without a leader may have been removed. With an expired certificate it cannot find
     * out, and its region may need the new one to elect a leader at all. */
    if (renewal->config->peer_ca_key[0] != '\0' && (status.leader != 0 || attempt.has_expired) &&
        node_status_member(&status, status.id) != NULL) {
        sign_here(&attempt, &facts->name);
    }
    if (!renewal->config->is_witness) {
        ask_own_region(&attempt);
    }
    if (!attempt.has_expired) {
        ask_other_regions(&attempt);
    }
    if (attempt.response != NULL) {
        renewal->outcome.code = renewed_files_store(
            renewal->config, renewal->kind, file, member_text(attempt.response, "certificate"),
            (const char *)order->key.data, &renewal->outcome);
    }
    json_decref(attempt.response);
}

static enum errc store_key(const struct config *config, const struct rekey_order *order,
                           const char *key, struct err *err) {
    char path[PATH_MAX];
    enum errc code = folder_path(path, config->data, REKEY_NEXT_KEY_FILE, NULL, err);

    code = code == OK ? key_file_replace(path, KEY_FILE_PRIVATE, key, strlen(key), err) : code;
    return code == OK && !tls_words_have_key(order->authority, path)
               ? err_set(err, ERR_CRYPTO, "another node has sent a key that is not the authority's")
               : code;
}

/* The main thread then moves the key into its place (server/rekey_keeper.c). */
static void fetch_key(void *arg) {
    struct renewal *renewal = arg;
    const struct config *config = renewal->config;
    AUTO(rekey_message_fini) struct rekey_message message;
    char text[REKEY_KEY_REQUEST], proof[TLS_PROOF_TEXT + 1] = "";
    struct tls_name name;

    (void)err_set(&renewal->outcome, ERR_RESOURCE_NOT_FOUND,
                  "no node hands out the new authority's key");
    if (rekey_message_load(config->data, &message) &&
        tls_cert_name(config->peer_cert, &name, &renewal->outcome) == OK) {
        rekey_key_request(&message.order, config->region, name.node, text);
        (void)!tls_proof_make(config->peer_ca_key, REKEY_KEY_LABEL, text, proof, &renewal->outcome);
    }
    AUTO(json_text_release) json_t *request = MEMBERS("proof", proof);
    struct attempt attempt = {.renewal = renewal, .path = AUTHORITY_KEY_PATH, .request = request};

    if (proof[0] != '\0') {
        ask_own_region(&attempt);
        ask_other_regions(&attempt);
    }
    if (attempt.response != NULL) {
        renewal->outcome.code = store_key(config, &message.order,
                                          member_text(attempt.response, "key"), &renewal->outcome);
    }
    json_decref(attempt.response);
    atomic_store(&renewal->is_done, true);
}

static void renew(struct renewal *renewal, struct buf *file) {
    const struct tls_files files = config_files_in_use(renewal->config, renewal->kind);
    AUTO(tls_renewal_fini) struct tls_renewal order;
    struct tls_facts facts;

    if (tls_renewal_begin(&files, &order, &renewal->outcome) != OK ||
        tls_facts_read(&files, &facts, &renewal->outcome) != OK) {
        return;
    }
    if (facts.is_own) {
        obtain(renewal, &order, &facts, file);
    } else {
        (void)err_set(&renewal->outcome, ERR_INVALID_REQUEST, "the certificate has been replaced");
    }
}

static void run(void *arg) {
    struct renewal *renewal = arg;
    AUTO(buf_fini) struct buf file;

    if (renewed_files_prepare(renewal->config, renewal->kind, &file, &renewal->outcome) == OK) {
        renew(renewal, &file);
    }
    atomic_store(&renewal->is_done, true);
}

/* --- the main thread --- */

/* Fills in renewal->hosts. Returns true if the certificate has other names than these. */
static bool lacks_names(struct renewal *renewal, const struct config *config,
                        const struct tls_facts *in_use) {
    const struct tls_files files = {.ca_path = config->peer_ca,
                                    .cert_path = config->configured[CERTIFICATE_API].cert};
    struct tls_facts configured;

    memcpy(renewal->hosts,
           tls_facts_read(&files, &configured, NULL) == OK ? configured.hosts : in_use->hosts,
           sizeof(renewal->hosts));
    public_hosts_add(config->public_url, config->tls_names, renewal->hosts);
    renewal->lacks_names = !tls_hosts_cover(in_use->hosts, renewal->hosts);
    return renewal->lacks_names || !tls_hosts_cover(renewal->hosts, in_use->hosts);
}

/* A certificate that ends with its authority cannot be made to last longer. In the first stage of
 * `redoubt rekey`, some nodes and clients would refuse any new certificate. */
static bool is_due(struct renewal *renewal, const struct config *config,
                   enum certificate_kind kind) {
    const struct tls_files files = config_files_in_use(config, kind);
    const int64_t now_s = world_wall_ms(world_system()) / 1000;
    int64_t authority_ends_s = 0;
    struct tls_facts facts;

    if (renewal->rekey_stage == REKEY_TRUST || files.cert_path[0] == '\0' ||
        tls_facts_read(&files, &facts, NULL) != OK || !facts.is_own ||
        (kind == CERTIFICATE_API) != (facts.name.region[0] == '\0') ||
        tls_cert_expiry(config->peer_ca, &authority_ends_s, NULL) != OK) {
        return false;
    }
    return (kind == CERTIFICATE_API && lacks_names(renewal, config, &facts)) ||
           (renewal->rekey_stage == REKEY_RENEW && !facts.is_of_first) ||
           (facts.ends_s - now_s < RENEW_BEFORE_S && facts.ends_s < authority_ends_s);
}

static void set_failing(struct renewal *renewal, bool is_failing) {
    renewal->is_failing = is_failing;
    metric_set(METRIC_RENEWAL_FAILING, is_failing);
}

void renewal_look(struct renewal *renewal, const struct service *service,
                  const struct config *config) {
    if (renewal->config != NULL) {
        return;
    }
    renewal->lacks_names = false;
    const bool is_api_due = config->renews && is_due(renewal, config, CERTIFICATE_API);
    const bool is_peer_due = config->renews && is_due(renewal, config, CERTIFICATE_PEER);

    if (!is_peer_due && !is_api_due && !renewal->wants_key) {
        set_failing(renewal, false);
        renewal_hurry(renewal);
        return;
    }
    if (world_mono_ms(world_system()) < renewal->next_ms) {
        return;
    }
    renewal->config = config_copy(config);
    renewal->service = service;
    renewal->kind = is_peer_due  ? CERTIFICATE_PEER
                    : is_api_due ? CERTIFICATE_API
                                 : CERTIFICATE_KINDS;
    atomic_store(&renewal->is_done, false);
    if (renewal->config != NULL &&
        !thread_start(&renewal->thread, "renewal", is_peer_due || is_api_due ? run : fetch_key,
                      renewal)) {
        config_free(renewal->config);
        renewal->config = NULL;
    }
}

static void join(struct renewal *renewal) {
    thread_join(&renewal->thread);
    config_free(renewal->config);
    renewal->config = NULL;
}

/* A success is followed by a pause too. If this node's clock is far ahead of the signer's, each new
 * certificate is due at once. */
bool renewal_collect(struct renewal *renewal) {
    if (renewal->config == NULL || !atomic_load(&renewal->is_done)) {
        return false;
    }
    const char *name = renewal->kind == CERTIFICATE_API    ? "api"
                       : renewal->kind == CERTIFICATE_PEER ? "peer"
                                                           : "authority";

    join(renewal);
    renewal->pause_ms = renewal->pause_ms == 0 ? PAUSE_FIRST_MS : 2 * renewal->pause_ms;
    renewal->pause_ms = renewal->pause_ms < PAUSE_MAX_MS ? renewal->pause_ms : PAUSE_MAX_MS;
    renewal->next_ms = world_mono_ms(world_system()) + renewal->pause_ms;
    if (renewal->outcome.code == OK) {
        LOG_INFO("server.certificate_renewed", F_STR("certificate", name));
        trail_note_renewal(renewal->service->trail, name);
        set_failing(renewal, false);
    } else if (renewal->pause_ms >= PAUSE_OF_FAILURE_MS) {
        LOG_WARN("server.renewal_failed", F_STR("certificate", name),
                 F_STR("error", renewal->outcome.message));
        set_failing(renewal, true);
    }
    return true;
}

bool renewal_wants_look(const struct renewal *renewal) {
    return renewal->config == NULL && renewal->next_ms != 0 &&
           world_mono_ms(world_system()) >= renewal->next_ms;
}

void renewal_hurry(struct renewal *renewal) {
    renewal->next_ms = renewal->pause_ms = 0;
}

void renewal_stop(struct renewal *renewal) {
    if (renewal->config != NULL) {
        atomic_store(&renewal->is_cancelled, true);
        join(renewal);
    }
}
