/* Evaluates the failover groups. Each group is evaluated once, from the report of the region that
 * knows it best (overview_group_source). Conflicts are reported in every region that has some. */
#include "api/status/overview_judge.h"
#include "base/print.h"
#include "base/shell.h"

#include <inttypes.h>
#include <string.h>

/* `status` reports lag earlier than packaging/monitoring/alerts.yml, as it does for replicas. */
enum { LAG_MAX_MS = MINUTE_MS };

const struct group_summary *judge_find_group(const struct overview_region *region,
                                             const struct group_summary *group) {
    for (size_t i = 0; region != NULL && i < region->n_groups; i++) {
        if (region->groups[i].id == group->id && group_summary_is_member(&region->groups[i])) {
            return &region->groups[i];
        }
    }
    return NULL;
}

/* Ranks the members' reports of one epoch. `status` uses the highest report, and proposes its
 * region for a failover. The primary ranks first, then the followers that reach it, then the other
 * followers. Among the last, a follower that is still copying the group ranks lower. A region that
 * is out of service ranks lowest, because it takes the working members for silent. */
static int rank_of(const struct overview_region *region, const struct group_summary *report) {
    return judge_is_out_of_service(region)                ? -1
           : !group_summary_is(report, GROUP_IS_FOLLOWER) ? 3
           : report->is_writable                          ? 2
           : report->is_joining                           ? 0
                                                          : 1;
}

/* Epochs are ordered by their time first: the later of two failovers may have the lower number. */
bool judge_knows_more(const struct overview_region *a_at, const struct group_summary *a,
                      const struct overview_region *b_at, const struct group_summary *b) {
    if (a->began_ms != b->began_ms) {
        return a->began_ms > b->began_ms;
    }
    return a->epoch != b->epoch ? a->epoch > b->epoch : rank_of(a_at, a) > rank_of(b_at, b);
}

const struct group_summary *overview_group_source(const struct overview *overview,
                                                  const struct group_summary *group) {
    const struct overview_region *best_at = NULL;
    const struct group_summary *best = NULL;

    for (size_t i = 0; i < overview->n_regions; i++) {
        const struct group_summary *report = judge_find_group(&overview->regions[i], group);
        if (report != NULL && !overview->regions[i].is_witness &&
            (best == NULL || judge_knows_more(&overview->regions[i], report, best_at, best))) {
            best_at = &overview->regions[i];
            best = report;
        }
    }
    return best;
}

bool overview_group_is_writable(const struct overview *overview,
                                const struct group_summary *group) {
    return group->is_writable &&
           (group_summary_is(group, GROUP_IS_PRIMARY) ||
            !judge_is_out_of_service(judge_find_region(overview, group->primary))) &&
           (!group_summary_needs_majority(group) || group->has_majority);
}

static uint64_t count_followed_groups(const struct judge *judge) {
    const struct overview *overview = judge->overview;
    uint64_t n = 0;

    for (size_t i = 0; i < overview->n_regions; i++) {
        for (size_t k = 0; k < overview->regions[i].n_groups; k++) {
            n +=
                group_summary_lists(&overview->regions[i].groups[k], judge->region->region) ? 1 : 0;
        }
    }
    return n;
}

void judge_explain_group_effects(struct judge *judge) {
    const uint64_t n = count_followed_groups(judge);
    char many[COUNT_TEXT];

    if (n > 0) {
        EXPLAIN(judge, " %s is a member of %s, and receives no changes.", judge->region->region,
                count_text(many, n, "failover group", "failover groups"));
    }
}

/* The group waits for the other members, which this report does not list. */
static void advise_waiting_for_members(struct judge *judge, const struct group_summary *group) {
    judge_ask(judge, CURE_IS_BRIEF, "", "Will a majority of the members be back soon?");
    ADVISE_AT(judge, EVERYWHERE_BUT(judge->region->region), START,
              "Start or reconnect the other members.");
    judge_advise_failover(judge, group, "If they are lost");
}

/* Without a majority, the loss of `region` alone is no reason to go on: other members may only be
 * cut off, and may have acknowledged writes that this region lacks. */
static void advise_waiting_for(struct judge *judge, const struct group_summary *group,
                               const char *region) {
    if (group_summary_needs_majority(group) && !group->has_majority) {
        advise_waiting_for_members(judge, group);
        return;
    }
    judge_ask(judge, CURE_IS_BRIEF, region, SAYING("Will %s be back soon?", region));
    ADVISE_AT(judge, BETWEEN(region, judge->region->region), START,
              "Check %s and the connections to it.", region);
    judge_advise_failover(judge, group, "If that region is lost");
}

