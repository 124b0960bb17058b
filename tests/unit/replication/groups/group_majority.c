/* Exchanges the messages of a failover group with --acks majority by hand. The group has three
 * members, and EAST is the first primary. */
#include "tests/unit/replication/groups/group_members.h"

#include "state/commands/groups/group_step.h"
#include "storage/groups/group_quorum.h"

enum { MEMBERS = 3, ROUNDS = 5 };

#define KEY "alias/rare"

struct trio {
    struct region regions[MEMBERS];
    struct region *east, *west, *europe;
    struct world world;
    uint64_t term;
    unsigned tokens;
    Redoubt__Result *result; /* owned; of the latest request */
};

static void call_member(struct region *from, struct region *to) {
    AUTO(group_work_fini) struct group_work state = state_of(from);

    if (state.group != NULL && group_peer(state.log, to->m.region) != NULL) {
        talk(from, to,
             group_peer_agrees(state.group, group_peer(state.log, to->m.region)) &&
                 !group_is_busy(state.group, state.log) &&
                 (group_is_led_by(state.group, from->m.region) ||
                  group_is_sought_by(state.group, to->m.region)));
    }
}

static void connect_pair(struct region *a, struct region *b) {
    for (int i = 0; i < ROUNDS; i++) {
        call_member(a, b);
        call_member(b, a);
    }
}

static void connect_all(struct trio *t) {
    for (int i = 0; i < 2 * MEMBERS; i++) {
        connect_pair(&t->regions[i % MEMBERS], &t->regions[(i + 1) % MEMBERS]);
    }
}

static void restart(struct trio *t, struct region *r) {
    region_restart(r);
    groups_begin_term(r->m.txns[0], ++t->term, r->m.revisions, TERM_AFTER_RESTART);
    txn_commit(r->m.txns[0], ++r->m.index);
}

/* Returns the code of the result. The group gets the first `n` regions, and maps KEY. */
static enum errc configure(struct trio *t, size_t n, bool acks_majority, bool is_automatic) {
    AUTO(group_work_fini) struct group_work state = state_of(t->east);
    char name[] = "g", account[] = ACCOUNT, key[] = KEY;
    Redoubt__GroupMember members[MEMBERS], *ptrs[MEMBERS];
    Redoubt__RegionalName names[MEMBERS], *name_ptrs[MEMBERS];
    Redoubt__GroupMapping mapping = REDOUBT__GROUP_MAPPING__INIT;
    Redoubt__GroupConfig config = REDOUBT__GROUP_CONFIG__INIT;
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;

    for (size_t i = 0; i < n; i++) {
        redoubt__group_member__init(ptrs[i] = &members[i]);
        redoubt__regional_name__init(name_ptrs[i] = &names[i]);
        names[i].region = members[i].region = t->regions[i].m.region;
        names[i].name = key;
    }
    config.name = config.prefix = name;
    config.account = account;
    config.members = ptrs;
    config.n_members = n;
    config.keys = &(Redoubt__GroupMapping *){&mapping};
    config.n_keys = 1;
    mapping.names = name_ptrs;
    mapping.n_names = n;
    FIELD_SET(&config, version, state.group != NULL ? state.group->config->version : 0);
    FIELD_SET(&config, acks_majority, acks_majority);
    FIELD_SET(&config, is_automatic, is_automatic);
    FIELD_SET(&order, id, ID);
    FIELD_SET(&order, now_ms, clock_ms);
    FIELD_SET(&order, kind,
              state.group != NULL ? REDOUBT__GROUP_ORDER_KIND__GROUP_UPDATE
                                  : REDOUBT__GROUP_ORDER_KIND__GROUP_CREATE);
    order.config = &config;
    Redoubt__Result *result = machine_apply(&t->east->m, COMMAND_GROUP_ORDER, &order.base);
    const enum errc code = (enum errc)result->code;

    command_result_free(result);
    return code;
}

