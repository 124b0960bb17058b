/* The directory and its copies: what the home has, others have soon, whatever happens to the pages
 * on their way. */
#include "tests/unit/replication/directories.h"
#include "tests/unit/support/seed.h"

#include "state/commands/envelope.h"

struct pair {
    struct region home, copy;
};

static int setup(void **state) {
    struct pair *pair = malloc(sizeof(*pair));

    region_init(&pair->home, EAST);
    region_init(&pair->copy, WEST);
    *state = pair;
    return 0;
}

static int teardown(void **state) {
    struct pair *pair = *state;

    region_fini(&pair->home);
    region_fini(&pair->copy);
    free(pair);
    return 0;
}

/* ---- More of what operations do ---- */

static void put_access_key(struct region *r, const char *id, const char *text) {
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    Redoubt__AccessKey key = REDOUBT__ACCESS_KEY__INIT;
    char name[LIMIT_DIRECTORY_NAME + 1];
    char id_copy[64];
    char account[] = ACCOUNT;
    struct secret secret;
    struct buf sealed;

    buf_init(&sealed, 1024);
    assert_true(secret_init_copy(&secret, text, strlen(text)));
    assert_int_equal(keyring_seal_own(r->keyring, "access key", id, &secret, &sealed), OK);
    (void)snprintf(name, sizeof(name), "access-key/%s", id);
    (void)snprintf(id_copy, sizeof(id_copy), "%s", id);
    key.id = id_copy;
    key.account = account;
    key.has_secret = true;
    key.secret = (ProtobufCBinaryData){.data = sealed.data, .len = sealed.len};
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY;
    entry.access_key = &key;
    expect_ok(change(r, name, &entry));
    secret_fini(&secret);
    buf_fini(&sealed);
}

static void delete_access_key(struct region *r, const char *id) {
    char name[LIMIT_DIRECTORY_NAME + 1];

    (void)snprintf(name, sizeof(name), "access-key/%s", id);
    expect_ok(change(r, name, NULL));
}

static void make_home(struct region *r, const char *home, bool is_new_epoch) {
    Redoubt__DirectoryHome command = REDOUBT__DIRECTORY_HOME__INIT;
    Redoubt__Directory *head = head_of(r);
    char name[LIMIT_REGION_NAME + 1];

    (void)snprintf(name, sizeof(name), "%s", home);
    command.home = name;
    command.former_home = head->home;
    command.has_former_epoch = true;
    command.former_epoch = head->epoch;
    command.has_epoch = true;
    command.epoch = head->epoch + (is_new_epoch ? 1 : 0);
    expect_ok(machine_apply(&r->m, COMMAND_DIRECTORY_HOME, &command.base));
    redoubt__directory__free_unpacked(head, NULL);
}

/* ---- The way of a page ---- */

static unsigned level_of(struct region *r) {
    unsigned level = 0;

    assert_int_equal(view_level(machine_view(&r->m), &level), OK);
    return level;
}

/* NULL: the copy has everything. */
static struct proposal *next_page(struct region *home, struct region *copy) {
    const struct directory_eyes there = {home->m.region, machine_view(&home->m), home->keyring,
                                         NULL, false};
    const struct directory_eyes here = {copy->m.region, machine_view(&copy->m), copy->keyring, NULL,
                                        false};
    struct directory_answer answer = {.page = NULL};
    Redoubt__Directory *head = head_of(copy);
    struct proposal *proposal = NULL;
    struct buf ask, page;

    buf_init(&ask, 1024);
    buf_init(&page, LIMIT_PEER_BODY);
    directory_ask_write(&ask, home->m.region, head->place, level_of(copy));
    assert_int_equal(directory_ask_answer(&there, ask.data, ask.len, &page), OK);
    assert_int_equal(directory_answer_read(&answer, home->m.region, page.data, page.len), OK);
    assert_int_equal(directory_answer_take(&here, head, &answer, &proposal), OK);
    directory_answer_fini(&answer);
    redoubt__directory__free_unpacked(head, NULL);
    buf_fini(&ask);
    buf_fini(&page);
    return proposal;
}