static void judge_primary(struct judge *judge, const struct group_summary *group) {
    const char *own = judge->region->region;

    if (overview_group_is_writable(judge->overview, group)) {
        return;
    }
    if (group_summary_is(group, GROUP_IS_PRIMARY)) {
        judge_report_no_majority(judge, group);
        return;
    }
    REPORT(judge, PROBLEM_GROUP_NO_PRIMARY,
           "The failover group %s accepts no writes: ", group->name);
    if (group_summary_is(group, GROUP_IS_FENCED)) {
        EXPLAIN(judge, "%s is handing it over to %s, and waits for that region's answer.", own,
                group->switching_to);
        advise_waiting_for(judge, group, group->switching_to);
    } else if (group_summary_is(group, GROUP_IS_RESTARTED)) {
        EXPLAIN(judge, "its primary %s has restarted, and waits for a majority of the members.",
                own);
        advise_waiting_for_members(judge, group);
    } else if (group_summary_is(group, GROUP_IS_FOLLOWER)) {
        EXPLAIN(judge, "its primary %s does not answer, or has not finished taking over.",
                group->primary);
        advise_waiting_for(judge, group, group->primary);
    } else if (group_summary_needs_majority(group) && !group->has_majority) {
        EXPLAIN(judge, "%s is taking over, and waits for a majority of the members.", own);
        advise_waiting_for_members(judge, group);
    } else {
        EXPLAIN(judge, "%s is taking over, and collects the changes of the other members.", own);
        judge_ask(judge, CURE_IS_BRIEF, own, "Does the failover end within a minute?");
        ADVISE(judge, WAIT, "The failover ends by itself.");
        judge_advise_failover(judge, group, "If it does not");
    }
}

static bool disagrees(const struct group_summary *report, const struct group_summary *group) {
    return report != NULL && strcmp(report->primary, group->primary) != 0;
}

static void judge_agreement(struct judge *judge, const struct group_summary *group) {
    for (size_t i = 0; i < judge->overview->n_regions; i++) {
        const struct overview_region *region = &judge->overview->regions[i];
        const struct group_summary *report = judge_find_group(region, group);
        if (!disagrees(report, group)) {
            continue;
        }
        REPORT(judge, PROBLEM_GROUP_PRIMARIES_DISAGREE,
               "The primary of the failover group %s is %s (epoch %" PRIu64
               "), but %s still takes %s for the primary (epoch %" PRIu64 ").",
               group->name, group->primary, group->epoch, region->region, report->primary,
               report->epoch);
        if (group_summary_needs_majority(report)) {
            EXPLAIN(judge, " Writes in %s are not acknowledged.", region->region);
        } else if (report->is_writable) {
            EXPLAIN(judge, " Writes in %s will become conflicts.", region->region);
        }
        ADVISE_AT(judge, IN(region->region), DIVERT_CLIENTS, "Keep clients away from %s.",
                  region->region);
        ADVISE_AT(judge, BETWEEN(region->region, group->primary), REPAIR_LINK,
                  "Repair its connection to %s.", group->primary);
    }
}

/* Returns true if another problem already says why the member receives nothing. */
static bool is_silence_explained(const struct judge *judge, const struct group_summary *group,
                                 const struct group_member_summary *member) {
    const struct overview_region *region = judge_find_region(judge->overview, member->region);

    for (size_t i = 0; i < judge->region->n_others; i++) {
        const struct replication_region *link = &judge->region->others[i];
        if (link->is_paused && strcmp(link->region, member->region) == 0) {
            return true;
        }
    }
    return judge_is_out_of_service(region) || disagrees(judge_find_group(region, group), group);
}

static void judge_member(struct judge *judge, const struct group_summary *group,
                         const struct group_member_summary *member) {
    const char *own = judge->region->region;
    char many[COUNT_TEXT];

    if (member->refusal[0] != '\0') {
        REPORT(judge, PROBLEM_GROUP_MEMBER_REFUSING,
               "%s refuses the changes of the failover group %s: %s", member->region, group->name,
               member->refusal);
        judge_ask(judge, CURE_IS_WANTED, member->region,
                  SAYING("Should %s stay a member?", member->region));
        ADVISE_AT(judge, IN(member->region), REMOVE_CAUSE, "Remove the cause.");
        OTHERWISE(judge);
        RUN(judge, HERE, "To remove the member instead", "failover-group update %s --remove-%s %s",
            group->name, member->is_witness ? "witness" : "region", member->region);
    } else if (member->is_silent) {
        if (!is_silence_explained(judge, group, member)) {
            REPORT(judge, PROBLEM_GROUP_MEMBER_SILENT,
                   "%s does not answer the primary of the failover group %s.", member->region,
                   group->name);
            ADVISE_AT(judge, BETWEEN(own, member->region), REPAIR_LINK,
                      "Check the connection from %s to %s. The member catches up by itself.", own,
                      member->region);
        }
    } else if (member->is_joining) {
        REPORT(judge, PROBLEM_GROUP_MEMBER_JOINING,
               "%s has no complete copy of the failover group %s yet, so it cannot take over.",
               member->region, group->name);
        ADVISE(judge, WAIT, "Wait for the copy.");
        LOOK(judge, HERE, "To follow progress", "replication status --region %s", member->region);
    } else if (member->is_recovering) {
        judge_recovering(judge, group, member);
    } else if (member->lag_ms > LAG_MAX_MS) {
        REPORT(judge, PROBLEM_GROUP_LAG, "%s is %" PRId64 " s behind in the failover group %s.",
               member->region, member->lag_ms / 1000, group->name);
        judge_advise_lag(judge, member->region);
    }
    if (member->failed > 0) {
        REPORT(judge, PROBLEM_GROUP_SECRETS_FAILED, "%s cannot store %s of the failover group %s.",
               member->region, count_text(many, member->failed, "secret", "secrets"), group->name);
        judge_explain_unstored(judge, group);
        LOOK(judge, HERE, "To see the reasons", "replication status --region %s", member->region);
        ADVISE_AT(judge, IN(member->region), REMOVE_CAUSE,
                  "Remove the causes, or delete those secrets. If %s has lost a KMS key, create "
                  "another one there with the same alias and policy, and confirm it with `redoubt "
                  "failover-group update %s --map-key REGION=ALIAS,...`, which lists every member.",
                  member->region, SHELL(group->name));
    }
}

