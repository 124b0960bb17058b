#include "state/commands/groups/group_changes.h"

#include "state/commands/groups/group_guards.h"
#include "state/commands/groups/group_work.h"
#include "state/commands/state.h"
#include "state/commands/tombstones.h"
#include "storage/recent_changes.h"

Redoubt__GroupChange group_change_of(const char *name, int64_t changed_ms, bool is_deleted) {
    Redoubt__GroupChange change = REDOUBT__GROUP_CHANGE__INIT;

    change.name = (char *)(uintptr_t)name;
    FIELD_SET(&change, changed_ms, changed_ms);
    change.has_is_deleted = change.is_deleted = is_deleted;
    return change;
}

static uint64_t live_stamp(const Redoubt__Secret *secret) {
    return secret != NULL && secret->group != NULL ? secret->group->stamp : 0;
}

uint64_t group_stamp_of(struct txn *txn, uint64_t id, const char *name,
                        const Redoubt__Secret *secret) {
    uint64_t stamp = live_stamp(secret);

    if (stamp == 0) {
        CHECK(view_group_tombstone(txn_view(txn), id, name, &stamp) == OK);
    }
    return stamp;
}

void group_log_remove(struct txn *txn, uint64_t id, const char *name,
                      const Redoubt__Secret *secret) {
    const uint64_t stamp = group_stamp_of(txn, id, name, secret);

    if (stamp != 0) {
        txn_delete_group_change(txn, id, stamp);
    }
    if (stamp != 0 && live_stamp(secret) == 0) {
        txn_put_group_tombstone(txn, id, name, 0);
    }
}

void group_log_put(struct txn *txn, uint64_t id, uint64_t stamp, const Redoubt__GroupChange *change,
                   const Redoubt__Secret *secret) {
    group_log_remove(txn, id, change->name, secret);
    txn_put_group_change(txn, id, stamp, change);
    if (change->is_deleted) {
        txn_put_group_tombstone(txn, id, change->name, stamp);
    }
}

void group_log_append(struct txn *txn, uint64_t id, const Redoubt__GroupChange *change,
                      Redoubt__Secret *secret) {
    const uint64_t stamp = state_group_head(txn, id) + 1;

    group_log_put(txn, id, stamp, change, secret);
    txn_put_group_head(txn, id, stamp);
    if (change->is_deleted) {
        return;
    }
    Redoubt__Grouped *grouped = grouped_of(secret);

    FIELD_SET(grouped, stamp, stamp);
    grouped->has_is_suspect = grouped->is_suspect = false;
    for (size_t i = 0; i < secret->n_versions; i++) {
        Redoubt__Version *version = secret->versions[i];
        if (version->has_kind && !version->has_group_stamp) {
            FIELD_SET(version, group_stamp, stamp);
        }
    }
}

void secret_store(struct txn *txn, const struct apply_context *context, const char *account,
                  Redoubt__Secret *secret) {
    if (context->group != NULL) {
        const Redoubt__GroupChange change = group_change_of(secret->name, context->now_ms, false);
        const bool is_new = !grouped_of(secret)->has_stamp;

        group_log_append(txn, context->group->id, &change, secret);
        if (is_new && secret->group->n_homes == 0) {
            group_note_home(context, secret, context->signed_region);
        }
        if (context->level >= LEVEL_OF_SHARED_TOKENS && is_new) {
            FIELD_SET(secret->group, first_stamp, secret->group->stamp);
        }
        if (context->level >= LEVEL_OF_SHARED_TOKENS) {
            recent_mark_value(secret);
        }
    }
    txn_put_secret(txn, account, secret);
}

void secret_erase(struct txn *txn, const struct apply_context *context, const char *account,
                  const Redoubt__Secret *secret) {
    if (context->group != NULL) {
        const Redoubt__GroupChange change = group_change_of(secret->name, context->now_ms, true);
        const uint64_t stamp = state_group_head(txn, context->group->id) + 1;
        group_log_put(txn, context->group->id, stamp, &change, secret);
        txn_put_group_head(txn, context->group->id, stamp);
    }
    secret_bury(txn, account, secret, context->now_ms);
}

Redoubt__Grouped *grouped_of(Redoubt__Secret *secret) {
    if (secret->group == NULL) {
        secret->group = message_new(&redoubt__grouped__descriptor);
    }
    return secret->group;
}

void group_unstamp_versions(Redoubt__Secret *secret) {
    for (size_t i = 0; i < secret->n_versions; i++) {
        secret->versions[i]->has_group_stamp = false;
        secret->versions[i]->group_stamp = 0;
    }
}

void group_strip(Redoubt__Secret *secret) {
    redoubt__grouped__free_unpacked(secret->group, NULL);
    secret->group = NULL;
    group_unstamp_versions(secret);
}
