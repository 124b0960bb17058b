#include "api/listeners/peer_listener.h"

#include "api/admin/compare_endpoints.h"
#include "api/admin/identity_endpoint.h"
#include "api/admin/identity_regions.h"
#include "api/admin/invitation_endpoint.h"
#include "api/admin/join_endpoint.h"
#include "api/admin/key_endpoint.h"
#include "api/admin/overview_endpoint.h"
#include "api/admin/overwrite_guard.h"
#include "api/admin/promotion_notices.h"
#include "api/admin/region_endpoint.h"
#include "api/admin/witnesses.h"
#include "api/listeners/admin_listener.h"
#include "api/peer/directory_endpoint.h"
#include "api/peer/primaries_endpoint.h"
#include "api/peer/replicate_endpoint.h"
#include "api/peer/snapshot_endpoint.h"
#include "api/peer/touch_endpoint.h"
#include "api/peer_status.h"
#include "api/request_state.h"
#include "api/response.h"
#include "base/bytes.h"
#include "replication/directory_page.h"

#include <string.h>

/* A node of this region asks; else of another one. */
static bool is_own_node(const struct exchange *exchange, const struct service *service) {
    return strcmp(exchange_peer_region(exchange), service->region) == 0;
}

/* --- POST /v1/forward --- */

static void forward_handle(struct exchange *exchange, const struct service *service) {
    const struct http_request *outer = exchange_request(exchange);
    struct http_request inner;
    enum errc code = http_request_read(outer->body.data, outer->body.len, &inner);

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

/* That a region is let in says that it is a peer here; that is all there is to ask. */
static void region_handle(struct exchange *exchange, const struct service *service) {
    response_send_text(exchange, 200, service->region);
}

/* --- the listener --- */

const struct peer_path peer_paths[] = {
    {"POST", "/v1/forward", PEER_REGIONS | PEER_NODES, forward_handle},
    {"GET", PEER_REGION_PATH, PEER_REGIONS, region_handle},
    {"POST", "/v1/replicate", PEER_REGIONS, replicate_handle},
    {"POST", "/v1/replicate/for", PEER_NODES, replicate_for_handle},
    {"POST", "/v1/compare", PEER_REGIONS, compare_handle},
    {"POST", "/v1/compare/page", PEER_REGIONS, compare_page_handle},
    {"POST", NOTICES_PATH, PEER_REGIONS, notices_handle},
    {"POST", WITNESS_PATH, PEER_REGIONS, witness_handle},
    {"POST", OVERVIEW_REGION_PATH, PEER_REGIONS, overview_region_handle},
    {"POST", OVERWRITE_CHECK_PATH, PEER_REGIONS, overwrite_check_handle},
    {"POST", PRIMARIES_PATH, PEER_REGIONS, primaries_handle},
    {"POST", DIRECTORY_PATH, PEER_TRUSTED, directory_handle},
    {"POST", IDENTITY_APPLY_PATH, PEER_TRUSTED, identity_handle},
    {"POST", IDENTITY_CALL_PATH, PEER_TRUSTED, identity_handle},
    {"POST", IDENTITY_SESSIONS_PATH, PEER_TRUSTED, identity_handle},
    {"POST", IDENTITY_SECRETS_PATH, PEER_TRUSTED, identity_handle},
    {"POST", REGION_INTRODUCE_PATH, PEER_TRUSTED, region_introduce_handle},
    {"POST", "/v1/touch", PEER_NODES, touch_handle},
    {"POST", "/v1/clock", PEER_NODES, clock_handle},
    {"POST", "/v1/root", PEER_NODES, root_handle},
    {"POST", "/v1/snapshot", PEER_NODES, snapshot_handle},
    {"POST", ADMIN_FORWARD_PATH, PEER_NODES, admin_forwarded_handle},
    {"POST", "/v1/rejoin", PEER_NODES | PEER_NEW, rejoin_handle},
    {"POST", "/v1/join", PEER_ANYBODY, join_handle},
    {"GET", "/v1/ca", PEER_ANYBODY, join_ca_handle},
    {"POST", INVITATION_PATH, PEER_ANYBODY, invitation_handle},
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

/* The authority says which region and node it is; net/peer_regions.h, which regions we
 * let in, and the group's configuration, which nodes. So a region that was removed is shut out, and
 * a node that was, whatever certificate it still holds: at most it may ask to join again. */
static unsigned who_asks(const struct exchange *exchange, const struct service *service) {
    const char *region = exchange_peer_region(exchange);

    if (is_own_node(exchange, service)) {
        const uint64_t node = exchange_peer_node(exchange);
        if (node_has_member(service->node, node)) {
            return PEER_NODES | PEER_ANYBODY;
        }
        return service->joins_by_certificate && node != 0 ? PEER_NEW | PEER_ANYBODY : PEER_ANYBODY;
    }
    /* No certificate is AWS's service. */
    if (!peer_regions_know(service->regions, region) ||
        peer_regions_have_cloud(service->regions, region)) {
        return PEER_ANYBODY;
    }
    return peer_regions_is_isolated(service->regions, region)
               ? PEER_REGIONS | PEER_ANYBODY
               : PEER_TRUSTED | PEER_REGIONS | PEER_ANYBODY;
}

void peer_handle(struct exchange *exchange, void *service) {
    const struct http_request *request = exchange_request(exchange);
    unsigned who = who_asks(exchange, service);
    const struct peer_path *row = find_path(request);

    if (row != NULL && (row->who & who) != 0) {
        row->handle(exchange, service);
    } else if ((who & (PEER_NODES | PEER_REGIONS)) == 0) {
        response_send_text(exchange, 403, "the certificate of a peer is needed");
    } else if (row == NULL) {
        response_send_text(exchange, 404, "no such path");
    } else {
        response_send_text(exchange, 403, "not for this certificate");
    }
}
