/* DIRECTORY_CHANGE: what rests on what is no longer so does not happen, and nothing of it. */
#include "tests/unit/state/commands/commands.h"

#include "storage/directory.h"

#define ALICE "user/" ACCOUNT "/alice"
#define BOB   "user/" ACCOUNT "/bob"

enum { MOST = LIMIT_DIRECTORY_COMMAND + 1, ABSENT = 0 };

/* A change as a test writes it. */
struct change {
    const char *expected[MOST]; /* names */
    uint64_t revisions[MOST];   /* of them; ABSENT: there is no such entry */
    const char *puts[MOST];     /* users of the account */
    const char *path;           /* of all of them */
    const char *deletes[MOST];
};

static char *own(const char *text) {
    return (char *)(uintptr_t)text;
}

static Redoubt__Result *change(struct machine *m, const struct change *from) {
    Redoubt__DirectoryChange message = REDOUBT__DIRECTORY_CHANGE__INIT;
    Redoubt__DirectoryExpected expected[MOST];
    Redoubt__DirectoryExpected *expected_at[MOST];
    Redoubt__DirectoryEntry puts[MOST];
    Redoubt__DirectoryEntry *puts_at[MOST];
    Redoubt__User users[MOST];
    char *deletes[MOST];

    for (size_t i = 0; i < MOST && from->expected[i] != NULL; i++) {
        redoubt__directory_expected__init(&expected[i]);
        expected[i].name = own(from->expected[i]);
        expected[i].has_revision = from->revisions[i] != ABSENT;
        expected[i].revision = from->revisions[i];
        expected_at[message.n_expected++] = &expected[i];
    }
    for (size_t i = 0; i < MOST && from->puts[i] != NULL; i++) {
        redoubt__user__init(&users[i]);
        users[i].account = own(ACCOUNT);
        users[i].name = own(from->puts[i]);
        users[i].path = own(from->path);
        redoubt__directory_entry__init(&puts[i]);
        puts[i].who_case = REDOUBT__DIRECTORY_ENTRY__WHO_USER;
        puts[i].user = &users[i];
        puts_at[message.n_puts++] = &puts[i];
    }
    for (size_t i = 0; i < MOST && from->deletes[i] != NULL; i++) {
        deletes[message.n_deletes++] = own(from->deletes[i]);
    }
    message.has_now_ms = true;
    message.now_ms = m->now_ms;
    message.expected = expected_at;
    message.puts = puts_at;
    message.deletes = deletes;
    return machine_apply(m, COMMAND_DIRECTORY_CHANGE, &message.base);
}

/* ABSENT: there is none. */
static uint64_t revision_of(const struct machine *m, const char *name) {
    Redoubt__DirectoryEntry *entry = NULL;
    uint64_t revision;

    assert_int_equal(view_directory_entry(machine_view(m), name, &entry), OK);
    revision = entry != NULL ? entry->revision : ABSENT;
    redoubt__directory_entry__free_unpacked(entry, NULL);
    return revision;
}

static void test_entries_come_change_and_go(void **state) {
    const struct change create = {.expected = {ALICE, BOB}, .puts = {"Alice", "bob"}};
    const struct change update = {.expected = {ALICE}, .revisions = {1}, .puts = {"Alice"}};
    const struct change rename = {.expected = {ALICE, "user/" ACCOUNT "/carol"},
                                  .revisions = {3, ABSENT},
                                  .puts = {"carol"},
                                  .deletes = {ALICE}};
    Redoubt__Directory *head = NULL;
    struct machine m;

    machine_init(&m, EAST);
    expect_ok(change(&m, &create));
    assert_int_equal(revision_of(&m, ALICE), 1);
    assert_int_equal(revision_of(&m, BOB), 2);
    expect_ok(change(&m, &update));
    assert_int_equal(revision_of(&m, ALICE), 3);
    expect_ok(change(&m, &rename));
    assert_int_equal(revision_of(&m, ALICE), ABSENT);
    assert_int_equal(revision_of(&m, "user/" ACCOUNT "/carol"), 5);
    assert_int_equal(view_directory(machine_view(&m), &head), OK);
    assert_string_equal(head->home, EAST);
    assert_int_equal(head->revision, 5);
    assert_int_equal(head->deletions, 1);
    redoubt__directory__free_unpacked(head, NULL);
    machine_fini(&m);
}