static void keep_result(struct trio *t, Redoubt__Result *result) {
    assert_int_equal(result->code, OK);
    assert_non_null(result->group_ticket);
    command_result_free(t->result);
    t->result = result;
}

static void token_of(unsigned number, char token[LIMIT_TOKEN + 1]) {
    (void)snprintf(token, LIMIT_TOKEN + 1, "%032u", number);
}

/* Returns the number of the version's token. */
static unsigned write_secret(struct trio *t, struct region *r, const char *name, const char *text) {
    char token[LIMIT_TOKEN + 1];
    const struct call call = {.name = name, .suffix = "AbCdEf", .token = token, .text = text};

    token_of(++t->tokens, token);
    keep_result(t, count_versions(r, name) < 0 ? region_create(r, &call) : region_put(r, &call));
    return t->tokens;
}

static void expect_text(struct region *r, const char *name, unsigned number, const char *text) {
    char token[LIMIT_TOKEN + 1];

    token_of(number, token);
    expect_opens(r, name, "AbCdEf", token, text);
}

/* Creates a secret that only the regions with the alias KEY can store. */
static void write_under_key(struct trio *t, const char *name) {
    (void)write_secret(t, t->east, name, NULL);
    keep_result(
        t, do_update(&t->east->m, &(struct call){.name = name, .suffix = "AbCdEf", .key = KEY}));
}

static void read_secret(struct trio *t, struct region *r, const char *name) {
    AUTO(group_work_fini) struct group_work state = state_of(r);
    Redoubt__GroupBarrier barrier = REDOUBT__GROUP_BARRIER__INIT;
    char *names[] = {(char *)(uintptr_t)name};

    FIELD_SET(&barrier, id, ID);
    FIELD_SET(&barrier, now_ms, clock_ms);
    barrier.epoch = state.group->epoch;
    barrier.names = names;
    barrier.n_names = 1;
    keep_result(t, machine_apply(&r->m, COMMAND_GROUP_BARRIER, &barrier.base));
}

/* Checks the ticket of the latest request. */
static enum group_ack ack(const struct trio *t, struct region *r) {
    AUTO(group_work_fini) struct group_work state = state_of(r);

    return group_ticket_check(state.group, state.log, t->result->group_ticket, NULL);
}

/* The responses to the voter's pages are lost, so the voter does not learn of the takeover. */
static void elect(struct region *candidate, struct region *voter) {
    candidate->m.now_ms = clock_ms += 10000;
    fail_over(candidate, NULL);
    for (int i = 0; i < ROUNDS && !leads(candidate); i++) {
        call_member(candidate, voter);
        talk(voter, candidate, false);
        redoubt__wire_verdicts__free_unpacked(send_message(voter, candidate, true), NULL);
    }
}

static int set_up_regions(void **state) {
    static const char *const names[] = {EAST, WEST, "eu-central-1"};
    struct trio *t = calloc(1, sizeof(*t));

    assert_non_null(t);
    t->world = *world_system();
    t->world.wall_ms = test_wall_ms;
    clock_ms = KIT_NOW;
    for (int i = 0; i < MEMBERS; i++) {
        region_init(&t->regions[i], names[i]);
        t->regions[i].is_trusting = true;
        t->regions[i].world = &t->world;
        region_raise_level(&t->regions[i]);
    }
    t->east = &t->regions[0];
    t->west = &t->regions[1];
    t->europe = &t->regions[2];
    region_make_key(t->east, KEY);
    *state = t;
    return 0;
}

static int set_up(void **state) {
    (void)set_up_regions(state);
    struct trio *t = *state;

    assert_int_equal(configure(t, MEMBERS, true, true), OK);
    (void)write_secret(t, t->east, "g/a", "first");
    connect_all(t);
    return 0;
}

static int tear_down(void **state) {
    struct trio *t = *state;

    for (int i = 0; i < MEMBERS; i++) {
        region_fini(&t->regions[i]);
    }
    command_result_free(t->result);
    free(t);
    return 0;
}

