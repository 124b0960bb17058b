#include "api/listeners/peer_listener.h"

#include "api/access/key_questions.h"
#include "api/admin/admin.h"
#include "api/admin/groups/group_access_days.h"
#include "api/invitations.h"
#include "api/listeners/admin_listener.h"
#include "api/peer/compare_endpoint.h"
#include "api/peer/directory_endpoint.h"
#include "api/peer/duplicate_endpoint.h"
#include "api/peer/introductions.h"
#include "api/peer/key_changes.h"
#include "api/peer/key_use_endpoint.h"
#include "api/peer/known_node_lists.h"
#include "api/peer/ping_endpoint.h"
#include "api/peer/primaries_endpoint.h"
#include "api/peer/probe_endpoint.h"
#include "api/peer/replicate_endpoint.h"
#include "api/peer/settings_endpoint.h"
#include "api/peer/snapshot_endpoint.h"
#include "api/peer/touch_endpoint.h"
#include "api/peer_status.h"
#include "api/pipeline/request_state.h"
#include "api/rekey_order.h"
#include "api/response.h"
#include "api/serving/currency_check.h"
#include "api/serving/recovery.h"
#include "api/serving/vitals.h"
#include "api/status/link_probes.h"
#include "base/bytes.h"
#include "crypto/tls/tls.h"
#include "replication/compare.h"
#include "replication/directory_page.h"
#include "replication/key_exchange.h"

#include <string.h>

static bool is_own_node(const struct exchange *exchange, const struct service *service) {
    return strcmp(exchange_peer_region(exchange), service->region) == 0 &&
           exchange_peer_is_witness(exchange) == service->is_witness;
}

/* --- POST /v1/forward --- */

/* A node with a wrong clock would refuse every signature. After a 503, the other region calls
 * another node. */
static bool leaves_to_other_nodes(const struct service *service) {
    struct node_status status;

    if (!atomic_load(&service->vitals.has_wrong_clock)) {
        return false;
    }
    node_status(service->node, &status);
    return status.n_members > 1;
}

static void forward_handle(struct exchange *exchange, const struct service *service) {
    const struct http_request *outer = exchange_request(exchange);
    struct http_request inner;

    if (!is_own_node(exchange, service) && leaves_to_other_nodes(service)) {
        response_send_text(exchange, 503, "the clock of this node is wrong");
        return;
    }
    const enum errc code = http_request_read(outer->body.data, outer->body.len, &inner);

    if (code != OK) {
        response_send_text(exchange, peer_status(code), "not one HTTP request");
        return;
    }
    request_start(exchange, service, is_own_node(exchange, service) ? FROM_NODE : FROM_REGION,
                  &inner);
}

/* --- POST /v1/clock --- */

static void clock_handle(struct exchange *exchange, const struct service *service) {
    uint8_t answer[REGION_CLOCK_ANSWER];

    put_be64(answer, (uint64_t)region_clock_own_ms(service->clock));
    response_send_raw(exchange, answer, sizeof(answer));
}

/* --- GET /v1/region --- */

/* Only peer regions are admitted to this path, so status 200 tells the caller that it is a peer. */
static void region_handle(struct exchange *exchange, const struct service *service) {
    response_send_text(exchange, 200, service->region);
}

/* --- POST /v1/root --- */

/* Responds with one byte: 1 if this node has the region's root key, and 0 if it is sealed. */
static void root_handle(struct exchange *exchange, const struct service *service) {
    const uint8_t answer = keyring_is_sealed(service->keyring) ? 0 : 1;

    response_send_raw(exchange, &answer, sizeof(answer));
}

/* --- GET /v1/ca --- */

static void ca_handle(struct exchange *exchange, const struct service *service) {
    enum { CERTIFICATE_MAX = 64 * 1024 };
    struct buf pem;

    buf_init(&pem, CERTIFICATE_MAX);
    if (tls_file_read(service->peer_ca, &pem, NULL) != OK) {
        response_send_text(exchange, 503, "the authority's certificate cannot be read");
    } else {
        response_send_bytes(exchange, 200, "application/x-pem-file", pem.data, pem.len);
    }
    buf_fini(&pem);
}

