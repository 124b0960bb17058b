#include "rotation/group_rules.h"

#include "state/commands/secret_ops.h"
#include "storage/groups/group_quorum.h"

#include <string.h>

/* --- Which region rotates --- */

bool group_lets_step(const struct group_lookup *lookup) {
    return lookup->role == GROUP_OUTSIDE || lookup->role == GROUP_PRIMARY;
}

bool group_lets_begin(const struct group_lookup *lookup) {
    return lookup->role == GROUP_OUTSIDE ||
           (lookup->role == GROUP_PRIMARY && lookup->group->handover == NULL);
}

/* --- The second region --- */

/* Returns true if the peer has the secret as it was at `stamp`, or a later state. The peer's cursor
 * proves this only for the secret's latest stamp, because a page omits the secrets that changed
 * again later. An earlier stamp must be covered by `complete`. */
static bool peer_has(const Redoubt__Group *group, const Redoubt__GroupLog *log, const char *self,
                     const Redoubt__GroupPeer *peer, const Redoubt__Secret *secret, uint64_t stamp,
                     int64_t now_ms) {
    Redoubt__Secret then = *secret;
    Redoubt__Grouped grouped = *secret->group;
    uint32_t failure;

    if (peer->complete >= stamp) {
        grouped.stamp = stamp;
    }
    then.group = &grouped;
    return peer->is_confirmed && group_secret_status(group, log, self, &then, peer->region, now_ms,
                                                     &failure) == LINK_IN_SYNC;
}

/* Returns the stamp of the change that a second region needs, or 0 if the secret has not been
 * adopted yet. A function may leave the version without a value until a later step. */
static uint64_t needed_stamp(const Redoubt__Secret *secret, const char *version_id) {
    const Redoubt__Version *version = version_find(secret, version_id);

    if (secret->group == NULL) {
        return 0;
    }
    return version != NULL && version->group_stamp != 0 ? version->group_stamp
                                                        : secret->group->stamp;
}

enum second_region group_second_region(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                                       const char *self, const Redoubt__Secret *secret,
                                       const char *version_id, int64_t now_ms) {
    const Redoubt__GroupConfig *config = group->config;
    const uint64_t stamp = needed_stamp(secret, version_id);
    enum second_region ret = SECOND_REGION_SILENT;

    if (group_count_participants(config) == 1) {
        return SECOND_REGION_HAS_IT;
    }
    for (size_t i = 0; i < group_count_participants(config); i++) {
        const char *region = group_participant(config, i)->region;
        const Redoubt__GroupPeer *peer = group_peer(log, region);
        /* A silent member may be destroyed, whatever it has confirmed before. */
        if (strcmp(region, self) == 0 ||
            (peer != NULL && group_has_waited(peer->heard_ms, now_ms, LIMIT_GROUP_SILENCE_MS))) {
            continue;
        }
        if (peer != NULL && stamp != 0 && peer_has(group, log, self, peer, secret, stamp, now_ms)) {
            return SECOND_REGION_HAS_IT;
        }
        ret = SECOND_REGION_AWAITED;
    }
    return ret;
}

bool group_majority_is_silent(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                              int64_t now_ms) {
    size_t heard = 1;

    for (size_t i = 0; i < log->n_peers; i++) {
        if (group_peer_is_voter(group, log->peers[i]) &&
            !group_has_waited(log->peers[i]->heard_ms, now_ms, LIMIT_GROUP_SILENCE_MS)) {
            heard++;
        }
    }
    return heard < group_majority(group->config);
}
