#include "jobs/key_expiry.h"

#include "base/log.h"
#include "storage/groups/group_quorum.h"
#include "storage/groups/owned_keys.h"
#include "storage/incident.h"
#include "storage/kms.h"
#include "storage/related_keys.h"

#include <stdio.h>

/* Returns the key, or one of its related keys, if its waiting period is over. */
static const Redoubt__Key *find_over(const Redoubt__Key *key, int64_t now_ms) {
    for (size_t i = 0; i < key_count_parts(key); i++) {
        const Redoubt__Key *part = key_part_at(key, i);

        if (part->state == REDOUBT__KEY_STATE__KEY_PENDING_DELETION &&
            part->deletion_ms <= now_ms) {
            return part;
        }
    }
    return NULL;
}

/* A disabled key is not rotated; when it is enabled again it is due at once. Multi-Region keys
 * outside a group are rotated by jobs/key_syncer.c. */
static bool is_old(const Redoubt__Key *key, int64_t exposed_ms, int64_t now_ms) {
    int64_t next_ms;

    return !key_is_exchanged(key) && kms_awaited_version(key) == NULL &&
           (kms_is_exposed(key, exposed_ms, now_ms) ||
            (key_is_enabled_somewhere(key) && kms_next_rotation(key, &next_ms) &&
             next_ms <= now_ms));
}

/* Sets *ret to true if a majority of the voters, and at least one other member, has the key's
 * present state. The loss of this region then cannot take the awaited version with it. */
static enum errc is_stored_widely(const struct view *view, const Redoubt__Group *group,
                                  const Redoubt__Key *key, bool *ret) {
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    uint64_t stamp = 0;
    size_t n = 0;
    enum errc code = view_group_tombstone(view, group->id, key_item_of_key(key->id).text, &stamp);

    code = code == OK ? view_group_log(view, group->id, &log) : code;
    for (size_t i = 0; log != NULL && i < log->n_peers; i++) {
        const Redoubt__GroupPeer *peer = log->peers[i];

        n += group_peer_is_voter(group, peer) && group_peer_agrees(group, peer) &&
             peer->complete >= stamp;
    }
    *ret = n > 0 && n + 1 >= group_majority(group->config);
    return code;
}

struct search {
    const struct view *view;
    const Redoubt__Groups *groups;
    int64_t now_ms, exposed_ms;
    struct key_tasks *found;
    enum errc code;
};

/* Only the primary of a failover group changes the group's keys. */
static bool look_at_key(void *arg, const char *account, const Redoubt__Key *key) {
    struct search *search = arg;
    struct key_tasks *found = search->found;
    const Redoubt__Group *group = groups_find_owner(search->groups, key);
    bool may_complete = kms_awaited_version(key) != NULL;

    found->has_awaited = found->has_awaited || may_complete ||
                         (key->group != NULL && is_old(key, search->exposed_ms, search->now_ms));
    if (group != NULL && group_role(group, search->groups->region, NULL) != GROUP_PRIMARY) {
        return true;
    }
    if (group != NULL && may_complete) {
        search->code = is_stored_widely(search->view, group, key, &may_complete);
    }
    if (may_complete || find_over(key, search->now_ms) != NULL ||
        is_old(key, search->exposed_ms, search->now_ms)) {
        struct key_task *task = &found->items[found->n++];
        (void)snprintf(task->account, sizeof(task->account), "%s", account);
        (void)snprintf(task->key_id, sizeof(task->key_id), "%s", key->id);
    }
    return search->code == OK && found->n < ARRAY_LEN(found->items);
}

enum errc key_jobs_find(const struct view *view, int64_t now_ms, struct key_tasks *ret) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    enum errc code = view_groups(view, &groups);
    struct search search = {.view = view,
                            .groups = groups,
                            .now_ms = now_ms,
                            .exposed_ms = incident_keys_ms(view),
                            .found = ret};

    ret->n = 0;
    ret->has_awaited = false;
    code = code == OK ? view_each_key(view, NULL, "", look_at_key, &search) : code;
    return code == OK ? search.code : code;
}

static struct proposal *propose_purge(const struct key_task *task, const Redoubt__Key *key,
                                      int64_t now_ms) {
    const Redoubt__Key *part = find_over(key, now_ms);
    Redoubt__KeyPurge purge = REDOUBT__KEY_PURGE__INIT;

    purge.account = (char *)(uintptr_t)task->account;
    purge.key_id = key->id;
    purge.has_deletion_ms = true;
    purge.deletion_ms = part->deletion_ms;
    purge.region = part->region;
    purge.has_now_ms = true;
    purge.now_ms = now_ms;
    return proposal_new(COMMAND_KEY_PURGE, &purge.base);
}

static struct proposal *propose_rotation(struct keyring *keyring, const struct world *world,
                                         const struct key_task *task, Redoubt__Key *key,
                                         int64_t now_ms) {
    Redoubt__KeyPut put = REDOUBT__KEY_PUT__INIT;
    struct err err;
    const enum errc code =
        kms_awaited_version(key) != NULL
            ? kms_complete_rotation(key, now_ms, &err)
            : kms_rotate(keyring, world, task->account, key, now_ms, false, &err);

    if (code != OK) {
        LOG_ERROR("jobs.rotate_key", F_STR("key", key->id), F_STR("error", err.message));
        return NULL;
    }
    put.account = (char *)(uintptr_t)task->account;
    put.key = key;
    put.has_from_revision = true;
    put.from_revision = key->revision;
    put.has_now_ms = true;
    put.now_ms = now_ms;
    key->has_revision = true;
    key->revision++;
    return proposal_new(COMMAND_KEY_PUT, &put.base);
}

struct proposal *key_jobs_propose(const struct view *view, struct keyring *keyring,
                                  const struct world *world, const struct key_task *task,
                                  int64_t now_ms) {
    struct proposal *proposal = NULL;
    Redoubt__Key *key = NULL;
    enum errc code = view_key(view, task->account, task->key_id, &key);

    if (code != OK) {
        LOG_ERROR("jobs.read", F_STR("error", errc_sentence(code)));
    } else if (key != NULL && find_over(key, now_ms) != NULL) {
        proposal = propose_purge(task, key, now_ms);
    } else if (key != NULL &&
               (is_old(key, incident_keys_ms(view), now_ms) || kms_awaited_version(key) != NULL)) {
        proposal = propose_rotation(keyring, world, task, key, now_ms);
    }
    redoubt__key__free_unpacked(key, NULL);
    return proposal;
}
