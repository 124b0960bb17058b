#include "state/commands/groups/group_key_changes.h"

#include "state/commands/aliases.h"
#include "state/commands/groups/group_changes.h"
#include "state/commands/groups/group_related_keys.h"
#include "state/commands/key_parts.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/kms_regions.h"
#include "storage/related_keys.h"

#include <stdio.h>

static const Redoubt__Group *owner_of(struct txn *txn, const Redoubt__Groups *groups,
                                      const char *account, const char *key_id) {
    AUTO(key_release)
    Redoubt__Key *key = account_is_valid(account) && kms_name_is_valid(key_id)
                            ? state_key(txn, account, key_id)
                            : NULL;

    return groups_find_owner(groups, key);
}

/* A new key names its group itself. If that group is gone by now, the key becomes regional. */
static const Redoubt__Group *owner_of_put(struct txn *txn, const Redoubt__Groups *groups,
                                          const Redoubt__KeyPut *put) {
    if (put->has_from_revision) {
        return owner_of(txn, groups, put->account, put->key->id);
    }
    const Redoubt__Group *group = groups_find_owner(groups, put->key);

    return group != NULL && texts_are_equal(group->config->account, put->account) ? group : NULL;
}

static const Redoubt__Group *owner_of_alias(struct txn *txn, const Redoubt__Groups *groups,
                                            const Redoubt__AliasDelete *command) {
    AUTO(text_release) char *key_id = NULL;

    CHECK(!account_is_valid(command->account) ||
          view_alias_in(txn_view(txn), command->account, command->alias, command->region,
                        &key_id) == OK);
    return owner_of(txn, groups, command->account, key_id);
}

const Redoubt__Group *group_of_key_command(struct txn *txn, const Redoubt__Groups *groups,
                                           uint16_t type, const ProtobufCMessage *command,
                                           struct key_item_name *ret) {
    const Redoubt__KeyPut *put = (const Redoubt__KeyPut *)command;
    const Redoubt__KeyPurge *purge = (const Redoubt__KeyPurge *)command;
    const Redoubt__AliasPut *alias = (const Redoubt__AliasPut *)command;
    const Redoubt__AliasDelete *unalias = (const Redoubt__AliasDelete *)command;
    const Redoubt__GrantCreate *grant = (const Redoubt__GrantCreate *)command;
    const Redoubt__GrantDelete *revoke = (const Redoubt__GrantDelete *)command;

    if (type == COMMAND_KEY_PUT && put->key != NULL && put->key->id != NULL) {
        *ret = key_item_of_key(put->key->id);
        return owner_of_put(txn, groups, put);
    }
    if (type == COMMAND_KEY_PURGE && purge->key_id != NULL) {
        *ret = key_item_of_key(purge->key_id);
        return owner_of(txn, groups, purge->account, purge->key_id);
    }
    if (type == COMMAND_ALIAS_PUT && alias->alias != NULL) {
        *ret = key_item_of_alias(alias->alias);
        return owner_of(txn, groups, alias->account, alias->key_id);
    }
    if (type == COMMAND_ALIAS_DELETE && kms_name_is_valid(unalias->alias)) {
        *ret = key_item_of_alias(unalias->alias);
        return owner_of_alias(txn, groups, unalias);
    }
    if (type == COMMAND_GRANT_CREATE && grant->key_id != NULL && grant->grant != NULL &&
        grant->grant->id != NULL) {
        *ret = key_item_of_grant(grant->key_id, grant->grant->id);
        return owner_of(txn, groups, grant->account, grant->key_id);
    }
    if (type == COMMAND_GRANT_DELETE && revoke->key_id != NULL && revoke->grant_id != NULL) {
        *ret = key_item_of_grant(revoke->key_id, revoke->grant_id);
        return owner_of(txn, groups, revoke->account, revoke->key_id);
    }
    return NULL;
}

void group_log_key_item(struct txn *txn, const struct apply_context *context,
                        const Redoubt__Group *group, struct key_item_name name) {
    const Redoubt__GroupChange change = group_change_of(name.text, context->now_ms, true);

    if (group != NULL) {
        group_log_append(txn, group->id, &change, NULL);
    }
}

