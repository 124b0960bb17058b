/* Commands for KMS keys. Aliases are in aliases.c, and grants in grants.c. */
#include "base/limits.h"
#include "state/commands/aliases.h"
#include "state/commands/apply.h"
#include "state/commands/grants.h"
#include "state/commands/groups/group_key_changes.h"
#include "state/commands/key_parts.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/key_copies.h"
#include "storage/kms.h"
#include "storage/kms_regions.h"
#include "storage/related_keys.h"

#include <stdlib.h>
#include <string.h>

/* KEY_CREATE creates a KMS key with an alias. If the alias exists, nothing changes, so two nodes
 * can safely race to create the same default key. If the key material is wrapped by a previous root
 * key, the result is ERR_OUTDATED, and the proposer retries with a new key. */

enum { KEY_ID_MAX = 64, WRAPPED_MAX = 1024 };

static bool key_is_valid(const Redoubt__Key *key) {
    return key != NULL && text_is_within(key->id, 1, KEY_ID_MAX) && key->has_state &&
           key->state >= REDOUBT__KEY_STATE__KEY_ENABLED &&
           key->state <= REDOUBT__KEY_STATE__KEY_PENDING_DELETION && key->n_versions == 1 &&
           key->versions[0]->has_number && key->versions[0]->has_wrapped &&
           key->versions[0]->wrapped.len > 0 && key->versions[0]->wrapped.len <= WRAPPED_MAX &&
           time_is_valid(key->has_created_ms, key->created_ms) &&
           text_is_at_most(key->description, LIMIT_DESCRIPTION) && key->group == NULL;
}

void key_create_apply(struct txn *txn, const struct apply_context *context,
                      const Redoubt__KeyCreate *create, Redoubt__Result *result) {
    AUTO(text_release) char *present = NULL;
    AUTO(key_release) Redoubt__Key *same_id = NULL;

    if (!account_is_valid(create->account) || !kms_name_is_valid(create->alias) ||
        !key_is_valid(create->key)) {
        refuse_malformed(result);
        return;
    }
    present = state_alias(txn, create->account, create->alias);
    if (present != NULL) {
        return;
    }
    /* Key ids are random, so a duplicate id means a replayed or forged command. Refuse it:
     * overwriting the key would make every value that it encrypts unreadable. */
    same_id = state_key(txn, create->account, create->key->id);
    if (same_id != NULL) {
        refuse_default(result, ERR_RESOURCE_EXISTS);
        return;
    }
    if (!state_root_has(txn, create->key, 0)) {
        refuse_default(result, ERR_OUTDATED);
        return;
    }
    txn_put_key(txn, create->account, create->key);
    const int64_t date_ms = context->level >= LEVEL_OF_ALIAS_DATES ? create->key->created_ms : 0;
    const struct alias_dates dates = {.created_ms = date_ms, .updated_ms = date_ms};
    struct alias_targets targets = {.n = 0};

    CHECK(alias_targets_put(&targets, "", create->key->id, dates));
    alias_store(txn, create->account, create->alias, &targets);
}

/* KEY_PUT creates a KMS key or replaces its whole record.
 *
 * The proposer decides which changes are allowed. This command enforces three invariants: no
 * concurrent change is overwritten, no key version is dropped, and no new version is wrapped by a
 * previous root key. */

static bool keeps_versions(const Redoubt__Key *was, const Redoubt__Key *key) {
    if (key->n_versions < was->n_versions) {
        return false;
    }
    for (size_t i = 0; i < was->n_versions; i++) {
        if (key->versions[i]->number != was->versions[i]->number) {
            return false;
        }
    }
    return true;
}

/* Only the group's own commands change who owns a key. */
static bool keeps_owner(const Redoubt__KeyGroup *was, const Redoubt__KeyGroup *group) {
    return was == NULL || group == NULL
               ? was == group
               : was->id == group->id && was->is_released == group->is_released &&
                     strcmp(was->home, group->home) == 0;
}

