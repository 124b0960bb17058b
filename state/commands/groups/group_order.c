/* GROUP_ORDER: an administrator's decision about a failover group. The command records the
 * decision, and the members then carry it out. See replication/GROUPS.md. */
#include "base/mark.h"
#include "base/shell.h"
#include "state/commands/apply.h"
#include "state/commands/directory_inner.h"
#include "state/commands/groups/group_epochs.h"
#include "state/commands/groups/group_key_changes.h"
#include "state/commands/groups/group_majority.h"
#include "state/commands/groups/group_step.h"
#include "state/commands/groups/group_valid.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/groups/group_quorum.h"

#include <string.h>

/* Returns an epoch above all that this region knows. It borrows `region`. */
static Redoubt__GroupEpoch next_epoch(const struct group_work *work, const char *region) {
    Redoubt__GroupEpoch epoch = REDOUBT__GROUP_EPOCH__INIT;
    const Redoubt__GroupLog *log = work->log;
    int64_t latest_ms = 0;

    epoch.region = (char *)(uintptr_t)region;
    if (work->group != NULL) {
        latest_ms = log->declined != NULL && log->declined->began_ms > log->offered_ms
                        ? log->declined->began_ms
                        : log->offered_ms;
    }
    FIELD_SET(&epoch, number, 1);
    FIELD_SET(&epoch, began_ms,
              work->context->now_ms > latest_ms ? work->context->now_ms : latest_ms + 1);
    group_epoch_rise_above(&epoch, work->group != NULL ? work->group->promised : NULL);
    return epoch;
}

/* Returns true if it has refused a configuration whose options do not fit together. */
static bool refuses_options(const Redoubt__GroupConfig *config, Redoubt__Result *result) {
    if ((config->is_automatic || config->reads_linearizable) && !config->acks_majority) {
        refuse(result, ERR_INVALID_PARAMETER, "%s needs --acks majority.",
               config->is_automatic ? "--automatic" : "--reads linearizable");
    } else if (config->is_automatic && group_count_participants(config) < 3) {
        refuse(result, ERR_INVALID_PARAMETER,
               "Automatic failover needs at least three members, and %s would have %zu. Add a "
               "member, or use --no-automatic.",
               config->name, group_count_participants(config));
    } else if (config->acks_majority && config->n_members < 2) {
        refuse(result, ERR_INVALID_PARAMETER,
               "--acks majority needs at least two members, and %s would have one. Add a member, "
               "or use --acks 1.",
               config->name);
    }
    return result->code != OK;
}

/* Only the home may create the group of the identities. The time of `epoch` becomes the directory's
 * epoch, so it is raised above the present one. */
static bool may_group_identities(const struct group_work *work, Redoubt__GroupEpoch *epoch) {
    AUTO(directory_release)
    Redoubt__Directory *directory = state_directory(work->txn, work->context);

    if ((uint64_t)epoch->began_ms <= directory->epoch) {
        epoch->began_ms = (int64_t)directory->epoch + 1;
    }
    return strcmp(directory->home, work->context->region) == 0 && !directory_is_moving(directory) &&
           time_is_valid(true, epoch->began_ms);
}

static void refuse_overlap(const Redoubt__Group *other, Redoubt__Result *result) {
    refuse(result, ERR_RESOURCE_EXISTS,
           "The failover group %s has this name or an overlapping prefix%s.", other->config->name,
           other->config->owns_keys ? ", or owns the account's KMS keys" : "");
}

