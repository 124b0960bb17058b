/* Runs the decisions of the failure detector for all members of a group. Each step of the clock
 * delivers one probe over every link, and then evaluates every member. */
#include "replication/groups/group_health.h"

#include "base/check.h"
#include "storage/groups/groups.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { A, B, C, D, E, MEMBERS_MAX, NOBODY = MEMBERS_MAX };
enum { STEP_MS = 100, LONG_MS = 120 * 1000 };

enum condition { UP, SILENT, REFUSING, LEADERLESS, REJECTING };

static char names[MEMBERS_MAX][8] = {"a-a-1", "b-b-1", "c-c-1", "d-d-1", "e-e-1"};

struct member {
    enum condition condition;
    Redoubt__Group group;
    Redoubt__GroupEpoch promised;
    Redoubt__GroupLog log;
    Redoubt__GroupPeer peers[MEMBERS_MAX], *peer_ptrs[MEMBERS_MAX];
    uint64_t head;
    int64_t clock_offset_ms;
    struct group_watch watch;
    Redoubt__GroupOpinion opinion;
    struct group_sighting others[MEMBERS_MAX];
    Redoubt__GroupOpinion heard[MEMBERS_MAX];
    bool is_cut[MEMBERS_MAX]; /* this member's probes do not get through */
    bool loses_pages;
    bool is_idle; /* it does not act on its decision */
    bool is_due;
};

static struct {
    unsigned n;
    uint64_t now_ms;
    uint64_t took_ms; /* the duration of the last run() */
    Redoubt__GroupConfig config;
    Redoubt__GroupMember listed[MEMBERS_MAX], *listed_ptrs[MEMBERS_MAX];
    char *preferred[MEMBERS_MAX];
    Redoubt__GroupEpoch epoch, offer;
    Redoubt__GroupHandover handover;
    struct member members[MEMBERS_MAX];
} t;

static void probe(struct member *from, unsigned to) {
    struct group_sighting *other = &from->others[to];
    const enum condition condition = from->is_cut[to] ? SILENT : t.members[to].condition;

    contact_note(&other->contact,
                 condition == SILENT     ? PROBE_LOST
                 : condition == REFUSING ? PROBE_REFUSED
                                         : PROBE_ANSWERED,
                 t.now_ms);
    other->is_absent = condition == REJECTING;
    if (condition == UP) {
        from->heard[to] = t.members[to].opinion;
        other->opinion = &from->heard[to];
        other->asked_ms = other->heard_ms = t.now_ms;
        from->peers[to].heard_ms += from->loses_pages ? 0 : 1;
    }
}

static void evaluate(unsigned self) {
    struct member *member = &t.members[self];
    struct group_scene scene = {.region = names[self],
                                .group = &member->group,
                                .log = &member->log,
                                .head = member->head,
                                .now_ms = t.now_ms,
                                .wall_ms = (int64_t)t.now_ms + member->clock_offset_ms};

    for (unsigned i = 0; i < t.n; i++) {
        if (i != self) {
            scene.others[scene.n_others++] = member->others[i];
        }
    }
    member->is_due =
        group_health_evaluate(&member->watch, &scene, &member->opinion) && !member->is_idle;
}

/* Returns the member that becomes a candidate within `ms`, and requires that it is the only one. */
static unsigned run(uint64_t ms) {
    unsigned candidate = NOBODY;

    for (t.took_ms = 0; candidate == NOBODY && t.took_ms < ms; t.took_ms += STEP_MS) {
        t.now_ms += STEP_MS;
        for (unsigned i = 0; i < t.n * t.n; i++) {
            if (i / t.n != i % t.n && t.members[i / t.n].condition == UP) {
                probe(&t.members[i / t.n], i % t.n);
            }
        }
        for (unsigned i = 0; i < t.n; i++) {
            if (t.members[i].condition == UP) {
                evaluate(i);
                assert_false(t.members[i].is_due && candidate != NOBODY);
                candidate = t.members[i].is_due ? i : candidate;
            }
        }
    }
    return candidate;
}

/* The pre-vote and the first evaluation may each take a step. */
static void expect(unsigned candidate, enum group_suspicion reason, uint64_t after_ms) {
    assert_int_equal(run(LONG_MS), candidate);
    assert_int_equal(t.members[candidate].watch.suspicion, reason);
    assert_in_range(t.took_ms, after_ms, after_ms + 3 * STEP_MS);
}