static unsigned copy_all(struct region *home, struct region *copy) {
    struct proposal *proposal;
    unsigned n = 0;

    while ((proposal = next_page(home, copy)) != NULL) {
        expect_ok(region_propose(copy, proposal));
        assert_true(++n < 1000);
    }
    return n;
}

/* ---- Tests ---- */

static void open_secret(struct region *r, const Redoubt__AccessKey *key, struct secret *ret) {
    assert_int_equal(
        keyring_open_own(r->keyring, "access key", key->id, key->secret.data, key->secret.len, ret),
        OK);
}

static void test_everything_comes_over(void **state) {
    struct pair *pair = *state;
    Redoubt__DirectoryEntry *there, *here;
    struct secret secret;

    for (unsigned i = 0; i < LIMIT_DIRECTORY_PAGE + 20; i++) {
        put_user(&pair->home, i, "/");
    }
    put_access_key(&pair->home, "AKIAEXAMPLE", "a secret of an access key");
    put_user(&pair->copy, 9999, "/alone/"); /* of the time when it was by itself */
    make_home(&pair->copy, EAST, false);
    assert_true(copy_all(&pair->home, &pair->copy) >= 2);
    expect_alike(&pair->home, &pair->copy);

    there = entry_of(&pair->home, "access-key/AKIAEXAMPLE");
    here = entry_of(&pair->copy, "access-key/AKIAEXAMPLE");
    assert_int_equal(keyring_open_own(pair->copy.keyring, "access key", "AKIAEXAMPLE",
                                      there->access_key->secret.data, there->access_key->secret.len,
                                      &secret),
                     ERR_CRYPTO);
    open_secret(&pair->copy, here->access_key, &secret);
    assert_int_equal(secret.len, strlen("a secret of an access key"));
    assert_memory_equal(secret.data, "a secret of an access key", secret.len);
    secret_fini(&secret);
    redoubt__directory_entry__free_unpacked(there, NULL);
    redoubt__directory_entry__free_unpacked(here, NULL);
}

/* Operations here would stumble over it. */
static void test_entries_that_lack_something_do_not_come(void **state) {
    struct pair *pair = *state;
    const struct directory_eyes there = {EAST, machine_view(&pair->home.m), pair->home.keyring,
                                         NULL, false};
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    Redoubt__User user = REDOUBT__USER__INIT;
    struct directory_answer answer = {.page = NULL};
    char account[] = ACCOUNT;
    char name[] = "alice";
    struct buf ask, page;

    user.account = account;
    user.name = name;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_USER;
    entry.user = &user;
    expect_ok(change(&pair->home, "user/" ACCOUNT "/alice", &entry));
    buf_init(&ask, 1024);
    buf_init(&page, LIMIT_PEER_BODY);
    directory_ask_write(&ask, EAST, NULL, 6);
    assert_int_equal(directory_ask_answer(&there, ask.data, ask.len, &page), OK);
    assert_int_equal(directory_answer_read(&answer, EAST, page.data, page.len), ERR_MALFORMED);
    directory_answer_fini(&answer);
    buf_fini(&ask);
    buf_fini(&page);
}

/* Which root key is the copy's region's from now on; `was` NULL: the first that is named. */
static void name_root(struct region *r, uint8_t *was, uint8_t *id) {
    Redoubt__RootSet set = REDOUBT__ROOT_SET__INIT;
    uint8_t origin[KEYRING_ORIGIN] = {0};

    set.has_was = set.has_origin = was != NULL;
    set.was = (ProtobufCBinaryData){.len = KEYRING_ROOT_ID, .data = was};
    set.origin = (ProtobufCBinaryData){.len = sizeof(origin), .data = origin};
    set.has_id = set.has_now_ms = true;
    set.id = (ProtobufCBinaryData){.len = KEYRING_ROOT_ID, .data = id};
    set.now_ms = KIT_NOW;
    expect_ok(machine_apply(&r->m, COMMAND_ROOT_SET, &set.base));
}