static bool may_replace(struct txn *txn, const Redoubt__KeyPut *put, Redoubt__Result *result) {
    AUTO(key_release) Redoubt__Key *was = state_key(txn, put->account, put->key->id);

    if (was == NULL || was->revision != put->from_revision ||
        !state_root_has(txn, put->key, was->n_versions)) {
        refuse_default(result, ERR_OUTDATED);
        return false;
    }
    if (put->key->revision != put->from_revision + 1 || !keeps_versions(was, put->key) ||
        put->key->grants != was->grants || !keeps_owner(was->group, put->key->group) ||
        (put->key->multi_region != NULL) != (was->multi_region != NULL)) {
        refuse_malformed(result);
        return false;
    }
    return true;
}

static bool may_create(struct txn *txn, const Redoubt__KeyPut *put, Redoubt__Result *result) {
    AUTO(key_release) Redoubt__Key *same_id = state_key(txn, put->account, put->key->id);
    size_t keys;
    size_t aliases;

    if (same_id != NULL) { /* ids are random, so the command is replayed or forged */
        refuse_default(result, ERR_KMS_ALREADY_EXISTS);
        return false;
    }
    if (!state_root_has(txn, put->key, 0)) {
        refuse_default(result, ERR_OUTDATED);
        return false;
    }
    state_key_count(txn, put->account, &keys, &aliases);
    if (keys >= LIMIT_KEYS) {
        refuse(result, ERR_KMS_LIMIT_EXCEEDED,
               "The account has reached the limit of %d keys in this region.", LIMIT_KEYS);
        return false;
    }
    return true;
}

/* Copies the key's metadata into the result, without key material, tags or policy. Only a
 * group's key keeps its latest rotation, by which the audit trail tells why it was rotated. */
static void tell_key(const Redoubt__Key *key, Redoubt__Result *result) {
    Redoubt__Key told = *key;

    told.n_versions = 0;
    told.n_tags = 0;
    told.n_rotations = key->group != NULL && key->n_rotations > 0 ? 1 : 0;
    told.rotations = told.n_rotations > 0 ? &key->rotations[key->n_rotations - 1] : NULL;
    told.policy = NULL;
    told.n_related = 0;
    result->key = message_copy(&told.base);
}

static bool parts_are_valid(const struct apply_context *context, const Redoubt__KeyPut *put) {
    if (put->n_aliases + put->n_grants == 0) {
        return true;
    }
    bool are_valid = context->level >= LEVEL_OF_GROUP_KEYS && !put->has_from_revision &&
                     put->key->group == NULL && put->key->grants == put->n_grants;

    for (size_t i = 0; are_valid && i < put->n_aliases; i++) {
        are_valid = kms_name_is_valid(put->aliases[i]) &&
                    strncmp(put->aliases[i], "alias/aws/", strlen("alias/aws/")) != 0;
    }
    for (size_t i = 0; are_valid && i < put->n_grants; i++) {
        are_valid = grant_is_valid(put->grants[i]);
    }
    return are_valid;
}

static void put_parts(struct txn *txn, const Redoubt__KeyPut *put) {
    for (size_t i = 0; i < put->n_aliases; i++) {
        AUTO(text_release) char *present = state_alias(txn, put->account, put->aliases[i]);

        if (present == NULL) {
            txn_put_alias(txn, put->account, put->aliases[i], put->key->id);
        }
    }
    for (size_t i = 0; i < put->n_grants; i++) {
        txn_put_grant(txn, put->account, put->key->id, put->grants[i]);
    }
}

void key_put_apply(struct txn *txn, const struct apply_context *context, const Redoubt__KeyPut *put,
                   Redoubt__Result *result) {
    if (!account_is_valid(put->account) || !kms_key_is_valid(put->key) ||
        !parts_are_valid(context, put) ||
        (put->key->multi_region != NULL && context->level < LEVEL_OF_MULTI_REGION_KEYS) ||
        (put->key->group != NULL && context->level < LEVEL_OF_GROUP_KEYS)) {
        refuse_malformed(result);
        return;
    }
    if (put->has_from_revision ? may_replace(txn, put, result) : may_create(txn, put, result)) {
        txn_put_key(txn, put->account, put->key);
        put_parts(txn, put);
        group_log_key_item(txn, context, context->group, key_item_of_key(put->key->id));
        tell_key(put->key, result);
    }
}

