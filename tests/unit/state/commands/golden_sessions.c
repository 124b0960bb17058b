/* The stored commands of levels 11 and 12 keep their meaning in later releases (see golden.c). */
#include "tests/unit/state/commands/golden_commands.h"

#include "storage/access_key_uses.h"
#include "storage/directory.h"
#include "storage/key_copies.h"
#include "storage/sign_outs.h"

static void test_a_sign_out_means_what_it_meant(void **state) {
    AUTO(sign_outs_release) Redoubt__SignOuts *row = NULL;
    struct machine m;

    machine_init(&m, EAST);
    expect_ok(apply_golden(&m, "SIGN_OUTS_MERGE"));
    expect_ok(apply_golden(&m, "LOGIN_CODE_USE"));
    expect_refusal(apply_golden(&m, "LOGIN_CODE_USE"), ERR_OUTDATED, NULL);
    assert_int_equal(view_sign_outs(machine_view(&m), "AROAABCDEFGHIJKLMNOPQ", &row), OK);
    assert_false(sign_outs_end(&row->records, 5, 7, 1700000090000));
    assert_true(sign_outs_end(&row->records, 6, 8, 1700000091000));
    assert_false(sign_outs_end(&row->records, 6, 8, 1700000091001));
    assert_true(sign_outs_find(&row->used_codes, 5, 9, NULL));
    machine_fini(&m);
}

static void test_the_use_of_a_key_means_what_it_meant(void **state) {
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    Redoubt__AccessKey key = REDOUBT__ACCESS_KEY__INIT;
    Redoubt__AccessKeyUseHead *head = NULL;
    Redoubt__AccessKeyUse *use = NULL;
    char id[] = "AKIAABCDEFGHIJKLMNOP";
    char account[] = ACCOUNT;
    struct machine m;

    machine_init(&m, EAST);
    key.id = id;
    key.account = account;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY;
    entry.access_key = &key;
    entry.has_revision = true;
    entry.revision = 1;
    for (int i = 0; i < KIT_TWINS; i++) {
        txn_put_directory_entry(m.txns[i], &entry);
    }
    expect_ok(apply_golden(&m, "ACCESS_KEY_USES"));
    assert_int_equal(view_access_key_use(machine_view(&m), id, &use), OK);
    assert_int_equal(use->used_ms, 1700000095000);
    assert_string_equal(use->region, "us-west-2");
    assert_int_equal(view_access_key_use_head(machine_view(&m), &head), OK);
    assert_int_equal(head->revision, use->revision);
    assert_string_equal(access_key_use_source(head, "us-west-2")->lacks, "eu-west-1");
    redoubt__access_key_use__free_unpacked(use, NULL);
    redoubt__access_key_use_head__free_unpacked(head, NULL);
    machine_fini(&m);
}

static void test_copies_of_keys_mean_what_they_meant(void **state) {
    AUTO(key_copies_release) Redoubt__KeyCopies *copies = NULL;
    struct machine m;

    machine_init(&m, EAST);
    expect_ok(apply_golden(&m, "KEY_COPIES_SET"));
    assert_int_equal(view_key_copies(machine_view(&m), "us-west-2", &copies), OK);
    const Redoubt__KeyCopy *copy = key_copies_find(copies, "123456789012", "alias/app");

    assert_string_equal(copies->policies[copy->policy], "{}");
    assert_string_equal(copy->grants[0]->operations[0], "Decrypt");
    assert_ptr_equal(key_copies_find(copies, "123456789012", "k1"), copy);
    assert_null(key_copies_find(copies, "999999999999", "k1"));
    copies->n_policies = 0;
    expect_refusal(machine_apply(&m, COMMAND_KEY_COPIES_SET, &copies->base), ERR_MALFORMED, NULL);
    copies->n_policies = 1;
    machine_fini(&m);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_sign_out_means_what_it_meant),
        cmocka_unit_test(test_the_use_of_a_key_means_what_it_meant),
        cmocka_unit_test(test_copies_of_keys_mean_what_they_meant),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