/* --- the listener --- */

enum { WITNESS_BOTH_WAYS = PEER_WITNESS | PEER_TO_WITNESS };

const struct peer_path peer_paths[] = {
    {"POST", "/v1/forward", PEER_REGIONS | PEER_NODES, .handle = forward_handle},
    {"GET", PEER_REGION_PATH, PEER_REGIONS | PEER_TO_WITNESS, .handle = region_handle},
    {"POST", LINK_PROBE_PATH, PEER_REGIONS | WITNESS_BOTH_WAYS | PEER_SUCCESSOR,
     .handle = ping_handle},
    {"POST", LINK_RETRY_PATH, PEER_REGIONS | WITNESS_BOTH_WAYS | PEER_SUCCESSOR,
     .handle = ping_handle},
    {"POST", PEER_VITALS_PATH, PEER_REGIONS | PEER_NODES | WITNESS_BOTH_WAYS,
     .handle = vitals_handle},
    {"POST", DUPLICATE_PATH, PEER_REGIONS | WITNESS_BOTH_WAYS, .handle = duplicate_handle},
    {"POST", DUPLICATE_CHECK_PATH, PEER_TRUSTED | PEER_NODES | WITNESS_BOTH_WAYS,
     .handle = duplicate_check_handle},
    {"POST", "/v1/replicate", PEER_REGIONS | WITNESS_BOTH_WAYS, .handle = replicate_handle},
    {"POST", "/v1/replicate/for", PEER_NODES, .handle = replicate_for_handle},
    {"POST", COMPARE_PATH, PEER_REGIONS, .handle = compare_handle},
    {"POST", COMPARE_PAGE_PATH, PEER_REGIONS, .op = &op_admin_compare_replicas},
    {"POST", "/v1/promotions/notices", PEER_REGIONS, .op = &op_admin_read_waiting_notices},
    {"POST", "/v1/promotions/witness", PEER_REGIONS | PEER_TO_WITNESS,
     .op = &op_admin_probe_region},
    {"POST", "/v1/overview/region", PEER_REGIONS | PEER_TO_WITNESS,
     .op = &op_admin_read_region_status},
    {"POST", "/v1/overview/relay", PEER_REGIONS, .op = &op_admin_relay_region_status},
    {"POST", "/v1/overwritten/check", PEER_REGIONS, .op = &op_admin_check_overwrite},
    {"POST", PRIMARIES_PATH, PEER_REGIONS, .handle = primaries_handle},
    {"POST", DIRECTORY_PATH, PEER_TRUSTED, .handle = directory_handle},
    {"POST", "/v1/identities/apply", PEER_TRUSTED, .op = &op_admin_apply_identities},
    {"POST", "/v1/identities/call", PEER_TRUSTED, .op = &op_admin_change_identities},
    {"POST", "/v1/identities/end-sessions", PEER_TRUSTED, .op = &op_admin_end_sessions},
    {"POST", "/v1/identities/follow", PEER_TRUSTED, .op = &op_admin_follow_identity_home},
    {"POST", "/v1/identities/secrets", PEER_TRUSTED, .op = &op_admin_find_account_secrets},
    {"POST", "/v1/machines/invite", PEER_TRUSTED, .op = &op_admin_invite_machine},
    {"POST", "/v1/machines/revoke", PEER_TRUSTED, .op = &op_admin_revoke_machine},
    {"POST", "/v1/settings/change", PEER_TRUSTED, .op = &op_admin_change_settings},
    {"POST", WITNESS_SETTINGS_PATH, PEER_WITNESS, .handle = witness_settings_handle},
    {"POST", "/v1/certificates/renew", PEER_NODES | PEER_REGIONS | PEER_WITNESS,
     .op = &op_admin_renew_certificate},
    {"POST", "/v1/certificates/revive", PEER_ANYBODY, .op = &op_admin_revive_certificate},
    {"POST", OWN_CERTIFICATE_PATH, PEER_NODES, .handle = own_certificate_handle},
    {"POST", KNOWN_NODES_PATH, PEER_REGIONS | WITNESS_BOTH_WAYS, .op = &op_admin_list_known_nodes},
    {"POST", "/v1/rekey/exchange", PEER_TRUSTED | PEER_TO_WITNESS,
     .op = &op_admin_exchange_authority},
    {"POST", AUTHORITY_KEY_PATH, PEER_NODES | PEER_TRUSTED, .op = &op_admin_fetch_authority_key},
    {"POST", "/v1/rekey/keys", PEER_TRUSTED, .op = &op_admin_replace_keys},
    {"POST", "/v1/audit/events", PEER_TRUSTED, .op = &op_admin_lookup_events},
    {"POST", "/v1/console/redeem", PEER_TRUSTED, .op = &op_admin_redeem_console_link},
    {"POST", "/v1/endpoints", PEER_TRUSTED, .op = &op_admin_list_endpoints},
    {"POST", "/v1/endpoints/check", PEER_TRUSTED, .op = &op_admin_check_node_certificates},
    {"POST", INTRODUCE_PATH, PEER_TRUSTED | PEER_TO_WITNESS | PEER_SUCCESSOR,
     .op = &op_admin_introduce_region},
    {"POST", "/v1/groups/list", PEER_TRUSTED, .op = &op_admin_list_failover_groups},
    {"POST", "/v1/groups/regional-keys", PEER_TRUSTED, .op = &op_admin_list_regional_keys},
    {"POST", "/v1/groups/regional-secrets", PEER_TRUSTED, .op = &op_admin_list_regional_secrets},
    {"POST", "/v1/groups/state", PEER_TRUSTED | PEER_TO_WITNESS, .op = &op_admin_read_group_state},
    {"POST", "/v1/groups/check", PEER_TRUSTED, .op = &op_admin_check_group_member},
    {"POST", "/v1/groups/matches", PEER_TRUSTED, .op = &op_admin_list_key_matches},
    {"POST", "/v1/groups/access-gains", PEER_TRUSTED, .op = &op_admin_list_access_gains},
    {"POST", "/v1/groups/drill", PEER_TRUSTED, .op = &op_admin_test_group_member},
    {"POST", "/v1/groups/order", PEER_TRUSTED, .op = &op_admin_order_group},
    {"POST", "/v1/groups/conflicts", PEER_TRUSTED, .op = &op_admin_list_group_conflicts},
    {"POST", "/v1/groups/resolve", PEER_TRUSTED, .op = &op_admin_resolve_group_conflict},
    {"POST", "/v1/groups/value", PEER_TRUSTED, .op = &op_admin_restore_group_value},
    {"POST", "/v1/backup/secrets", PEER_TRUSTED, .op = &op_admin_restore_backup_secrets},
    {"POST", "/v1/backup/identities", PEER_TRUSTED, .op = &op_admin_restore_identities},
    {"POST", "/v1/backup/identities/list", PEER_TRUSTED,
     .op = &op_admin_list_restorable_identities},
    {"POST", "/v1/backup/items", PEER_TRUSTED, .op = &op_admin_restore_items},
    {"POST", "/v1/backup/items/list", PEER_TRUSTED, .op = &op_admin_list_restorable_items},
    {"POST", "/v1/key-policies/remove", PEER_TRUSTED, .op = &op_admin_remove_key_policy},
    {"POST", ACCESS_DAYS_PATH, PEER_TRUSTED, .op = &op_admin_store_access_days},
    {"POST", GROUP_PROBE_PATH, PEER_TRUSTED | WITNESS_BOTH_WAYS, .handle = probe_handle},
    {"POST", CURRENCY_PATH, PEER_NODES, .handle = currency_handle},
    {"POST", RECOVERY_PATH, PEER_NODES, .handle = recovery_handle},
    {"POST", GROUP_PROBE_FOR_PATH, PEER_NODES, .handle = probe_for_handle},
    {"POST", KEY_EXCHANGE_PATH, PEER_TRUSTED, .op = &op_admin_exchange_keys},
    {"POST", KEY_QUESTIONS_PATH, PEER_TRUSTED, .op = &op_admin_check_key_access},
    {"POST", KEY_COPIES_PATH, PEER_TRUSTED, .op = &op_admin_store_key_copies},
    {"POST", KEY_USES_PATH, PEER_REGIONS, .handle = key_uses_page_handle},
    {"POST", KEY_USES_STORE_PATH, PEER_NODES, .handle = key_uses_store_handle},
    {"POST", "/v1/touch", PEER_NODES, .handle = touch_handle},
    {"POST", "/v1/clock", PEER_NODES, .handle = clock_handle},
    {"POST", "/v1/root", PEER_NODES, .handle = root_handle},
    {"POST", "/v1/snapshot", PEER_NODES, .handle = snapshot_handle},
    {"POST", ADMIN_FORWARD_PATH, PEER_NODES, .handle = admin_forwarded_handle},
    {"POST", "/v1/rejoin", PEER_NODES | PEER_NEW, .op = &op_admin_rejoin_node},
    {"POST", "/v1/join", PEER_ANYBODY, .op = &op_admin_join_node},
    {"GET", "/v1/ca", PEER_ANYBODY, .handle = ca_handle},
    {"POST", INVITATION_PATH, PEER_ANYBODY, .op = &op_admin_fetch_invitation},
};
const size_t peer_paths_len = ARRAY_LEN(peer_paths);