static void group_create(struct group_work *work, const Redoubt__GroupOrder *order,
                         Redoubt__Result *result) {
    const char *region = work->context->region;
    Redoubt__GroupEpoch epoch = next_epoch(work, region);

    group_work_expect(work, order->config);
    const Redoubt__Group *other = groups_find_overlap(work->groups, order->config, 0);

    if (config_is_of_identities(order->config) && !may_group_identities(work, &epoch)) {
        refuse_default(result, ERR_OUTDATED);
        return;
    }
    if (refuses_options(order->config, result) || !group_may_adopt_keys(work->txn, order, result)) {
        return;
    }
    if (other != NULL) {
        refuse_overlap(other, result);
        return;
    }
    if (work->groups != NULL && work->groups->n_items >= LIMIT_GROUPS) {
        refuse(result, ERR_LIMIT_EXCEEDED, "A region can be in at most %d failover groups.",
               LIMIT_GROUPS);
        return;
    }
    FIELD_SET(&epoch, life, work->context->revisions);
    group_work_add(work, order->id, order->config, &epoch);
    Redoubt__GroupConfig *config = work->group->config;

    FIELD_SET(config, version, 1);
    FIELD_SET(config, created_ms, order->now_ms);
    for (size_t i = 0; i < group_count_participants(config); i++) {
        FIELD_SET(group_participant(config, i), is_joining, i > 0);
    }
    FIELD_SET(work->group, has_copy, true);
    group_take_over(work);
    texts_free(&work->log->missed, &work->log->n_missed);
    group_adopt_keys(work, order);
    group_scan_begin(work, REDOUBT__GROUP_SCAN__GROUP_SCAN_ADOPT);
}

static size_t count_missing(const Redoubt__GroupConfig *config, const Redoubt__GroupConfig *other) {
    size_t n = 0;

    for (size_t i = 0; i < config->n_members; i++) {
        n += group_find_member(other, config->members[i]->region) == NULL ? 1 : 0;
    }
    for (size_t i = 0; i < config->n_witnesses; i++) {
        n += group_find_witness(other, config->witnesses[i]->region) == NULL ? 1 : 0;
    }
    return n;
}

static void add_former_member(Redoubt__GroupConfig *next, const char *region) {
    if (next->n_former_members < LIMIT_GROUP_MEMBERS && group_find_member(next, region) == NULL) {
        next->former_members =
            must_realloc(next->former_members, next->n_former_members + 1, sizeof(char *));
        next->former_members[next->n_former_members++] = text_dup(region);
    }
}

/* Lists the regions that `next` lacks, with the latest removal first. */
static void set_former_members(Redoubt__GroupConfig *next, const Redoubt__GroupConfig *config) {
    texts_free(&next->former_members, &next->n_former_members);
    for (size_t i = 0; i < config->n_members; i++) {
        add_former_member(next, config->members[i]->region);
    }
    for (size_t i = 0; i < config->n_former_members; i++) {
        add_former_member(next, config->former_members[i]);
    }
}

static void change_config(struct group_work *work, const Redoubt__GroupConfig *wanted) {
    const Redoubt__GroupConfig *config = work->group->config;
    const char *removed = group_removed_voter(config, wanted);
    Redoubt__GroupConfig *next = message_copy(&wanted->base);

    FIELD_SET(next, version, config->version + 1);
    FIELD_SET(next, created_ms, config->created_ms);
    for (size_t i = 0; i < group_count_participants(next); i++) {
        Redoubt__GroupMember *member = group_participant(next, i);

        FIELD_SET(member, is_joining, !group_has_voter(config, member->region));
    }
    set_former_members(next, config);
    removed = removed != NULL ? removed : config->removing;
    text_set(&next->removing, next->acks_majority ? removed : NULL);
    group_config_set(work, next);
    redoubt__group_config__free_unpacked(next, NULL);
}

static void group_update(struct group_work *work, const Redoubt__GroupOrder *order,
                         Redoubt__Result *result) {
    const Redoubt__GroupConfig *wanted = order->config;
    const Redoubt__Group *other = groups_find_overlap(work->groups, wanted, work->group->id);
    const Redoubt__GroupConfig *config = work->group->config;
    const size_t changes = count_missing(wanted, config) + count_missing(config, wanted);
    const char *removed = group_removed_voter(config, wanted);

    if (wanted->version != config->version) {
        refuse_default(result, ERR_OUTDATED);
    } else if (strcmp(wanted->name, config->name) != 0 ||
               strcmp(wanted->account, config->account) != 0 ||
               strncmp(wanted->prefix, config->prefix, strlen(wanted->prefix)) != 0 ||
               (!wanted->is_widened && strcmp(wanted->prefix, config->prefix) != 0)) {
        refuse_malformed(result);
    } else if (order->adopts && other != work->group) {
        refuse_overlap(other, result);
    } else if (changes > 1) {
        refuse(result, ERR_INVALID_REQUEST, "Add or remove one member of %s at a time.",
               config->name);
    } else if (group_find_member(wanted, work->context->region) == NULL) {
        refuse(result, ERR_INVALID_REQUEST,
               "%s is the primary of %s. Switch over to another member before you remove it.",
               work->context->region, config->name);
    } else if (wanted->acks_majority && removed != NULL &&
               !group_may_change_voters(work->group, work->log, work->context->region)) {
        refuse(result, ERR_INVALID_REQUEST,
               "No member of %s can be removed until a majority has the group's configuration and "
               "all of its secrets. Try again when the members are in sync. If that majority is "
               "lost, use --acks 1.",
               config->name);
    } else if (!refuses_options(wanted, result) && group_may_adopt_keys(work->txn, order, result)) {
        change_config(work, wanted);
        group_adopt_keys(work, order);
        if (changes > 0 || order->adopts) {
            group_scan_begin(work, REDOUBT__GROUP_SCAN__GROUP_SCAN_ADOPT);
        }
        if (order->adopts && order->restores_keys && work->context->level >= LEVEL_OF_FORMER_KEYS) {
            FIELD_SET(work->log, restores_keys, true);
        }
    }
}