static void a_new_group_acknowledges_nothing_alone(void **state) {
    struct trio *t = *state;

    assert_int_equal(configure(t, MEMBERS, true, false), OK);
    (void)write_secret(t, t->east, "g/a", "first");
    assert_int_equal(ack(t, t->east), GROUP_ACK_WAITING);
    connect_pair(t->east, t->west);
    assert_int_equal(ack(t, t->east), GROUP_ACK_STORED);
}

/* Europe has its copy, but East has not heard of that. */
static void a_primary_that_is_listed_as_joining_has_no_vote(void **state) {
    struct trio *t = *state;

    assert_int_equal(configure(t, MEMBERS, true, false), OK);
    connect_pair(t->east, t->west);
    talk(t->east, t->europe, false);
    redoubt__wire_verdicts__free_unpacked(send_message(t->east, t->europe, true), NULL);
    elect(t->europe, t->east);
    connect_pair(t->europe, t->west);
    assert_true(leads(t->europe));
    (void)write_secret(t, t->europe, "g/a", "first");
    connect_pair(t->europe, t->west);
    assert_int_equal(ack(t, t->europe), GROUP_ACK_WAITING);
    connect_pair(t->europe, t->east);
    assert_int_equal(ack(t, t->europe), GROUP_ACK_STORED);
    (void)write_secret(t, t->europe, "g/b", "second");
    connect_pair(t->europe, t->west);
    assert_int_equal(ack(t, t->europe), GROUP_ACK_STORED);
}

static bool is_recovering(struct region *r) {
    AUTO(group_work_fini) struct group_work state = state_of(r);

    return group_is_recovering(state.group, state.log);
}

/* West cannot know whether it has promised Europe before a restore. */
static void a_restarted_member_asks_a_voter_whose_removal_is_unconfirmed(void **state) {
    struct trio *t = *state;

    restart(t, t->west);
    assert_int_equal(configure(t, 2, true, false), OK);
    (void)write_secret(t, t->east, "g/b", "second");
    connect_pair(t->east, t->west);
    assert_int_equal(ack(t, t->east), GROUP_ACK_WAITING);
    call_member(t->west, t->europe);
    connect_pair(t->east, t->west);
    assert_int_equal(ack(t, t->east), GROUP_ACK_STORED);
}

static void nobody_asks_a_voter_whose_removal_is_confirmed(void **state) {
    struct trio *t = *state;

    assert_int_equal(configure(t, 2, true, false), OK);
    connect_pair(t->east, t->west);
    restart(t, t->west);
    (void)write_secret(t, t->east, "g/b", "second");
    connect_pair(t->east, t->west);
    assert_int_equal(ack(t, t->east), GROUP_ACK_STORED);
}

static void a_joining_member_asks_every_voter_when_the_primary_changes(void **state) {
    struct trio *t = *state;

    assert_int_equal(configure(t, MEMBERS, true, false), OK);
    connect_pair(t->east, t->west);
    connect_pair(t->east, t->europe);
    t->europe->m.now_ms = clock_ms += 10000;
    connect_pair(t->east, t->europe);
    assert_false(is_recovering(t->europe));
    elect(t->west, t->east);
    for (int i = 0; i < ROUNDS; i++) {
        call_member(t->west, t->europe);
    }
    assert_true(is_recovering(t->europe));
    connect_pair(t->west, t->europe);
    assert_false(is_recovering(t->europe));
}

static void options_that_do_not_fit_are_refused(void **state) {
    struct trio *t = *state;

    assert_int_equal(configure(t, MEMBERS, false, true), ERR_INVALID_PARAMETER);
    assert_int_equal(configure(t, 2, true, true), ERR_INVALID_PARAMETER);
    assert_int_equal(configure(t, 1, true, false), ERR_INVALID_PARAMETER);
    assert_int_equal(configure(t, 2, true, false), OK);
}