static const struct peer_path *find_path(const struct http_request *request) {
    for (size_t i = 0; i < peer_paths_len; i++) {
        const struct peer_path *row = &peer_paths[i];
        if (strcmp(row->method, request->method) == 0 && strlen(row->path) == request->path_len &&
            memcmp(row->path, request->target, request->path_len) == 0) {
            return row;
        }
    }
    return NULL;
}

static bool is_removed_node(const struct exchange *exchange, const struct service *service) {
    const uint64_t node = exchange_peer_node(exchange);

    return node != 0 &&
           peer_regions_have_removed(service->regions, exchange_peer_region(exchange), node);
}

/* Returns the caller's PEER_* bits. The certificate names a region and a node, which are looked up
 * in the current list of peers, in their lists of nodes, and in the Raft configuration. A removed
 * region or node is therefore refused despite a valid certificate, also on an open connection. A
 * removed node may at most ask its own region to join again. */
static unsigned who_is_named(const struct exchange *exchange, const struct service *service) {
    const char *region = exchange_peer_region(exchange);

    if (is_own_node(exchange, service)) {
        const uint64_t node = exchange_peer_node(exchange);
        if (node_has_member(service->node, node)) {
            return PEER_NODES | PEER_ANYBODY;
        }
        return service->joins_by_certificate && node != 0 &&
                       exchange_peer_generation(exchange) == service->generation
                   ? PEER_NEW | PEER_ANYBODY
                   : PEER_ANYBODY;
    }
    if (is_removed_node(exchange, service)) {
        return PEER_ANYBODY;
    }
    if (exchange_peer_is_witness(exchange)) {
        return peer_regions_have_witness(service->regions, region) ? PEER_WITNESS | PEER_ANYBODY
                                                                   : PEER_ANYBODY;
    }
    /* An AWS peer has no Redoubt nodes, so a certificate with its name is refused. */
    if (!peer_regions_know(service->regions, region) ||
        peer_regions_have_cloud(service->regions, region)) {
        return PEER_ANYBODY;
    }
    return peer_regions_is_isolated(service->regions, region)
               ? PEER_REGIONS | PEER_ANYBODY
               : PEER_TRUSTED | PEER_REGIONS | PEER_ANYBODY;
}