static void refuse_joining(const Redoubt__Group *group, const char *region,
                           Redoubt__Result *result) {
    refuse(result, ERR_INVALID_REQUEST,
           "%s has not finished its first copy of %s, so it cannot become the primary yet.", region,
           group->config->name);
}

static void group_switchover(struct group_work *work, const char *region, Redoubt__Result *result) {
    Redoubt__Group *group = work->group;
    const Redoubt__GroupMember *member = group_find_member(group->config, region);

    if (member == NULL) {
        refuse(result, ERR_INVALID_PARAMETER, "%s is not a member of %s.", region,
               group->config->name);
    } else if (member->is_joining) {
        refuse_joining(group, region, result);
    } else if (strcmp(region, work->context->region) != 0) {
        const Redoubt__GroupEpoch epoch = next_epoch(work, region);
        MARK(SWITCHOVER_BEGINS);
        group->handover = message_new(&redoubt__group_handover__descriptor);
        group_epoch_set(&group->handover->epoch, &epoch);
        FIELD_SET(group->handover, deadline_ms, work->context->now_ms + LIMIT_GROUP_HANDOVER_MS);
        FIELD_SET(work->log, offered_ms, epoch.began_ms);
        text_set(&work->log->handover_failure, NULL);
    }
}

static void group_failover(struct group_work *work, const Redoubt__GroupOrder *order,
                           Redoubt__Result *result) {
    const char *region = work->context->region;
    Redoubt__Group *group = work->group;
    Redoubt__GroupLog *log = work->log;
    Redoubt__GroupEpoch epoch = next_epoch(work, region);

    if (order->is_automatic &&
        (!group->config->is_automatic || group_epoch_compare(order->above, group->promised) != 0)) {
        return;
    }
    if (!group->has_copy) {
        refuse_joining(group, region, result);
        return;
    }
    if (group_is_led_by(group, region) && group->handover == NULL &&
        group_epoch_compare(order->above, group->epoch) <= 0) {
        return;
    }
    group_epoch_rise_above(&epoch, order->above);
    group_epoch_rise_above(&epoch, group->handover != NULL ? group->handover->epoch : NULL);
    group_seek(work, epoch,
               order->is_automatic ? REDOUBT__GROUP_CAUSE__GROUP_CAUSE_AUTOMATIC
                                   : REDOUBT__GROUP_CAUSE__GROUP_CAUSE_FAILOVER);
    log->is_forced = order->is_forced && group_log_has_majorities(log);
    FIELD_SET(log, needs_majority, false);
    FIELD_SET(log, waiting_ms, order->now_ms);
    for (size_t i = 0; i < log->n_peers; i++) {
        FIELD_SET(log->peers[i], is_skipped, false);
        for (size_t k = 0; k < order->n_skipped; k++) {
            log->peers[i]->is_skipped |= strcmp(order->skipped[k], log->peers[i]->region) == 0;
        }
    }
}

