/* The membership: who is dialled, who becomes a voter, and the changes that operators ask for, one
 * at a time. See cluster/raft/node.h. */
#include "cluster/raft/node_internal.h"

#include "base/bytes.h"
#include "base/log.h"
#include "cluster/raft/transport/member.h"
#include "storage/engine/damage.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum {
    STABLE_MS = 3000,       /* a learner keeps up for so long before it votes */
    KEEPS_UP_ENTRIES = 256, /* behind the leader's last entry */
    LEADERLESS_MS = 60 * 1000,
    LOOK_MS = 2000, /* between two looks at the streams, and at who has moved */
};

bool node_member_find(const struct node *node, uint64_t id, struct core_member *ret) {
    for (unsigned i = 0; i < core_members_count(node->core); i++) {
        core_member_at(node->core, i, ret);
        if (ret->id == id) {
            return true;
        }
    }
    return false;
}

struct node_peer *node_peer_find(struct node *node, uint64_t id) {
    for (size_t i = 0; i < node->n_peers; i++) {
        if (node->peers[i].id == id) {
            return &node->peers[i];
        }
    }
    return NULL;
}

/* ---- streams and addresses ---- */

static uint64_t digest_members(const struct node *node) {
    uint64_t digest = FNV1A_START;

    for (unsigned i = 0; i < core_members_count(node->core); i++) {
        struct core_member member;
        core_member_at(node->core, i, &member);
        digest = fnv1a(digest, &member.id, sizeof(member.id));
        digest = fnv1a(digest, member.address, strlen(member.address));
    }
    return digest;
}

static void forget_peers(struct node *node) {
    size_t kept = 0;

    for (size_t i = 0; i < node->n_peers; i++) {
        struct core_member member;
        if (node_member_find(node, node->peers[i].id, &member)) {
            node->peers[i].is_stranger = false;
            node->peers[kept++] = node->peers[i];
        } else if (node->peers[i].is_stranger) {
            node->peers[kept++] = node->peers[i];
        } else if (node->options.peers != NULL) {
            peer_client_set_node(node->options.peers, node->peers[i].id, NULL);
        }
    }
    node->n_peers = kept;
}

static void tell_peer_client(struct node *node, const struct core_server *server) {
    struct member_address address;

    if (node->options.peers == NULL || server->id == node->options.id) {
        return;
    }
    if (member_address_parse(server->address, &address) == OK) {
        peer_client_set_node(node->options.peers, server->id, address.peer);
    }
}

void node_read_peers(struct node *node) {
    struct view *view;
    enum errc code = ERR_NO_MEMORY;

    if (node->options.peers == NULL) {
        return;
    }
    view = view_new(node->options.engine);
    if (view != NULL) {
        code = peer_regions_read(peer_client_regions(node->options.peers), view);
    }
    code = code == OK ? view_removed_nodes(view, node->region, &node->removed) : code;
    view_free(view);
    if (code != OK) {
        struct err cause;

        (void)err_set(&cause, code, "cannot read the peers and the removed nodes");
        engine_note_damage(node->options.engine, DAMAGE_FATAL, &cause);
        node_die("peers", code); /* a region that was removed must not go on as a peer here */
    }
}

/* Raft follows any node that claims a later term. A removed node may have joined again while this
 * one was down, and may lead now, so a node that finds no other leader listens to it in the end. */
bool node_members_ignore(const struct node *node, uint64_t id) {
    struct core_member member;

    return removed_nodes_have(&node->removed, id) && !node_member_find(node, id, &member) &&
           core_leader_id(node->core) != id &&
           (node->leader_seen_ms == 0 || node_now(node) - node->leader_seen_ms < LEADERLESS_MS);
}

static struct node_peer *add_peer(struct node *node, uint64_t id, bool is_stranger) {
    struct node_peer *peer;

    if (node->n_peers == ARRAY_LEN(node->peers)) {
        return NULL;
    }
    peer = &node->peers[node->n_peers++];
    *peer = (struct node_peer){.id = id, .is_stranger = is_stranger};
    return peer;
}