/* --- existing keys --- */

bool group_may_adopt_keys(struct txn *txn, const Redoubt__GroupOrder *order,
                          Redoubt__Result *result) {
    size_t grants = 0;

    for (size_t i = 0; i < order->n_keys; i++) {
        AUTO(key_release)
        Redoubt__Key *key = state_key(txn, order->config->account, order->keys[i]);

        if (key == NULL || !key->is_customers ||
            (key->multi_region != NULL && order->config->fixed_home == NULL)) {
            refuse(
                result, ERR_INVALID_PARAMETER,
                "The KMS key %s cannot join a failover group, because it does not exist, belongs "
                "to the service, or is a multi-Region key.",
                order->keys[i]);
            return false;
        }
        grants += key->grants;
    }
    if (grants > LIMIT_GRANTS_AT_ONCE && order->n_keys > 1) {
        refuse(
            result, ERR_LIMIT_EXCEEDED,
            "The KMS keys have %zu grants, and at most %d can join a failover group at once. Add "
            "fewer keys. A single key can have any number.",
            grants, LIMIT_GRANTS_AT_ONCE);
    }
    return result->code == OK;
}

/* An ordinary alias becomes this region's target, beside which the other members can add theirs. */
static void adopt_alias(const struct group_work *work, const char *alias) {
    const Redoubt__GroupConfig *config = work->group->config;
    struct alias_targets targets;

    state_alias_targets(work->txn, config->account, alias, &targets);
    if (work->context->level >= LEVEL_OF_ALIAS_TARGETS && group_has_alias_targets(config) &&
        targets.n == 1 && !alias_targets_are_regional(&targets)) {
        (void)snprintf(targets.items[0].region, sizeof(targets.items[0].region), "%s",
                       work->context->region);
        alias_store(work->txn, config->account, alias, &targets);
    }
    group_log_key_item(work->txn, work->context, work->group, key_item_of_alias(alias));
}

static void adopt_grant(const struct group_work *work, const Redoubt__Key *key,
                        Redoubt__Grant *grant) {
    if (grant->region != NULL && !key_has_grant(key, grant)) {
        return;
    }
    if (key->region != NULL) {
        text_set(&grant->region, key->region);
        txn_put_grant(work->txn, work->group->config->account, key->id, grant);
    }
    group_log_key_item(work->txn, work->context, work->group,
                       key_item_of_grant(key->id, grant->id));
}

static void adopt_key(struct group_work *work, Redoubt__Key *key) {
    const Redoubt__Group *group = work->group;
    const char *account = group->config->account, *here = work->context->region;
    AUTO(key_parts_fini) struct key_parts parts = key_parts_read(work->txn, account, key);

    if (key->group == NULL) {
        key->group = message_new(&redoubt__key_group__descriptor);
        text_set(&key->group->home, here);
    }
    FIELD_SET(key->group, id, group->id);
    key->group->has_is_released = key->group->is_released = false;
    if (key->multi_region != NULL) {
        related_key_share(key, here);
    } else if (group->config->fixed_home != NULL) {
        text_set(&key->group->origin, here);
    }
    FIELD_SET(key, revision, key->revision + 1);
    txn_put_key(work->txn, account, key);
    group_log_key_item(work->txn, work->context, group, key_item_of_key(key->id));
    for (size_t i = 0; i < parts.n_aliases; i++) {
        adopt_alias(work, parts.aliases[i]);
    }
    do {
        for (size_t i = 0; i < parts.n_grants; i++) {
            adopt_grant(work, key, parts.grants[i]);
        }
    } while (key_parts_next(work->txn, account, key, &parts));
}

void group_adopt_keys(struct group_work *work, const Redoubt__GroupOrder *order) {
    for (size_t i = 0; i < order->n_keys; i++) {
        AUTO(key_release)
        Redoubt__Key *key = state_key(work->txn, order->config->account, order->keys[i]);

        if (group_lacks_key(work->group, key, work->context->region)) {
            adopt_key(work, key);
        }
    }
}