static void member_init(unsigned self) {
    struct member *member = &t.members[self];

    redoubt__group__init(&member->group);
    redoubt__group_log__init(&member->log);
    member->promised = t.epoch;
    member->group.config = &t.config;
    member->group.epoch = &t.epoch;
    member->group.promised = &member->promised;
    member->group.has_copy = member->group.is_confirmed = true;
    member->log.peers = member->peer_ptrs;
    for (unsigned i = 0; i < t.n; i++) {
        redoubt__group_peer__init(&member->peers[i]);
        member->peers[i].region = names[i];
        member->peers[i].has_copy = member->peers[i].knows_promises = true;
        member->others[i] =
            (struct group_sighting){.region = names[i], .contact = contact_begin(t.now_ms)};
        if (i != self) {
            member->peer_ptrs[member->log.n_peers++] = &member->peers[i];
        }
    }
    evaluate(self);
}

/* Makes a healthy group whose primary is A. */
static void begin(unsigned n) {
    memset(&t, 0, sizeof(t));
    t.n = n;
    t.now_ms = 1000;
    redoubt__group_config__init(&t.config);
    redoubt__group_epoch__init(&t.epoch);
    t.epoch.number = 1;
    t.epoch.region = names[A];
    t.config.members = t.listed_ptrs;
    t.config.n_members = n;
    t.config.preferred = t.preferred;
    for (unsigned i = 0; i < n; i++) {
        redoubt__group_member__init(&t.listed[i]);
        t.listed[i].region = names[i];
        t.listed_ptrs[i] = &t.listed[i];
    }
    for (unsigned i = 0; i < n; i++) {
        member_init(i);
    }
    assert_int_equal(run(10 * 1000), NOBODY);
}

static void cut(unsigned one, unsigned other, bool is_cut) {
    t.members[one].is_cut[other] = t.members[other].is_cut[one] = is_cut;
}

static void prefer(unsigned member) {
    t.preferred[t.config.n_preferred++] = names[member];
}

/* All members promise the candidate. */
static void promise(unsigned candidate) {
    for (unsigned i = 0; i < t.n; i++) {
        t.members[i].promised.number++;
        t.members[i].promised.began_ms++;
        t.members[i].promised.region = names[candidate];
    }
}

static void fence(unsigned target) {
    redoubt__group_handover__init(&t.handover);
    t.offer = t.epoch;
    t.offer.region = names[target];
    t.handover.epoch = &t.offer;
    t.handover.is_fenced = true;
    t.members[A].group.handover = &t.handover;
}

static void test_each_kind_of_loss_has_its_grace(void **state) {
    static const struct {
        enum condition condition;
        enum group_suspicion reason;
        uint64_t grace_ms;
    } cases[] = {{REFUSING, SUSPICION_REFUSED, HEALTH_REFUSED_MS},
                 {SILENT, SUSPICION_SILENT, HEALTH_SILENT_MS},
                 {LEADERLESS, SUSPICION_UNABLE, HEALTH_UNABLE_MS},
                 {REJECTING, SUSPICION_ABSENT, HEALTH_ABSENT_MS}};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(3);
        for (int repeat = 0; repeat < 20; repeat++) {
            t.members[A].condition = cases[i].condition;
            assert_int_equal(run(cases[i].grace_ms - STEP_MS), NOBODY);
            t.members[A].condition = UP;
            assert_int_equal(run(2 * STEP_MS), NOBODY);
        }
        t.members[A].condition = cases[i].condition;
        expect(B, cases[i].reason, cases[i].grace_ms);
    }
}

static void test_slow_elections_get_a_longer_grace(void **state) {
    static const struct {
        uint32_t timeout_ms;
        uint64_t grace_ms;
    } cases[] = {{500, HEALTH_UNABLE_MS}, {5000, 20 * 1000}, {UINT32_MAX, HEALTH_UNABLE_MAX_MS}};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(3);
        t.members[B].heard[A].election_ms = t.members[C].heard[A].election_ms = cases[i].timeout_ms;
        t.members[A].condition = LEADERLESS;
        expect(B, SUSPICION_UNABLE, cases[i].grace_ms);
    }
}

