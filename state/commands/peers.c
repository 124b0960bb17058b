/* Commands that manage the list of peer regions. */
#include "base/limits.h"
#include "model/secret_id.h"
#include "net/peer_regions.h"
#include "state/commands/apply.h"
#include "state/commands/links.h"
#include "state/commands/parts.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/groups/groups.h"
#include "storage/known_nodes.h"

#include <string.h>

/* PEER_SET adds a peer region or changes its record: its addresses, whether it is paused or
 * isolated, and the addresses that the peer itself has reported. Setting the addresses of a removed
 * peer adds it again. A peer without stored addresses uses the addresses in the configuration. */

static bool peer_is_valid(const Redoubt__Peer *peer) {
    return peer != NULL && region_name_is_valid(peer->name) &&
           (peer->addresses == NULL || text_is_within(peer->addresses, 1, LIMIT_PEER_ADDRESSES)) &&
           (peer->learned == NULL || text_is_within(peer->learned, 1, LIMIT_PEER_ADDRESSES)) &&
           !peer->has_removed;
}

static Redoubt__Peer *peer_new(const char *name) {
    Redoubt__Peer *peer = message_new(&redoubt__peer__descriptor);

    text_set(&peer->name, name);
    return peer;
}

/* Returns the peer's stored record or a new one, which the caller owns. If the list of peers is
 * full, returns NULL and sets the refusal in `result`. */
static Redoubt__Peer *peer_find_or_new(struct txn *txn, const char *name, Redoubt__Result *result) {
    Redoubt__Peer *peer = state_peer(txn, name);

    if (peer != NULL) {
        return peer;
    }
    if (state_peer_count(txn) >= LIMIT_PEERS) {
        refuse(result, ERR_LIMIT_EXCEEDED,
               "This region has reached the limit of %d peer regions, including removed peers.",
               LIMIT_PEERS);
        return NULL;
    }
    return peer_new(name);
}

void peer_set_apply(struct txn *txn, const struct apply_context *context,
                    const Redoubt__PeerSet *set, Redoubt__Result *result) {
    const Redoubt__Peer *given = set->peer;
    AUTO(peer_release) Redoubt__Peer *peer = NULL;

    if (!peer_is_valid(given)) {
        refuse_malformed(result);
        return;
    }
    if (strcmp(given->name, context->region) == 0) {
        refuse(result, ERR_INVALID_PARAMETER, "%s is this region itself.", given->name);
        return;
    }
    peer = peer_find_or_new(txn, given->name, result);
    if (peer == NULL) {
        return;
    }
    if (peer->removed && given->addresses == NULL) {
        refuse(result, ERR_INVALID_REQUEST, "The region %s was removed. Add it again.",
               given->name);
        return;
    }
    if (given->has_generation && given->generation < peer->generation) {
        return; /* the addresses are those of a site that was replaced in the meantime */
    }
    if (given->generation != 0 && context->level >= LEVEL_OF_GENERATIONS) {
        FIELD_SET(peer, generation, given->generation);
    }
    if (given->invited && context->level >= LEVEL_OF_GENERATIONS) {
        FIELD_SET(peer, invited, true);
    }
    if (given->addresses != NULL) {
        text_set(&peer->addresses, given->addresses);
        text_set(&peer->learned, NULL); /* the name may now refer to a different region */
        peer->has_removed = false;
        peer->removed = false;
        peer->has_was_cloud = false;
    }
    /* The region may have been restored on a node that it had removed before. */
    if (given->addresses != NULL && context->level >= LEVEL_OF_REKEYING) {
        txn_put_known_nodes(txn, given->name, NULL);
    }
    if (given->has_isolated && context->level >= LEVEL_OF_PEER_MARKS) {
        peer->has_isolated = given->isolated;
        peer->isolated = given->isolated;
    }
    if (given->learned != NULL) {
        text_set(&peer->learned, given->learned);
    }
    if (given->has_paused) {
        peer->has_paused = given->paused;
        peer->paused = given->paused;
    }
    txn_put_peer(txn, peer);
}

/* PEER_REMOVE removes a peer region, even if the configuration lists it. Links and replicas are
 * kept. The links of the secrets in `refs` are queued for replication, which fails at once because
 * the peer is gone. Otherwise a link would show as failed only after its secret's next change. */

static bool remove_is_valid(const Redoubt__PeerRemove *remove) {
    return region_name_is_valid(remove->name) && refs_are_valid(remove->refs, remove->n_refs) &&
           time_is_valid(remove->has_now_ms, remove->now_ms);
}

/* Marks the peer as removed, and drops its addresses. The `isolated` flag is kept, so that removing
 * an isolated peer and adding it back does not give it access to this region's identities. */
static bool forget_peer(struct txn *txn, const struct apply_context *context,
                        const Redoubt__PeerRemove *remove, Redoubt__Result *result) {
    AUTO(peer_release) Redoubt__Peer *peer = peer_find_or_new(txn, remove->name, result);
    Redoubt__Peer removed = REDOUBT__PEER__INIT;

    if (peer == NULL || peer->removed) {
        return peer != NULL;
    }
    removed.name = peer->name;
    removed.has_removed = true;
    removed.removed = true;
    removed.has_generation = peer->has_generation;
    removed.generation = peer->generation;
    removed.has_invited = removed.invited = peer->invited;
    if (context->level >= LEVEL_OF_PEER_MARKS) {
        removed.has_isolated = peer->has_isolated;
        removed.isolated = peer->isolated;
        removed.has_removals = true;
        removed.removals = peer->removals + 1;
        removed.has_was_cloud = remove->has_was_cloud || peer->learned != NULL;
        removed.was_cloud = remove->was_cloud;
    }
    txn_put_peer(txn, &removed);
    return true;
}

void peer_remove_apply(struct txn *txn, const struct apply_context *context,
                       const Redoubt__PeerRemove *remove, Redoubt__Result *result) {
    if (!remove_is_valid(remove)) {
        refuse_malformed(result);
        return;
    }
    if (strcmp(remove->name, context->region) == 0) {
        refuse(result, ERR_INVALID_PARAMETER, "%s is this region itself.", remove->name);
        return;
    }
    if (!forget_peer(txn, context, remove, result)) {
        return;
    }
    for (size_t i = 0; i < remove->n_refs; i++) {
        const Redoubt__SecretRef *ref = remove->refs[i];
        AUTO(secret_release) Redoubt__Secret *secret = state_secret(txn, ref->account, ref->name);
        AUTO(link_release)
        Redoubt__Link *link = state_link(txn, ref->account, ref->name, remove->name);
        if (secret != NULL && link != NULL) {
            link_forget_acked(link);
            link_put_dirty(txn, context, ref->account, secret, link);
        }
    }
}

/* KNOWN_NODES_SET replaces the list of this region's nodes, or the copy of a peer's list. */
void known_nodes_apply(struct txn *txn, const struct apply_context *context,
                       const Redoubt__KnownNodes *list, Redoubt__Result *result) {
    if (known_nodes_are_valid(list)) {
        txn_put_known_nodes(txn, list->region, list);
    } else {
        refuse_malformed(result);
    }
}
