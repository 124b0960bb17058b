#include "state/commands/groups/group_valid.h"

#include "base/limits.h"
#include "base/text.h"
#include "state/commands/groups/group_copies.h"
#include "state/commands/shipped_values.h"
#include "state/commands/valid.h"
#include "storage/groups/group_role.h"
#include "storage/groups/groups.h"

#include <string.h>

bool group_name_is_valid(const char *name) {
    return text_is_within(name, 1, LIMIT_GROUP_NAME) &&
           strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_") ==
               strlen(name);
}

bool group_epoch_is_valid(const Redoubt__GroupEpoch *epoch) {
    return epoch != NULL && epoch->number > 0 && epoch->number < INT64_MAX &&
           epoch->round < INT64_MAX && region_name_is_valid(epoch->region) &&
           time_is_valid(epoch->has_began_ms, epoch->began_ms);
}

static bool epoch_is_absent_or_valid(const Redoubt__GroupEpoch *epoch) {
    return epoch == NULL || group_epoch_is_valid(epoch);
}

static bool regional_name_is_valid(const Redoubt__RegionalName *name, size_t max) {
    return region_name_is_valid(name->region) && text_is_within(name->name, 1, max);
}

static bool mappings_are_valid(Redoubt__GroupMapping *const *mappings, size_t n) {
    bool is_valid = n <= LIMIT_GROUP_MAPPINGS;

    for (size_t i = 0; is_valid && i < n; i++) {
        is_valid = mappings[i]->n_names <= LIMIT_GROUP_MEMBERS;
        for (size_t k = 0; is_valid && k < mappings[i]->n_names; k++) {
            is_valid = regional_name_is_valid(mappings[i]->names[k], LIMIT_GROUP_MAPPED_NAME);
        }
    }
    return is_valid;
}

static bool scope_is_valid(const Redoubt__GroupConfig *config) {
    const bool has_no_secrets =
        texts_are_equal(config->account, "") && texts_are_equal(config->prefix, "");

    if (config_is_of_identities(config)) {
        return texts_are_equal(config->name, IDENTITY_GROUP) && has_no_secrets;
    }
    return group_name_is_valid(config->name) &&
           (config_is_sealed(config) ? has_no_secrets : account_is_valid(config->account));
}

bool group_config_is_valid(const Redoubt__GroupConfig *config) {
    bool is_valid =
        config != NULL && scope_is_valid(config) && text_is_within(config->prefix, 0, LIMIT_NAME) &&
        config->n_members > 0 && group_count_participants(config) <= LIMIT_GROUP_MEMBERS &&
        config->n_former_members <= LIMIT_GROUP_MEMBERS &&
        config->n_kept_names <= LIMIT_GROUP_MEMBERS && config->n_preferred <= LIMIT_GROUP_MEMBERS &&
        (config->owns_keys || !config->takes_keys) &&
        (config->fixed_home != NULL ? region_name_is_valid(config->fixed_home)
                                    : !config->gathers) &&
        (config->removing == NULL || region_name_is_valid(config->removing)) &&
        mappings_are_valid(config->keys, config->n_keys) &&
        mappings_are_valid(config->functions, config->n_functions);

    for (size_t i = 0; is_valid && i < group_count_participants(config); i++) {
        const Redoubt__GroupMember *member = group_participant(config, i);

        is_valid = region_name_is_valid(member->region) &&
                   group_find_participant(config, member->region) == member;
    }
    for (size_t i = 0; is_valid && i < config->n_kept_names; i++) {
        is_valid = region_name_is_valid(config->kept_names[i]);
    }
    for (size_t i = 0; is_valid && i < config->n_preferred; i++) {
        is_valid = region_name_is_valid(config->preferred[i]);
    }
    return is_valid;
}

static bool peer_is_valid(const Redoubt__GroupPeer *peer) {
    bool is_valid =
        peer != NULL && region_name_is_valid(peer->region) &&
        epoch_is_absent_or_valid(peer->epoch) && epoch_is_absent_or_valid(peer->promised) &&
        text_is_at_most(peer->refusal, GROUP_REFUSAL_MAX) &&
        text_is_at_most(peer->suspects_cursor, LIMIT_GROUP_ITEM_NAME) &&
        text_is_at_most(peer->heir, LIMIT_REGION_NAME) &&
        (peer->staged == NULL || text_is_at_most(peer->staged->after, LIMIT_GROUP_ITEM_NAME)) &&
        peer->n_names <= LIMIT_GROUP_PAGE_PENDING;

    for (size_t i = 0; is_valid && i < peer->n_names; i++) {
        is_valid = text_is_within(peer->names[i]->name, 1, LIMIT_GROUP_ITEM_NAME);
    }
    return is_valid;
}