/* Once it was said that nothing lies under the former root key, an administrator throws it away. */
static void test_no_secret_comes_under_a_former_root_key(void **state) {
    struct pair *pair = *state;
    uint8_t ids[KEYRING_ROOTS][KEYRING_ROOT_ID], next[KEYRING_ROOT_ID] = {7};
    struct proposal *late;
    size_t in_force;
    uint64_t before;

    assert_int_equal(keyring_roots(pair->copy.keyring, ids, &in_force), 1);
    name_root(&pair->copy, NULL, ids[0]);
    make_home(&pair->copy, EAST, false);
    put_access_key(&pair->home, "AKIAEXAMPLE", "a secret of an access key");
    (void)copy_all(&pair->home, &pair->copy);
    put_access_key(&pair->home, "AKIAANOTHER", "another secret");
    late = next_page(&pair->home, &pair->copy);
    name_root(&pair->copy, ids[0], next);
    before = machine_hash(&pair->copy.m);
    expect_refusal(region_propose(&pair->copy, late), ERR_OUTDATED, NULL);
    assert_int_equal(machine_hash(&pair->copy.m), before);
    /* Where there is no secret, it does not matter. */
    delete_access_key(&pair->home, "AKIAANOTHER");
    put_user(&pair->home, 1, "/");
    (void)copy_all(&pair->home, &pair->copy);
    expect_alike(&pair->home, &pair->copy);
}

/* From a region that is broken into. */
static void test_a_secret_of_nobody_is_refused(void **state) {
    Redoubt__DirectoryPage page = REDOUBT__DIRECTORY_PAGE__INIT;
    Redoubt__DirectoryPlace to = REDOUBT__DIRECTORY_PLACE__INIT;
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    Redoubt__DirectoryEntry *puts[] = {&entry};
    Redoubt__AccessKey key = REDOUBT__ACCESS_KEY__INIT;
    struct directory_answer answer = {.page = NULL};
    char home[] = EAST;
    uint8_t secret[] = {1}, packed[256];
    size_t len;

    key.has_secret = true;
    key.secret = (ProtobufCBinaryData){.len = sizeof(secret), .data = secret};
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY;
    entry.access_key = &key;
    to.has_epoch = to.has_revision = true;
    to.epoch = to.revision = 1;
    page.region = page.home = home;
    page.has_epoch = page.has_revision = page.has_anew = page.anew = true;
    page.epoch = page.revision = 1;
    page.to = &to;
    page.n_puts = 1;
    page.puts = puts;
    assert_true(redoubt__directory_page__get_packed_size(&page) <= sizeof(packed));
    len = redoubt__directory_page__pack(&page, packed);
    assert_int_equal(directory_answer_read(&answer, EAST, packed, len), ERR_MALFORMED);
    directory_answer_fini(&answer);
}

/* ---- Kinds of entries that came later ---- */

static void put_group(struct region *r, const char *id) {
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    Redoubt__UserGroup group = REDOUBT__USER_GROUP__INIT;
    char account[] = ACCOUNT, name[] = "Devs", path[] = "/";
    char id_copy[64];

    (void)snprintf(id_copy, sizeof(id_copy), "%s", id);
    group.account = account;
    group.name = name;
    group.path = path;
    group.id = id_copy;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_GROUP;
    entry.group = &group;
    expect_ok(change(r, "group/" ACCOUNT "/devs", &entry));
}

static void join_group(struct region *r, unsigned number, const char *id) {
    char name[LIMIT_DIRECTORY_NAME + 1];
    char id_copy[64];
    char *ids[] = {id_copy};
    Redoubt__DirectoryEntry *entry;

    user_name(name, number);
    (void)snprintf(id_copy, sizeof(id_copy), "%s", id);
    entry = entry_of(r, name);
    entry->has_revision = entry->has_epoch = false;
    entry->user->group_ids = ids;
    entry->user->n_group_ids = 1;
    expect_ok(change(r, name, entry));
    entry->user->group_ids = NULL;
    entry->user->n_group_ids = 0;
    redoubt__directory_entry__free_unpacked(entry, NULL);
}

