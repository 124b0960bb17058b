#include "state/commands/account_links.h"

#include "model/secret_id.h"
#include "state/commands/groups/group_copies.h"
#include "state/commands/links.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"
#include "storage/account_link.h"
#include "storage/groups/groups.h"

#include <string.h>

void refuse_copy(Redoubt__Result *result) {
    refuse(result, ERR_INVALID_REQUEST, ACCOUNT_COPY_IS_READ_ONLY);
}

bool account_link_refuses_deletion(const struct apply_context *context, const char *account,
                                   const Redoubt__Secret *secret, Redoubt__Result *result) {
    const Redoubt__AccountLink *link = secret->account_link;
    char arn[ARN_MAX], copy[ARN_MAX];

    if (link != NULL) {
        secret_arn(copy, sizeof(copy), context->region, link->account, link->name, link->suffix);
    } else if (secret->group != NULL && secret->group->n_copies > 0) {
        const Redoubt__GroupCopy *entry = secret->group->copies[0];
        secret_arn(copy, sizeof(copy), entry->region, entry->account, entry->name, entry->suffix);
    } else {
        return false;
    }
    secret_arn(arn, sizeof(arn), context->region, account, secret->name, secret->suffix);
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

bool account_copy_is_made_for(const Redoubt__Secret *copy, const char *account,
                              const Redoubt__Secret *primary) {
    const Redoubt__AccountOrigin *origin = copy->account_origin;

    return origin != NULL && strcmp(origin->account, account) == 0 &&
           strcmp(origin->name, primary->name) == 0 && strcmp(origin->suffix, primary->suffix) == 0;
}

void account_link_create(struct txn *txn, const struct apply_context *context,
                         Redoubt__Secret *secret, const Redoubt__SecretRef *ref,
                         Redoubt__Secret *copy) {
    Redoubt__AccountLink *link = message_new(&redoubt__account_link__descriptor);

    text_set(&link->account, ref->account);
    text_set(&link->name, ref->name);
    text_set(&link->suffix, ref->suffix);
    FIELD_SET(link, generation, (context->seq << LINK_PLACE_BITS) + context->generations);
    link->has_acked_revision = true;
    link->has_detached = link->detached = copy == NULL;
    secret->account_link = link;
    if (copy != NULL) {
        FIELD_SET(copy->account_origin, generation, link->generation);
        txn_put_secret(txn, ref->account, copy);
    }
}

void account_link_end(struct txn *txn, const char *account, Redoubt__Secret *secret) {
    redoubt__account_link__free_unpacked(secret->account_link, NULL);
    secret->account_link = NULL;
    txn_delete_copying(txn, account, secret->name);
}

void account_link_follow(struct txn *txn, const struct apply_context *context, const char *account,
                         Redoubt__Secret *secret) {
    const Redoubt__CopyLeave *leave = context->copy_leave;
    Redoubt__AccountLink *link = secret->account_link;
    AUTO(secret_release) Redoubt__Secret *former = NULL;

    if (link == NULL && (secret->group == NULL || secret->group->n_copies == 0)) {
        return;
    }
    former = state_secret(txn, account, secret->name);
    const bool is_changed = former == NULL || !show_the_same(former, secret);

    if (secret->group != NULL && context->group == NULL) {
        group_follow_copy(txn, context, account, secret, former, is_changed);
        return;
    }
    if (is_changed) {
        group_note_writer(context, secret);
    }
    if (!is_changed || link == NULL || link->detached) {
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
    link->has_by_writer = link->by_writer = false;
    text_set(&link->failure, leave != NULL ? leave->refusal : NULL);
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