static void a_write_waits_for_one_other_member(void **state) {
    struct trio *t = *state;

    (void)write_secret(t, t->east, "g/a", "second");
    assert_int_equal(ack(t, t->east), GROUP_ACK_WAITING);
    call_member(t->east, t->europe);
    assert_int_equal(ack(t, t->east), GROUP_ACK_STORED);
}

static void a_deposed_primary_confirms_neither_a_retry_nor_a_read(void **state) {
    struct trio *t = *state;

    elect(t->west, t->europe);
    assert_true(leads(t->west));
    t->tokens--;
    (void)write_secret(t, t->east, "g/a", "first");
    assert_int_equal(ack(t, t->east), GROUP_ACK_WAITING);
    read_secret(t, t->east, "g/a");
    assert_int_equal(ack(t, t->east), GROUP_ACK_WAITING);
    call_member(t->east, t->europe);
    assert_int_equal(ack(t, t->east), GROUP_ACK_UNKNOWN);
}

static void a_candidate_needs_a_majority_unless_it_is_forced(void **state) {
    struct trio *t = *state;
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;

    for (int forced = 0; forced < 2; forced++) {
        char *skipped[] = {t->east->m.region, t->europe->m.region};
        order.skipped = skipped;
        order.n_skipped = ARRAY_LEN(skipped);
        FIELD_SET(&order, is_forced, forced);
        give_order(t->west, REDOUBT__GROUP_ORDER_KIND__GROUP_FAILOVER, order);
        assert_int_equal(leads(t->west), forced);
    }
}

static void an_automatic_order_about_an_older_promise_has_no_effect(void **state) {
    struct trio *t = *state;
    AUTO(group_work_fini) struct group_work before = state_of(t->europe);
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;

    elect(t->west, t->europe);
    order.above = before.group->promised;
    FIELD_SET(&order, is_automatic, true);
    give_order(t->europe, REDOUBT__GROUP_ORDER_KIND__GROUP_FAILOVER, order);

    AUTO(group_work_fini) struct group_work after = state_of(t->europe);
    assert_string_equal(after.group->promised->region, WEST);
}

static void a_secret_that_no_member_can_store_stops_no_other_write(void **state) {
    struct trio *t = *state;
    char name[LIMIT_NAME + 1];

    write_under_key(t, "g/keyed");
    connect_all(t);
    assert_int_equal(ack(t, t->east), GROUP_ACK_UNSTORABLE);

    /* A report lists only some of these names. */
    for (int i = 0; i <= LIMIT_GROUP_PAGE_PENDING; i++) {
        (void)snprintf(name, sizeof(name), "g/keyed%d", i);
        write_under_key(t, name);
    }
    call_member(t->east, t->west);
    assert_int_equal(ack(t, t->east), GROUP_ACK_WAITING);
    read_secret(t, t->east, "g/a");
    call_member(t->east, t->west);
    assert_int_equal(ack(t, t->east), GROUP_ACK_STORED);
    const unsigned version = write_secret(t, t->east, "g/a", "second");
    call_member(t->east, t->west);
    assert_int_equal(ack(t, t->east), GROUP_ACK_STORED);

    elect(t->europe, t->west);
    assert_true(leads(t->europe));
    expect_text(t->europe, "g/a", version, "second");
}

static void a_candidate_that_cannot_store_an_acknowledged_write_waits(void **state) {
    struct trio *t = *state;

    region_make_key(t->west, KEY);
    write_under_key(t, "g/keyed");
    call_member(t->east, t->west);
    assert_int_equal(ack(t, t->east), GROUP_ACK_STORED);
    elect(t->europe, t->west);
    assert_false(leads(t->europe));

    region_make_key(t->europe, KEY);
    connect_pair(t->europe, t->west);
    assert_true(leads(t->europe));
    assert_int_equal(count_versions(t->europe, "g/keyed"), 0);
}