static void expect_groups(struct region *r, bool has_any) {
    Redoubt__DirectoryEntry *group = entry_of(r, "group/" ACCOUNT "/devs");
    Redoubt__DirectoryEntry *user = entry_of(r, "user/" ACCOUNT "/u0001");

    assert_int_equal(group != NULL, has_any);
    assert_non_null(user);
    assert_int_equal(user->user->n_group_ids, has_any ? 1 : 0);
    redoubt__directory_entry__free_unpacked(group, NULL);
    redoubt__directory_entry__free_unpacked(user, NULL);
}

/* No command there requires more than its nodes know, and what was left out comes once they do. */
static void test_a_region_of_a_lower_level_gets_what_it_knows(void **state) {
    struct pair *pair = *state;
    struct proposal *proposal;

    region_raise_level(&pair->home);
    make_home(&pair->copy, EAST, false);
    put_user(&pair->home, 1, "/");
    put_group(&pair->home, "AGPAEXAMPLE");
    for (unsigned round = 0; round < 3; round++) { /* everything, then changes, then a deletion */
        while ((proposal = next_page(&pair->home, &pair->copy)) != NULL) {
            assert_true(envelope_level(proposal->command.data) < LEVEL_OF_LIVES);
            expect_ok(region_propose(&pair->copy, proposal));
        }
        expect_groups(&pair->copy, false);
        if (round == 0) {
            join_group(&pair->home, 1, "AGPAEXAMPLE");
        } else {
            expect_ok(change(&pair->home, "group/" ACCOUNT "/devs", NULL));
        }
    }
    put_group(&pair->home, "AGPAEXAMPLE");
    region_raise_level(&pair->copy);
    assert_int_equal(copy_all(&pair->home, &pair->copy), 1);
    expect_groups(&pair->copy, true);
    expect_alike(&pair->home, &pair->copy);
    assert_int_equal(copy_all(&pair->home, &pair->copy), 0);
}

static void test_a_region_without_a_level_does_not_answer(void **state) {
    const struct pair *pair = *state;
    AUTO(buf_fini) struct buf ask;
    AUTO(buf_fini) struct buf page;
    struct machine machine;

    buf_init(&ask, 1024);
    buf_init(&page, LIMIT_PEER_BODY);
    directory_ask_write(&ask, WEST, NULL, command_levels.newest);
    machine_open(&machine);
    struct directory_eyes eyes = {WEST, machine_view(&machine), pair->copy.keyring, NULL, false};

    assert_int_equal(directory_ask_answer(&eyes, ask.data, ask.len, &page), ERR_UNAVAILABLE);
    machine_begin(&machine, WEST);
    eyes.view = machine_view(&machine);
    assert_int_equal(directory_ask_answer(&eyes, ask.data, ask.len, &page), OK);
    machine_fini(&machine);
}

static void test_changes_follow(void **state) {
    struct pair *pair = *state;

    make_home(&pair->copy, EAST, false);
    put_user(&pair->home, 1, "/");
    put_user(&pair->home, 2, "/");
    (void)copy_all(&pair->home, &pair->copy);
    put_user(&pair->home, 1, "/changed/");
    delete_user(&pair->home, 2);
    put_user(&pair->home, 3, "/");
    assert_int_equal(copy_all(&pair->home, &pair->copy), 1);
    expect_alike(&pair->home, &pair->copy);
    assert_int_equal(copy_all(&pair->home, &pair->copy), 0);
    delete_user(&pair->home, 3);
    put_user(&pair->home, 3, "/again/");
    (void)copy_all(&pair->home, &pair->copy);
    expect_alike(&pair->home, &pair->copy);
}

static void test_a_copy_changes_nothing_itself(void **state) {
    struct pair *pair = *state;

    make_home(&pair->copy, EAST, false);
    expect_refusal(change(&pair->copy, "user/" ACCOUNT "/u0001", NULL), ERR_UNAVAILABLE,
                   "Identities can be changed only in their home region, us-east-1.");
}