static void advise_conflicts(struct judge *judge, const struct group_summary *group) {
    LOOK(judge, IN(judge->region->region), "To list the conflicts", "failover-group conflicts %s",
         group->name);
    judge_ask(judge, CURE_IS_WANTED, "", "Should the kept value become the current one?");
    RUN(judge, HERE, "Only you can tell which value is right. To make a kept value current",
        "failover-group conflicts --restore ID");
    RUN(judge, HERE, "Then", "failover-group conflicts --discard ID");
    OTHERWISE(judge);
    RUN(judge, HERE, "To give a kept value up for good",
        "failover-group conflicts --discard ID --force");
}

bool judge_is_gathering(const struct overview_region *region) {
    for (size_t i = 0; i < region->n_groups; i++) {
        if (region->groups[i].gathers) {
            return true;
        }
    }
    return false;
}

static void judge_gathering(struct judge *judge, const struct group_summary *group) {
    if (group->gathers) {
        REPORT(judge, PROBLEM_GROUP_GATHERING,
               "`redoubt protect` has not finished. The members of the failover group %s may still "
               "have secrets and KMS keys of their own.",
               group->name);
        RUN(judge, IN(group->primary), "Unless it is still running", "protect");
    }
}

static void judge_affected_callers(struct judge *judge) {
    const struct failover_callers *affected = &judge->region->checks.affected;
    char many[COUNT_TEXT];

    if (affected->n == 0) {
        return;
    }
    REPORT(judge, PROBLEM_GROUP_FAILOVER_AFFECTS,
           "A failover of the group %s would change the access of %s whose policies name regions, "
           "such as %s.",
           affected->group, count_text(many, affected->n, "caller", "callers"), affected->names);
    for (size_t i = 0; i < judge->overview->n_regions; i++) {
        const struct overview_region *region = &judge->overview->regions[i];

        if (region->answers && !region->is_witness && region->n_groups > 0 &&
            region->level < LEVEL_OF_FIXED_REGIONS) {
            ADVISE(judge, UPGRADE, "Upgrade the nodes of %s.", region->region);
            RUN(judge, IN(region->region), "", "node raise-level");
            return;
        }
    }
    if (affected->has_whole_account) {
        RUN(judge, IN(judge->region->region),
            "To see who would gain access, and to prevent that change", "protect --fixed-regions");
    } else {
        RUN(judge, IN(judge->region->region), "To let only the signing region count",
            "failover-group update %s --fixed-regions", affected->group);
    }
}

void judge_failover_groups(struct judge *judge) {
    const struct overview_region *region = judge->region;
    char many[COUNT_TEXT];

    for (size_t i = 0; i < region->n_groups; i++) {
        const struct group_summary *group = &region->groups[i];
        if (overview_group_source(judge->overview, group) == group) {
            judge_primary(judge, group);
            judge_agreement(judge, group);
            judge_last_takeover(judge, group);
            judge_restarts(judge, group);
            judge_gathering(judge, group);
            for (size_t k = 0; k < group->n_members; k++) {
                judge_member(judge, group, &group->members[k]);
            }
        }
        if (group->conflicts > 0) {
            REPORT(judge, PROBLEM_GROUP_CONFLICTS,
                   "The failover group %s has %s for a decision. A conflict is a change that a "
                   "failover has lost, and that only %s has kept.",
                   group->name,
                   count_text(many, group->conflicts, "conflict that waits", "conflicts that wait"),
                   region->region);
            advise_conflicts(judge, group);
        }
    }
    judge_affected_callers(judge);
}