static void test_what_came_too_late_changes_nothing(void **state) {
    const struct change create = {.expected = {ALICE}, .puts = {"alice"}};
    const struct change late[] = {
        create, /* again */
        {.expected = {ALICE}, .revisions = {7}, .puts = {"alice"}},
        {.expected = {ALICE, BOB}, .revisions = {1, 1}, .puts = {"alice"}},
        {.expected = {BOB, ALICE}, .revisions = {ABSENT, 2}, .puts = {"bob"}, .deletes = {ALICE}},
    };
    struct machine m;
    uint64_t hash;

    machine_init(&m, EAST);
    expect_ok(change(&m, &create));
    hash = machine_hash(&m);
    for (size_t i = 0; i < ARRAY_LEN(late); i++) {
        expect_refusal(change(&m, &late[i]), ERR_OUTDATED, NULL);
        assert_true(machine_hash(&m) == hash);
    }
    machine_fini(&m);
}

static void test_malformed_ones(void **state) {
    struct change most = {.puts = {NULL}};
    const struct change bad[] = {
        {.puts = {"alice"}},                               /* rests on nothing */
        {.deletes = {ALICE}},                              /* likewise */
        {.expected = {BOB}, .puts = {"alice"}},            /* on something else */
        {.expected = {"somebody/alice"}},                  /* of no kind */
        {.expected = {""}},                                /* nameless */
        {.expected = {ALICE}, .puts = {"alice", "alice"}}, /* more than it rests on */
    };
    char names[MOST][64];
    struct machine m;

    machine_init(&m, EAST);
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        expect_refusal(change(&m, &bad[i]), ERR_MALFORMED, NULL);
    }
    for (size_t i = 0; i < MOST; i++) {
        (void)snprintf(names[i], sizeof(names[i]), "user/" ACCOUNT "/u%zu", i);
        most.expected[i] = names[i];
    }
    expect_refusal(change(&m, &most), ERR_MALFORMED, NULL);
    most.expected[MOST - 1] = NULL;
    expect_ok(change(&m, &most));
    machine_fini(&m);
}

static void test_only_the_home_changes_it(void **state) {
    const struct change create = {.expected = {ALICE}, .puts = {"alice"}};
    struct machine m;

    machine_init(&m, EAST);
    expect_ok(change(&m, &create));
    (void)snprintf(m.region, sizeof(m.region), "%s", WEST);
    expect_refusal(change(&m, &(struct change){.expected = {BOB}, .puts = {"bob"}}),
                   ERR_UNAVAILABLE,
                   "Identities can be changed only in their home region, " EAST ".");
    machine_fini(&m);
}

static bool count(void *arg, uint64_t revision, const char *name) {
    size_t *n = arg;

    (*n)++;
    return true;
}

/* The oldest deletions are forgotten, and the head tells up to where. */
static void test_deletions_are_bounded(void **state) {
    struct change delete = {.expected = {NULL}};
    Redoubt__Directory *head = NULL;
    struct machine m;
    size_t n = 0;

    for (size_t i = 0; i < LIMIT_DIRECTORY_COMMAND; i++) { /* what is not there goes as well */
        delete.expected[i] = BOB;
        delete.deletes[i] = BOB;
    }
    machine_init(&m, EAST);
    for (size_t i = 0; i <= LIMIT_DIRECTORY_DELETIONS / LIMIT_DIRECTORY_COMMAND; i++) {
        expect_ok(change(&m, &delete));
    }
    assert_int_equal(view_directory(machine_view(&m), &head), OK);
    assert_int_equal(head->deletions, LIMIT_DIRECTORY_DELETIONS);
    assert_int_equal(head->forgotten, head->revision - LIMIT_DIRECTORY_DELETIONS);
    assert_int_equal(view_each_directory_change(machine_view(&m), 0, true, count, &n), OK);
    assert_int_equal(n, LIMIT_DIRECTORY_DELETIONS);
    redoubt__directory__free_unpacked(head, NULL);
    machine_fini(&m);
}