static bool can_store_generations(const struct service *service) {
    struct node_status status;

    node_status(service->node, &status);
    return status.level == 0 || status.level >= LEVEL_OF_GENERATIONS;
}

/* A replaced site gets nothing. Its successor is served only when this region has stored the new
 * generation, so that no region ever counts the votes of both. */
static unsigned who_asks(const struct exchange *exchange, const struct service *service) {
    const unsigned who = who_is_named(exchange, service);
    const uint64_t shown = exchange_peer_generation(exchange);
    const uint64_t known =
        (who & (PEER_TRUSTED | PEER_WITNESS)) != 0
            ? peer_regions_generation(service->regions, exchange_peer_region(exchange))
            : shown;

    return shown < known                                     ? PEER_ANYBODY
           : shown > known && can_store_generations(service) ? PEER_SUCCESSOR | PEER_ANYBODY
                                                             : who;
}

/* Tells a refused caller if another site or node has taken its place (server/replacement.h).
 * Returns false if none has. */
static bool tell_of_replacement(struct exchange *exchange, const struct service *service) {
    const bool is_own = is_own_node(exchange, service);
    const uint64_t present =
        is_own ? service->generation
               : peer_regions_generation(service->regions, exchange_peer_region(exchange));
    const bool is_replaced = exchange_peer_generation(exchange) < present;
    uint8_t answer[sizeof(uint64_t)];

    if (!is_replaced &&
        !(is_own && dropped_nodes_have(&service->dropped, exchange_peer_node(exchange)))) {
        return false;
    }
    put_be64(answer, is_replaced ? present : 0);
    response_send_bytes(exchange, PEER_STATUS_REPLACED, "application/octet-stream", answer,
                        sizeof(answer));
    return true;
}

