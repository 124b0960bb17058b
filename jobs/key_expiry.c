#include "jobs/key_expiry.h"

#include "base/log.h"
#include "storage/kms.h"

#include <stdio.h>

static bool is_over(const Redoubt__Key *key, int64_t now_ms) {
    return key->state == REDOUBT__KEY_STATE__KEY_PENDING_DELETION && key->deletion_ms <= now_ms;
}

/* A disabled key is not rotated; when it is enabled again it is due at once. Multi-Region keys are
 * rotated by jobs/key_syncer.c. */
static bool is_old(const Redoubt__Key *key, int64_t now_ms) {
    int64_t next_ms;

    return key->multi_region == NULL && key->state == REDOUBT__KEY_STATE__KEY_ENABLED &&
           kms_next_rotation(key, &next_ms) && next_ms <= now_ms;
}

struct search {
    int64_t now_ms;
    struct key_tasks *found;
};

static bool look_at_key(void *arg, const char *account, const Redoubt__Key *key) {
    struct search *search = arg;
    struct key_tasks *found = search->found;

    if (is_over(key, search->now_ms) || is_old(key, search->now_ms)) {
        struct key_task *task = &found->items[found->n++];
        (void)snprintf(task->account, sizeof(task->account), "%s", account);
        (void)snprintf(task->key_id, sizeof(task->key_id), "%s", key->id);
    }
    return found->n < ARRAY_LEN(found->items);
}

enum errc key_jobs_find(const struct view *view, int64_t now_ms, struct key_tasks *ret) {
    struct search search = {.now_ms = now_ms, .found = ret};

    ret->n = 0;
    return view_each_key(view, NULL, "", look_at_key, &search);
}

static struct proposal *propose_purge(const struct key_task *task, const Redoubt__Key *key,
                                      int64_t now_ms) {
    Redoubt__KeyPurge purge = REDOUBT__KEY_PURGE__INIT;

    purge.account = (char *)(uintptr_t)task->account;
    purge.key_id = key->id;
    purge.has_deletion_ms = true;
    purge.deletion_ms = key->deletion_ms;
    purge.has_now_ms = true;
    purge.now_ms = now_ms;
    return proposal_new(COMMAND_KEY_PURGE, &purge.base);
}

static struct proposal *propose_rotation(struct keyring *keyring, const struct key_task *task,
                                         Redoubt__Key *key, int64_t now_ms) {
    Redoubt__KeyPut put = REDOUBT__KEY_PUT__INIT;
    struct err err;

    if (kms_rotate(keyring, task->account, key, now_ms, false, &err) != OK) {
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
                                  const struct key_task *task, int64_t now_ms) {
    struct proposal *proposal = NULL;
    Redoubt__Key *key = NULL;
    enum errc code = view_key(view, task->account, task->key_id, &key);

    if (code != OK) {
        LOG_ERROR("jobs.read", F_STR("error", errc_sentence(code)));
    } else if (key != NULL && is_over(key, now_ms)) {
        proposal = propose_purge(task, key, now_ms);
    } else if (key != NULL && is_old(key, now_ms)) {
        proposal = propose_rotation(keyring, task, key, now_ms);
    }
    redoubt__key__free_unpacked(key, NULL);
    return proposal;
}