/* More deletions than the home remembers: the copy gets everything again, and loses the rest. */
static void test_what_was_forgotten_is_swept(void **state) {
    struct pair *pair = *state;

    make_home(&pair->copy, EAST, false);
    for (unsigned i = 0; i < LIMIT_DIRECTORY_PAGE * 2; i++) {
        put_user(&pair->home, i, "/");
    }
    (void)copy_all(&pair->home, &pair->copy);
    for (unsigned i = 1; i < LIMIT_DIRECTORY_PAGE * 2; i++) {
        delete_user(&pair->home, i);
    }
    for (unsigned i = 0; i < LIMIT_DIRECTORY_DELETIONS; i++) {
        delete_user(&pair->home, 9999);
    }
    assert_true(copy_all(&pair->home, &pair->copy) >= 2);
    expect_alike(&pair->home, &pair->copy);
    assert_int_equal(count_common(&pair->home, &pair->copy), 1);
}

static void test_another_home_takes_over(void **state) {
    struct pair *pair = *state;
    struct region third;
    struct proposal *late;
    struct proposal *page;

    region_init(&third, SOUTH);
    make_home(&pair->copy, EAST, false);
    make_home(&third, EAST, false);
    for (unsigned i = 0; i < LIMIT_DIRECTORY_PAGE + 1; i++) {
        put_user(&pair->home, i, "/");
    }
    (void)copy_all(&pair->home, &pair->copy);
    (void)copy_all(&pair->home, &third);
    put_user(&pair->home, 9000, "/lost/"); /* the third has it, the second never got it */
    (void)copy_all(&pair->home, &third);
    put_user(&pair->home, 9001, "/late/");
    late = next_page(&pair->home, &third);

    make_home(&pair->copy, WEST, true);
    put_user(&pair->copy, 9002, "/new/");
    make_home(&third, WEST, false);
    while ((page = next_page(&pair->copy, &third)) != NULL) {
        unsigned n = 0;
        expect_ok(region_propose(&third, page));
        for (unsigned i = 0; i < LIMIT_DIRECTORY_PAGE + 1; i++) {
            char name[LIMIT_DIRECTORY_NAME + 1];
            Redoubt__DirectoryEntry *entry;
            user_name(name, i);
            entry = entry_of(&third, name);
            n += entry != NULL ? 1 : 0;
            redoubt__directory_entry__free_unpacked(entry, NULL);
        }
        assert_int_equal(n, LIMIT_DIRECTORY_PAGE + 1); /* at no moment is one missing */
    }
    expect_alike(&pair->copy, &third);
    expect_refusal(region_propose(&third, late), ERR_OUTDATED, NULL);

    /* The former home comes back. */
    make_home(&pair->home, WEST, false);
    (void)copy_all(&pair->copy, &pair->home);
    expect_alike(&pair->copy, &pair->home);
    region_fini(&third);
}

/* By its settings a region may turn to a home that was away while another one had taken over. */
static void test_an_older_home_does_not_win(void **state) {
    struct pair *pair = *state;
    uint64_t before;

    make_home(&pair->copy, EAST, false);
    put_user(&pair->home, 1, "/");
    (void)copy_all(&pair->home, &pair->copy);
    make_home(&pair->copy, WEST, true);
    put_user(&pair->copy, 2, "/");
    make_home(&pair->copy, EAST, false);
    before = machine_hash(&pair->copy.m);
    expect_refusal(region_propose(&pair->copy, next_page(&pair->home, &pair->copy)), ERR_OUTDATED,
                   NULL);
    assert_int_equal(machine_hash(&pair->copy.m), before);
}

/* What a backup has. */
static void begin_home(struct region *home, unsigned n_users) {
    region_restart(home);
    for (unsigned i = 0; i < n_users; i++) {
        put_user(home, i, "/");
    }
}

/* The copy asks again when the home has changed `n_since` times. */
static void go_back(struct pair *pair, unsigned n_users, unsigned n_since) {
    make_home(&pair->copy, EAST, false);
    begin_home(&pair->home, n_users);
    (void)copy_all(&pair->home, &pair->copy);
    put_user(&pair->home, 0, "/lost/");
    delete_user(&pair->home, 1);
    put_user(&pair->home, 2, "/lost/");
    (void)copy_all(&pair->home, &pair->copy);

    region_fini(&pair->home);
    region_init(&pair->home, EAST);
    begin_home(&pair->home, n_users);
    region_restart(&pair->home);
    for (unsigned i = 0; i < n_since; i++) {
        put_user(&pair->home, 10 + i, "/since/");
    }
}

