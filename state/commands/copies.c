/* COPY_CREATE, COPY_LINK, COPY_UNLINK and COPY_PUT manage a secret's copy in another account of the
 * region. See docs/reference/aws.md 4.7. */
#include "state/commands/account_links.h"
#include "state/commands/apply.h"
#include "state/commands/groups/group_changes.h"
#include "state/commands/groups/group_copies.h"
#include "state/commands/link_message.h"
#include "state/commands/links.h"
#include "state/commands/lives.h"
#include "state/commands/refuse.h"
#include "state/commands/secret_ops.h"
#include "state/commands/shipped_values.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/account_link.h"

#include <string.h>

static bool whole_ref_is_valid(const Redoubt__SecretRef *ref) {
    return ref_is_valid(ref) && ref->suffix != NULL;
}

/* COPY_CREATE is requested by the copy's owner. It does not check that the primary exists, because
 * anybody who may create secrets could then probe for the secrets of other accounts. */

static bool origin_is_valid(const Redoubt__AccountOrigin *origin, const char *account) {
    return origin != NULL && account_is_valid(origin->account) &&
           strcmp(origin->account, account) != 0 && text_is_within(origin->name, 1, LIMIT_NAME) &&
           suffix_is_valid(origin->suffix) && !origin->has_generation;
}

static bool create_is_valid(const Redoubt__CopyCreate *copy) {
    const Redoubt__SecretCreate *create = copy->create;

    return create != NULL && whole_ref_is_valid(create->ref) && create->value == NULL &&
           create->description == NULL && create->type == NULL && create->n_targets == 0 &&
           create->kms_key_id != NULL && origin_is_valid(copy->primary, create->ref->account);
}

void copy_create_apply(struct txn *txn, const struct apply_context *context,
                       const Redoubt__CopyCreate *copy, Redoubt__Result *result) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;

    if (!create_is_valid(copy)) {
        refuse_malformed(result);
        return;
    }
    secret_create_apply(txn, context, copy->create, result);
    if (result->code != OK) {
        return;
    }
    secret = state_secret(txn, copy->create->ref->account, copy->create->ref->name);
    secret->account_origin = message_copy(&copy->primary->base);
    txn_put_secret(txn, copy->create->ref->account, secret);
}

/* --- COPY_LINK and COPY_UNLINK, requested by the primary's owner --- */

static bool is_linked_to(const Redoubt__AccountLink *link, const Redoubt__SecretRef *copy) {
    return link != NULL && strcmp(link->account, copy->account) == 0 &&
           strcmp(link->name, copy->name) == 0 && strcmp(link->suffix, copy->suffix) == 0;
}

/* Refuses to add a second copy. A copy that was promoted (detached) still occupies the secret's
 * only slot until it is disassociated. */
static void refuse_second(bool is_detached, Redoubt__Result *result) {
    if (is_detached) {
        refuse(result, ERR_INVALID_REQUEST,
               "The cross-account replica of this secret is detached. Disassociate it before you "
               "associate another one.");
    } else {
        refuse(result, ERR_LIMIT_EXCEEDED, "A secret can have only one cross-account replica.");
    }
}

static void link_try(struct txn *txn, const Redoubt__CopyLink *add, Redoubt__Secret *secret) {
    Redoubt__AccountLink *link = secret->account_link;

    text_set(&link->failure, NULL);
    link->has_by_service = false;
    link->by_service = false;
    link->has_by_writer = link->by_writer = false;
    link->has_revision = true;
    link->revision = secret->revision;
    txn_put_copying(txn, add->ref->account, secret->name, false, add->now_ms);
}

/* Links the secret to a copy in this region. Returns false after a refusal. */
static bool link_locally(struct txn *txn, const struct apply_context *context,
                         const Redoubt__CopyLink *add, Redoubt__Secret *secret,
                         Redoubt__Result *result) {
    AUTO(secret_release) Redoubt__Secret *copy = secret_find(txn, add->copy);

    if (copy == NULL) {
        refuse_default(result, ERR_RESOURCE_NOT_FOUND);
        return false;
    }
    if (!account_copy_is_made_for(copy, add->ref->account, secret)) {
        refuse(result, ERR_INVALID_REQUEST, ACCOUNT_COPY_HAS_OTHER_PRIMARY);
        return false;
    }
    if (secret->account_link == NULL) {
        account_link_create(txn, context, secret, add->copy, copy);
    } else if (!is_linked_to(secret->account_link, add->copy) || secret->account_link->detached) {
        refuse_second(secret->account_link->detached, result);
        return false;
    }
    if (add->role_arn != NULL) {
        text_set(&secret->account_link->role_arn, add->role_arn);
    }
    if (secret->account_link->acked_revision == 0 ||
        account_link_status(secret->account_link) != ACCOUNT_IN_SYNC) {
        link_try(txn, add, secret);
    }
    return true;
}

