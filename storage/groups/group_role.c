#include "storage/groups/group_role.h"

#include "storage/engine/key.h"

#include <string.h>

#define ORDER(a, b) (((a) > (b)) - ((a) < (b)))

int group_epoch_compare(const Redoubt__GroupEpoch *a, const Redoubt__GroupEpoch *b) {
    int order;

    if (a == NULL || b == NULL) {
        return ORDER(a != NULL, b != NULL);
    }
    order = ORDER(a->began_ms, b->began_ms);
    order = order != 0 ? order : ORDER(a->number, b->number);
    order = order != 0 ? order : strcmp(a->region, b->region);
    order = order != 0 ? order : ORDER(a->round, b->round);
    order = order != 0 ? order : ORDER(a->life, b->life);
    return order != 0 ? order : ORDER(a->term, b->term);
}

bool group_epochs_share_reign(const Redoubt__GroupEpoch *a, const Redoubt__GroupEpoch *b) {
    if (a == NULL || b == NULL) {
        return false;
    }
    Redoubt__GroupEpoch in_term = *a;

    in_term.term = b->term;
    return group_epoch_compare(&in_term, b) == 0;
}

uint64_t group_reign_digest(const Redoubt__GroupEpoch *epoch) {
    const uint64_t numbers[] = {epoch->number, (uint64_t)epoch->began_ms, epoch->round,
                                epoch->life};

    return key_hash(key_hash(0, numbers, sizeof(numbers)), epoch->region, strlen(epoch->region));
}

bool group_is_older(const Redoubt__Group *group, const Redoubt__GroupEpoch *epoch,
                    uint64_t version) {
    const int order = group_epoch_compare(group->epoch, epoch);

    return order < 0 || (order == 0 && group->config->version < version);
}

