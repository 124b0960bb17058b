/* Reports a region that doubts its own state (api/serving/recovery.h). */
#include "api/status/overview_judge.h"

#include "replication/groups/doubt.h"

#include <string.h>

static void report_recovering(struct judge *judge, const struct overview_node_checks *checks) {
    const char *own = judge->region->region, *owing = checks->awaited_regions;
    char peer[REGION_TEXT] = "";

    REPORT(judge, PROBLEM_REGION_RECOVERING,
           "The region may have lost a failover group, so it %s. It waits for an answer from %s.",
           checks->not_ready[0] != '\0' ? "serves no clients" : "is not current", owing);
    judge->draft.is_urgent = checks->not_ready[0] != '\0';
    (void)region_list_take(&owing, peer);
    judge_ask(judge, CURE_WILL_RETURN, owing[0] == '\0' ? peer : "",
              "Will any of these regions come back?");
    if (overview_find_probe(judge->region, peer) == NULL) {
        ADVISE(judge, REMOVE_CAUSE,
               "%s is not a peer of %s. Add it and the group's other members there with `redoubt "
               "region add`.",
               peer, own);
    } else {
        ADVISE(judge, CURE_OTHERS, "Start or reconnect them. The region then recovers by itself.");
    }
    OTHERWISE(judge);
    RUN(judge, IN(own), "If they are lost for good, and the region's older state will do",
        "region accept-state --accept-data-loss");
}

static void report_newcomer(struct judge *judge) {
    const char *own = judge->region->region;

    REPORT(judge, PROBLEM_REGION_NOT_MEMBER,
           "The region is not a member of the group that has its clients' secrets, so "
           "it is not current.");
    judge_ask(judge, CURE_IS_WANTED, own, SAYING("Should %s stay outside the group?", own));
    RUN(judge, IN(own), "If it is meant to stay outside", "region accept-state");
    OTHERWISE(judge);
    ADVISE(judge, CURE_OTHERS, "Otherwise cure any problems first.");
    for (size_t i = 0; i < judge->overview->n_regions; i++) {
        const struct overview_region *member = &judge->overview->regions[i];

        for (size_t k = 0; k < member->n_groups && !member->is_witness; k++) {
            if (member->groups[k].has_whole_account) {
                RUN(judge, IN(member->region), "Then", "protect");
                return;
            }
        }
    }
    ADVISE(judge, DECIDE, "Then add it to its former group with `redoubt failover-group update`.");
}

void judge_advise_without_copy(struct judge *judge, const char *condition) {
    const struct overview_region *region = judge->region;

    EXPLAIN(judge, " %s has no complete copy, so it cannot take over.", region->region);
    ADVISE(judge, DECIDE,
           "%s, restore a member from its newest backup with `redoubt backup restore`.", condition);
    for (size_t i = 0; i < region->n_nodes; i++) {
        if (region->nodes[i].is_leader &&
            strcmp(region->nodes[i].checks.state, "recovering") == 0) {
            RUN(judge, IN(region->region), "To serve the region's older state meanwhile",
                "region accept-state --accept-data-loss");
        }
    }
}

static bool is_recovering_leader(const struct overview_node *node) {
    return node->is_leader && node->checks.awaited_regions[0] != '\0';
}

bool judge_is_recovering(const struct overview_region *region) {
    for (size_t i = 0; i < region->n_nodes; i++) {
        if (is_recovering_leader(&region->nodes[i])) {
            return true;
        }
    }
    return false;
}

void judge_doubts(struct judge *judge) {
    for (size_t i = 0; i < judge->region->n_nodes; i++) {
        const struct overview_node *node = &judge->region->nodes[i];

        if (is_recovering_leader(node)) {
            report_recovering(judge, &node->checks);
        } else if (node->is_leader && node->checks.is_newcomer) {
            report_newcomer(judge);
        }
    }
}