/* Returns the region that has the copy. */
static const char *region_of(const struct apply_context *context, const Redoubt__SecretRef *copy) {
    return copy->signed_region != NULL ? copy->signed_region : context->region;
}

void copy_link_apply(struct txn *txn, const struct apply_context *context,
                     const Redoubt__CopyLink *add, Redoubt__Result *result) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;

    if (!ref_is_valid(add->ref) || !whole_ref_is_valid(add->copy) ||
        !text_is_at_most(add->role_arn, LIMIT_ROLE_ARN) ||
        !time_is_valid(add->has_now_ms, add->now_ms)) {
        refuse_malformed(result);
        return;
    }
    secret = secret_find_writable(txn, add->ref, result);
    if (secret == NULL) {
        return;
    }
    const char *region = region_of(context, add->copy);
    const Redoubt__GroupCopy *entry = grouped_copy(secret->group, region);

    if (strcmp(region, context->region) == 0) {
        if (!link_locally(txn, context, add, secret, result)) {
            return;
        }
    } else if (context->group == NULL || strcmp(region, context->signed_region) != 0) {
        refuse_default(result, ERR_NOT_PRIMARY); /* the copy's region has just left the group */
        return;
    } else if (entry != NULL && !group_copy_is(entry, add->copy)) {
        refuse_second(false, result);
        return;
    }
    if (context->group != NULL) {
        group_copy_request(txn, context, secret, region, add->copy, add->role_arn);
    }
    secret_store(txn, context, add->ref->account, secret);
    result_set_secret(result, secret);
}

void copy_unlink_apply(struct txn *txn, const struct apply_context *context,
                       const Redoubt__CopyUnlink *remove, Redoubt__Result *result) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;

    if (!ref_is_valid(remove->ref) || !whole_ref_is_valid(remove->copy) ||
        !time_is_valid(remove->has_now_ms, remove->now_ms)) {
        refuse_malformed(result);
        return;
    }
    secret = secret_find_writable(txn, remove->ref, result);
    if (secret == NULL) {
        return;
    }
    const char *region = region_of(context, remove->copy);
    const bool is_local = strcmp(region, context->region) == 0;

    if (is_local ? !is_linked_to(secret->account_link, remove->copy)
                 : !group_copy_is(grouped_copy(secret->group, region), remove->copy)) {
        refuse(result, ERR_INVALID_REQUEST,
               "The secret isn't associated with that cross-account replica.");
        return;
    }
    if (is_local) {
        account_link_end(txn, remove->ref->account, secret);
    }
    if (secret->group != NULL) {
        group_copy_remove(secret->group, region);
    }
    secret_store(txn, context, remove->ref->account, secret);
    result_set_secret(result, secret);
}

/* --- COPY_PUT, proposed by the leader. A stale command does nothing. --- */

static bool put_is_valid(const Redoubt__CopyPut *put) {
    return whole_ref_is_valid(put->ref) && put->has_generation && put->has_revision &&
           time_is_valid(put->has_now_ms, put->now_ms) &&
           (put->failure != NULL
                ? text_is_within(put->failure, 1, LINK_MESSAGE)
                : shipped_secret_is_valid(put->secret) &&
                      shipped_values_are_valid(put->secret, put->values, put->n_values));
}

static void drop_values(struct txn *txn, const char *account, const Redoubt__Secret *copy,
                        const Redoubt__Secret *shipped) {
    for (size_t i = 0; i < copy->n_versions; i++) {
        const Redoubt__Version *mine = copy->versions[i];
        if (mine->has_kind && shipped_stored(shipped, mine) == NULL) {
            txn_delete_value(txn, account, copy->name, mine->id);
        }
    }
}

