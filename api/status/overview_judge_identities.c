/* Evaluates the group of the identities. It has the members of a failover group, so a silent or
 * slow member is reported for that group only. */
#include "api/status/overview_judge.h"

#include "base/print.h"
#include "model/levels.h"
#include "storage/groups/groups.h"

#include <string.h>

const struct group_summary *judge_find_identities(const struct overview *overview) {
    const struct group_summary *best = NULL;

    for (size_t i = 0; i < overview->n_regions; i++) {
        const struct identities_summary *report = &overview->regions[i].checks.identities;

        if (report->is_grouped && !overview->regions[i].is_witness &&
            (best == NULL || judge_knows_more(&report->group, best))) {
            best = &report->group;
        }
    }
    return best;
}

static bool is_writable(const struct overview *overview, const struct group_summary *group) {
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

    if (!is_writable(judge->overview, group) && !has_stopped_group(judge)) {
        const bool lacks_majority = group_summary_is(group, GROUP_IS_PRIMARY);

        REPORT(judge, PROBLEM_IDENTITIES_UNWRITABLE,
               "Users, keys and policies cannot be changed: their home %s %s.", group->primary,
               group_summary_is(group, GROUP_IS_FOLLOWER) ? "does not answer"
                                                          : "waits for the other regions");
        ADVISE(judge,
               lacks_majority ? "Bring the missing regions back, or run in %s: redoubt "
                                "failover-group update " IDENTITY_GROUP " --acks 1"
                              : "Start or reconnect the missing regions. If they are lost: redoubt "
                                "region move-home %s --force",
               own);
    }
    for (size_t i = 0; i < group->n_members; i++) {
        const struct group_member_summary *member = &group->members[i];

        if (member->refusal[0] != '\0') {
            REPORT(judge, PROBLEM_GROUP_MEMBER_REFUSING,
                   "%s refuses the changes of users, keys and policies: %s", member->region,
                   member->refusal);
            ADVISE(judge, "See: redoubt failover-group show " IDENTITY_GROUP);
        }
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
            ADVISE(judge, "See: redoubt failover-group show " IDENTITY_GROUP);
        } else {
            ADVISE(judge,
                   "All members must be at level %d, and one of them must be the home: redoubt "
                   "region move-home %s",
                   LEVEL_OF_IDENTITY_GROUP, group->primary);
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
        ADVISE(judge, "To list them, run in %s: redoubt region lost-identities",
               judge->region->region);
    }
}
