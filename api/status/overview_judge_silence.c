/* Reports a region that did not return its status, and says how to go on if it is lost. The cure
 * depends only on the present state, so it continues where an interrupted cure has stopped. */
#include "api/status/overview_judge.h"
#include "base/shell.h"

#include <string.h>

/* The failover groups of which the silent region is a member. */
struct memberships {
    const struct group_summary *first;
    const char *first_at; /* the region that has reported `first` */
    size_t n;
    const struct group_summary *led; /* a group whose primary is the silent region, or NULL */
    const char *heir;                /* the region that has reported `led` */
    bool may_lose;       /* a group that the silent region leads does not wait for a majority */
    bool lacks_majority; /* one of the groups has no majority */
};

static struct memberships find_memberships(const struct judge *judge) {
    const struct overview *overview = judge->overview;
    const char *silent = judge->region->region;
    struct memberships found = {.n = 0};

    for (size_t i = 0; i < overview->n_regions; i++) {
        for (size_t k = 0; k < overview->regions[i].n_groups; k++) {
            const struct group_summary *group = &overview->regions[i].groups[k];
            const bool is_primary = strcmp(group->primary, silent) == 0;

            if (overview_group_source(overview, group) != group ||
                (!is_primary && !group_summary_lists(group, silent))) {
                continue;
            }
            if (found.n++ == 0) {
                found.first = group;
                found.first_at = overview->regions[i].region;
            }
            if (is_primary && found.led == NULL) {
                found.led = group;
                found.heir = overview->regions[i].region;
            }
            found.may_lose |= is_primary && !group_summary_needs_majority(group);
            found.lacks_majority |= group_summary_needs_majority(group) && !group->has_majority;
        }
    }
    return found;
}

/* Returns a working region that shares the identities, but is no member of the group, or NULL. */
static const char *find_successor(const struct overview *overview,
                                  const struct group_summary *group) {
    for (size_t i = 0; i < overview->n_regions; i++) {
        const struct overview_region *region = &overview->regions[i];

        if (region->answers && !judge_is_out_of_service(region) &&
            region->checks.copies_identities && judge_find_group(region, group) == NULL &&
            !group_summary_lists(group, region->region)) {
            return region->region;
        }
    }
    return NULL;
}

/* Returns true if the answer "no" has no step yet. Its first step must name the condition. */
static bool is_first(const struct judge *judge) {
    const struct cure *cure = &judge->draft.cure;

    return strcmp(cure->steps[cure->n_steps - 1].answer, "no") != 0;
}

#define IF_LOST(judge) (is_first(judge) ? "If the region is lost" : "")

/* The members of a group other than the silent region, with the witnesses. */
struct remainder {
    size_t n_working, n_silent;
};

static struct remainder count_remainder(const struct judge *judge,
                                        const struct group_summary *group) {
    struct remainder remainder = {0, 0};

    for (size_t i = 0; i < judge->overview->n_regions; i++) {
        const struct overview_region *region = &judge->overview->regions[i];

        if (region != judge->region && (judge_find_group(region, group) != NULL ||
                                        group_summary_lists(group, region->region))) {
            remainder.n_working += region->answers ? 1 : 0;
            remainder.n_silent += region->answers ? 0 : 1;
        }
    }
    return remainder;
}

/* `protect` takes in every peer, and fails if one is silent. A region that was invited and has
 * never joined would block it for ever, so the command leaves out all silent regions. */
static void advise_protect(struct judge *judge, const char *at) {
    const size_t room = CURE_COMMAND - sizeof("redoubt protect --without  --without ") -
                        strlen(judge->region->region);
    char others[OVERVIEW_SENTENCE] = "";

    for (size_t i = 0; i < judge->overview->n_regions; i++) {
        const struct overview_region *region = &judge->overview->regions[i];

        if (region != judge->region && !region->answers && !region->is_running &&
            strlen(others) + strlen(region->region) <= room) {
            judge_append(others, " --without %s", SHELL(region->region));
        }
    }
    RUN(judge, IN(at), IF_LOST(judge), "protect%s --without %s", others, judge->region->region);
}

static bool lacks_members(const struct judge *judge, const struct group_summary *group) {
    return count_remainder(judge, group).n_working < (group->is_automatic ? 3 : 2);
}

/* A spare region takes the lost site's place without a new machine. So do the remaining members, if
 * they are enough and `protect` has not chosen the group's sites. */
static bool may_keep_name(const struct judge *judge, const struct group_summary *group) {
    return judge_find_region_below(judge->overview, LEVEL_OF_GENERATIONS) == NULL &&
           find_successor(judge->overview, group) == NULL &&
           (group->is_from_protect || lacks_members(judge, group));
}

/* `protect` needs all other members. After the loss of several members, the cure therefore changes
 * one member at a time. */