/* A failover can give a version another value, and with it another revision. If that value is not
 * in this command, the version keeps its old revision so that the copier still sends the value.
 * Returns true if there is such a version. */
static bool keep_outdated(Redoubt__Secret *shipped, const Redoubt__Secret *copy,
                          const Redoubt__CopyPut *put) {
    bool has_outdated = false;

    for (size_t i = 0; i < shipped->n_versions; i++) {
        Redoubt__Version *version = shipped->versions[i];
        const Redoubt__Version *mine = shipped_stored(copy, version);
        if (mine != NULL && mine->revision != version->revision &&
            shipped_value(put->values, put->n_values, version->id) == NULL) {
            version->revision = mine->revision;
            has_outdated = true;
        }
    }
    return has_outdated;
}

/* Updates `copy` to match its primary, but keeps the copy's own KMS key, tags and policy. Returns
 * false if the values of some versions have not arrived yet. */
static bool copy_become(struct txn *txn, const struct apply_context *context, const char *account,
                        Redoubt__Secret *copy, const Redoubt__CopyPut *put, bool is_in_group) {
    AUTO(secret_release) Redoubt__Secret *shipped = message_copy(&put->secret->base);
    Redoubt__Version **versions = copy->versions;
    const size_t n_versions = copy->n_versions;
    const bool is_whole = shipped_leave_out_missing(shipped, put->values, put->n_values, copy) == 0;
    const bool has_outdated = is_in_group && keep_outdated(shipped, copy, put);

    drop_values(txn, account, copy, put->secret);
    for (size_t i = 0; i < put->n_values; i++) {
        txn_put_value(txn, account, copy->name, put->values[i]->version_id, put->values[i]->sealed);
    }
    for (size_t i = 0; i < shipped->n_versions; i++) {
        Redoubt__Version *version = shipped->versions[i];
        shipped_localize(version, shipped_value(put->values, put->n_values, version->id), copy);
    }
    text_set(&copy->description, shipped->description);
    text_set(&copy->type, shipped->type);
    copy->has_changed_ms = true;
    copy->changed_ms = shipped->changed_ms;
    copy->versions = shipped->versions;
    copy->n_versions = shipped->n_versions;
    shipped->versions = versions;
    shipped->n_versions = n_versions;
    secret_raise_revision(txn, context, account, copy);
    /* Copied versions keep the revision numbers that they have in the primary. Raise the copy's
     * revision so that no version is newer than the secret that holds it. */
    if (copy->revision < put->revision) {
        copy->revision = put->revision;
    }
    txn_put_secret(txn, account, copy);
    return is_whole && !has_outdated;
}

static void note_failure(struct txn *txn, const Redoubt__CopyPut *put, Redoubt__Secret *primary) {
    if (primary->account_link->revision == put->revision) {
        text_set(&primary->account_link->failure, put->failure);
        txn_put_secret(txn, put->ref->account, primary);
        txn_put_copying(txn, put->ref->account, primary->name, true, put->now_ms);
    }
}

void copy_put_apply(struct txn *txn, const struct apply_context *context,
                    const Redoubt__CopyPut *put, Redoubt__Result *result) {
    AUTO(secret_release) Redoubt__Secret *primary = NULL;
    AUTO(secret_release) Redoubt__Secret *copy = NULL;
    Redoubt__AccountLink *link;

    if (!put_is_valid(put)) {
        refuse_malformed(result);
        return;
    }
    primary = secret_find(txn, put->ref);
    link = primary != NULL ? primary->account_link : NULL;
    if (link == NULL || link->detached || link->generation != put->generation ||
        link->acked_revision >= put->revision) {
        return;
    }
    copy = state_secret(txn, link->account, link->name);
    if (copy == NULL || !account_link_is_between(primary, link->account, copy)) {
        return; /* not expected: a linked copy cannot be deleted */
    }
    result_set_secret(result, primary);
    if (put->failure != NULL) {
        note_failure(txn, put, primary);
    } else if (copy_become(txn, context, link->account, copy, put, primary->group != NULL)) {
        link->acked_revision = put->revision;
        txn_put_secret(txn, put->ref->account, primary);
        if (link->acked_revision == link->revision) {
            txn_delete_copying(txn, put->ref->account, primary->name);
        }
    }
}
