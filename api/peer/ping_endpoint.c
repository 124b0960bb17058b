#include "api/peer/ping_endpoint.h"

#include "api/peer/known_node_lists.h"
#include "api/response.h"

#include <string.h>

#define SELF struct roster_entry
static const struct json_member entry_members[] = {
    {"region", MEMBER_TEXT, NEEDED(region)},
    {"generation", MEMBER_POSITIVE, AT(generation)},
    {"removed", MEMBER_FLAG, AT(is_removed)},
};
static const struct json_struct entry_json = JSON_STRUCT(entry_members);
#undef SELF

#define SELF struct roster
static const struct json_member roster_members[] = {
    {"complete", MEMBER_FLAG, AT(is_complete)},
    {"peers", MEMBER_LIST, AT(entries), COUNT(n), .of = &entry_json},
    {"nodes", MEMBER_ID, AT(nodes_digest)},
};
const struct json_struct roster_json = JSON_STRUCT(roster_members);
#undef SELF

struct listing {
    const char *caller;
    struct roster roster;
};

static void list_peer(void *arg, const struct peer_region *region) {
    struct listing *listing = arg;
    struct roster *roster = &listing->roster;

    if ((roster->is_complete || strcmp(region->name, listing->caller) == 0) &&
        (region->is_removed || region->all != NULL)) {
        struct roster_entry *entry = &roster->entries[roster->n++];

        memcpy(entry->region, region->name, sizeof(entry->region));
        entry->generation = region->generation;
        entry->is_removed = region->is_removed;
    }
}

static void send_roster(struct exchange *exchange, const struct service *service) {
    struct listing listing = {.caller = exchange_peer_region(exchange)};
    AUTO(buf_fini) struct buf body;
    struct node_status status;

    node_status(service->node, &status);
    if (status.level >= LEVEL_OF_GENERATIONS &&
        (service->identity_home != NULL || service->is_witness)) {
        listing.roster.is_complete = peer_regions_trust(service->regions, listing.caller);
        peer_regions_each(service->regions, list_peer, &listing);
    }
    listing.roster.nodes_digest = known_nodes_digest(service, service->region);
    buf_init(&body, LIMIT_HTTP_BODY);
    json_struct_write(&body, &roster_json, &listing.roster);
    if (body.failed) {
        response_send_no_memory(exchange);
    } else {
        response_send_raw(exchange, body.data, body.len);
    }
}

void ping_handle(struct exchange *exchange, const struct service *service) {
    const struct http_request *request = exchange_request(exchange);
    struct peer_arrival arrival = {.at_ms = world_mono_ms(service->world),
                                   .is_retry = request->path_len == strlen(LINK_RETRY_PATH)};
    struct err ignored;
    const bool has_body = request->body.len > 0 && request->body.len <= LIMIT_HTTP_HEAD &&
                          json_struct_read(&region_risks_json, request->body.data,
                                           request->body.len, &arrival.risks, &ignored) == OK;

    arrival.risks.is_there &= has_body;
    peer_regions_note_arrival(service->regions, exchange_peer_region(exchange), &arrival);
    if (has_body) {
        send_roster(exchange, service);
    } else {
        response_send_text(exchange, 200, service->region);
    }
}
