/* Evaluates the group of the identities. It has the members of a failover group, so a silent or
 * slow member is reported for that group only. */
#include "api/status/overview_judge.h"

#include "base/print.h"
#include "model/levels.h"
#include "storage/groups/groups.h"

#include <string.h>

const struct group_summary *judge_find_identities(const struct overview *overview) {
    const struct overview_region *best_at = NULL;
    const struct group_summary *best = NULL;

    for (size_t i = 0; i < overview->n_regions; i++) {
        const struct identities_summary *report = &overview->regions[i].checks.identities;

        if (report->is_grouped && !overview->regions[i].is_witness &&
            (best == NULL ||
             judge_knows_more(&overview->regions[i], &report->group, best_at, best))) {
            best_at = &overview->regions[i];
            best = &report->group;
        }
    }
    return best;
}

bool judge_are_identities_writable(const struct overview *overview,
                                   const struct group_summary *group) {
    return group->is_writable &&
           !judge_is_out_of_service(judge_find_region(overview, group->primary));
}

/* A region whose own groups take no writes has a problem with the same cause already. */
static bool has_stopped_group(const struct judge *judge) {
    for (size_t i = 0; i < judge->region->n_groups; i++) {
        const struct group_summary *source =
            overview_group_source(judge->overview, &judge->region->groups[i]);

        if (source != NULL && !overview_group_is_writable(judge->overview, source)) {
            return true;
        }
    }
    return false;
}

static void judge_group(struct judge *judge, const struct group_summary *group) {
    const char *own = judge->region->region;

    if (!judge_are_identities_writable(judge->overview, group) && !has_stopped_group(judge)) {
        const bool lacks_majority = group_summary_is(group, GROUP_IS_PRIMARY);

        REPORT(judge, PROBLEM_IDENTITIES_UNWRITABLE,
               "Users, keys and policies cannot be changed: their home %s %s.", group->primary,
               group_summary_is(group, GROUP_IS_FOLLOWER) ? "does not answer"
                                                          : "waits for the other regions");
        if (group_summary_needs_majority(group) || !group_summary_is(group, GROUP_IS_FOLLOWER)) {
            judge_ask(judge, CURE_IS_BRIEF, "", "Will a majority of the members be back soon?");
        } else {
            judge_ask(judge, CURE_IS_BRIEF, group->primary,
                      SAYING("Will %s be back soon?", group->primary));
        }
        ADVISE_AT(judge, EVERYWHERE_BUT(own), START, "Start or reconnect the missing regions.");
        OTHERWISE(judge);
        if (group->is_joining) {
            judge_advise_without_copy(judge, "If they are lost");
        } else if (lacks_majority) {
            RUN(judge, IN(own), "If they are lost", "failover-group update %s --acks 1",
                IDENTITY_GROUP);
        } else {
            RUN(judge, IN(own), "If they are lost", "region move-home %s --force", own);
        }
    }
    for (size_t i = 0; i < group->n_members; i++) {
        const struct group_member_summary *member = &group->members[i];

        if (member->refusal[0] != '\0') {
            REPORT(judge, PROBLEM_GROUP_MEMBER_REFUSING,
                   "%s refuses the changes of users, keys and policies: %s", member->region,
                   member->refusal);
            LOOK(judge, HERE, "See", "failover-group show %s", IDENTITY_GROUP);
            ADVISE_AT(judge, IN(member->region), REMOVE_CAUSE, "Remove the cause.");
        }
    }
}

void judge_advise_automatic_identities(struct judge *judge,
                                       const struct group_summary *identities) {
    if (identities->is_automatic) {
        LOOK(judge, IN(identities->primary), "To see which member is missing",
             "failover-group show %s", IDENTITY_GROUP);
        ADVISE(judge, WAIT, "A member counts again when it answers and has caught up.");
    } else {
        RUN(judge, IN(identities->primary), "If this lasts",
            "failover-group update %s --acks majority --automatic", IDENTITY_GROUP);
    }
}

/* An operator expects the identities to survive whatever an automatic group survives. */
static void judge_protection(struct judge *judge, const struct group_summary *identities) {
    for (size_t i = 0; i < judge->region->n_groups; i++) {
        const struct group_summary *group = &judge->region->groups[i];

        if (!group->can_fail_over || overview_group_source(judge->overview, group) != group ||
            (identities != NULL && identities->can_fail_over)) {
            continue;
        }
        REPORT(
            judge, PROBLEM_IDENTITIES_UNPROTECTED,
            "The failover group %s fails over by itself, but users, keys and policies would not.",
            group->name);
        if (identities != NULL) {
            judge_advise_automatic_identities(judge, identities);
        } else {
            ADVISE(judge, UPGRADE, "All members must be at level %d.", LEVEL_OF_IDENTITY_GROUP);
            RUN(judge, HERE, "One of them must be the home", "region move-home %s", group->primary);
        }
        return;
    }
}

void judge_identities(struct judge *judge) {
    const struct identities_summary *own = &judge->region->checks.identities;
    const struct group_summary *source = judge_find_identities(judge->overview);
    char many[COUNT_TEXT];

    if (source == &own->group) {
        judge_group(judge, source);
    }
    judge_protection(judge, source);
    if (own->lost_changes > 0) {
        REPORT(judge, PROBLEM_IDENTITY_CHANGES_LOST,
               "A move of the home has undone %s of users, keys or policies.%s",
               count_text(many, own->lost_changes, "change", "changes"),
               own->lost_withdrawals > 0 ? " A withdrawn right may work again." : "");
        judge->draft.is_urgent = own->lost_withdrawals > 0;
        LOOK(judge, IN(judge->region->region), "To list them", "region lost-identities");
        ADVISE(judge, DECIDE,
               "Only you can tell which of them are still needed. Make those changes again.");
        RUN(judge, HERE, "Then", "region lost-identities --acknowledge");
    }
}