static void test_only_a_majority_with_one_time_deposes_a_wrong_clock(void **state) {
    for (int sign = -1; sign <= 1; sign += 2) {
        const int64_t wrong_ms = sign * (int64_t)(LIMIT_CLOCK_APART_MS + 1000);

        begin(3);
        t.members[A].clock_offset_ms = wrong_ms / 2;
        assert_int_equal(run(LONG_MS), NOBODY);
        t.members[A].clock_offset_ms = 0;
        t.members[B].clock_offset_ms = wrong_ms;
        assert_int_equal(run(LONG_MS), NOBODY);
        t.members[C].clock_offset_ms = -wrong_ms;
        assert_int_equal(run(LONG_MS), NOBODY);
        t.members[B].clock_offset_ms = t.members[C].clock_offset_ms = 0;
        assert_int_equal(run(LONG_MS), NOBODY);
        t.members[A].clock_offset_ms = wrong_ms;
        expect(B, SUSPICION_UNABLE, HEALTH_UNABLE_MS);
    }
}

static void test_one_refusal_is_not_enough(void **state) {
    begin(3);
    t.members[A].condition = REFUSING;
    assert_int_equal(run(STEP_MS), NOBODY);
    t.members[A].condition = SILENT;
    expect(B, SUSPICION_SILENT, HEALTH_SILENT_MS - STEP_MS);
}

static void test_no_single_link_causes_a_failover(void **state) {
    for (unsigned i = 0; i < 9; i++) {
        begin(3);
        t.members[i / 3].is_cut[i % 3] = true;
        assert_int_equal(run(LONG_MS), NOBODY);
        cut(i / 3, i % 3, true);
        assert_int_equal(run(LONG_MS), NOBODY);
    }
}

static void test_a_cut_that_moves_causes_no_failover(void **state) {
    begin(3);
    for (unsigned i = 0; i < 20; i++) {
        cut(A, B, i % 2 == 0);
        cut(A, C, i % 2 != 0);
        assert_int_equal(run(2 * HEALTH_SILENT_MS), NOBODY);
    }
}

static void test_a_minority_cannot_depose(void **state) {
    begin(5);
    cut(A, B, true);
    cut(A, C, true);
    assert_int_equal(run(LONG_MS), NOBODY);
    cut(A, D, true);
    expect(B, SUSPICION_SILENT, HEALTH_SILENT_MS);
}

static void test_the_links_return_one_by_one_after_a_partition(void **state) {
    begin(3);
    cut(A, B, true);
    cut(A, C, true);
    cut(B, C, true);
    assert_int_equal(run(LONG_MS), NOBODY);
    cut(B, C, false);
    assert_int_equal(run(HEALTH_SILENT_MS - 2 * STEP_MS), NOBODY);
    cut(A, C, false);
    assert_int_equal(run(LONG_MS), NOBODY);
}

static void test_a_vote_from_before_the_suspicion_does_not_count(void **state) {
    begin(3);
    cut(A, C, true);
    assert_int_equal(run(LONG_MS), NOBODY);
    cut(A, B, true);
    assert_int_equal(run(HEALTH_SILENT_MS - STEP_MS), NOBODY);
    assert_true(t.members[B].heard[C].is_missing);
    cut(B, C, true);
    assert_int_equal(run(LONG_MS), NOBODY);
}

static void test_an_old_vote_expires(void **state) {
    begin(5);
    t.members[A].condition = SILENT;
    cut(B, C, true);
    cut(B, D, true);
    cut(B, E, true);
    t.members[E].condition = SILENT;
    assert_int_equal(run(LONG_MS), NOBODY);
    cut(B, C, false);
    cut(C, D, true);
    assert_int_equal(run(LONG_MS), NOBODY);
    cut(B, C, true);
    cut(B, D, false);
    assert_int_equal(run(LONG_MS), NOBODY);
}

static void test_a_new_leader_begins_a_new_grace(void **state) {
    begin(3);
    t.members[A].condition = SILENT;
    assert_int_equal(run(HEALTH_SILENT_MS - STEP_MS), NOBODY);
    t.members[C].watch = (struct group_watch){0};
    expect(B, SUSPICION_SILENT, HEALTH_SILENT_MS);
}

