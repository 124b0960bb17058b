/* Which secrets a command is about. */
#include "api/restore/secret_choice.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define ACCOUNT "123456789012"
#define ARN     "arn:aws:secretsmanager:us-east-1:" ACCOUNT ":secret:"

static bool takes(struct secret_choice *choice, const char *account, const char *name) {
    Redoubt__Tag team = REDOUBT__TAG__INIT, odd = REDOUBT__TAG__INIT;
    Redoubt__Tag *tags[] = {&team, &odd};
    Redoubt__Secret secret = REDOUBT__SECRET__INIT;

    team.key = (char *)(uintptr_t) "team";
    team.value = (char *)(uintptr_t) "a=b";
    odd.key = (char *)(uintptr_t) "x=y";
    odd.value = (char *)(uintptr_t) "";
    secret.name = (char *)(uintptr_t)name;
    secret.suffix = (char *)(uintptr_t) "AbCdEf";
    secret.tags = tags;
    secret.n_tags = ARRAY_LEN(tags);
    return secret_choice_takes(choice, account, &secret);
}

static bool word_takes(const char *word, const char *name) {
    char *words[] = {(char *)(uintptr_t)word};
    bool found = false;
    struct secret_choice choice = {
        .region = "us-east-1", .words = words, .n_words = 1, .found = &found};
    struct err err;
    bool is_taken;

    assert_int_equal(secret_choice_check(&choice, &err), OK);
    is_taken = takes(&choice, ACCOUNT, name);
    assert_int_equal(is_taken, found);
    return is_taken;
}

static void words_say_which(void **state) {
    assert_true(word_takes("app/db", "app/db"));
    assert_false(word_takes("app/db", "app/db2"));
    assert_false(word_takes("app/db", "APP/db"));
    assert_true(word_takes("app/*", "app/db/eu"));
    assert_true(word_takes("*db", "app/db"));
    assert_false(word_takes("app/*", "web/db"));
    assert_true(word_takes(ARN "app/db-AbCdEf", "app/db"));
    assert_true(word_takes(ARN "app/db", "app/db"));
    assert_false(word_takes(ARN "app/db-AbCdEg", "app/db"));
    assert_false(
        word_takes("arn:aws:secretsmanager:us-east-1:999999999999:secret:app/db", "app/db"));
}

static void tags_and_accounts_narrow_it(void **state) {
    struct secret_choice choice = {.region = "us-east-1"};

    assert_true(takes(&choice, ACCOUNT, "a"));
    choice.tag = "team";
    assert_true(takes(&choice, ACCOUNT, "a"));
    choice.tag = "team=a=b";
    assert_true(takes(&choice, ACCOUNT, "a"));
    choice.tag = "team=a";
    assert_false(takes(&choice, ACCOUNT, "a"));
    choice.tag = "tea";
    assert_false(takes(&choice, ACCOUNT, "a"));
    choice.tag = "x=y";
    assert_true(takes(&choice, ACCOUNT, "a"));
    choice.account = "999999999999";
    assert_false(takes(&choice, ACCOUNT, "a"));
}

static void what_cannot_be_is_told(void **state) {
    static const char *const wrong[] = {
        "arn:aws:secretsmanager:eu-west-1:" ACCOUNT ":secret:app/db", "arn:aws:s3:::bucket"};
    struct err err;

    for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
        char *words[] = {(char *)(uintptr_t)wrong[i]};
        const struct secret_choice choice = {.region = "us-east-1", .words = words, .n_words = 1};
        assert_int_not_equal(secret_choice_check(&choice, &err), OK);
    }
    assert_int_equal(
        secret_choice_check(&(struct secret_choice){.region = "us-east-1", .account = "12"}, &err),
        ERR_INVALID_PARAMETER);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(words_say_which),
        cmocka_unit_test(tags_and_accounts_narrow_it),
        cmocka_unit_test(what_cannot_be_is_told),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