bool group_report_is_valid(const Redoubt__GroupReport *report) {
    bool is_valid =
        report != NULL && report->has_id && peer_is_valid(report->self) &&
        (report->self->refusal != NULL ||
         (report->self->epoch != NULL &&
          group_epoch_compare(report->self->promised, report->self->epoch) >= 0)) &&
        epoch_is_absent_or_valid(report->offer) && epoch_is_absent_or_valid(report->declined) &&
        report->n_others <= LIMIT_GROUP_MEMBERS && report->n_history <= LIMIT_GROUP_HISTORY;

    for (size_t i = 0; is_valid && i < report->n_others; i++) {
        is_valid = peer_is_valid(report->others[i]);
    }
    for (size_t i = 0; is_valid && i < report->n_history; i++) {
        is_valid = group_epoch_is_valid(report->history[i]->epoch) &&
                   (i == 0 || group_epoch_compare(report->history[i - 1]->epoch,
                                                  report->history[i]->epoch) < 0);
    }
    return is_valid && (report->config == NULL ||
                        (group_config_is_valid(report->config) && report->n_history > 0 &&
                         group_epoch_compare(report->history[report->n_history - 1]->epoch,
                                             report->self->epoch) == 0));
}

/* A receiver that becomes the primary counts on from the page's stamps, so they must be far from an
 * overflow. */
bool group_page_is_valid(const Redoubt__GroupPage *page) {
    return page->through < INT64_MAX && page->complete < INT64_MAX &&
           text_is_at_most(page->suspects_through, LIMIT_GROUP_ITEM_NAME);
}

bool group_ballot_is_valid(const Redoubt__GroupBallot *ballot) {
    return group_epoch_is_valid(ballot->epoch) && ballot->stamp > 0 && ballot->stamp < INT64_MAX;
}

uint16_t group_order_level(const Redoubt__GroupOrder *order) {
    const Redoubt__GroupConfig *config = order->config;
    const bool has_options =
        config != NULL && (config->acks_majority || config->is_automatic ||
                           config->reads_linearizable || config->n_preferred > 0);

    if (config != NULL && config->fixed_home != NULL) {
        return LEVEL_OF_FIXED_REGIONS;
    }
    if (config != NULL && config_is_of_identities(config)) {
        return LEVEL_OF_IDENTITY_GROUP;
    }
    if (config != NULL && config->n_witnesses > 0) {
        return LEVEL_OF_WITNESSES;
    }
    if (order->adopts || (config != NULL && (config->owns_keys || config->is_widened))) {
        return LEVEL_OF_GROUP_KEYS;
    }
    return has_options || order->is_forced || order->is_automatic ? LEVEL_OF_MAJORITIES
                                                                  : LEVEL_OF_GROUPS;
}

bool guard_is_valid(const Redoubt__RegionKey *guard) {
    return guard == NULL ||
           (text_is_within(guard->name, 1, LIMIT_KMS_KEY_ID) && kms_name_is_valid(guard->id));
}

bool grouped_is_valid(const Redoubt__Grouped *grouped) {
    bool is_valid =
        grouped != NULL && !grouped->is_suspect && group_copies_are_valid(grouped) &&
        grouped->n_replicas <= LIMIT_REPLICAS + LIMIT_GROUP_MEMBERS &&
        grouped->n_homes <= LIMIT_REPLICAS + 1 &&
        (grouped->key_id == NULL || (grouped->key != NULL && kms_name_is_valid(grouped->key_id))) &&
        (grouped->key == NULL || regional_name_is_valid(grouped->key, LIMIT_KMS_KEY_ID));

    for (size_t i = 0; is_valid && i < grouped->n_homes; i++) {
        is_valid = region_name_is_valid(grouped->homes[i]);
    }
    for (size_t i = 0; is_valid && i < grouped->n_replicas; i++) {
        const Redoubt__GroupReplica *replica = grouped->replicas[i];
        is_valid = region_name_is_valid(replica->region) &&
                   grouped_replica(grouped, replica->region) == replica &&
                   text_is_at_most(replica->kms_key_id, LIMIT_KMS_KEY_ID) &&
                   guard_is_valid(replica->guard) &&
                   (replica->via == NULL || (region_name_is_valid(replica->via) &&
                                             strcmp(replica->via, replica->region) != 0));
    }
    return is_valid;
}

static bool run_is_valid(const Redoubt__RotationRun *run) {
    return text_is_within(run->token, 1, LIMIT_TOKEN) &&
           text_is_at_most(run->reason, LIMIT_ROTATION_REASON);
}

static bool work_is_valid(const Redoubt__Secret *secret) {
    const Redoubt__RotationWork *work = secret->rotation_work;
    bool is_valid = work == NULL ||
                    (work->n_past <= LIMIT_ROTATIONS_PAST &&
                     (work->run == NULL || (secret->rotation != NULL && run_is_valid(work->run))));

    for (size_t i = 0; is_valid && work != NULL && i < work->n_past; i++) {
        is_valid = run_is_valid(work->past[i]);
    }
    return is_valid;
}

bool group_upsert_is_valid(const Redoubt__InboundItem *item) {
    if (item->secret == NULL) {
        return false;
    }
    Redoubt__Secret unscheduled = *item->secret;

    unscheduled.has_deletion_ms = false; /* unlike a replica, a group's secret can be scheduled */
    return item->generation > 0 && suffix_is_valid(item->suffix) &&
           shipped_secret_is_valid(&unscheduled) && grouped_is_valid(item->secret->group) &&
           work_is_valid(item->secret) &&
           shipped_values_are_valid(item->secret, item->values, item->n_values);
}