static void advise_replacement(struct judge *judge, const struct group_summary *group,
                               const char *at) {
    const char *silent = judge->region->region;
    const char *successor = find_successor(judge->overview, group);
    const struct remainder remainder = count_remainder(judge, group);
    const bool needs_machine = successor == NULL && lacks_members(judge, group);

    if (needs_machine) {
        judge_advise_invitation(judge,
                                is_first(judge)
                                    ? "If the region is lost, provide a machine for a new one."
                                    : "Provide a machine for a new region.",
                                NULL);
    }
    if (group->is_from_protect && group->is_automatic && remainder.n_silent == 0) {
        advise_protect(judge, at);
        return;
    }
    if (successor != NULL) {
        RUN(judge, IN(at),
            SAYING(is_first(judge) ? "If the region is lost, let %s take its place"
                                   : "To let %s take its place",
                   successor),
            "failover-group update %s --add-region %s", group->name, successor);
    } else if (needs_machine) {
        RUN(judge, IN(at), "", "failover-group update %s --add-region NEW_REGION", group->name);
    }
    RUN(judge, IN(at), IF_LOST(judge), "failover-group update %s --remove-region %s", group->name,
        silent);
}

/* Returns true if the identities cannot be changed, and a problem of its own says what to do. */
static bool have_identities_stopped(const struct overview *overview) {
    const struct group_summary *group = judge_find_identities(overview);

    return group != NULL && !judge_are_identities_writable(overview, group);
}

static bool may_lose_identities(const struct judge *judge) {
    const struct group_summary *group = judge_find_identities(judge->overview);

    return group == NULL || (strcmp(group->primary, judge->region->region) == 0 &&
                             !group_summary_needs_majority(group));
}

static void advise_after_loss(struct judge *judge) {
    const struct overview *overview = judge->overview;
    const struct memberships groups = find_memberships(judge);
    const char *silent = judge->region->region, *own = overview->region;
    const struct overview_region *asker = judge_find_region(overview, own);
    const struct overview_region *holder = judge_find_replicas(overview, silent);

    if (asker != NULL && asker->is_witness) {
        ADVISE(judge, DECIDE, "If the region is lost, run `redoubt status` in a full member.");
        return;
    }
    if (groups.lacks_majority || (groups.led == NULL && have_identities_stopped(overview))) {
        ADVISE(judge, CURE_OTHERS,
               "If the region is lost, first let its groups take writes again, as their problems "
               "say. Then run `redoubt status` again.");
        return;
    }
    if (groups.led != NULL) {
        RUN(judge, IN(groups.heir), "If the region is lost", "failover --to %s%s", groups.heir,
            groups.may_lose || may_lose_identities(judge) ? " --accept-data-loss" : "");
    }
    if (holder != NULL) {
        RUN(judge, IN(holder->region),
            groups.led != NULL ? "For its secrets outside failover groups"
                               : "If the region is lost",
            "region promote %s", silent);
    }
    if (judge_find_identities(overview) == NULL &&
        judge_find_failed_home(overview, asker) == judge->region && groups.led == NULL) {
        RUN(judge, IN(own),
            is_first(judge) ? "If the region is lost" : "For the users, keys and policies",
            "region move-home %s --force", own);
    }
    if (groups.n > 0 && may_keep_name(judge, groups.first)) {
        judge_advise_invitation(judge,
                                is_first(judge)
                                    ? "If the site is lost, provide a new machine for it."
                                    : "Provide a new machine for the site.",
                                judge->region);
        return;
    }
    if (groups.n > 0) {
        advise_replacement(judge, groups.first, groups.first_at);
    }
    if (groups.n > 1) {
        LOOK(judge, IN(own), "For its next group", "status");
    } else {
        RUN(judge, EVERYWHERE_BUT(silent),
            groups.n > 0      ? ""
            : is_first(judge) ? "If the region is lost, and you do not restore it from a backup"
                              : "Unless you restore it from a backup",
            "region remove %s --force", silent);
    }
}

/* Advises the steps for a lost region only if no other region can reach it either. */
void judge_silence(struct judge *judge) {
    const struct overview *overview = judge->overview;
    const struct overview_region *region = judge->region;
    size_t n_answering = 0;

    if (region->is_running) {
        REPORT(judge, PROBLEM_UNCHECKED, "The region is running, but was not checked: %s.",
               region->why);
        LOOK(judge, IN(region->region), "To see its problems", "status");
        ADVISE(judge, REMOVE_CAUSE, "Repair them.");
        return;
    }
    REPORT(judge, region->reached_by[0] != '\0' ? PROBLEM_PEER_UNREACHABLE : PROBLEM_REGION_DOWN,
           "The region does not answer (%s).", region->why);
    if (region->reached_by[0] != '\0') {
        EXPLAIN(judge, " It is not lost: %s reaches it.", region->reached_by);
        judge_explain_waiting_changes(judge, overview->region, region->region);
        ADVISE_AT(judge, BETWEEN(overview->region, region->region), REPAIR_LINK,
                  "Repair the connection between %s and %s. Do not promote any replicas.",
                  overview->region, region->region);
        return;
    }
    judge_explain_effects(judge);
    for (size_t i = 0; i < overview->n_regions; i++) {
        n_answering += overview->regions[i].answers ? 1 : 0;
    }
    if (overview->n_regions > 2 && n_answering == 1) {
        ADVISE_AT(judge, BETWEEN(overview->region, region->region), REPAIR_LINK,
                  "No peer answers, so %s itself may be cut off. Check the status from another "
                  "region first.",
                  overview->region);
    }
    judge_ask(judge, CURE_WILL_RETURN, region->region,
              SAYING("Will %s come back?", region->region));
    ADVISE(judge, START, "Check the nodes of %s.", region->region);
    OTHERWISE(judge);
    advise_after_loss(judge);
}
