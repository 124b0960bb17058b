/* A secret goes: scheduled, taken back, done. */
#include "base/buf.h"
#include "model/secret_id.h"
#include "state/commands/account_links.h"
#include "state/commands/apply.h"
#include "state/commands/groups/group_changes.h"
#include "state/commands/links.h"
#include "state/commands/promotion.h"
#include "state/commands/refuse.h"
#include "state/commands/rotation_work.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"

#include <string.h>

/* SECRET_DELETE: schedules a deletion, or deletes at once. docs/reference/aws.md 3.8.
 *
 * Outside a failover group neither is a replicated change, because a secret with replicas cannot be
 * deleted. */

static bool delete_is_valid(const Redoubt__SecretDelete *delete) {
    return ref_is_valid(delete->ref) &&
           time_is_valid(delete->has_deletion_ms, delete->deletion_ms) &&
           time_is_valid(delete->has_now_ms, delete->now_ms) &&
           (delete->invented_suffix == NULL || suffix_is_valid(delete->invented_suffix));
}

static void set_deletion(Redoubt__Result *result, const Redoubt__SecretDelete *delete) {
    result->has_deletion_ms = true;
    result->deletion_ms = delete->deletion_ms;
}

/* A forced deletion of nothing succeeds with an ARN that nothing has. */
static void answer_missing(const Redoubt__SecretDelete *delete, bool force,
                           Redoubt__Result *result) {
    const char *suffix =
        delete->ref->suffix != NULL ? delete->ref->suffix : delete->invented_suffix;

    if (!force) {
        refuse_default(result, ERR_RESOURCE_NOT_FOUND);
    } else if (suffix == NULL) {
        refuse_malformed(result);
    } else {
        text_set(&result->name, delete->ref->name);
        text_set(&result->suffix, suffix);
        set_deletion(result, delete);
    }
}

static void list_region(struct buf *regions, const char *region) {
    buf_append_str(regions, regions->len > 0 ? ", " : "");
    buf_append_str(regions, region);
}

/* True when the secret has replicas, with the refusal that lists their regions. */
static bool replicas_refuse(struct txn *txn, const struct apply_context *context,
                            const char *account, const Redoubt__Secret *secret,
                            Redoubt__Result *result) {
    enum { REGIONS_MAX = (2 * LIMIT_REPLICAS + LIMIT_GROUP_MEMBERS) * (LIMIT_REGION_NAME + 2) + 1 };
    struct view_links links = state_links(txn, account, secret->name);
    const size_t n_requested = secret->group != NULL ? secret->group->n_replicas : 0;
    bool has_links;
    char arn[ARN_MAX];
    struct buf regions;

    buf_init(&regions, REGIONS_MAX);
    for (size_t i = 0; i < links.n; i++) {
        list_region(&regions, links.items[i]->region);
    }
    /* Another member of the secret's group may feed a replica outside the group. */
    for (size_t i = 0; i < n_requested; i++) {
        const Redoubt__GroupReplica *replica = secret->group->replicas[i];
        if (replica->via != NULL && strcmp(replica->via, context->region) != 0) {
            list_region(&regions, replica->region);
        }
    }
    has_links = regions.len > 0 || regions.failed;
    if (has_links) {
        buf_append_u8(&regions, '\0');
        CHECK(!regions.failed);
        secret_arn(arn, sizeof(arn), context->region, account, secret->name, secret->suffix);
        refuse(result, ERR_INVALID_PARAMETER,
               "You can't delete secret %s that still has replica regions [%s].", arn,
               (const char *)regions.data);
    }
    buf_fini(&regions);
    view_links_free(&links);
    return has_links;
}

void secret_delete_apply(struct txn *txn, const struct apply_context *context,
                         const Redoubt__SecretDelete *delete, Redoubt__Result *result) {
    bool force = delete->has_force && delete->force;
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    const char *account;

    if (!delete_is_valid(delete)) {
        refuse_malformed(result);
        return;
    }
    account = delete->ref->account;
    secret = secret_find(txn, delete->ref);
    if (secret == NULL) {
        answer_missing(delete, force, result);
        return;
    }
    if (secret->replica_of != NULL) {
        refuse_replica(result);
        return;
    }
    if (secret->account_origin != NULL) {
        refuse_copy(result);
        return;
    }
    if (replicas_refuse(txn, context, account, secret, result) ||
        account_link_refuses_deletion(context, account, secret, result)) {
        return;
    }
    if (secret->has_deletion_ms && !force) {
        refuse_scheduled(result);
        return;
    }
    if (force) {
        rotation_work_end(txn, account, secret, REDOUBT__ROTATION_OUTCOME__ROTATION_ABANDONED,
                          "the secret was deleted", delete->now_ms, result);
        secret_erase(txn, context, account, secret);
    } else {
        secret->has_deletion_ms = true;
        secret->deletion_ms = delete->deletion_ms;
        successor_give(context, secret, delete->gives);
        secret_store(txn, context, account, secret);
    }
    result_set_secret(result, secret);
    set_deletion(result, delete);
}

/* SECRET_RESTORE: a scheduled deletion is taken back. docs/reference/aws.md 3.8.
 *
 * Scheduling was no replicated change (a secret with replicas cannot be deleted), so neither is
 * this. A secret that is not scheduled stays as it is. */

void secret_restore_apply(struct txn *txn, const struct apply_context *context,
                          const Redoubt__SecretRestore *restore, Redoubt__Result *result) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;

    if (!ref_is_valid(restore->ref) || !time_is_valid(restore->has_now_ms, restore->now_ms)) {
        refuse_malformed(result);
        return;
    }
    secret = secret_find(txn, restore->ref);
    if (secret == NULL) {
        refuse_default(result, ERR_RESOURCE_NOT_FOUND);
        return;
    }
    if (secret->replica_of != NULL) {
        refuse_replica(result);
        return;
    }
    if (secret->has_deletion_ms) {
        secret->has_deletion_ms = false;
        secret->deletion_ms = 0;
        secret_store(txn, context, restore->ref->account, secret);
    }
    result_set_secret(result, secret);
}

/* SECRET_PURGE: the end of a recovery window. docs/reference/aws.md 3.8.
 *
 * The leader's job proposes it from what it saw; whatever happened to the secret meanwhile (it was
 * restored, scheduled anew, deleted, made again) wins, and then nothing is done. The result names
 * the secret when it is gone. */

static bool purge_is_valid(const Redoubt__SecretPurge *purge) {
    return ref_is_valid(purge->ref) && purge->ref->suffix != NULL &&
           time_is_valid(purge->has_deletion_ms, purge->deletion_ms) &&
           time_is_valid(purge->has_now_ms, purge->now_ms);
}

static bool is_due(const Redoubt__SecretPurge *purge, const Redoubt__Secret *secret) {
    return secret->has_deletion_ms && secret->deletion_ms == purge->deletion_ms &&
           purge->now_ms >= secret->deletion_ms;
}

void secret_purge_apply(struct txn *txn, const struct apply_context *context,
                        const Redoubt__SecretPurge *purge, Redoubt__Result *result) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;

    if (!purge_is_valid(purge)) {
        refuse_malformed(result);
        return;
    }
    secret = secret_find(txn, purge->ref);
    /* Neither a replica nor a secret with links can be scheduled. */
    if (secret == NULL || !is_due(purge, secret) || secret->replica_of != NULL ||
        secret_has_links(txn, purge->ref->account, secret->name)) {
        return;
    }
    secret_erase(txn, context, purge->ref->account, secret);
    result_set_secret(result, secret);
}