static void test_elections_do_not_prolong_the_grace(void **state) {
    begin(3);
    t.members[A].condition = LEADERLESS;
    assert_int_equal(run(HEALTH_UNABLE_MS / 2), NOBODY);
    t.members[B].promised.term++;
    expect(B, SUSPICION_UNABLE, HEALTH_UNABLE_MS / 2);
}

static void test_members_without_a_vote(void **state) {
    for (unsigned i = 0; i < 5; i++) {
        begin(3);
        t.members[A].condition = SILENT;
        t.members[C].log.is_recovering = i == 0;
        t.members[C].group.is_confirmed = i != 1;
        t.members[C].group.has_copy = i != 2;
        t.listed[C].is_joining = i == 3;
        t.members[C].promised.round = i == 4;
        assert_int_equal(run(LONG_MS), NOBODY);
    }
}

static void test_a_paused_link_carries_no_vote(void **state) {
    begin(3);
    t.members[A].condition = SILENT;
    t.members[B].others[C].is_paused = t.members[C].others[B].is_paused = true;
    assert_int_equal(run(LONG_MS), NOBODY);
    t.members[B].others[C].is_paused = t.members[C].others[B].is_paused = false;
    expect(B, SUSPICION_SILENT, 0);
}

static void test_a_primary_whose_probes_are_lost_is_replaced(void **state) {
    begin(3);
    t.members[A].is_cut[B] = t.members[A].is_cut[C] = true;
    expect(B, SUSPICION_UNABLE, HEALTH_CUT_OFF_MS + HEALTH_UNABLE_MS);
}

static void test_a_primary_whose_pages_are_lost_is_replaced_unless_paused(void **state) {
    begin(3);
    t.members[A].loses_pages = true;
    t.members[A].others[B].is_paused = t.members[A].others[C].is_paused = true;
    assert_int_equal(run(LONG_MS), NOBODY);
    t.members[A].others[B].is_paused = t.members[A].others[C].is_paused = false;
    expect(B, SUSPICION_UNABLE, HEALTH_EXCHANGE_MS + HEALTH_UNABLE_MS);
}

static void test_a_recovering_member_is_no_majority_for_the_primary(void **state) {
    begin(3);
    t.members[A].is_cut[B] = true;
    assert_int_equal(run(LONG_MS), NOBODY);
    assert_int_equal(t.members[A].opinion.duty, REDOUBT__GROUP_DUTY__GROUP_DUTY_PRIMARY);
    t.members[A].peers[C].knows_promises = false;
    assert_int_equal(run(STEP_MS), NOBODY);
    assert_int_equal(t.members[A].opinion.duty, REDOUBT__GROUP_DUTY__GROUP_DUTY_NONE);
}

static void test_the_order_of_the_candidates(void **state) {
    static const unsigned order[] = {E, B, C, D};

    begin(5);
    prefer(A);
    prefer(D);
    prefer(E);
    t.members[D].log.failed = 1;
    t.members[A].condition = SILENT;
    for (size_t i = 0; i < ARRAY_LEN(order); i++) {
        expect(order[i], SUSPICION_SILENT, i == 0 ? HEALTH_SILENT_MS : HEALTH_TURN_MS);
        t.members[order[i]].is_idle = true;
    }
}

static void test_nobody_waits_for_a_member_that_cannot_take_over(void **state) {
    for (unsigned i = 0; i < 2; i++) {
        begin(5);
        t.members[A].condition = SILENT;
        t.members[B].condition = i == 0 ? SILENT : UP;
        t.members[B].log.is_recovering = true;
        expect(C, SUSPICION_SILENT, HEALTH_SILENT_MS);
    }
}

static void test_there_is_no_failback(void **state) {
    begin(3);
    prefer(C);
    assert_int_equal(run(LONG_MS), NOBODY);
}

static void test_a_candidate_that_is_gone_is_replaced(void **state) {
    begin(3);
    promise(B);
    t.members[B].condition = SILENT;
    expect(A, SUSPICION_SILENT, HEALTH_SILENT_MS);
}

static void test_a_candidate_that_is_no_member_is_replaced(void **state) {
    begin(3);
    promise(E);
    expect(A, SUSPICION_ABSENT, HEALTH_ABSENT_MS);
}

