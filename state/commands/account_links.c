#include "state/commands/account_links.h"

#include "model/secret_id.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"
#include "storage/account_link.h"

#include <string.h>

void refuse_copy(Redoubt__Result *result) {
    refuse(result, ERR_INVALID_REQUEST, ACCOUNT_COPY_IS_READ_ONLY);
}

bool account_link_refuses_deletion(const struct apply_context *context, const char *account,
                                   const Redoubt__Secret *secret, Redoubt__Result *result) {
    const Redoubt__AccountLink *link = secret->account_link;
    char arn[ARN_MAX], copy[ARN_MAX];

    if (link == NULL) {
        return false;
    }
    secret_arn(arn, sizeof(arn), context->region, account, secret->name, secret->suffix);
    secret_arn(copy, sizeof(copy), context->region, link->account, link->name, link->suffix);
    refuse(result, ERR_INVALID_PARAMETER,
           "You can't delete secret %s that still has the cross-account replica %s.", arn, copy);
    return true;
}

static bool versions_are_equal(const Redoubt__Version *a, const Redoubt__Version *b) {
    bool are_equal = strcmp(a->id, b->id) == 0 && a->created_ms == b->created_ms &&
                     a->n_stages == b->n_stages && a->has_kind == b->has_kind &&
                     a->kind == b->kind && bytes_are_equal(&a->digest, &b->digest);

    for (size_t i = 0; are_equal && i < a->n_stages; i++) {
        are_equal = strcmp(a->stages[i], b->stages[i]) == 0;
    }
    return are_equal;
}

static bool show_the_same(const Redoubt__Secret *a, const Redoubt__Secret *b) {
    bool do_show = texts_are_equal(a->description, b->description) &&
                   texts_are_equal(a->type, b->type) && a->n_versions == b->n_versions;

    for (size_t i = 0; do_show && i < a->n_versions; i++) {
        do_show = versions_are_equal(a->versions[i], b->versions[i]);
    }
    return do_show;
}

/* A link without a role copies a change with the permissions of the caller who made it. A change
 * that arrives from another member of a failover group has no such check, because that member does
 * not have the link or the copy's key. Returns the copy's failure in that case, and otherwise NULL.
 */
static const char *refusal_of_arrival(const struct apply_context *context,
                                      const Redoubt__Secret *secret) {
    if (secret->group == NULL || context->group != NULL || secret->account_link->role_arn != NULL) {
        return NULL;
    }
    return "Replication failed: The secret was changed in another region of its failover group, "
           "which cannot check the caller's permission to use the replica's KMS key. Call "
           "AssociateCrossAccountReplica again. With ReplicationRoleARN, the replica follows the "
           "changes of every region.";
}

void account_link_follow(struct txn *txn, const struct apply_context *context, const char *account,
                         Redoubt__Secret *secret) {
    const Redoubt__CopyLeave *leave = context->copy_leave;
    Redoubt__AccountLink *link = secret->account_link;
    AUTO(secret_release) Redoubt__Secret *former = NULL;

    if (link == NULL || link->detached) {
        return;
    }
    former = state_secret(txn, account, secret->name);
    if (former != NULL && show_the_same(former, secret)) {
        return;
    }
    if (leave != NULL && leave->generation != link->generation) {
        /* `leave` holds a permission check that was made before this link was created. Ignore it,
         * because creating the link authorized the copy. */
        leave = NULL;
    }
    link->has_revision = true;
    link->revision = secret->revision;
    link->has_by_service = true;
    link->by_service = leave == NULL;
    text_set(&link->failure, leave != NULL ? leave->refusal : refusal_of_arrival(context, secret));
    txn_put_copying(txn, account, secret->name, link->failure != NULL, context->now_ms);
}

void account_copy_promote(struct txn *txn, const char *account, Redoubt__Secret *copy,
                          int64_t now_ms) {
    const Redoubt__AccountOrigin *origin = copy->account_origin;
    AUTO(secret_release)
    Redoubt__Secret *primary = state_secret(txn, origin->account, origin->name);

    if (account_link_is_between(primary, account, copy)) {
        Redoubt__AccountLink *link = primary->account_link;
        link->has_detached = true;
        link->detached = true;
        text_set(&link->failure, NULL);
        txn_put_secret(txn, origin->account, primary);
        txn_delete_copying(txn, origin->account, primary->name);
    }
    redoubt__account_origin__free_unpacked(copy->account_origin, NULL);
    copy->account_origin = NULL;
    copy->has_changed_ms = true;
    copy->changed_ms = now_ms;
    txn_put_secret(txn, account, copy);
}
