/* Generated passwords need no quoting, and pass the usual password policies. */
#include "rotation/database/database_password.h"

#include <ctype.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static size_t count(const char *password, int (*is_of_type)(int)) {
    size_t n = 0;

    for (const char *c = password; *c != '\0'; c++) {
        n += is_of_type((unsigned char)*c) != 0 ? 1 : 0;
    }
    return n;
}

/* Counts pairs such as "bC" or "65". CrackLib refuses a password with too many of them. */
static size_t count_neighbours(const char *password) {
    size_t n = 0;

    for (size_t i = 1; password[i] != '\0'; i++) {
        const int before = tolower((unsigned char)password[i - 1]);
        const int now = tolower((unsigned char)password[i]);
        n += now == before + 1 || now == before - 1 ? 1 : 0;
    }
    return n;
}

static void test_every_password_keeps_the_rules(void **state) {
    static const char allowed[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_.";
    char password[DATABASE_PASSWORD_LENGTH + 1];
    struct err err;

    for (int i = 0; i < 2000; i++) {
        assert_int_equal(database_password_make(world_system(), password, &err), OK);
        assert_int_equal(strspn(password, allowed), DATABASE_PASSWORD_LENGTH);
        assert_true(isalpha((unsigned char)password[0]));
        assert_true(count(password, isupper) >= 4 && count(password, islower) >= 4);
        assert_true(count(password, isdigit) >= 4 && count(password, ispunct) >= 4);
        assert_true(count_neighbours(password) <= 3);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_password_keeps_the_rules)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