/* Neither do lost changes live on elsewhere, nor does the copy wait for ever. */
static void test_a_home_that_went_back_decides(void **state) {
    struct pair *pair = *state;

    for (unsigned n = 1; n < 12; n++) { /* fewer changes than were lost, as many, more */
        const unsigned n_users = n % 2 * 2, n_since = n / 2;
        go_back(pair, n_users, n_since);
        (void)copy_all(&pair->home, &pair->copy);
        expect_alike(&pair->home, &pair->copy);
        assert_int_equal(count_common(&pair->home, &pair->copy), n_users + n_since);
        (void)teardown(state);
        (void)setup(state);
        pair = *state;
    }
}

static void test_a_restart_of_the_home_copies_nothing_anew(void **state) {
    struct pair *pair = *state;

    make_home(&pair->copy, EAST, false);
    for (unsigned i = 0; i < LIMIT_DIRECTORY_PAGE * 2; i++) {
        put_user(&pair->home, i, "/");
    }
    (void)copy_all(&pair->home, &pair->copy);
    for (unsigned i = 0; i < 2 * GAPS_MAX; i++) {
        region_restart(&pair->home);
        delete_user(&pair->home, i);
        assert_int_equal(copy_all(&pair->home, &pair->copy), 1);
    }
    expect_alike(&pair->home, &pair->copy);
}

/* Pages are lost, come twice and late, a copy is broken off and another leader goes on; and the
 * home changes all the while. */
enum { KEPT = 64, TURNS = 3000, USERS = 900 };

static void keep(struct buf *kept, const struct proposal *proposal) {
    buf_fini(kept);
    buf_init(kept, LIMIT_COMMAND);
    buf_append(kept, proposal->command.data, proposal->command.len);
    assert_false(kept->failed);
}

static void test_random_ways(void **state) {
    struct pair *pair = *state;
    unsigned seed = (unsigned)fresh_seed();
    struct buf kept[KEPT];

    for (int i = 0; i < KEPT; i++) {
        buf_init(&kept[i], LIMIT_COMMAND);
    }
    make_home(&pair->copy, EAST, false);
    for (int turn = 0; turn < TURNS; turn++) {
        unsigned what = (unsigned)rand_r(&seed) % 16;
        unsigned user = (unsigned)rand_r(&seed) % USERS;
        struct buf *old = &kept[(unsigned)rand_r(&seed) % KEPT];
        if (what < 9) {
            put_user(&pair->home, user, turn % 2 == 0 ? "/even/" : "/odd/");
        } else if (what < 12) {
            delete_user(&pair->home, user);
        } else if (what < 14) {
            struct proposal *page = next_page(&pair->home, &pair->copy);
            if (page != NULL) {
                keep(old, page);
                if (what == 12) {
                    proposal_free(page); /* lost, or late */
                } else {
                    expect_ok(region_propose(&pair->copy, page));
                }
            }
        } else if (old->len > 0) {
            command_result_free(machine_apply_bytes(&pair->copy.m, old->data, old->len));
        }
    }
    (void)copy_all(&pair->home, &pair->copy);
    expect_alike(&pair->home, &pair->copy);
    for (int i = 0; i < KEPT; i++) {
        buf_fini(&kept[i]);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_everything_comes_over, setup, teardown),
        cmocka_unit_test_setup_teardown(test_entries_that_lack_something_do_not_come, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_no_secret_comes_under_a_former_root_key, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_secret_of_nobody_is_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_region_of_a_lower_level_gets_what_it_knows, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_region_without_a_level_does_not_answer, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_changes_follow, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_copy_changes_nothing_itself, setup, teardown),
        cmocka_unit_test_setup_teardown(test_what_was_forgotten_is_swept, setup, teardown),
        cmocka_unit_test_setup_teardown(test_another_home_takes_over, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_older_home_does_not_win, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_home_that_went_back_decides, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_restart_of_the_home_copies_nothing_anew, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_random_ways, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
