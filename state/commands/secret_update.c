/* SECRET_UPDATE: description, key and type of a secret, and a new version where a value is given.
 * docs/reference/aws.md 3.4 and 5.
 *
 * With a new key come values sealed anew: each is taken if the version still holds that value, and
 * what it was sealed under before stays beside it, so that either key opens it. A replica takes a
 * key, and nothing else. */
#include "base/limits.h"
#include "state/commands/account_links.h"
#include "state/commands/apply.h"
#include "state/commands/groups/group_guards.h"
#include "state/commands/groups/group_replicas.h"
#include "state/commands/links.h"
#include "state/commands/refuse.h"
#include "state/commands/replica_key.h"
#include "state/commands/reseals.h"
#include "state/commands/rotation_work.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "state/commands/version_put.h"

enum { UTF8_MAX = 4 }; /* the bytes of one character */

static bool update_is_valid(const Redoubt__SecretUpdate *update) {
    if (!ref_is_valid(update->ref) ||
        !text_is_at_most(update->description, UTF8_MAX * LIMIT_DESCRIPTION) ||
        !text_is_at_most(update->kms_key_id, LIMIT_KMS_KEY_ID) ||
        !text_is_at_most(update->signed_kms_key_id, LIMIT_KMS_KEY_ID) ||
        !text_is_at_most(update->type, UTF8_MAX * LIMIT_TYPE) ||
        (update->value != NULL && !new_value_is_valid(update->value)) ||
        !reseals_are_valid(update->reseals, update->n_reseals) ||
        !time_is_valid(update->has_now_ms, update->now_ms)) {
        return false;
    }
    return update->n_reseals == 0 || update->kms_key_id != NULL;
}

static void set_key(struct txn *txn, const Redoubt__SecretUpdate *update, Redoubt__Secret *secret) {
    text_set(&secret->kms_key_id, kms_key_or_default(update->kms_key_id));
    reseals_apply(txn, update->ref->account, secret, update->reseals, update->n_reseals);
}

/* ---- The two kinds of secrets ---- */

/* The key is this region's affair: no revision, and what the link asks for is remembered, because a
 * link that asks for another is obeyed again. */
static void update_replica(struct txn *txn, const struct apply_context *context,
                           const Redoubt__SecretUpdate *update, Redoubt__Secret *secret,
                           Redoubt__Result *result) {
    if (update->kms_key_id == NULL || update->value != NULL || update->description != NULL ||
        update->type != NULL) {
        refuse_replica(result);
        return;
    }
    if (!secret->own_kms_key) {
        text_set(&secret->link_kms_key_id, secret->kms_key_id);
        secret->has_own_kms_key = true;
        secret->own_kms_key = true;
    }
    set_key(txn, update, secret);
    if (context->level >= LEVEL_OF_REPLICA_KEYS) {
        /* Like a link's generation, the number still rises after the region was restored. */
        secret->replica_of->has_key_choice = true;
        secret->replica_of->key_choice = (context->seq << LINK_PLACE_BITS) + context->generations;
        replica_tell_primary(txn, update->ref->account, secret);
    }
    txn_put_secret(txn, update->ref->account, secret);
    result_set_secret(result, secret);
}

/* A text that may be emptied. */
static void set_text(char **field, const char *text) {
    text_set(field, text[0] != '\0' ? text : NULL);
}

static void update_primary(struct txn *txn, const struct apply_context *context,
                           const Redoubt__SecretUpdate *update, Redoubt__Secret *secret,
                           Redoubt__Result *result) {
    const char *account = update->ref->account;
    const struct version_put version = {
        .account = account,
        .value = update->value,
        .quotas = update->quotas,
        .now_ms = update->now_ms,
    };

    if (update->value != NULL) {
        if (!version_put(txn, &version, secret, result)) {
            return;
        }
        rotation_review_value(txn, context, account, secret, update->value->version_id,
                              update->now_ms, result);
        text_set(&result->version_id, update->value->version_id);
    }
    if (update->description != NULL) {
        set_text(&secret->description, update->description);
    }
    if (update->type != NULL) {
        set_text(&secret->type, update->type);
    }
    if (update->kms_key_id != NULL) {
        set_key(txn, update, secret);
        group_change_key(txn, context, secret, update->signed_kms_key_id);
        group_restore_regions(txn, context, secret, update->regions);
    }
    if (update->value != NULL || update->description != NULL || update->type != NULL ||
        update->kms_key_id != NULL) {
        secret_put_changed(txn, context, account, secret, update->now_ms);
    }
    result_set_secret(result, secret);
}

void secret_update_apply(struct txn *txn, const struct apply_context *context,
                         const Redoubt__SecretUpdate *update, Redoubt__Result *result) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;

    if (!update_is_valid(update)) {
        refuse_malformed(result);
        return;
    }
    secret = secret_find(txn, update->ref);
    if (secret == NULL) {
        refuse_default(result, ERR_RESOURCE_NOT_FOUND);
    } else if (secret->replica_of != NULL) {
        update_replica(txn, context, update, secret, result);
    } else if (secret->account_origin != NULL) {
        refuse_copy(result);
    } else if (secret->has_deletion_ms) {
        refuse_scheduled(result);
    } else if (update->value == NULL || !version_put_is_answered(context, update->ref->account,
                                                                 secret, update->value, result)) {
        update_primary(txn, context, update, secret, result);
    }
}