/* WEST takes over with a low fork, because it has a failed secret. EAST and EUROPE then hear of
 * that epoch and rewind, and WEST is lost. Only EAST has the writes, which fill more than one page.
 */
static void acknowledged_writes_survive_as_suspect_states(void **state) {
    struct trio *t = *state;
    char name[LIMIT_NAME + 1];
    unsigned version = 0;

    region_make_key(t->europe, KEY);
    write_under_key(t, "g/keyed");
    for (int i = 0; i <= LIMIT_GROUP_PAGE_CHANGES; i++) {
        (void)snprintf(name, sizeof(name), "g/many%03d", i);
        version = write_secret(t, t->east, name, "acknowledged");
    }
    keep_result(t, do_delete(&t->east->m,
                             &(struct call){.name = "g/a", .suffix = "AbCdEf", .force = true}));
    connect_pair(t->east, t->west);
    assert_int_equal(ack(t, t->east), GROUP_ACK_STORED);
    elect(t->west, t->europe);
    assert_true(leads(t->west));
    talk(t->west, t->europe, false);
    talk(t->west, t->east, false);

    elect(t->europe, t->east);
    connect_pair(t->europe, t->east);
    assert_true(leads(t->europe));
    expect_text(t->europe, "g/many000", version - LIMIT_GROUP_PAGE_CHANGES, "acknowledged");
    expect_text(t->europe, name, version, "acknowledged");
    assert_int_equal(count_versions(t->europe, "g/a"), -1);
}

/* WEST's write was never acknowledged, but it has the higher ballot and could still surface. */
static void a_read_protects_the_inherited_state_that_it_has_shown(void **state) {
    struct trio *t = *state;
    const unsigned shown = write_secret(t, t->east, "g/a", "inherited");

    elect(t->west, t->europe);
    (void)write_secret(t, t->west, "g/a", "never acknowledged");
    talk(t->east, t->europe, false);
    elect(t->east, t->europe);
    assert_true(leads(t->east));
    read_secret(t, t->east, "g/a");
    connect_pair(t->east, t->europe);
    assert_int_equal(ack(t, t->east), GROUP_ACK_STORED);

    elect(t->europe, t->west);
    assert_true(leads(t->europe));
    expect_text(t->europe, "g/a", shown, "inherited");
}

static void a_suspect_state_with_a_higher_ballot_keeps_the_value_that_it_replaces(void **state) {
    struct trio *t = *state;
    (void)write_secret(t, t->east, "g/a", "inherited");

    elect(t->west, t->europe);
    const unsigned surfaced = write_secret(t, t->west, "g/a", "never acknowledged");
    talk(t->east, t->europe, false);
    elect(t->east, t->europe);
    connect_pair(t->east, t->europe);

    elect(t->europe, t->west);
    assert_true(leads(t->europe));
    expect_text(t->europe, "g/a", surfaced, "never acknowledged");
    assert_int_equal(count_conflicts(t->europe), 1);
}

static void a_restarted_member_counts_when_all_members_have_answered_it(void **state) {
    struct trio *t = *state;

    restart(t, t->west);
    (void)write_secret(t, t->east, "g/a", "second");
    connect_pair(t->east, t->west);
    assert_int_equal(ack(t, t->east), GROUP_ACK_WAITING);
    call_member(t->west, t->europe);
    call_member(t->east, t->west);
    assert_int_equal(ack(t, t->east), GROUP_ACK_STORED);
    elect(t->europe, t->west);
    assert_true(leads(t->europe));
}

static void a_recovering_member_makes_no_majority_for_a_takeover(void **state) {
    struct trio *t = *state;

    restart(t, t->west);
    call_member(t->west, t->east);
    call_member(t->west, t->europe);
    elect(t->europe, t->west);
    assert_false(leads(t->europe));
    connect_pair(t->europe, t->east);
    assert_true(leads(t->europe));
}