enum { ADDRESSES = 4 };

static void add_address(const char *known[ADDRESSES], size_t *n, const char *address) {
    struct member_address ignored;

    if (member_address_parse(address, &ignored) == OK) {
        known[(*n)++] = address;
    }
}

/* Where a member told that it is, where it told another one, where the operator says, and where the
 * configuration does, in turn until it is reached: each may be out of date. Only a leader puts the
 * configuration right, and when most nodes moved there is none before they have found each other.
 */
static const char *find_address(struct node *node, const struct core_member *member) {
    const struct node_peer *peer = node_peer_find(node, member->id);
    const char *known[ADDRESSES];
    size_t n = 0;

    if (peer != NULL) {
        add_address(known, &n, peer->address);
        add_address(known, &n, peer->heard);
    }
    for (size_t i = 0; i < node->n_places; i++) {
        if (node->places[i].id == member->id) {
            add_address(known, &n, node->places[i].address);
            break;
        }
    }
    add_address(known, &n, member->address);
    return n == 0 ? member->address : known[peer != NULL ? peer->attempt % n : 0];
}

/* The members, and strangers where they told; who joined empty knows its leader in that way alone,
 * and fetches its first snapshot from it. */
static void dial(struct node *node) {
    struct core_server servers[LIMIT_PEERS + ARRAY_LEN(node->peers)];
    size_t n = core_members_count(node->core);

    for (unsigned i = 0; i < n; i++) {
        struct core_member member;
        core_member_at(node->core, i, &member);
        servers[i] = (struct core_server){.id = member.id, .address = find_address(node, &member)};
    }
    for (size_t i = 0; i < node->n_peers; i++) {
        const struct node_peer *peer = &node->peers[i];
        if (peer->is_stranger) {
            servers[n++] = (struct core_server){.id = peer->id, .address = peer->address};
        }
    }
    for (size_t i = 0; i < n; i++) {
        tell_peer_client(node, &servers[i]);
    }
    transport_set_members(node->transport, servers, n);
}

void node_members_check(struct node *node) {
    uint64_t digest;

    if (node->transport == NULL) {
        return;
    }
    digest = digest_members(node);
    if (digest == node->members_digest) {
        return;
    }
    node->members_digest = digest;
    forget_peers(node);
    for (unsigned i = 0; i < core_members_count(node->core); i++) {
        struct core_member member;
        core_member_at(node->core, i, &member);
        if (node_peer_find(node, member.id) == NULL) {
            (void)add_peer(node, member.id, false);
        }
    }
    dial(node);
}

void node_members_hello(struct node *node, const struct transport_hello *hello) {
    struct node_peer *peer = node_peer_find(node, hello->node);
    bool has_moved;

    if (peer == NULL && !hello->is_refused) {
        peer = add_peer(node, hello->node, true);
    }
    node_standing_hello(node, hello);
    if (peer == NULL) {
        return; /* more nodes than a region can have: it stays unanswered */
    }
    has_moved = strcmp(peer->address, hello->address) != 0;
    peer->level_min = hello->level_min;
    peer->level_max = hello->level_max;
    node->has_to_tell = true;
    (void)snprintf(peer->address, sizeof(peer->address), "%s", hello->address);
    if (has_moved || peer->attempt != 0) {
        peer->attempt = 0;
        node->has_to_dial = true; /* not from inside the transport */
    }
}

/* Only a place to look: the certificate there says who it is, and its hello where. Of whom nothing
 * was known but the configuration, it is tried at once; else in its turn. */
void node_members_place(struct node *node, uint64_t id, const char *address) {
    struct node_peer *peer = node_peer_find(node, id);
    struct member_address ignored;

    if (peer == NULL || peer->is_stranger || member_address_parse(address, &ignored) != OK) {
        return;
    }
    if (peer->address[0] == '\0' && peer->heard[0] == '\0') {
        peer->attempt = 0;
        node->has_to_dial = true;
    }
    (void)snprintf(peer->heard, sizeof(peer->heard), "%s", address);
}

