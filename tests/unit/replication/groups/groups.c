/* Exchanges the messages of a failover group by hand, in orders that are hard to provoke with real
 * processes. EAST is the first primary. */
#include "tests/unit/replication/groups/group_members.h"

#include "state/commands/groups/group_valid.h"

enum { ROUNDS = 6, LARGE_VALUE = 60000 };

struct members {
    struct pair pair;
    struct region *east, *west;
    struct world world;
    uint64_t term;
    unsigned tokens;
};

static void begin_term(struct members *t, struct region *r, bool is_new_life) {
    groups_begin_term(r->m.txns[0], ++t->term, r->m.revisions,
                      is_new_life ? TERM_AFTER_RESTART : TERM_AFTER_ELECTION);
    txn_commit(r->m.txns[0], ++r->m.index);
}

/* The tape does not record terms, so `len` must be from before the region's first new term. */
static void restore(struct members *t, struct region *r, size_t len) {
    go_back(&t->pair, r, len);
    begin_term(t, r, true);
}

static void converge(struct members *t) {
    for (int i = 0; i < 2 * ROUNDS; i++) {
        struct region *from = i % 2 == 0 ? t->east : t->west;
        struct region *to = i % 2 == 0 ? t->west : t->east;
        AUTO(group_work_fini) struct group_work state = state_of(from);
        talk(from, to,
             group_peer_agrees(state.group, group_peer(state.log, to->m.region)) &&
                 (group_is_led_by(state.group, from->m.region) ||
                  group_is_sought_by(state.group, to->m.region)));
    }
}

/* The group's members are EAST and, if `n` is 2, WEST. */
static void configure(struct members *t, Redoubt__GroupOrderKind kind, size_t n) {
    AUTO(group_work_fini) struct group_work state = state_of(t->east);
    char name[] = "g", account[] = ACCOUNT;
    Redoubt__GroupMember east = REDOUBT__GROUP_MEMBER__INIT, west = east;
    Redoubt__GroupMember *members[] = {&east, &west};
    Redoubt__GroupConfig config = REDOUBT__GROUP_CONFIG__INIT;
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;

    east.region = t->east->m.region;
    west.region = t->west->m.region;
    config.name = config.prefix = name;
    config.account = account;
    config.members = members;
    config.n_members = n;
    FIELD_SET(&config, version, state.group != NULL ? state.group->config->version : 0);
    order.config = &config;
    give_order(t->east, kind, order);
}

static void write_secret(struct members *t, struct region *r, const char *name, const char *text) {
    Redoubt__Secret *secret = machine_secret(&r->m, name);
    char token[LIMIT_TOKEN + 1];
    const struct call call = {.name = name, .suffix = "AbCdEf", .token = token, .text = text};

    (void)snprintf(token, sizeof(token), "%032u", ++t->tokens);
    expect_ok(secret == NULL ? region_create(r, &call) : region_put(r, &call));
    redoubt__secret__free_unpacked(secret, NULL);
}

static void write_many(struct members *t, unsigned n) {
    char name[LIMIT_NAME + 1];

    for (unsigned i = 0; i < n; i++) {
        (void)snprintf(name, sizeof(name), "g/many%u", i);
        write_secret(t, t->east, name, "value");
    }
}

static bool is_member(struct region *r) {
    AUTO(group_work_fini) struct group_work state = state_of(r);

    return state.group != NULL;
}

static void step(struct region *r) {
    Redoubt__GroupStep command = REDOUBT__GROUP_STEP__INIT;

    FIELD_SET(&command, id, ID);
    FIELD_SET(&command, now_ms, r->m.now_ms);
    expect_ok(machine_apply(&r->m, COMMAND_GROUP_STEP, &command.base));
}

static int set_up(void **state) {
    struct members *t = calloc(1, sizeof(*t));

    assert_non_null(t);
    pair_init(&t->pair);
    t->world = *world_system();
    t->world.wall_ms = test_wall_ms;
    clock_ms = KIT_NOW;
    t->east = &t->pair.east;
    t->west = &t->pair.west;
    for (int i = 0; i < 2; i++) {
        struct region *r = i == 0 ? t->east : t->west;
        r->is_trusting = true;
        r->world = &t->world;
        region_raise_level(r);
    }
    configure(t, REDOUBT__GROUP_ORDER_KIND__GROUP_CREATE, 2);
    write_secret(t, t->east, "g/a", "first");
    converge(t);
    *state = t;
    return 0;
}

static int tear_down(void **state) {
    struct members *t = *state;

    pair_fini(&t->pair);
    free(t);
    return 0;
}