/* KEY_PURGE deletes a KMS key with its aliases and grants at the end of its waiting period.
 * Everything that the key encrypted becomes unreadable.
 *
 * The leader's job proposes the command. If the deletion was cancelled or rescheduled meanwhile,
 * nothing happens. A key with very many grants needs several commands. The result holds the key's
 * id once the key is deleted. */

/* Deletes a bounded number of the grants, so that other commands are not held up. Returns true if
 * that was all of them, in which case the aliases are deleted too. A key with related keys loses
 * only the grants and aliases of the selected region. */
static bool delete_parts(struct txn *txn, const struct apply_context *context, const char *account,
                         Redoubt__Key *key) {
    AUTO(key_parts_fini) struct key_parts parts = key_parts_read(txn, account, key);
    const uint32_t before = key->grants;

    do {
        for (size_t i = 0; i < parts.n_grants; i++) {
            if (key_has_grant(key, parts.grants[i])) {
                txn_delete_grant(txn, account, key->id, parts.grants[i]);
                group_log_key_item(txn, context, context->group,
                                   key_item_of_grant(key->id, parts.grants[i]->id));
                key->grants -= key->grants > 0 ? 1 : 0;
            }
        }
        if (before - key->grants >= LIMIT_GRANTS_AT_ONCE && key->grants > 0) {
            FIELD_SET(key, revision, key->revision + 1);
            txn_put_key(txn, account, key);
            return false;
        }
    } while (key->region != NULL && key_parts_next(txn, account, key, &parts));
    for (size_t i = 0; i < parts.n_aliases; i++) {
        alias_drop_key(txn, account, parts.aliases[i], key->id,
                       key->n_related > 0 ? key->region : NULL);
        group_log_key_item(txn, context, context->group, key_item_of_alias(parts.aliases[i]));
    }
    return true;
}

/* Removes the selected key from its related keys. The waiting period of a primary key begins when
 * its last replica key is gone. */
static void delete_related(struct txn *txn, const Redoubt__KeyPurge *purge, Redoubt__Key *key) {
    Redoubt__KeyRegion *entry = kms_region_find(key, key->region);
    Redoubt__Key *last = key->related[--key->n_related];

    if (entry != NULL) {
        FIELD_SET(entry, is_deleted, true);
    }
    key_swap_parts(key, last);
    key_release(&last);
    kms_regions_settle(
        &(struct kms_site){.region = key->region, .view = txn_view(txn), .now_ms = purge->now_ms},
        key);
    FIELD_SET(key, revision, key->revision + 1);
    txn_put_key(txn, purge->account, key);
}

static bool is_due(const Redoubt__KeyPurge *purge, const Redoubt__Key *key) {
    return key->state == REDOUBT__KEY_STATE__KEY_PENDING_DELETION && key->has_deletion_ms &&
           key->deletion_ms == purge->deletion_ms && purge->now_ms >= key->deletion_ms;
}

void key_purge_apply(struct txn *txn, const struct apply_context *context,
                     const Redoubt__KeyPurge *purge, Redoubt__Result *result) {
    AUTO(key_release) Redoubt__Key *key = NULL;

    if (!account_is_valid(purge->account) || !kms_name_is_valid(purge->key_id) ||
        !time_is_valid(purge->has_deletion_ms, purge->deletion_ms) ||
        !time_is_valid(purge->has_now_ms, purge->now_ms)) {
        refuse_malformed(result);
        return;
    }
    key = state_key(txn, purge->account, purge->key_id);
    if (key == NULL || !key_select(key, purge->region != NULL ? purge->region : "") ||
        !is_due(purge, key)) {
        return;
    }
    if (!delete_parts(txn, context, purge->account, key)) {
        return; /* grants remain, so the job will propose the command again */
    }
    if (key->n_related > 0) {
        delete_related(txn, purge, key);
    } else {
        txn_delete_key(txn, purge->account, purge->key_id);
    }
    group_log_key_item(txn, context, context->group, key_item_of_key(key->id));
    text_set(&result->name, purge->key_id);
}

void key_copies_apply(struct txn *txn, const struct apply_context *context,
                      const Redoubt__KeyCopies *command, Redoubt__Result *result) {
    if (key_copies_are_valid(command)) {
        txn_put_key_copies(txn, command);
    } else {
        refuse_malformed(result);
    }
}