const struct transport_peer *node_stream_find(const struct transport_peer *streams, size_t n,
                                              uint64_t id) {
    for (size_t i = 0; i < n; i++) {
        if (streams[i].node == id) {
            return &streams[i];
        }
    }
    return NULL;
}

/* Strangers that hung up are strangers no more, and members that are not reached are looked for
 * elsewhere. */
static void look_at_streams(struct node *node) {
    UNZEROED struct transport_peer streams[LIMIT_PEERS + ARRAY_LEN(node->peers)];
    size_t n = transport_peers(node->transport, streams, ARRAY_LEN(streams));
    size_t kept = 0;

    for (size_t i = 0; i < node->n_peers; i++) {
        struct node_peer *peer = &node->peers[i];
        const struct transport_peer *stream = node_stream_find(streams, n, peer->id);
        if (!peer->is_stranger && stream != NULL && !stream->is_connected) {
            peer->attempt++;
            node->has_to_dial = true;
        }
        if (!peer->is_stranger || (stream != NULL && stream->is_accepted)) {
            node->peers[kept++] = *peer;
            continue;
        }
        node->has_to_dial = true;
        if (node->options.peers != NULL) {
            peer_client_set_node(node->options.peers, peer->id, NULL);
        }
    }
    node->n_peers = kept;
}

/* Whoever is new is dialled first: only then the transport tells of its streams. */
static void look_at_peers(struct node *node) {
    if (!node->has_to_dial && node_now(node) - node->peers_looked_ms >= LOOK_MS) {
        node->peers_looked_ms = node_now(node);
        look_at_streams(node);
    }
    if (node->has_to_dial) {
        node->has_to_dial = false;
        node->peers_looked_ms = node_now(node);
        dial(node);
    }
}

/* ---- who has moved ---- */

/* The address that a member has told, in place of the one in the configuration, with the
 * configuration's word on whether it is to stay a learner. False when nothing has changed. */
static bool address_is_stale(const struct core_member *member, const char *told,
                             char ret[LIMIT_ADDRESS + 1]) {
    struct member_address was, is;

    if (told[0] == '\0' || member_address_parse(told, &is) != OK) {
        return false;
    }
    if (member_address_parse(member->address, &was) == OK) {
        if (strcmp(was.raft, is.raft) == 0 && strcmp(was.peer, is.peer) == 0) {
            return false;
        }
        is.is_learner = was.is_learner;
    }
    return member_address_format(&is, ret) == OK;
}

static void tell_place(struct node *node, const struct node_peer *moved,
                       const struct transport_peer *streams, size_t n) {
    for (size_t i = 0; i < n; i++) {
        struct core_member to;
        if (streams[i].is_connected && streams[i].node != moved->id &&
            node_member_find(node, streams[i].node, &to)) {
            node_send_place(node, to.id, moved->id, moved->address);
        }
    }
}

/* Two members that moved at the same time know only each other's old address. Both find one that
 * stayed, and it tells each of the other: one of them may be the leader, who alone can put the
 * configuration right. Until that is done. */
static void tell_places(struct node *node) {
    UNZEROED struct transport_peer streams[LIMIT_PEERS + ARRAY_LEN(node->peers)];
    size_t n;

    if (!node->has_to_tell && node_now(node) - node->places_told_ms < LOOK_MS) {
        return;
    }
    node->has_to_tell = false;
    node->places_told_ms = node_now(node);
    n = transport_peers(node->transport, streams, ARRAY_LEN(streams));
    for (size_t i = 0; i < n; i++) {
        const struct node_peer *peer = node_peer_find(node, streams[i].node);
        struct core_member member;
        char address[LIMIT_ADDRESS + 1];
        if (peer != NULL && streams[i].is_accepted &&
            node_member_find(node, streams[i].node, &member) &&
            address_is_stale(&member, peer->address, address)) {
            tell_place(node, peer, streams, n);
        }
    }
}

