#include "state/commands/aliases.h"

#include "state/commands/apply.h"
#include "state/commands/groups/group_key_changes.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/kms.h"
#include "storage/related_keys.h"

#include <string.h>

void state_alias_targets(struct txn *txn, const char *account, const char *alias,
                         struct alias_targets *ret) {
    CHECK(view_alias_targets(txn_view(txn), account, alias, ret) == OK);
}

void alias_store(struct txn *txn, const char *account, const char *alias,
                 const struct alias_targets *targets) {
    char text[ALIAS_TARGETS_TEXT];

    if (alias_targets_write(targets, text)) {
        txn_put_alias(txn, account, alias, text);
    } else {
        txn_delete_alias(txn, account, alias);
    }
}

void alias_drop_key(struct txn *txn, const char *account, const char *alias, const char *key_id,
                    const char *region) {
    struct alias_targets targets;

    state_alias_targets(txn, account, alias, &targets);
    for (size_t i = 0; i < targets.n; i++) {
        struct alias_target *target = &targets.items[i];

        if (strcmp(target->key_id, key_id) == 0 &&
            (region == NULL || strcmp(target->region, region) == 0)) {
            target->key_id[0] = '\0';
        }
    }
    alias_store(txn, account, alias, &targets);
}

static bool place_is_valid(const char *account, const char *alias, const char *region) {
    return account_is_valid(account) && kms_name_is_valid(alias) &&
           (region == NULL || region_name_is_valid(region));
}

/* ALIAS_PUT creates an alias or points it to another KMS key. The proposer validates the request.
 * If the alias or the key has changed since, the result is ERR_OUTDATED and the proposer
 * retries. */

static bool has_room(struct txn *txn, const char *account) {
    size_t keys;
    size_t aliases;

    state_key_count(txn, account, &keys, &aliases);
    return aliases < LIMIT_KEY_ALIASES;
}

/* An alias cannot move between a group and a region, because its row would then be wrong. */
static bool changes_owner(struct txn *txn, const struct apply_context *context, const char *account,
                          const char *former_id) {
    AUTO(key_release) Redoubt__Key *former = state_key(txn, account, former_id);
    bool is_owned = false;

    CHECK(view_key_is_owned(txn_view(txn), former, &is_owned) == OK);
    return is_owned != (context->group != NULL);
}

static bool has_targets(const struct apply_context *context) {
    return context->group != NULL && context->level >= LEVEL_OF_ALIAS_TARGETS &&
           group_has_alias_targets(context->group->config);
}

/* Returns the region whose target the command sets, or NULL if the command is outdated. A region
 * without a target of its own updates the default. */
static const char *choose_target(struct txn *txn, const struct apply_context *context,
                                 const Redoubt__AliasPut *put, const char *region,
                                 const struct alias_targets *targets) {
    const struct alias_target *present = alias_targets_resolve(targets, region);

    if (!put->is_new) {
        return present != NULL && !changes_owner(txn, context, put->account, present->key_id)
                   ? present->region
                   : NULL;
    }
    if (targets->n == 0) {
        return has_targets(context) ? region : "";
    }
    return present == NULL || (has_targets(context) && alias_targets_are_regional(targets) &&
                               strcmp(present->region, region) != 0)
               ? region
               : NULL;
}

static struct alias_dates choose_dates(const struct apply_context *context,
                                       const Redoubt__AliasPut *put,
                                       const struct alias_target *present) {
    if (context->level < LEVEL_OF_ALIAS_DATES) {
        return (struct alias_dates){0};
    }
    const bool keeps_creation = !put->is_new && !put->has_created_ms;

    return (struct alias_dates){.created_ms =
                                    keeps_creation ? present->dates.created_ms : put->created_ms,
                                .updated_ms = put->updated_ms};
}

void alias_put_apply(struct txn *txn, const struct apply_context *context,
                     const Redoubt__AliasPut *put, Redoubt__Result *result) {
    const char *region = put->region != NULL ? put->region : context->region;
    struct alias_targets targets;

    if (!place_is_valid(put->account, put->alias, put->region) || !kms_name_is_valid(put->key_id)) {
        refuse_malformed(result);
        return;
    }
    AUTO(key_release) Redoubt__Key *key = state_key(txn, put->account, put->key_id);

    state_alias_targets(txn, put->account, put->alias, &targets);
    const char *chosen = choose_target(txn, context, put, region, &targets);

    if (key == NULL || !key_select(key, region) || kms_is_scheduled(key) || chosen == NULL) {
        refuse_default(result, ERR_OUTDATED);
    } else if (targets.n == 0 && !has_room(txn, put->account)) {
        refuse(result, ERR_KMS_LIMIT_EXCEEDED,
               "The account has reached the limit of %d aliases in this region.",
               LIMIT_KEY_ALIASES);
    } else if (!alias_targets_put(
                   &targets, chosen, put->key_id,
                   choose_dates(context, put, alias_targets_find(&targets, chosen)))) {
        refuse(result, ERR_KMS_LIMIT_EXCEEDED, "An alias can exist in at most %d regions.",
               ALIAS_TARGETS_MAX);
    } else {
        alias_store(txn, put->account, put->alias, &targets);
        group_log_key_item(txn, context, context->group, key_item_of_alias(put->alias));
    }
}

/* ALIAS_DELETE deletes an alias and leaves its key unchanged. If the alias no longer exists, the
 * result is ERR_OUTDATED. The proposer then retries, and returns the proper error to the client. */

void alias_delete_apply(struct txn *txn, const struct apply_context *context,
                        const Redoubt__AliasDelete *alias, Redoubt__Result *result) {
    struct alias_targets targets;

    if (!place_is_valid(alias->account, alias->alias, alias->region)) {
        refuse_malformed(result);
        return;
    }
    state_alias_targets(txn, alias->account, alias->alias, &targets);
    struct alias_target *target =
        alias_targets_resolve(&targets, alias->region != NULL ? alias->region : context->region);

    if (target == NULL) {
        refuse_default(result, ERR_OUTDATED);
        return;
    }
    target->key_id[0] = '\0';
    alias_store(txn, alias->account, alias->alias, &targets);
    group_log_key_item(txn, context, context->group, key_item_of_alias(alias->alias));
}
