/* Evaluates the failover groups that need a majority. */
#include "api/status/overview_judge.h"
#include "model/levels.h"

#include <inttypes.h>
#include <string.h>

enum { FAILOVER_NOTICE_MS = 15 * MINUTE_MS }; /* the alert RedoubtGroupFailedOver lasts as long */

/* Returns true if a member has not heard of a candidate, although it has had the time. */
static bool is_out_of_reach(const struct overview *overview, const struct group_summary *group,
                            const struct group_summary *report) {
    return group_summary_is(group, GROUP_IS_CANDIDATE) && report->began_ms != group->began_ms &&
           overview->now_ms - group->began_ms > LIMIT_GROUP_SILENCE_MS;
}

/* The primary knows which members it reaches, but notices a lost region only after some seconds.
 * Without a primary, each region that reports counts. */
static struct group_votes count_votes(const struct overview *overview,
                                      const struct group_summary *group) {
    struct group_votes votes = {.voters = group->voters};

    if (group_summary_is(group, GROUP_IS_PRIMARY)) {
        group_votes_add(&votes, (struct group_voter){0});
        for (size_t i = 0; i < group->n_members; i++) {
            if (!judge_is_out_of_service(judge_find_region(overview, group->members[i].region))) {
                group_member_add_vote(&group->members[i], &votes);
            }
        }
        return votes;
    }
    for (size_t i = 0; i < overview->n_regions; i++) {
        const struct group_summary *report = judge_find_group(&overview->regions[i], group);

        if (report != NULL && !report->is_joining && !is_out_of_reach(overview, group, report) &&
            !judge_is_out_of_service(&overview->regions[i])) {
            group_votes_add(&votes, (struct group_voter){.is_recovering = report->is_recovering,
                                                         .has_failures = report->failed > 0});
        }
    }
    return votes;
}

void judge_conclude_groups(struct overview *overview) {
    for (size_t i = 0; i < overview->n_regions; i++) {
        for (size_t k = 0; k < overview->regions[i].n_groups; k++) {
            struct group_summary *group = &overview->regions[i].groups[k];
            const struct group_summary *source = overview_group_source(overview, group);

            if (group_summary_needs_majority(group) && group_summary_is_member(group) &&
                source != NULL) {
                const struct group_votes votes = count_votes(overview, source);

                group_summary_conclude(group, &votes, group_summary_is(source, GROUP_IS_PRIMARY));
            }
        }
    }
}

static void explain_absent(struct judge *judge, const struct group_summary *group) {
    for (size_t i = 0; i < group->n_members; i++) {
        const struct group_member_summary *member = &group->members[i];
        const bool is_down =
            judge_is_out_of_service(judge_find_region(judge->overview, member->region));

        if (member->is_joining) {
            continue;
        }
        if (member->is_silent || is_down) {
            EXPLAIN(judge, " %s does not answer.", member->region);
        } else if (member->refusal[0] != '\0') {
            EXPLAIN(judge, " %s refuses the changes.", member->region);
        } else if (member->awaits_answers) {
            EXPLAIN(judge, " %s has restarted, and counts only when all members have answered it.",
                    member->region);
        }
    }
}

/* Returns true if one command should move the home of the identities too, and all groups with it.
 * Former releases lack the option --alone. */
static bool has_lost_home(const struct judge *judge) {
    const struct group_summary *identities = judge_find_identities(judge->overview);

    for (size_t i = 0; i < judge->region->n_groups; i++) {
        const struct group_summary *source =
            overview_group_source(judge->overview, &judge->region->groups[i]);

        if (source != NULL && overview_group_is_writable(judge->overview, source)) {
            return false;
        }
    }
    return identities != NULL && judge->region->level >= LEVEL_OF_GENERATIONS &&
           !judge_are_identities_writable(judge->overview, identities);
}

void judge_report_no_majority(struct judge *judge, const struct group_summary *group) {
    const struct group_votes votes = count_votes(judge->overview, group);
    const char *own = judge->region->region;

    if (votes.voters == 1) {
        REPORT(judge, PROBLEM_GROUP_NO_MAJORITY,
               "The failover group %s acknowledges no writes until a second member has its first "
               "copy.",
               group->name);
        ADVISE(judge, WAIT, "Wait for the copy.");
        LOOK(judge, HERE, "To follow progress", "failover-group show %s", group->name);
        return;
    }
    REPORT(judge, PROBLEM_GROUP_NO_MAJORITY,
           "The failover group %s acknowledges no writes: it needs %" PRIu64 " of its %" PRIu64
           " members, and its primary %s has %" PRIu64 ".",
           group->name, group_votes_needed(&votes), votes.voters, own, votes.acknowledging);
    explain_absent(judge, group);
    judge_ask(judge, CURE_IS_BRIEF, "", "Will a majority of the members be back soon?");
    ADVISE_AT(judge, EVERYWHERE_BUT(own), START, "Bring the missing members back.%s",
              votes.voters > 2 ? " They may have chosen another primary, so check that they are "
                                 "down and not just cut off."
                               : "");
    OTHERWISE(judge);
    if (has_lost_home(judge) && strcmp(judge_find_identities(judge->overview)->primary, own) != 0) {
        RUN(judge, IN(own), "To go on without a majority",
            "failover --to %s --accept-data-loss --alone", own);
    } else {
        RUN(judge, IN(own), "To go on without a majority", "failover-group update %s --acks 1",
            group->name);
    }
}