static void log_change(const char *event, uint64_t id, enum errc code) {
    char text[17];

    (void)snprintf(text, sizeof(text), "%016" PRIx64, id);
    LOG_INFO(event, F_STR("node", text), F_STR("code", errc_name(code)));
}

/* ---- the leader's care ---- */

/* Returns whether a change was begun. */
static bool readdress(struct node *node, const struct core_member *member) {
    const struct node_peer *peer = node_peer_find(node, member->id);
    const char *told = member->id == node->options.id ? node->address : peer ? peer->address : "";
    char address[LIMIT_ADDRESS + 1];
    enum errc code;

    if (!address_is_stale(member, told, address)) {
        return false;
    }
    code = core_change(node->core, node_now(node), CORE_READDRESS, member->id, address);
    log_change("raft.readdress", member->id, code);
    node_turn(node, "readdress", OK);
    return code == OK;
}

static bool keeps_up(const struct node *node, const struct core_member *member) {
    return !member->is_installing && member->heard_ms != 0 &&
           node_now(node) - member->heard_ms < node->election_ms &&
           member->match + KEEPS_UP_ENTRIES >= core_last_index(node->core);
}

static bool is_learner(const struct core_member *member) {
    struct member_address address;

    return member_address_parse(member->address, &address) == OK && address.is_learner;
}

static bool promote_when_stable(struct node *node, const struct core_member *member) {
    struct node_peer *peer = node_peer_find(node, member->id);
    enum errc code;

    if (peer == NULL || member->role == CORE_VOTER || is_learner(member) ||
        !keeps_up(node, member)) {
        if (peer != NULL) {
            peer->caught_up_ms = 0;
        }
        return false;
    }
    if (peer->caught_up_ms == 0) {
        peer->caught_up_ms = node_now(node);
    }
    if (node_now(node) - peer->caught_up_ms < STABLE_MS) {
        return false;
    }
    peer->caught_up_ms = 0;
    code = core_change(node->core, node_now(node), CORE_PROMOTE, member->id, NULL);
    log_change("raft.promote", member->id, code);
    node_turn(node, "promote", OK);
    return code == OK;
}

static bool may_lead(const struct node *node) {
    return node->options.may_lead_cb == NULL ||
           node->options.may_lead_cb(node->options.may_lead_arg);
}

/* A leader whose disk is full takes no writes: somebody else shall, unless nobody could either, and
 * to hand it round would only disturb the readers. One that refuses for a reason of its own does
 * not know whether the others have it too, and tries rarely. */
static void lead_elsewhere(struct node *node) {
    bool is_full = atomic_load(&node->disk_full) && !core_majority_lacks_room(node->core);
    bool must_go = is_full || node_is_unfit(node);
    uint64_t pause_ms = must_go ? 2 * (uint64_t)node->election_ms : LIMIT_LEAD_ELSEWHERE_MS;

    if (core_is_transferring(node->core) || (!must_go && may_lead(node)) ||
        node_now(node) - node->transfer_tried_ms < pause_ms) {
        return;
    }
    node->transfer_tried_ms = node_now(node);
    if (node_transfer(node, 0) != OK) {
        return; /* nobody to take over: it stays, and refuses */
    }
    node_turn(node, "transfer", OK);
}

void node_members_tick(struct node *node) {
    if (node->transport == NULL) {
        return;
    }
    if (node->leader_seen_ms == 0 || core_leader_id(node->core) != 0) {
        node->leader_seen_ms = node_now(node);
    }
    look_at_peers(node);
    tell_places(node);
    node_standing_tick(node);
    if (core_role(node->core) != CORE_LEADER) {
        return;
    }
    lead_elsewhere(node);
    if (node->change.request != NULL || !core_is_current_leader(node->core) ||
        core_is_transferring(node->core) || core_change_is_running(node->core)) {
        return;
    }
    for (unsigned i = 0; i < core_members_count(node->core); i++) {
        struct core_member member;
        core_member_at(node->core, i, &member);
        if (readdress(node, &member) || promote_when_stable(node, &member)) {
            return; /* one at a time */
        }
    }
}