static void order_at_primary(struct group_work *work, const Redoubt__GroupOrder *order,
                             Redoubt__Result *result) {
    const Redoubt__Group *group = work->group;
    const bool is_switchover = order->kind == REDOUBT__GROUP_ORDER_KIND__GROUP_SWITCHOVER;

    if (group->handover != NULL && group_is_led_by(group, work->context->region)) {
        if (!is_switchover || strcmp(order->region, group->handover->epoch->region) != 0) {
            refuse(result, ERR_INVALID_REQUEST,
                   "A switchover of %s to %s is in progress. Try again when it has ended.",
                   group->config->name, group->handover->epoch->region);
        }
    } else if (group_role(group, work->context->region, NULL) != GROUP_PRIMARY) {
        refuse(result, ERR_NOT_PRIMARY, "%s is not the primary of %s at the moment. Try again.",
               work->context->region, group->config->name);
    } else if (is_switchover) {
        group_switchover(work, order->region, result);
    } else if (order->kind == REDOUBT__GROUP_ORDER_KIND__GROUP_UPDATE) {
        group_update(work, order, result);
    } else {
        group_delete(work);
    }
}

static void leave_alone(struct group_work *work, Redoubt__Result *result) {
    if (strcmp(work->group->epoch->region, work->context->region) == 0) {
        refuse(result, ERR_INVALID_REQUEST,
               "%s is the last known primary of %s, so it can only delete the whole group. If the "
               "other members are lost, run redoubt failover --to %s first.",
               work->context->region, work->group->config->name, SHELL(work->context->region));
    } else {
        group_leave(work);
    }
}

static bool order_is_valid(const struct apply_context *context, const Redoubt__GroupOrder *order) {
    bool has_config = group_config_is_valid(order->config) && !order->config->is_deleted &&
                      !config_is_sealed(order->config) &&
                      order->n_keys <= (order->config->owns_keys ? LIMIT_GROUP_NEW_KEYS : 0);

    for (size_t i = 0; has_config && i < order->n_keys; i++) {
        has_config = kms_name_is_valid(order->keys[i]);
    }
    if (!order->has_id || !time_is_valid(order->has_now_ms, order->now_ms) || !order->has_kind) {
        return false;
    }
    switch (order->kind) {
    case REDOUBT__GROUP_ORDER_KIND__GROUP_CREATE:
        return has_config && strcmp(order->config->members[0]->region, context->region) == 0;
    case REDOUBT__GROUP_ORDER_KIND__GROUP_UPDATE:
        return has_config;
    case REDOUBT__GROUP_ORDER_KIND__GROUP_SWITCHOVER:
        return region_name_is_valid(order->region);
    case REDOUBT__GROUP_ORDER_KIND__GROUP_FAILOVER:
        return (order->above == NULL || group_epoch_is_valid(order->above)) &&
               !(order->is_automatic && order->is_forced);
    case REDOUBT__GROUP_ORDER_KIND__GROUP_DELETE:
    case REDOUBT__GROUP_ORDER_KIND__GROUP_LEAVE:
        return true;
    case _REDOUBT__GROUP_ORDER_KIND_IS_INT_SIZE:
        break;
    }
    return false;
}

void group_order_apply(struct txn *txn, const struct apply_context *context,
                       const Redoubt__GroupOrder *command, Redoubt__Result *result) {
    AUTO(group_work_fini) struct group_work work = group_work_open(txn, context, command->id);

    if (work.group != NULL) {
        group_raise_log(&work);
    }
    if (!order_is_valid(context, command)) {
        refuse_malformed(result);
    } else if (command->kind == REDOUBT__GROUP_ORDER_KIND__GROUP_CREATE) {
        if (work.group == NULL) { /* otherwise the command is a repetition */
            group_create(&work, command, result);
        }
    } else if (work.group == NULL || work.group->is_leaving) {
        refuse(result, ERR_RESOURCE_NOT_FOUND, "%s is not a member of this failover group.",
               context->region);
    } else if (config_is_sealed(work.group->config) &&
               command->kind != REDOUBT__GROUP_ORDER_KIND__GROUP_LEAVE) {
        refuse(result, ERR_INVALID_REQUEST, "%s is a witness, so it cannot become the primary.",
               context->region);
    } else if (command->kind == REDOUBT__GROUP_ORDER_KIND__GROUP_FAILOVER) {
        group_failover(&work, command, result);
    } else if (command->kind == REDOUBT__GROUP_ORDER_KIND__GROUP_LEAVE) {
        leave_alone(&work, result);
    } else {
        order_at_primary(&work, command, result);
    }
    if (result->code == OK) {
        group_advance(&work);
        group_work_save(&work);
    }
}
