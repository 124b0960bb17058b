/* Says in three sentences what a site's outage means: what has happened, what clients experience,
 * and what to do next. `redoubt status` and the console begin with them. */
#include "api/status/overview_judge.h"
#include "base/print.h"

#include <string.h>

#define SAY(text, ...)                                                                             \
    (judge_append(text, "%s", (text)[0] != '\0' ? " " : ""), judge_append(text, __VA_ARGS__))

static bool is_kind(const struct overview_problem *problem, enum problem_kind kind) {
    return strcmp(problem->kind, problem_kind_name(kind)) == 0;
}

static bool is_outage(const struct overview_problem *problem) {
    return is_kind(problem, PROBLEM_REGION_DOWN) || is_kind(problem, PROBLEM_WITNESS_DOWN);
}

/* Returns the number of sites and witnesses that are down. */
static size_t say_what_happened(struct overview *overview) {
    char *text = overview->summary.happened;
    size_t n = 0, n_named = 0;

    for (size_t i = 0; i < overview->n_problems; i++) {
        n += is_outage(&overview->problems[i]);
    }
    for (size_t i = 0; i < overview->n_problems; i++) {
        const struct overview_problem *problem = &overview->problems[i];

        if (is_outage(problem)) {
            n_named++;
            judge_append(text, "%s%s%s",
                         n_named == 1   ? ""
                         : n_named == n ? " and "
                                        : ", ",
                         problem->region,
                         is_kind(problem, PROBLEM_WITNESS_DOWN) ? " (a witness)" : "");
        }
    }
    if (n > 0) {
        judge_append(text, n == 1 ? " is down" : " are down");
        judge_append(text, n > 1 && n + 1 == overview->n_regions ? ", or %s is cut off." : "%.0s.",
                     overview->region);
    }
    return n;
}

static void say_group(struct overview *overview, const struct group_summary *group, bool is_only) {
    const char *subject =
        is_only && group->has_whole_account ? "The account" : SAYING("The group %s", group->name);
    char *text = overview->summary.clients;

    if (!overview_group_is_writable(overview, group)) {
        overview->summary.is_contained = false;
        SAY(text, "%s takes no writes.", subject);
        return;
    }
    if (judge_is_out_of_service(judge_find_region(overview, group->deposed))) {
        SAY(text, "%s has failed over to %s, and its clients read and write as before.", subject,
            group->primary);
    } else {
        SAY(text, "%s works as before.", subject);
    }
    if (is_only && group_summary_needs_majority(group) && group->spare == 0) {
        SAY(text, "The loss of another site would stop writes.");
    }
}

static void say_groups(struct overview *overview) {
    const struct group_summary *groups[GROUP_SUMMARIES];
    size_t n = 0;

    for (size_t i = 0; i < overview->n_regions; i++) {
        for (size_t k = 0; k < overview->regions[i].n_groups && n < ARRAY_LEN(groups); k++) {
            groups[n] = &overview->regions[i].groups[k];
            n += overview_group_source(overview, groups[n]) == groups[n];
        }
    }
    /* The text may not have room for all groups, so those without writes come first. */
    for (size_t i = 0; i < 2 * n; i++) {
        if (overview_group_is_writable(overview, groups[i % n]) == (i >= n)) {
            say_group(overview, groups[i % n], n == 1);
        }
    }
}

static void say_own_data(struct overview *overview, const char *lost) {
    const struct region_risks risks = overview_last_risks(overview, lost);
    char *text = overview->summary.clients, many[COUNT_TEXT];

    if (!risks.is_there) {
        SAY(text, "It is not known whether %s has secrets outside failover groups.", lost);
    }
    if (risks.secrets > 0) {
        SAY(text, "Only %s has %s.", lost,
            count_text(many, risks.secrets, "secret, which is unavailable",
                       "secrets, which are unavailable"));
    }
    if (risks.keys > 0) {
        SAY(text, "Only %s has %s.", lost,
            count_text(many, risks.keys, "KMS key, which is unavailable",
                       "KMS keys, which are unavailable"));
    }
    if (risks.replicated > 0) {
        SAY(text, "%s of %s can only be read from replicas.",
            count_text(many, risks.replicated, "secret", "secrets"), lost);
    }
}

/* Writes come back before a site does, so their cure comes first. */
static void say_next_step(struct overview *overview) {
    static const enum problem_kind order[] = {PROBLEM_GROUP_NO_PRIMARY, PROBLEM_GROUP_NO_MAJORITY,
                                              PROBLEM_IDENTITIES_UNWRITABLE, PROBLEM_REGION_DOWN,
                                              PROBLEM_WITNESS_DOWN};

    for (size_t i = 0; i < ARRAY_LEN(order) * overview->n_problems; i++) {
        const struct overview_problem *problem = &overview->problems[i % overview->n_problems];
        struct cure cure = problem->cure;

        if (is_kind(problem, order[i / overview->n_problems])) {
            for (size_t k = 0; k < cure.n_steps; k++) {
                cure.n_steps = cure.steps[k].command[0] != '\0' ? k + 1 : cure.n_steps;
            }
            cure_write(&cure, overview->summary.next, sizeof(overview->summary.next));
            return;
        }
    }
}

void judge_summarize(struct overview *overview) {
    struct overview_summary *summary = &overview->summary;

    *summary = (struct overview_summary){.is_contained = true};
    if (say_what_happened(overview) == 0) {
        return;
    }
    say_groups(overview);
    for (size_t i = 0; i < overview->n_problems; i++) {
        if (is_kind(&overview->problems[i], PROBLEM_REGION_DOWN)) {
            say_own_data(overview, overview->problems[i].region);
        } else if (is_kind(&overview->problems[i], PROBLEM_IDENTITIES_UNWRITABLE)) {
            SAY(summary->clients, "Users, keys and policies cannot be changed.");
        }
    }
    say_next_step(overview);
}
