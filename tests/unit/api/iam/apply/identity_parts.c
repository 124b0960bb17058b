/* Documents that are too large for one commit: what the parts have, and in which order. */
#include "api/iam/apply/identity_parts.h"

#include "base/wipe.h"
#include "model/json_guard.h"
#include "tests/unit/storage/scratch.h"
#include "tests/unit/support/saved_text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct err err;

static json_t *parse(const char *text) {
    json_t *json = json_guard_load(text, strlen(text), JSON_DECODE_ANY, NULL);

    assert_non_null(json);
    return json;
}

/* Takes `json`. */
static void expect_json(json_t *json, const char *wanted) {
    char *text = json_guard_dump(json, JSON_COMPACT);

    assert_string_equal(text, wanted);
    wipe_free(text);
    json_decref(json);
}

static void expect_mistake(const char *text, const char *message) {
    char folder[SCRATCH_PATH], path[SCRATCH_PATH + 8];
    json_t *document = NULL;

    scratch_make(folder);
    (void)snprintf(path, sizeof(path), "%s/file", folder);
    assert_true(save_text(path, text, SAVED_WITH_MARK, 0600));
    assert_int_equal(identity_file_read(path, 4096, &document, &err), ERR_INVALID_PARAMETER);
    assert_null(document);
    assert_non_null(strstr(err.message, message));
    scratch_remove(folder);
}

static void test_mistakes_have_their_own_words(void **state) {
    expect_mistake("{\"a\":\n 1,}", "file:2:4: this is not JSON: ");
    expect_mistake("{\"a\": 1, \"a\": 2}", "file:1:12: a member is given twice: ");
}

/* A role brings along its policies and the roles that it trusts, even if they form a cycle. */
static void test_a_part_has_what_it_refers_to(void **state) {
    AUTO(json_text_release)
    json_t *wanted = parse("{\"name\":\"n\",\"roles\":{\"a\":{\"attached\":[\"p\"],\"trust\":"
                           "{\"AWS\":[\"arn:aws:iam::1:role/x/b\"]}},\"b\":{\"trust\":{\"AWS\":"
                           "\"arn:aws:iam::1:role/a\"}},\"c\":null},\"policies\":{\"p\":{}}}");

    expect_json(identity_parts_divide("1", wanted, true),
                "[{\"accounts\":{\"1\":{\"name\":\"n\",\"policies\":{\"p\":{}},\"roles\":{\"a\":{"
                "\"attached\":[\"p\"],\"trust\":{\"AWS\":[\"arn:aws:iam::1:role/x/b\"]}},\"b\":{"
                "\"trust\":{\"AWS\":\"arn:aws:iam::1:role/a\"}}}}}}]");
    expect_json(identity_parts_divide("1", json_null(), true), "[{\"accounts\":{\"1\":null}}]");
}

static enum errc check_text(const char *text) {
    AUTO(json_text_release) json_t *document = parse(text);

    return identity_parts_check(document, &err);
}

/* A member beside "accounts" would be in no part, and would be ignored silently. */
static void test_accounts_are_all_there_is(void **state) {
    assert_int_equal(check_text("{\"accounts\":{}}"), OK);
    assert_int_equal(check_text("{\"acounts\":{\"1\":{}}}"), ERR_INVALID_PARAMETER);
    assert_string_equal(err.message, "Unknown member \"acounts\". The allowed members are: "
                                     "accounts settings region_settings failover_groups.");
    assert_int_equal(check_text("{\"accounts\":{},\"users\":{}}"), ERR_INVALID_PARAMETER);
    assert_int_equal(check_text("{\"accounts\":[]}"), ERR_INVALID_PARAMETER);
    assert_int_equal(check_text("[{\"accounts\":{}}]"), ERR_INVALID_PARAMETER);
}

static void test_what_goes(void **state) {
    AUTO(json_text_release)
    json_t *existing = parse("{\"users\":{\"a\":{},\"b\":{},\"c\":{}},\"policies\":{\"p\":{}}}");
    AUTO(json_text_release) json_t *wanted = parse("{\"users\":{\"a\":{},\"b\":null}}");
    json_t *changes = json_array();

    expect_json(identity_parts_remove("1", wanted, existing, false, changes),
                "[{\"accounts\":{\"1\":{\"users\":{\"b\":null}}}}]");
    expect_json(changes, "[{\"change\":\"-\",\"account\":\"1\",\"kind\":\"user\",\"name\":\"b\"}]");
    expect_json(
        identity_parts_remove("1", wanted, existing, true, NULL),
        "[{\"accounts\":{\"1\":{\"users\":{\"b\":null,\"c\":null},\"policies\":{\"p\":null}}}}]");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_mistakes_have_their_own_words),
        cmocka_unit_test(test_a_part_has_what_it_refers_to),
        cmocka_unit_test(test_accounts_are_all_there_is),
        cmocka_unit_test(test_what_goes),
    };

    json_guard_setup();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
