#include "jobs/peers_file.h"

#include "api/service_event.h"
#include "api/serving/recovery.h"
#include "base/folder.h"
#include "base/log.h"
#include "crypto/key_file.h"
#include "model/json_struct.h"
#include "net/cloud_address.h"
#include "state/commands/state.h"
#include "storage/groups/groups.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { FILE_MAX = 2 * LIMIT_PEERS * LIMIT_PEER_ADDRESSES };

struct saved_peer {
    char name[LIMIT_REGION_NAME + 1], addresses[LIMIT_PEER_ADDRESSES + 1];
    bool is_isolated, is_paused, is_removed, is_invited;
    uint64_t removals, generation;
};

struct saved_peers {
    char region[LIMIT_REGION_NAME + 1];
    struct saved_peer *items; /* owned */
    size_t n;
};

#define SELF struct saved_peer
static const struct json_member peer_members[] = {
    {"name", MEMBER_TEXT, NEEDED(name)},        {"addresses", MEMBER_TEXT, AT(addresses)},
    {"isolated", MEMBER_FLAG, AT(is_isolated)}, {"paused", MEMBER_FLAG, AT(is_paused)},
    {"removed", MEMBER_FLAG, AT(is_removed)},   {"removals", MEMBER_POSITIVE, AT(removals)},
    {"invited", MEMBER_FLAG, AT(is_invited)},   {"generation", MEMBER_POSITIVE, AT(generation)},
};
static const struct json_struct peer_json = JSON_STRUCT(peer_members);
#undef SELF

#define SELF struct saved_peers
static const struct json_member file_members[] = {
    {"region", MEMBER_TEXT, NEEDED(region)},
    {"peers", MEMBER_ITEMS, AT(items), COUNT(n), .of = &peer_json, .max = LIMIT_PEERS},
};
static const struct json_struct file_json = JSON_STRUCT(file_members);
#undef SELF

/* The file may be older than the store, so the store's own addition or removal of a peer normally
 * wins. After a restore, the number of removals shows that the file has a later change, such as the
 * address of a witness that was replaced. */
static bool is_later(const struct service *service, const struct saved_peer *saved,
                     const Redoubt__Peer *stored) {
    if (stored == NULL || (stored->addresses == NULL && !stored->removed) ||
        (!stored->removed && !saved->is_removed && saved->generation > stored->generation)) {
        return true;
    }
    const bool went_back = recovery_lock(service)->went_back;

    recovery_unlock(service);
    return went_back && (saved->removals > stored->removals ||
                         (stored->removed && !saved->is_removed && saved->removals > 0 &&
                          saved->removals == stored->removals));
}

/* Returns true if the store lacks the change that `saved` describes. An isolated peer is skipped if
 * the region's level cannot store the isolation, because the peer would become trusted. */
static bool is_missing(const struct service *service, const struct saved_peer *saved) {
    AUTO(peer_release) Redoubt__Peer *stored = NULL;
    struct view *view = view_new(service->engine);
    unsigned level = 0;
    const bool is_read = view != NULL && view_level(view, &level) == OK &&
                         view_peer(view, saved->name, &stored) == OK;

    view_free(view);
    if (!is_read || !is_later(service, saved, stored)) {
        return false;
    }
    if (saved->is_removed) {
        return peer_regions_can_call(service->regions, saved->name) ||
               (saved->is_invited && stored == NULL);
    }
    return !cloud_address_is(saved->addresses) &&
           (!saved->is_isolated || level >= LEVEL_OF_PEER_MARKS) &&
           (!peer_addresses_are_of_witness(saved->addresses) || level >= LEVEL_OF_WITNESSES);
}

static struct proposal *new_proposal(struct saved_peer *saved, int64_t now_ms) {
    Redoubt__PeerRemove removal = REDOUBT__PEER_REMOVE__INIT;
    Redoubt__PeerSet addition = REDOUBT__PEER_SET__INIT;
    Redoubt__Peer peer = REDOUBT__PEER__INIT;

    if (saved->is_removed) {
        removal.name = saved->name;
        FIELD_SET(&removal, now_ms, now_ms);
        return proposal_new(COMMAND_PEER_REMOVE, &removal.base);
    }
    peer.name = saved->name;
    peer.addresses = saved->addresses;
    peer.has_isolated = peer.isolated = saved->is_isolated;
    peer.has_paused = peer.paused = saved->is_paused;
    peer.has_invited = peer.invited = saved->is_invited;
    peer.has_generation = saved->generation != 0;
    peer.generation = saved->generation;
    addition.peer = &peer;
    FIELD_SET(&addition, now_ms, now_ms);
    return proposal_new(COMMAND_PEER_SET, &addition.base);
}

