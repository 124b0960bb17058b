/* The records of access keys in the pages of the identities' group. */
#include "tests/unit/replication/directories.h"

#include "replication/identities/deactivation_exchange.h"
#include "state/commands/state.h"

struct pair {
    struct region home, member;
};

static int setup(void **state) {
    struct pair *pair = malloc(sizeof(*pair));

    region_init(&pair->home, EAST);
    region_init(&pair->member, WEST);
    *state = pair;
    return 0;
}

static int teardown(void **state) {
    struct pair *pair = *state;

    region_fini(&pair->home);
    region_fini(&pair->member);
    free(pair);
    return 0;
}

static struct directory_name key_name(unsigned number) {
    struct directory_name name;

    (void)snprintf(name.text, sizeof(name.text), "access-key/AKIA%016u", number);
    return name;
}

static void put_key(struct region *r, unsigned number, bool is_active) {
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    Redoubt__AccessKey key = REDOUBT__ACCESS_KEY__INIT;
    struct directory_name name = key_name(number);
    char account[] = ACCOUNT;
    AUTO(secret_fini) struct secret secret = {.data = NULL};
    AUTO(buf_fini) struct buf sealed;

    buf_init(&sealed, 1024);
    key.id = strchr(name.text, '/') + 1;
    key.account = account;
    assert_true(secret_init_copy(&secret, "secret", strlen("secret")));
    assert_int_equal(keyring_seal_own(r->keyring, "access key", key.id, &secret, &sealed), OK);
    FIELD_SET(&key, secret, ((ProtobufCBinaryData){.data = sealed.data, .len = sealed.len}));
    FIELD_SET(&key, active, is_active);
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY;
    entry.access_key = &key;
    expect_ok(change(r, name.text, &entry));
}

static void delete_key(struct region *r, unsigned number) {
    expect_ok(change(r, key_name(number).text, NULL));
}

static uint64_t revision_of(struct region *r) {
    AUTO(directory_release) Redoubt__Directory *head = head_of(r);

    return head->revision;
}

/* Reads the page after `place` as a member gets it, and returns the number of its records. */
static size_t read_page(struct region *r, const Redoubt__DirectoryPlace *place,
                        struct directory_answer *ret) {
    const struct directory_eyes eyes = {
        .region = r->m.region, .view = machine_view(&r->m), .keyring = r->keyring};
    AUTO(buf_fini) struct buf page;

    buf_init(&page, DIRECTORY_PAGE_MAX);
    assert_int_equal(directory_page_write(&eyes, place, &page), OK);
    assert_int_equal(directory_answer_read(ret, r->m.region, page.data, page.len), OK);
    assert_int_equal(deactivation_page_add(eyes.view, ret->page, &page), OK);
    directory_answer_fini(ret);
    assert_int_equal(directory_answer_read(ret, r->m.region, page.data, page.len), OK);
    return ret->page->deactivations != NULL ? ret->page->deactivations->n_items : 0;
}

static size_t count_records_after(struct region *r, uint64_t revision) {
    AUTO(directory_answer_fini) struct directory_answer answer = {.page = NULL};
    Redoubt__DirectoryPlace place = REDOUBT__DIRECTORY_PLACE__INIT;

    place.revision = revision;
    return read_page(r, &place, &answer);
}

/* Returns false if the page has nothing new for the region. */
static bool merge(struct region *r, const Redoubt__DirectoryPage *page) {
    struct proposal *proposal = NULL;

    assert_int_equal(deactivation_page_take(machine_view(&r->m), r->m.region, page, &proposal), OK);
    if (proposal == NULL) {
        return false;
    }
    expect_ok(region_propose(r, proposal));
    return true;
}

static void test_differences_have_only_the_records_of_their_keys(void **state) {
    struct region *home = &((struct pair *)*state)->home;

    put_key(home, 1, true);
    delete_key(home, 1);
    const uint64_t before = revision_of(home);

    put_key(home, 2, true);
    put_user(home, 1, "/");
    delete_user(home, 1);
    assert_int_equal(count_records_after(home, before), 0);
    put_key(home, 2, false);
    assert_int_equal(count_records_after(home, before), 1);
    put_key(home, 3, true);
    delete_key(home, 3);
    assert_int_equal(count_records_after(home, before), 2);
}

/* The receiver prepares a page again after each merge, so one merge must leave nothing to do. */
static void test_a_whole_copy_has_a_full_list_and_one_merge_stores_it(void **state) {
    struct pair *pair = *state;
    AUTO(directory_answer_fini) struct directory_answer answer = {.page = NULL};
    static Redoubt__Deactivation records[DEACTIVATIONS_MAX], *items[DEACTIVATIONS_MAX];
    static struct directory_name names[DEACTIVATIONS_MAX];
    Redoubt__Deactivations all = REDOUBT__DEACTIVATIONS__INIT;

    for (unsigned i = 0; i < DEACTIVATIONS_MAX; i++) {
        names[i] = key_name(i);
        redoubt__deactivation__init(&records[i]);
        records[i].key_id = strchr(names[i].text, '/') + 1;
        records[i].deleted_by = pair->home.m.region;
        FIELD_SET(&records[i], is_deleted, true);
        FIELD_SET(&records[i], deletion, (uint64_t)KIT_NOW - DEACTIVATIONS_MAX + i);
        items[i] = &records[i];
    }
    all.items = items;
    all.n_items = DEACTIVATIONS_MAX;
    expect_ok(machine_apply(&pair->home.m, COMMAND_DIRECTORY_MERGE, &all.base));
    put_key(&pair->member, DEACTIVATIONS_MAX, false);

    assert_int_equal(read_page(&pair->home, NULL, &answer), DEACTIVATIONS_MAX);
    assert_true(merge(&pair->member, answer.page));
    assert_false(merge(&pair->member, answer.page));
}

/* Returns true if a home that has gone back to before it deleted a key keeps that key active. */
static bool undoes_own_deletion(struct region *home, unsigned number, bool is_from_group) {
    AUTO(directory_answer_fini) struct directory_answer answer = {.page = NULL};
    struct region restored;

    put_key(home, number, true);
    delete_key(home, number);
    assert_true(read_page(home, NULL, &answer) > 0 && answer.page->is_grouped);
    answer.page->is_grouped = is_from_group;
    region_init(&restored, EAST);
    put_key(&restored, number, true);
    assert_true(merge(&restored, answer.page));
    AUTO(directory_entry_release)
    Redoubt__DirectoryEntry *entry = entry_of(&restored, key_name(number).text);

    region_fini(&restored);
    return entry->access_key->active;
}

static void test_a_restore_undoes_no_deletion_that_a_group_has(void **state) {
    struct region *home = &((struct pair *)*state)->home;

    assert_true(undoes_own_deletion(home, 1, false));
    assert_false(undoes_own_deletion(home, 2, true));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_differences_have_only_the_records_of_their_keys, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_whole_copy_has_a_full_list_and_one_merge_stores_it,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_restore_undoes_no_deletion_that_a_group_has, setup,
                                        teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