/* --- members of a group --- */

#define DEVS "group/" ACCOUNT "/devs"

static void put_group(struct machine *m, const char *id) {
    Redoubt__DirectoryChange message = REDOUBT__DIRECTORY_CHANGE__INIT;
    Redoubt__DirectoryExpected expected = REDOUBT__DIRECTORY_EXPECTED__INIT;
    Redoubt__DirectoryExpected *expected_at = &expected;
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    Redoubt__DirectoryEntry *entry_at = &entry;
    Redoubt__UserGroup group = REDOUBT__USER_GROUP__INIT;
    const uint64_t revision = revision_of(m, DEVS);

    group.account = own(ACCOUNT);
    group.name = own("devs");
    group.id = own(id);
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_GROUP;
    entry.group = &group;
    expected.name = own(DEVS);
    expected.has_revision = revision != ABSENT;
    expected.revision = revision;
    message.has_now_ms = true;
    message.now_ms = m->now_ms;
    message.expected = &expected_at;
    message.n_expected = 1;
    message.puts = &entry_at;
    message.n_puts = 1;
    assert_int_equal(command_level(COMMAND_DIRECTORY_CHANGE, &message.base), 7);
    expect_ok(machine_apply(m, COMMAND_DIRECTORY_CHANGE, &message.base));
}

static Redoubt__Result *count_member(struct machine *m, const char *name, const char *id, int by) {
    Redoubt__DirectoryChange message = REDOUBT__DIRECTORY_CHANGE__INIT;
    Redoubt__GroupCount member = REDOUBT__GROUP_COUNT__INIT;
    Redoubt__GroupCount *member_at = &member;

    member.name = own(name);
    member.id = own(id);
    member.has_by = true;
    member.by = by;
    message.has_now_ms = true;
    message.now_ms = m->now_ms;
    message.counts = &member_at;
    message.n_counts = 1;
    assert_int_equal(command_level(COMMAND_DIRECTORY_CHANGE, &message.base), 7);
    return machine_apply(m, COMMAND_DIRECTORY_CHANGE, &message.base);
}

static unsigned members_of(struct machine *m) {
    Redoubt__DirectoryEntry *entry = NULL;
    unsigned members;

    assert_int_equal(view_directory_entry(machine_view(m), DEVS, &entry), OK);
    members = entry->group->members;
    redoubt__directory_entry__free_unpacked(entry, NULL);
    return members;
}

/* Nobody needs to know how many there were, but the group must be the one that was meant; and who
 * looked at the group before finds it changed. */
static void test_members_are_counted(void **state) {
    struct machine m;
    uint64_t before;

    machine_init(&m, EAST);
    expect_refusal(count_member(&m, DEVS, "AGPA1", 1), ERR_OUTDATED, NULL); /* there is none */
    put_group(&m, "AGPA1");
    before = revision_of(&m, DEVS);
    expect_ok(count_member(&m, DEVS, "AGPA1", 1));
    expect_ok(count_member(&m, DEVS, "AGPA1", 1));
    assert_int_equal(members_of(&m), 2);
    assert_true(revision_of(&m, DEVS) > before);
    expect_refusal(count_member(&m, DEVS, "AGPA2", 1), ERR_OUTDATED, NULL);
    expect_ok(count_member(&m, DEVS, "AGPA1", -1));
    expect_ok(count_member(&m, DEVS, "AGPA1", -1));
    expect_refusal(count_member(&m, DEVS, "AGPA1", -1), ERR_OUTDATED, NULL);
    assert_int_equal(members_of(&m), 0);
    expect_refusal(count_member(&m, DEVS, "AGPA1", 2), ERR_MALFORMED, NULL);
    expect_refusal(count_member(&m, ALICE, "AGPA1", 1), ERR_MALFORMED, NULL);
    machine_fini(&m);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_entries_come_change_and_go),
        cmocka_unit_test(test_what_came_too_late_changes_nothing),
        cmocka_unit_test(test_malformed_ones),
        cmocka_unit_test(test_only_the_home_changes_it),
        cmocka_unit_test(test_deletions_are_bounded),
        cmocka_unit_test(test_members_are_counted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