static void a_switchover_answers_the_waiting_writes_first(void **state) {
    struct trio *t = *state;
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;

    order.region = t->west->m.region;
    give_order(t->east, REDOUBT__GROUP_ORDER_KIND__GROUP_SWITCHOVER, order);
    const unsigned version = write_secret(t, t->east, "g/a", "last");
    talk(t->east, t->west, false);
    assert_false(leads(t->east));
    assert_int_equal(ack(t, t->east), GROUP_ACK_WAITING);
    connect_pair(t->east, t->west);
    assert_true(leads(t->west));
    assert_int_equal(ack(t, t->east), GROUP_ACK_STORED);
    expect_text(t->west, "g/a", version, "last");
}

/* The command `switchover` gives up a candidate that has waited for too long. */
static void the_target_of_a_switchover_waits_from_the_offer_on(void **state) {
    struct trio *t = *state;
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;

    t->east->m.now_ms = t->west->m.now_ms = clock_ms += 20000;
    order.region = t->west->m.region;
    give_order(t->east, REDOUBT__GROUP_ORDER_KIND__GROUP_SWITCHOVER, order);
    talk(t->east, t->west, true); /* the answer makes the primary fence the group */
    talk(t->east, t->west, true); /* this page has the offer */
    AUTO(group_work_fini) struct group_work work = state_of(t->west);
    assert_true(group_is_sought_by(work.group, t->west->m.region));
    assert_true(work.log->waiting_ms >= clock_ms);
}

static void a_voter_leaves_only_when_a_majority_has_the_configuration(void **state) {
    struct trio *t = *state;

    assert_int_equal(configure(t, MEMBERS, true, false), OK);
    assert_int_equal(configure(t, 2, true, false), ERR_INVALID_REQUEST);
    call_member(t->east, t->west);
    assert_int_equal(configure(t, 2, true, false), OK);

    /* The removed member no longer counts, and --acks 1 does not acknowledge a waiting write. */
    (void)write_secret(t, t->east, "g/a", "second");
    call_member(t->east, t->europe);
    assert_int_equal(ack(t, t->east), GROUP_ACK_WAITING);
    assert_int_equal(configure(t, 2, false, false), OK);
    assert_int_equal(ack(t, t->east), GROUP_ACK_UNKNOWN);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_new_group_acknowledges_nothing_alone, set_up_regions,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_primary_that_is_listed_as_joining_has_no_vote,
                                        set_up_regions, tear_down),
        cmocka_unit_test_setup_teardown(
            a_restarted_member_asks_a_voter_whose_removal_is_unconfirmed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(nobody_asks_a_voter_whose_removal_is_confirmed, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_joining_member_asks_every_voter_when_the_primary_changes,
                                        set_up_regions, tear_down),
        cmocka_unit_test_setup_teardown(options_that_do_not_fit_are_refused, set_up_regions,
                                        tear_down),
        CASE(a_write_waits_for_one_other_member),
        CASE(a_deposed_primary_confirms_neither_a_retry_nor_a_read),
        CASE(a_candidate_needs_a_majority_unless_it_is_forced),
        CASE(an_automatic_order_about_an_older_promise_has_no_effect),
        CASE(a_secret_that_no_member_can_store_stops_no_other_write),
        CASE(a_candidate_that_cannot_store_an_acknowledged_write_waits),
        CASE(acknowledged_writes_survive_as_suspect_states),
        CASE(a_read_protects_the_inherited_state_that_it_has_shown),
        CASE(a_suspect_state_with_a_higher_ballot_keeps_the_value_that_it_replaces),
        CASE(a_restarted_member_counts_when_all_members_have_answered_it),
        CASE(a_recovering_member_makes_no_majority_for_a_takeover),
        CASE(a_switchover_answers_the_waiting_writes_first),
        CASE(the_target_of_a_switchover_waits_from_the_offer_on),
        CASE(a_voter_leaves_only_when_a_majority_has_the_configuration),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