static bool begins_with(const char *text, const char *prefix) {
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

bool prefixes_overlap(const char *a, const char *b) {
    return begins_with(a, b) || begins_with(b, a);
}

Redoubt__Group *groups_find_secret(const Redoubt__Groups *groups, const char *account,
                                   const char *name) {
    for (size_t i = 0; groups != NULL && i < groups->n_items; i++) {
        const Redoubt__GroupConfig *config = groups->items[i]->config;
        if (strcmp(config->account, account) == 0 && begins_with(name, config->prefix)) {
            return groups->items[i];
        }
    }
    return NULL;
}

Redoubt__Group *groups_find_id(const Redoubt__Groups *groups, uint64_t id) {
    for (size_t i = 0; groups != NULL && i < groups->n_items; i++) {
        if (groups->items[i]->id == id) {
            return groups->items[i];
        }
    }
    return NULL;
}

Redoubt__Group *groups_find_name(const Redoubt__Groups *groups, const char *name) {
    for (size_t i = 0; groups != NULL && i < groups->n_items; i++) {
        if (strcmp(groups->items[i]->config->name, name) == 0) {
            return groups->items[i];
        }
    }
    return NULL;
}

Redoubt__Group *groups_find_overlap(const Redoubt__Groups *groups,
                                    const Redoubt__GroupConfig *config, uint64_t own_id) {
    for (size_t i = 0; groups != NULL && i < groups->n_items; i++) {
        const Redoubt__GroupConfig *other = groups->items[i]->config;
        if (groups->items[i]->id != own_id && !config_is_sealed(config) &&
            strcmp(other->account, config->account) == 0 &&
            (prefixes_overlap(other->prefix, config->prefix) ||
             (other->owns_keys && config->owns_keys))) {
            return groups->items[i];
        }
    }
    return groups_find_name(groups, config->name);
}

size_t group_count_participants(const Redoubt__GroupConfig *config) {
    return config->n_members + config->n_witnesses;
}

Redoubt__GroupMember *group_participant(const Redoubt__GroupConfig *config, size_t index) {
    return index < config->n_members ? config->members[index]
                                     : config->witnesses[index - config->n_members];
}

static Redoubt__GroupMember *find_region(Redoubt__GroupMember *const *members, size_t n,
                                         const char *region) {
    for (size_t i = 0; i < n; i++) {
        if (strcmp(members[i]->region, region) == 0) {
            return members[i];
        }
    }
    return NULL;
}

Redoubt__GroupMember *group_find_member(const Redoubt__GroupConfig *config, const char *region) {
    return find_region(config->members, config->n_members, region);
}

Redoubt__GroupMember *group_find_witness(const Redoubt__GroupConfig *config, const char *region) {
    return find_region(config->witnesses, config->n_witnesses, region);
}

Redoubt__GroupMember *group_find_participant(const Redoubt__GroupConfig *config,
                                             const char *region) {
    Redoubt__GroupMember *member = group_find_member(config, region);

    return member != NULL ? member : group_find_witness(config, region);
}

bool group_keeps_name(const Redoubt__GroupConfig *config, const char *region) {
    for (size_t i = 0; i < config->n_kept_names; i++) {
        if (strcmp(config->kept_names[i], region) == 0) {
            return group_find_member(config, region) == NULL;
        }
    }
    return false;
}

bool group_has_name(const Redoubt__GroupConfig *config, const char *region) {
    return group_find_member(config, region) != NULL || group_keeps_name(config, region);
}

size_t group_count_names(const Redoubt__GroupConfig *config) {
    return config->n_members + config->n_kept_names;
}

const char *group_name_at(const Redoubt__GroupConfig *config, size_t index) {
    return index < config->n_members ? config->members[index]->region
                                     : config->kept_names[index - config->n_members];
}

bool group_had_member(const Redoubt__GroupConfig *config, const char *region) {
    for (size_t i = 0; i < config->n_former_members; i++) {
        if (strcmp(config->former_members[i], region) == 0) {
            return group_find_member(config, region) == NULL;
        }
    }
    return group_keeps_name(config, region);
}

Redoubt__GroupPeer *group_peer(const Redoubt__GroupLog *log, const char *region) {
    for (size_t i = 0; i < log->n_peers; i++) {
        if (strcmp(log->peers[i]->region, region) == 0) {
            return log->peers[i];
        }
    }
    return NULL;
}

Redoubt__GroupReplica *grouped_replica(const Redoubt__Grouped *grouped, const char *region) {
    for (size_t i = 0; grouped != NULL && i < grouped->n_replicas; i++) {
        if (strcmp(grouped->replicas[i]->region, region) == 0) {
            return grouped->replicas[i];
        }
    }
    return NULL;
}

static bool is_steady(const Redoubt__Group *group) {
    return !group->is_leaving && group_epoch_compare(group->epoch, group->promised) == 0;
}

bool group_is_led_by(const Redoubt__Group *group, const char *region) {
    return is_steady(group) && strcmp(group->epoch->region, region) == 0;
}

bool group_is_sought_by(const Redoubt__Group *group, const char *region) {
    return !group->is_leaving && !is_steady(group) && strcmp(group->promised->region, region) == 0;
}

bool group_peer_agrees(const Redoubt__Group *group, const Redoubt__GroupPeer *peer) {
    return !peer->has_left && group_epoch_compare(peer->epoch, group->epoch) == 0 &&
           group_epoch_compare(peer->promised, group->promised) == 0;
}

uint64_t group_whole(const Redoubt__GroupLog *log) {
    return log->pending > 0 && log->floor < log->complete ? log->floor : log->complete;
}

const Redoubt__IdentityMark *identity_mark_at(const Redoubt__IdentityLog *identities,
                                              uint64_t stamp) {
    for (size_t i = identities != NULL ? identities->n_marks : 0; i-- > 0;) {
        if (identities->marks[i]->stamp <= stamp) {
            return identities->marks[i];
        }
    }
    return NULL;
}

bool group_has_waited(int64_t since_ms, int64_t now_ms, int64_t wait_ms) {
    return since_ms != 0 && (now_ms - since_ms >= wait_ms || since_ms - now_ms >= wait_ms);
}

/* Returns true for an existing secret without a stamp that is about to be adopted: the primary's
 * own secret, or another member's replica of it. A returning voter may have been that primary. */
static bool is_to_be_adopted(const Redoubt__Group *group, bool is_primary,
                             const Redoubt__Secret *secret) {
    if (group->is_leaving || secret->account_origin != NULL) {
        return false;
    }
    if (group->is_returning && secret->replica_of == NULL) {
        return true;
    }
    return secret->replica_of == NULL
               ? is_primary
               : (!is_primary || group->is_returning) &&
                     group_find_member(group->config, secret->replica_of->region) != NULL;
}

enum group_role group_role(const Redoubt__Group *group, const char *region,
                           const Redoubt__Secret *secret) {
    if (group == NULL) {
        return GROUP_OUTSIDE;
    }
    const bool is_primary = strcmp(group->epoch->region, region) == 0;

    if (secret != NULL && secret->group == NULL && !is_to_be_adopted(group, is_primary, secret)) {
        return GROUP_OUTSIDE;
    }
    if (group->is_leaving) {
        return is_primary && !group->has_rewind_to ? GROUP_OUTSIDE : GROUP_WAITING;
    }
    if (strcmp(group->promised->region, region) != 0) {
        return GROUP_FOLLOWER;
    }
    return is_steady(group) && !group->is_settling &&
                   (group->handover == NULL || !group->handover->is_fenced)
               ? GROUP_PRIMARY
               : GROUP_WAITING;
}

bool group_suspects(const Redoubt__Group *group, const Redoubt__Secret *secret) {
    return secret != NULL && secret->group != NULL &&
           (secret->group->is_suspect ||
            (group != NULL && group->has_rewind_to && secret->group->stamp > group->rewind_to));
}

enum errc view_group_in(const struct view *view, const Redoubt__Groups *groups, const char *account,
                        const char *name, struct group_lookup *ret) {
    Redoubt__Group *group = groups_find_secret(groups, account, name);
    Redoubt__Secret *secret = NULL;

    *ret = (struct group_lookup){.role = GROUP_OUTSIDE};
    if (group == NULL) {
        return OK;
    }
    const enum errc code = view_secret_labelled(view, account, name, &secret);
    if (code == OK) {
        ret->role = group_role(group, groups->region, secret);
        ret->group = ret->role != GROUP_OUTSIDE ? group : NULL;
    }
    redoubt__secret__free_unpacked(secret, NULL);
    return code;
}

enum errc view_group_of(const struct view *view, const char *account, const char *name,
                        struct group_lookup *ret) {
    Redoubt__Groups *groups = NULL;
    const enum errc code = view_groups(view, &groups);
    const enum errc found = view_group_in(view, groups, account, name, ret);

    ret->groups = groups;
    return code != OK ? code : found;
}

void group_lookup_fini(struct group_lookup *lookup) {
    groups_release(&lookup->groups);
    *lookup = (struct group_lookup){.role = GROUP_OUTSIDE};
}

static enum link_status peer_status(const Redoubt__GroupPeer *peer, const Redoubt__Secret *secret,
                                    uint32_t *ret_failure) {
    for (size_t i = 0; i < peer->n_names; i++) {
        if (strcmp(peer->names[i]->name, secret->name) == 0) {
            *ret_failure = peer->names[i]->failure;
            return *ret_failure != 0 ? LINK_FAILED : LINK_IN_PROGRESS;
        }
    }
    /* If the peer has listed only some of its pending names, this one may be among the others. */
    return peer->pending == peer->n_names && !peer->is_busy && peer->cursor >= secret->group->stamp
               ? LINK_IN_SYNC
               : LINK_IN_PROGRESS;
}

enum link_status group_secret_status(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                                     const char *self, const Redoubt__Secret *secret,
                                     const char *region, int64_t now_ms, uint32_t *ret_failure) {
    const Redoubt__GroupPeer *primary = group_peer(log, group->epoch->region);
    const Redoubt__GroupPeer *peer = group_peer(log, region);

    *ret_failure = 0;
    if (secret->group == NULL || group_suspects(group, secret) || !is_steady(group) ||
        !group->is_confirmed) {
        return LINK_IN_PROGRESS;
    }
    /* Another member than the primary knows that its state is the latest only from the primary. */
    if (strcmp(group->epoch->region, self) != 0 &&
        (primary == NULL || primary->heard_ms == 0 || log->pending > 0 ||
         log->complete < primary->complete ||
         group_has_waited(primary->heard_ms, now_ms, LIMIT_GROUP_SILENCE_MS))) {
        return LINK_IN_PROGRESS;
    }
    if (strcmp(region, self) == 0 || strcmp(region, group->epoch->region) == 0) {
        return LINK_IN_SYNC;
    }
    return peer != NULL && group_peer_agrees(group, peer) ? peer_status(peer, secret, ret_failure)
                                                          : LINK_IN_PROGRESS;
}