static void a_replaced_entry_that_a_restore_commits_gets_another_stamp(void **state) {
    struct members *t = *state;
    const size_t committed = t->east->m.tape->len;

    begin_term(t, t->east, false);
    write_secret(t, t->east, "g/b", "acknowledged");
    converge(t);

    /* The former leader's disk has another write in that place. */
    replay(t->east, committed);
    write_secret(t, t->east, "g/a", "never acknowledged");
    begin_life(&t->pair, t->east);
    begin_term(t, t->east, true);
    converge(t);

    assert_true(leads(t->east));
    assert_int_equal(count_versions(t->east, "g/b"), 1);
    assert_int_equal(count_versions(t->west, "g/b"), 1);
    assert_int_equal(count_versions(t->east, "g/a"), 2);
    assert_int_equal(count_versions(t->west, "g/a"), 2);
}

static void an_election_does_not_begin_a_long_copy_again(void **state) {
    struct members *t = *state;

    write_many(t, LIMIT_GROUP_PAGE_CHANGES + 1);
    talk(t->east, t->west, true);
    begin_term(t, t->east, false);
    assert_true(leads(t->east));
    talk(t->east, t->west, true);

    AUTO(group_work_fini) struct group_work west = state_of(t->west);
    assert_int_equal(west.group->epoch->term, t->term);
    assert_int_equal(west.log->complete, LIMIT_GROUP_PAGE_CHANGES + 2);
}

static void a_member_that_misses_many_elections_does_not_rewind(void **state) {
    struct members *t = *state;

    for (int i = 0; i < 2 * LIMIT_GROUP_HISTORY; i++) {
        begin_term(t, t->east, false);
        write_secret(t, t->east, "g/a", "later");
    }
    converge(t);
    assert_int_equal(count_versions(t->west, "g/a"), 2 * LIMIT_GROUP_HISTORY + 1);
    assert_int_equal(count_conflicts(t->west), 0);
}

static void a_candidate_with_large_conflicts_brings_no_deleted_secret_back(void **state) {
    struct members *t = *state;
    const char *const names[] = {"g/1", "g/2", "g/3", "g/4", "g/5"};
    const size_t versions = LIMIT_OVERWRITTEN_BATCH_BYTES / LARGE_VALUE / 4 + 1;
    char *large = calloc(LARGE_VALUE + 1, 1);

    t->east->m.tape = NULL; /* the values would not fit */
    assert_non_null(large);
    memset(large, 'x', LARGE_VALUE);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        write_secret(t, t->east, names[i], "first");
    }
    converge(t);
    fail_over(t->west, t->east->m.region);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        expect_ok(do_delete(&t->west->m, &(struct call){.name = names[i], .force = true}));
        for (size_t k = 0; k < versions; k++) {
            write_secret(t, t->east, names[i], large);
        }
    }
    free(large);
    talk(t->east, t->west, false);
    fail_over(t->east, NULL);
    converge(t);

    assert_true(leads(t->east));
    assert_int_equal(count_conflicts(t->east), ARRAY_LEN(names));
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        assert_int_equal(count_versions(t->east, names[i]), -1);
        assert_int_equal(count_versions(t->west, names[i]), -1);
    }
}

static void a_candidate_reads_the_log_of_a_restored_member_again(void **state) {
    struct members *t = *state;

    write_secret(t, t->east, "g/a", "in the backup");
    const size_t backup = t->east->m.tape->len;

    write_many(t, LIMIT_GROUP_PAGE_CHANGES);
    write_secret(t, t->east, "g/a", "lost with the disk");
    fail_over(t->west, NULL);
    talk(t->east, t->west, false);
    talk(t->east, t->west, true);
    restore(t, t->east, backup);
    converge(t);

    assert_true(leads(t->west));
    assert_int_equal(count_versions(t->west, "g/a"), 2);
    assert_int_equal(count_versions(t->east, "g/a"), 2);
}

static void the_primary_notes_a_restart_from_the_members_first_message(void **state) {
    struct members *t = *state;

    restore(t, t->west, t->west->m.tape->len);
    talk(t->west, t->east, false);

    AUTO(group_work_fini) struct group_work east = state_of(t->east);
    assert_false(group_peer(east.log, WEST)->is_confirmed);
}

static void a_candidate_gives_up_a_member_that_answers_but_cannot_send(void **state) {
    struct members *t = *state;

    fail_over(t->west, NULL);
    for (int i = 0; i < 10; i++) {
        talk(t->west, t->east, false);
        clock_ms += LIMIT_GROUP_HEARTBEAT_MS;
    }
    assert_true(leads(t->west));
}

