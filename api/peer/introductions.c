#include "api/peer/introductions.h"

#include "base/log.h"
#include "replication/watermarks.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The request of IntroduceRegion. */
struct introduction {
    char region[LIMIT_REGION_NAME + 1];
    char addresses[LIMIT_PEER_ADDRESSES + 1];
    char how[sizeof("isolated")];
    uint64_t generation;
};

#define SELF struct introduction
static const struct json_member introduction_members[] = {
    {"region", MEMBER_TEXT, NEEDED(region)},
    {"addresses", MEMBER_TEXT, NEEDED(addresses)},
    {"how", MEMBER_TEXT, AT(how)},
    {"generation", MEMBER_POSITIVE, AT(generation)},
};
static const struct json_struct introduction_json = JSON_STRUCT(introduction_members);
#undef SELF

struct comparison {
    const char *peer;
    bool is_with_witness;
    const struct roster *roster;
    struct peer_call *calls[LIMIT_PEERS + 1];
    size_t n_calls;
};

static bool lacks(const struct roster *roster, const char *region, uint64_t generation,
                  bool is_invited) {
    for (size_t i = 0; i < roster->n; i++) {
        if (strcmp(roster->entries[i].region, region) == 0) {
            return !roster->entries[i].is_removed && roster->entries[i].generation < generation;
        }
    }
    return is_invited;
}

static void add_call(struct comparison *comparison, const struct introduction *introduction) {
    struct peer_call *call = peer_call_to(comparison->peer, INTRODUCE_PATH, "application/json");

    if (call != NULL) {
        call->may_be_to_witness = true;
        json_struct_write(&call->body, &introduction_json, introduction);
        comparison->calls[comparison->n_calls++] = call;
    }
}

/* A witness calls only the trusted sites, so it need not know the other peers. */
static void compare_peer(void *arg, const struct peer_region *region) {
    struct comparison *comparison = arg;

    if (!peer_region_can_be_called(region) || peer_region_is_cloud(region) ||
        strcmp(region->name, comparison->peer) == 0 ||
        (comparison->is_with_witness && !peer_region_is_trusted(region)) ||
        !lacks(comparison->roster, region->name, region->generation, region->is_invited)) {
        return;
    }
    struct introduction introduction = {.generation = region->generation};

    memcpy(introduction.region, region->name, sizeof(introduction.region));
    (void)snprintf(introduction.addresses, sizeof(introduction.addresses), "%s",
                   region->added != NULL ? region->added : region->configured);
    (void)snprintf(introduction.how, sizeof(introduction.how), "%s",
                   region->is_isolated ? "isolated" : "");
    add_call(comparison, &introduction);
}

static void introduce_self(struct comparison *comparison, const struct service *service) {
    struct introduction introduction = {.generation = service->generation};
    char addresses[LIMIT_PEER_ADDRESSES + 1];
    struct node_status status;

    node_status(service->node, &status);
    watermarks_addresses(&status, addresses);
    (void)snprintf(introduction.region, sizeof(introduction.region), "%s", service->region);
    (void)snprintf(introduction.addresses, sizeof(introduction.addresses), "%s%.*s",
                   service->is_witness ? WITNESS_PREFIX : "",
                   (int)(LIMIT_PEER_ADDRESSES - strlen(WITNESS_PREFIX)), addresses);
    add_call(comparison, &introduction);
}

bool introductions_make(struct job *job, const struct service *service,
                        const struct roster *roster) {
    struct comparison comparison = {.peer = job_peer(job),
                                    .roster = roster,
                                    .is_with_witness =
                                        peer_regions_have_witness(service->regions, job_peer(job))};
    bool is_accepted = true;

    if (!comparison.is_with_witness && !peer_regions_trust(service->regions, comparison.peer)) {
        return true;
    }
    if (lacks(roster, service->region, service->generation, false)) {
        introduce_self(&comparison, service);
    }
    if (roster->is_complete && service->identity_home != NULL) {
        peer_regions_each(service->regions, compare_peer, &comparison);
    }
    const bool has_called =
        comparison.n_calls > 0 && job_call(job, comparison.calls, comparison.n_calls);

    for (size_t i = 0; i < comparison.n_calls; i++) {
        const struct peer_call *call = comparison.calls[i];
        char why[256];

        if (has_called && call->code == OK && call->status / 100 == 4) {
            peer_call_refusal(call, why, sizeof(why));
            LOG_WARN("peers.introduction_refused", F_STR("region", comparison.peer),
                     F_STR("error", why));
            is_accepted = false;
        }
        peer_call_free(comparison.calls[i]);
    }
    return is_accepted;
}
