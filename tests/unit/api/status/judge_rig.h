/* Provides a healthy overview of two regions, and functions that evaluate it. Only one program may
 * include this file, because it defines data. */
#ifndef TESTS_UNIT_API_STATUS_JUDGE_RIG_H
#define TESTS_UNIT_API_STATUS_JUDGE_RIG_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/status/overview.h"
#include "base/check.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SAY(member, text) (void)snprintf(member, sizeof(member), "%s", text)

enum { NOW_S = 1700000000, DAY_S = 24 * 60 * 60 };
#define NOW_MS ((int64_t)NOW_S * 1000)

/* `region` is us-east-1 and `west` is eu-west-1. `other` and `back` are the links between them. */
static struct overview_region region, west;
static struct replication_region other, back;
/* The reports of a failover group by `region` and by `west`. */
static struct group_summary own_group, west_group;
static bool was_reported[PROBLEM_KINDS];

static void be_healthy(void) {
    other = (struct replication_region){.region = "eu-west-1", .is_peer = true};
    region = (struct overview_region){.region = "us-east-1",
                                      .answers = true,
                                      .leader = 1,
                                      .level = 6,
                                      .others = &other,
                                      .n_others = 1};
    region.nodes[region.n_nodes++] = (struct overview_node){.id = 1,
                                                            .address = "a:1,a:2",
                                                            .answers = true,
                                                            .is_voter = true,
                                                            .is_leader = true,
                                                            .level_max = 6,
                                                            .disk_free = 50,
                                                            .disk_size = 100,
                                                            .certificate = "peer",
                                                            .ends_s = NOW_S + 90 * DAY_S,
                                                            .version = "0.3.0",
                                                            .checks.is_there = true};
    region.backup =
        (struct backup_brief){.is_there = true, .newest_ms = NOW_MS, .proven_ms = NOW_MS};
    region.checks = (struct overview_checks){.is_there = true,
                                             .counted_ms = NOW_MS,
                                             .risks.is_there = true,
                                             .is_overdue_known = true,
                                             .compares = true,
                                             .has_backup_target = true,
                                             .is_backup_known = true,
                                             .first_backup_ms = NOW_MS,
                                             .backup_interval_ms = 1000,
                                             .verify_interval_ms = 5000,
                                             .peers = {{.region = "eu-west-1"}},
                                             .n_peers = 1};
    back = (struct replication_region){.region = "us-east-1", .is_peer = true};
    west = region;
    SAY(west.region, "eu-west-1");
    SAY(west.checks.peers[0].region, "us-east-1");
    west.others = &back;
}

/* Every answer must lead to a step that does more than look, and `fix` must have every step. */
static void check_cure(const struct overview_problem *finding) {
    const struct cure *cure = &finding->cure;
    bool acts_on_yes = false, acts_on_no = false;

    for (const struct cure_step *step = cure->steps; step < cure->steps + cure->n_steps; step++) {
        const bool is_look = strcmp(step->act, "look") == 0;

        assert_int_equal(step->command[0] != '\0', is_look || strcmp(step->act, "run") == 0);
        assert_true(step->answer[0] == '\0' || cure->question_text[0] != '\0');
        assert_non_null(strstr(finding->fix, step->text));
        assert_non_null(strstr(finding->fix, step->command));
        acts_on_yes |= !is_look && strcmp(step->answer, "no") != 0;
        acts_on_no |= !is_look && strcmp(step->answer, "yes") != 0;
    }
    if (!acts_on_yes || !acts_on_no) {
        fail_msg("the cure of %s is incomplete: %s", finding->kind, finding->fix);
    }
}

static void note_kind(const struct overview_problem *finding) {
    for (unsigned kind = 0; kind < PROBLEM_KINDS; kind++) {
        was_reported[kind] |= strcmp(finding->kind, problem_kind_name(kind)) == 0;
    }
    check_cure(finding);
}

/* Evaluates `region` and `west`. The result is the caller's to overview_fini. */
static struct overview evaluate(void) {
    struct overview overview = {.region = "us-east-1",
                                .now_ms = NOW_MS,
                                .regions = calloc(2, sizeof(region)),
                                .n_regions = 2};

    assert_non_null(overview.regions);
    overview.regions[0] = region;
    overview.regions[1] = west;
    assert_int_equal(overview_judge(&overview), OK);
    overview.regions[0].others = overview.regions[1].others = NULL;
    overview.regions[0].groups = overview.regions[1].groups = NULL;
    overview.regions[0].probes = overview.regions[1].probes = NULL;
    for (size_t i = 0; i < overview.n_problems; i++) {
        note_kind(&overview.problems[i]);
    }
    for (size_t i = 0; i < overview.n_notices; i++) {
        note_kind(&overview.notices[i]);
    }
    for (size_t i = 0; i < overview.n_losses; i++) {
        note_kind(&overview.losses[i]);
    }
    return overview;
}

/* Returns the problems, one in each line. */
static char *judged(char *out, size_t size) {
    struct overview overview = evaluate();
    size_t len = 0;

    out[0] = '\0';
    for (size_t i = 0; i < overview.n_problems; i++) {
        const struct overview_problem *problem = &overview.problems[i];
        len += (size_t)snprintf(out + len, size - len, "%s%s | %s\n",
                                problem->is_urgent ? "! " : "", problem->what, problem->fix);
    }
    overview_fini(&overview);
    return out;
}

/* Returns the kinds of the problems, and those of the notices in parentheses. */
static const char *kinds_found(void) {
    static char out[1024];
    struct overview overview = evaluate();
    size_t len = 0;

    out[1] = '\0';
    for (size_t i = 0; i < overview.n_problems; i++) {
        len += (size_t)snprintf(out + len, sizeof(out) - len, " %s", overview.problems[i].kind);
    }
    for (size_t i = 0; i < overview.n_notices; i++) {
        len += (size_t)snprintf(out + len, sizeof(out) - len, " (%s)", overview.notices[i].kind);
    }
    overview_fini(&overview);
    return out + 1;
}

#define FINDS(kinds, ...)                                                                          \
    be_healthy();                                                                                  \
    __VA_ARGS__;                                                                                   \
    assert_string_equal(kinds_found(), kinds)

#define WRONG(what, ...)                                                                           \
    be_healthy();                                                                                  \
    __VA_ARGS__;                                                                                   \
    assert_string_equal(judged((char[8192]){""}, 8192), what)

#endif