static void a_candidate_waits_for_a_member_that_keeps_sending(void **state) {
    struct members *t = *state;

    write_secret(t, t->east, "g/a", "second");
    fail_over(t->west, NULL);
    for (int i = 0; i < 10; i++) {
        talk(t->east, t->west, false);
        talk(t->west, t->east, false);
        clock_ms += LIMIT_GROUP_HEARTBEAT_MS;
    }
    assert_false(leads(t->west));
    converge(t);
    assert_true(leads(t->west));
    assert_int_equal(count_versions(t->west, "g/a"), 2);
}

static void a_candidates_new_leader_waits_for_the_members_again(void **state) {
    struct members *t = *state;

    fail_over(t->west, NULL);
    clock_ms += LIMIT_GROUP_ANSWER_MS;
    begin_term(t, t->west, false);
    talk(t->east, t->west, false);
    assert_false(leads(t->west));
}

/* Leaves EAST with a scan that takes several commands. */
static void begin_long_scan(struct members *t) {
    write_many(t, 2 * LIMIT_GROUP_STEP);
    converge(t);

    AUTO(group_work_fini) struct group_work east = state_of(t->east);
    group_scan_begin(&east, REDOUBT__GROUP_SCAN__GROUP_SCAN_ADOPT);
    group_work_save(&east);
    txn_commit(t->east->m.txns[0], ++t->east->m.index);
}

static void a_replaced_primary_drops_its_scan(void **state) {
    struct members *t = *state;

    begin_long_scan(t);
    fail_over(t->west, t->east->m.region);
    talk(t->west, t->east, false);
    converge(t);

    AUTO(group_work_fini) struct group_work east = state_of(t->east);
    assert_true(leads(t->west));
    assert_false(east.log->has_scan);
}

static void a_switchover_waits_for_the_primarys_scan(void **state) {
    struct members *t = *state;
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;

    begin_long_scan(t);
    order.region = t->west->m.region;
    give_order(t->east, REDOUBT__GROUP_ORDER_KIND__GROUP_SWITCHOVER, order);
    talk(t->east, t->west, true);
    assert_true(leads(t->east));
    converge(t);
    assert_true(leads(t->west));
}

static void a_member_that_left_alone_stays_out_until_it_is_added_again(void **state) {
    struct members *t = *state;

    give_order(t->west, REDOUBT__GROUP_ORDER_KIND__GROUP_LEAVE,
               (Redoubt__GroupOrder)REDOUBT__GROUP_ORDER__INIT);
    step(t->west);
    begin_term(t, t->east, false);
    talk(t->east, t->west, false);
    assert_false(is_member(t->west));

    configure(t, REDOUBT__GROUP_ORDER_KIND__GROUP_UPDATE, 1);
    configure(t, REDOUBT__GROUP_ORDER_KIND__GROUP_UPDATE, 2);
    talk(t->east, t->west, false);
    assert_true(is_member(t->west));
}

static void the_founder_keeps_its_replica_of_a_member_as_a_conflict(void **state) {
    struct members *t = *state;

    fail_over(t->west, NULL);
    converge(t);
    give_order(t->east, REDOUBT__GROUP_ORDER_KIND__GROUP_LEAVE,
               (Redoubt__GroupOrder)REDOUBT__GROUP_ORDER__INIT);
    step(t->east);
    assert_int_equal(count_versions(t->east, "g/a"), 1);

    configure(t, REDOUBT__GROUP_ORDER_KIND__GROUP_CREATE, 2);
    assert_int_equal(count_versions(t->east, "g/a"), -1);
    assert_int_equal(count_conflicts(t->east), 1);
}

static void a_new_primary_keeps_a_replica_that_it_could_not_adopt_as_a_conflict(void **state) {
    struct members *t = *state;

    configure(t, REDOUBT__GROUP_ORDER_KIND__GROUP_UPDATE, 1);
    talk(t->east, t->west, false);
    step(t->west);
    configure(t, REDOUBT__GROUP_ORDER_KIND__GROUP_UPDATE, 2);
    talk(t->east, t->west, false);

    /* A first copy also ends if the remaining names have failed. */
    AUTO(group_work_fini) struct group_work west = state_of(t->west);
    assert_int_equal(west.log->pending, 1);
    FIELD_SET(west.group, has_copy, true);
    group_work_save(&west);
    txn_commit(t->west->m.txns[0], ++t->west->m.index);

    fail_over(t->west, t->east->m.region);
    assert_true(leads(t->west));
    assert_int_equal(count_versions(t->west, "g/a"), -1);
    assert_int_equal(count_conflicts(t->west), 1);
}