/* Writes the saved peer to the store. Returns false if the outcome is unknown, so that the caller
 * tries again. A refused command is not retried. */
static bool restore_peer(struct job *job, struct service *service, struct saved_peer *saved) {
    const struct region_auditor auditor = service_event_auditor(service);
    const char *state = saved->is_removed ? "removed" : saved->is_isolated ? "isolated" : "added";
    const struct region_event_detail details[] = {
        {"peer", saved->name}, {"addresses", saved->addresses}, {"state", state}};
    const int64_t now_ms = world_wall_ms(service->world);
    struct proposal *proposal = new_proposal(saved, now_ms);
    const enum errc code = job_propose(job, proposal);
    const bool is_decided = proposal != NULL && proposal->result != NULL;

    proposal_free(proposal);
    if (code == OK) {
        LOG_WARN("peers.restored", F_STR("region", saved->name),
                 F_STR("addresses", saved->addresses), F_STR("state", state));
        region_auditor_write(&auditor, &(struct region_event){.name = "PeerRestored",
                                                              .time_ms = now_ms,
                                                              .details = details,
                                                              .n_details = ARRAY_LEN(details)});
    }
    return is_decided;
}

bool peers_file_restore(struct peers_file *file, struct job *job, struct service *service) {
    struct saved_peers saved = {.n = 0};
    struct secret text = {.data = NULL};
    char path[PATH_MAX];
    struct err err;

    if (file->is_restored) {
        return true;
    }
    enum errc code = folder_path(path, service->data, "peers", NULL, &err);

    if (code == OK && access(path, F_OK) == 0) {
        code = key_file_read(path, KEY_FILE_PUBLIC, FILE_MAX, &text, &err);
        code = code == OK ? json_struct_read(&file_json, text.data, text.len, &saved, &err) : code;
        secret_fini(&text);
    }
    if (code != OK) {
        LOG_WARN("region.doubt_file", F_STR("file", "peers"), F_STR("error", err.message));
    }
    file->is_restored = true;
    for (size_t i = 0; code == OK && file->is_restored && i < saved.n; i++) {
        struct saved_peer *peer = &saved.items[i];

        if (strcmp(saved.region, service->region) == 0 && is_missing(service, peer) &&
            (peer->is_removed || peer_addresses_check(peer->name, peer->addresses, &err) == OK)) {
            file->is_restored = restore_peer(job, service, peer);
        }
    }
    free(saved.items);
    return file->is_restored;
}

static void list_peer(void *arg, const struct peer_region *region) {
    struct saved_peers *saved = arg;
    /* A removed peer is saved only if a region with an empty store would trust it again, because
     * [peers] lists it or another peer would introduce it. */
    const char *addresses = !region->is_removed          ? region->added
                            : region->configured != NULL ? region->configured
                            : region->is_invited         ? ""
                                                         : NULL;

    if (addresses != NULL && !cloud_address_is(addresses) && saved->n < LIMIT_PEERS) {
        struct saved_peer *peer = &saved->items[saved->n++];

        memcpy(peer->name, region->name, sizeof(peer->name));
        (void)snprintf(peer->addresses, sizeof(peer->addresses), "%s", addresses);
        peer->is_removed = region->is_removed;
        peer->removals = region->removals;
        peer->is_invited = region->is_invited;
        peer->generation = region->generation;
        peer->is_isolated = region->is_isolated;
        peer->is_paused = region->is_paused;
    }
}

enum errc peers_file_save(struct peers_file *file, const struct service *service, struct err *err) {
    const unsigned version = peer_regions_version(service->regions);
    AUTO(buf_fini) struct buf text;
    char path[PATH_MAX];

    buf_init(&text, FILE_MAX);
    if (file->version == version) {
        return OK;
    }
    struct saved_peers saved = {.items = calloc(LIMIT_PEERS, sizeof(*saved.items))};

    if (saved.items == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    (void)snprintf(saved.region, sizeof(saved.region), "%s", service->region);
    peer_regions_each(service->regions, list_peer, &saved);
    json_struct_write(&text, &file_json, &saved);
    buf_append_u8(&text, '\n');
    free(saved.items);
    enum errc code = text.failed ? err_default(err, ERR_NO_MEMORY)
                                 : folder_path(path, service->data, "peers", NULL, err);

    if (code == OK && (saved.n > 0 || access(path, F_OK) == 0)) {
        code = key_file_replace(path, KEY_FILE_PRIVATE, text.data, text.len, err);
    }
    file->version = code == OK ? version : 0;
    return code;
}