static void serve(struct exchange *exchange, const struct service *service,
                  const struct peer_path *row) {
    if (row->op == NULL) {
        row->handle(exchange, service);
    } else if (row->op->admin.site == RUNS_AT_HOME && service->identity_home == NULL) {
        response_send_text(exchange, 403, "the identities of this region are not shared");
    } else {
        request_start_admin(exchange, service, row->op, VIA_PEER, NULL);
    }
}

/* Only the members of a group probe each other. A region that has lost its whole data folder may
 * know no peer, and has no other sign of its loss. The caller gets no trust from this. */
static void note_stranger(const struct exchange *exchange, const struct service *service) {
    const char *region = exchange_peer_region(exchange);

    if (service->recovery != NULL && region[0] != '\0' && strcmp(region, service->region) != 0 &&
        !exchange_peer_is_witness(exchange) && peer_regions_count(service->regions) == 0) {
        recovery_note_claim(service, region);
    }
}

void peer_handle(struct exchange *exchange, void *arg) {
    const struct service *service = arg;
    const struct http_request *request = exchange_request(exchange);
    unsigned who = who_asks(exchange, service);
    const struct peer_path *row = find_path(request);

    if (service->is_witness && row != NULL && !(row->who & PEER_TO_WITNESS) &&
        !(who & PEER_NODES)) {
        who &= PEER_ANYBODY;
    }
    if (row != NULL && (row->who & who) != 0) {
        serve(exchange, service, row);
    } else if ((who & PEER_SUCCESSOR) != 0) {
        response_send_text(exchange, 503, "this region has not stored the caller's generation yet");
    } else if ((who & (PEER_NODES | PEER_REGIONS | PEER_WITNESS)) == 0) {
        if (tell_of_replacement(exchange, service)) {
            return;
        }
        if (row != NULL && row->handle == probe_handle) {
            note_stranger(exchange, service);
        }
        response_send_text(exchange, 403,
                           is_removed_node(exchange, service)
                               ? "the calling node was removed from its region. If it is a member "
                                 "again, run `redoubt region add` in the refusing region"
                               : "the certificate of a peer is needed");
    } else if (row == NULL) {
        response_send_text(exchange, 404, "no such path");
    } else {
        response_send_text(exchange, 403, "not for this certificate");
    }
}