static void impossible_messages_are_invalid(void **state) {
    struct members *t = *state;
    Redoubt__WireVerdicts *verdicts = send_message(t->east, t->west, false);
    Redoubt__GroupReport report = *verdicts->group;
    Redoubt__GroupBranch branch = REDOUBT__GROUP_BRANCH__INIT, *history[] = {&branch, &branch};
    Redoubt__GroupReplica replica = REDOUBT__GROUP_REPLICA__INIT, *twice[] = {&replica, &replica};
    Redoubt__GroupReplica copy;
    Redoubt__Grouped grouped = REDOUBT__GROUPED__INIT;
    Redoubt__GroupPage page = REDOUBT__GROUP_PAGE__INIT;

    branch.epoch = report.self->epoch;
    report.history = history;
    report.n_history = 1;
    assert_true(group_report_is_valid(&report));
    report.n_history = 2;
    assert_false(group_report_is_valid(&report));
    report.n_history = 1;
    report.self->promised->began_ms--;
    assert_false(group_report_is_valid(&report));

    replica.region = t->west->m.region;
    copy = replica;
    twice[1] = &copy;
    grouped.replicas = twice;
    grouped.n_replicas = 1;
    assert_true(grouped_is_valid(&grouped));
    grouped.n_replicas = 2;
    assert_false(grouped_is_valid(&grouped));

    assert_true(group_page_is_valid(&page));
    page.complete = UINT64_MAX;
    assert_false(group_page_is_valid(&page));
    redoubt__wire_verdicts__free_unpacked(verdicts, NULL);
}

/* Writes the primary's whole log for a member that has the values up to the stamp `known`. */
static void write_page(struct region *r, uint64_t known, const struct group_sent *source,
                       struct group_sent *sent) {
    AUTO(group_work_fini) struct group_work state = state_of(r);
    Redoubt__GroupPeer to = *state.log->peers[0];
    const struct group_sources sources = {.pages = {source}, .n = source != NULL ? 1 : 0};
    const struct group_message message = {.view = machine_view(&r->m),
                                          .keyring = r->keyring,
                                          .region = r->m.region,
                                          .group = state.group,
                                          .log = state.log,
                                          .to = &to,
                                          .head = state_group_head(r->m.txns[0], ID),
                                          .has_page = true};

    to.cursor = 0;
    to.complete = known;
    buf_init(sent->body, LIMIT_PEER_BODY);
    assert_int_equal(group_message_write(&message, &sources, sent), OK);
}

static void a_page_copies_only_the_items_that_it_would_have_written(void **state) {
    enum { WRITES = 5 };
    struct members *t = *state;

    for (int i = 1; i < WRITES; i++) {
        write_secret(t, t->east, i % 2 == 0 ? "g/a" : "g/b", "value");
    }
    for (uint64_t theirs = 0; theirs <= WRITES; theirs++) {
        for (uint64_t ours = 0; ours <= WRITES; ours++) {
            struct buf bodies[3];
            struct group_sent source = {.body = &bodies[0]};
            struct group_sent alone = {.body = &bodies[1]}, copied = {.body = &bodies[2]};
            write_page(t->east, theirs, NULL, &source);
            write_page(t->east, ours, NULL, &alone);
            if (ours == theirs) { /* only a copy can have this mark */
                bodies[0].data[source.items[0].offset] ^= 1;
                bodies[1].data[alone.items[0].offset] ^= 1;
            }
            write_page(t->east, ours, &source, &copied);
            assert_int_equal(copied.n_items, 2);
            assert_int_equal(bodies[2].len, bodies[1].len);
            assert_memory_equal(bodies[2].data, bodies[1].data, bodies[1].len);
            for (size_t i = 0; i < ARRAY_LEN(bodies); i++) {
                buf_fini(&bodies[i]);
            }
        }
    }
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void) {
    const struct CMUnitTest tests[] = {
        CASE(a_replaced_entry_that_a_restore_commits_gets_another_stamp),
        CASE(an_election_does_not_begin_a_long_copy_again),
        CASE(a_member_that_misses_many_elections_does_not_rewind),
        CASE(a_candidate_with_large_conflicts_brings_no_deleted_secret_back),
        CASE(a_candidate_reads_the_log_of_a_restored_member_again),
        CASE(the_primary_notes_a_restart_from_the_members_first_message),
        CASE(a_candidate_gives_up_a_member_that_answers_but_cannot_send),
        CASE(a_candidate_waits_for_a_member_that_keeps_sending),
        CASE(a_candidates_new_leader_waits_for_the_members_again),
        CASE(a_replaced_primary_drops_its_scan),
        CASE(a_switchover_waits_for_the_primarys_scan),
        CASE(a_member_that_left_alone_stays_out_until_it_is_added_again),
        CASE(the_founder_keeps_its_replica_of_a_member_as_a_conflict),
        CASE(a_new_primary_keeps_a_replica_that_it_could_not_adopt_as_a_conflict),
        CASE(impossible_messages_are_invalid),
        CASE(a_page_copies_only_the_items_that_it_would_have_written),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