void judge_advise_failover(struct judge *judge, const struct group_summary *group,
                           const char *condition) {
    const char *own = judge->region->region;

    OTHERWISE(judge);
    if (group->is_joining) {
        judge_advise_without_copy(judge, condition);
        return;
    }
    if (!group_summary_needs_majority(group) || group->has_majority) {
        if (group->can_fail_over && group_summary_is(group, GROUP_IS_FOLLOWER)) {
            EXPLAIN(judge, " A majority of the members answers, and fails over by itself.");
        }
        if (group_summary_needs_majority(group)) {
            RUN(judge, HERE, condition, "failover --to %s --group %s", own, group->name);
        } else {
            RUN(judge, HERE, SAYING("%s, accept that the latest writes may be missing", condition),
                "failover --to %s --group %s --accept-data-loss", own, group->name);
        }
        return;
    }
    const struct group_votes votes = count_votes(judge->overview, group);

    EXPLAIN(judge,
            " A takeover needs %" PRIu64 " of the %" PRIu64 " members, and has %" PRIu64 ".%s",
            group_votes_needed(&votes), votes.voters, votes.counting,
            votes.counting < votes.answering
                ? " A region counts a few seconds after a restart. After a restore, or with "
                  "--no-trust-restarts, all members must answer it first."
                : "");
    if (has_lost_home(judge)) {
        RUN(judge, HERE, SAYING("%s, go on without a majority", condition),
            "failover --to %s --accept-data-loss --alone", own);
        return;
    }
    RUN(judge, HERE, SAYING("%s, go on without a majority", condition),
        "failover --to %s --group %s --accept-data-loss", own, group->name);
    RUN(judge, HERE, "Then", "failover-group update %s --acks 1", group->name);
}

void judge_explain_unstored(struct judge *judge, const struct group_summary *group) {
    const struct group_votes votes = count_votes(judge->overview, group);

    if (group_summary_needs_majority(group) && group->has_majority) {
        EXPLAIN(judge, votes.complete < group_votes_needed(&votes)
                           ? " Writes to a secret that no majority can store are not acknowledged."
                           : " The other members still acknowledge writes to these secrets.");
    }
}

void judge_recovering(struct judge *judge, const struct group_summary *group,
                      const struct group_member_summary *member) {
    /* The problem of the missing majority names such a member already. */
    if (!group->has_majority && member->awaits_answers) {
        return;
    }
    REPORT(
        judge, PROBLEM_GROUP_MEMBER_RECOVERING,
        "%s has restarted or was restored, and does not count for a failover of the group %s yet.",
        member->region, group->name);
    if (group->is_automatic && !group->can_fail_over) {
        EXPLAIN(judge, " No automatic failover is possible now.");
    }
    if (member->awaits_answers) {
        ADVISE_AT(judge, EVERYWHERE_BUT(member->region), START,
                  "It counts again when every other member has answered it. Check those members, "
                  "and the connections to them.");
    } else if (member->failed > 0) {
        ADVISE_AT(
            judge, IN(member->region), REMOVE_CAUSE,
            "It counts again only when it can store every secret. Remove the causes, or delete "
            "those secrets.");
        LOOK(judge, HERE, "To see them", "replication status --region %s", member->region);
    } else {
        ADVISE(judge, WAIT, "It counts again when it has caught up.");
        LOOK(judge, HERE, "To follow progress", "failover-group show %s", group->name);
    }
}

void judge_last_takeover(struct judge *judge, const struct group_summary *group) {
    const int64_t age_ms = judge->overview->now_ms - group->began_ms;

    if (strcmp(group->cause, GROUP_BY_AUTOMATIC) == 0 && age_ms < FAILOVER_NOTICE_MS) {
        REPORT(judge, PROBLEM_GROUP_FAILED_OVER,
               "The failover group %s has failed over by itself from %s to %s in the last 15 "
               "minutes.",
               group->name, group->deposed, group->primary);
        if (!group_summary_lists(group, group->deposed) ||
            judge_is_out_of_service(judge_find_region(judge->overview, group->deposed))) {
            ADVISE_WAIT(judge, 15, "The primary stays where it is, and the notice ends by itself.");
            return;
        }
        judge_ask(judge, CURE_IS_WANTED, group->primary,
                  SAYING("Should %s stay the primary?", group->primary));
        ADVISE_WAIT(judge, 15, "The primary stays where it is, and the notice ends by itself.");
        OTHERWISE(judge);
        RUN(judge, HERE, "To move it back", "switchover --to %s", group->deposed);
    }
}

void judge_restarts(struct judge *judge, const struct group_summary *group) {
    if (group->distrusts_restarts && group->voters > 2 &&
        judge->region->level >= LEVEL_OF_TRUSTED_RESTARTS) {
        REPORT(judge, PROBLEM_GROUP_DISTRUSTS_RESTARTS,
               "Writes to the failover group %s stop if one region restarts while another is away.",
               group->name);
        judge_ask(judge, CURE_IS_WANTED, "", "Should writes go on after such a restart?");
        RUN(judge, HERE, "To change that", "failover-group update %s --trust-restarts",
            group->name);
        OTHERWISE(judge);
        RUN(judge, HERE, "To keep the stricter rule",
            "failover-group update %s --no-trust-restarts", group->name);
    }
}