static void test_a_restarted_primary_that_cannot_finish_is_replaced(void **state) {
    begin(3);
    t.members[A].log.is_recovering = true;
    for (unsigned i = 0; i < t.n; i++) {
        t.members[i].promised.round++;
    }
    cut(A, B, true);
    expect(B, SUSPICION_SILENT, HEALTH_STUCK_MS);
}

static void test_stuck_candidates_take_turns_with_a_bounded_backoff(void **state) {
    static const unsigned order[] = {B, C, D, E, B, C, D};
    static const uint64_t seconds[] = {5, 10, 20, 40, 40, 40};

    begin(5);
    t.members[A].condition = SILENT;
    for (size_t i = 0; i < ARRAY_LEN(seconds); i++) {
        promise(order[i]);
        expect(order[i + 1], SUSPICION_STUCK, seconds[i] * 1000);
    }
}

static void test_a_candidate_that_makes_progress_has_more_time(void **state) {
    begin(3);
    t.members[A].condition = SILENT;
    promise(B);
    for (uint64_t ms = 0; ms < HEALTH_CANDIDACY_MAX_MS; ms += 4000) {
        t.members[B].peers[C].received++;
        assert_int_equal(run(4000), NOBODY);
    }
    t.members[B].head++;
    expect(C, SUSPICION_STUCK, 0);
}

static void test_a_fenced_primary_takes_the_group_back(void **state) {
    begin(3);
    fence(B);
    t.members[B].condition = SILENT;
    expect(A, SUSPICION_FENCED, HEALTH_SILENT_MS);
    assert_false(t.members[A].opinion.is_missing);

    begin(3);
    fence(B);
    expect(A, SUSPICION_FENCED, HEALTH_FENCED_MS);
}

static void test_a_fenced_primary_leaves_a_target_that_has_a_majority(void **state) {
    begin(3);
    fence(B);
    cut(A, B, true);
    promise(B);
    t.members[A].promised = t.epoch;
    t.members[B].group.epoch = t.members[C].group.epoch = &t.members[B].promised;
    assert_int_equal(run(LONG_MS), NOBODY);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_kind_of_loss_has_its_grace),
        cmocka_unit_test(test_slow_elections_get_a_longer_grace),
        cmocka_unit_test(test_only_a_majority_with_one_time_deposes_a_wrong_clock),
        cmocka_unit_test(test_one_refusal_is_not_enough),
        cmocka_unit_test(test_no_single_link_causes_a_failover),
        cmocka_unit_test(test_a_cut_that_moves_causes_no_failover),
        cmocka_unit_test(test_a_minority_cannot_depose),
        cmocka_unit_test(test_the_links_return_one_by_one_after_a_partition),
        cmocka_unit_test(test_a_vote_from_before_the_suspicion_does_not_count),
        cmocka_unit_test(test_an_old_vote_expires),
        cmocka_unit_test(test_a_new_leader_begins_a_new_grace),
        cmocka_unit_test(test_elections_do_not_prolong_the_grace),
        cmocka_unit_test(test_members_without_a_vote),
        cmocka_unit_test(test_a_paused_link_carries_no_vote),
        cmocka_unit_test(test_a_primary_whose_probes_are_lost_is_replaced),
        cmocka_unit_test(test_a_primary_whose_pages_are_lost_is_replaced_unless_paused),
        cmocka_unit_test(test_a_recovering_member_is_no_majority_for_the_primary),
        cmocka_unit_test(test_the_order_of_the_candidates),
        cmocka_unit_test(test_nobody_waits_for_a_member_that_cannot_take_over),
        cmocka_unit_test(test_there_is_no_failback),
        cmocka_unit_test(test_a_candidate_that_is_gone_is_replaced),
        cmocka_unit_test(test_a_candidate_that_is_no_member_is_replaced),
        cmocka_unit_test(test_a_restarted_primary_that_cannot_finish_is_replaced),
        cmocka_unit_test(test_stuck_candidates_take_turns_with_a_bounded_backoff),
        cmocka_unit_test(test_a_candidate_that_makes_progress_has_more_time),
        cmocka_unit_test(test_a_fenced_primary_takes_the_group_back),
        cmocka_unit_test(test_a_fenced_primary_leaves_a_target_that_has_a_majority),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
