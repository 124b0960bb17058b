/* The table of settings: suggestions for mistyped names, and what a reload does with a change. */
#include "server/config/settings.h"

#include "state/commands/command.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct config running, wanted;

static void test_mistyped_names(void **state) {
    static const struct {
        const char *section, *key, *meant;
    } rows[] = {
        {"node", "log_levle", "node log_level"},
        {"node", "Log-Level", "node log_level"},
        {"aip", "listen", "api listen"},
        {"metric", "listen", "metrics listen"},
        {"node", "root_key", "keys root_key"},
        {"api", "cert", "api tls_cert"},
        {"raft", "election_timeout", "raft election_timeout_ms"},
        {"quotas", "names", ""},
        {"peer", "x", ""},
        {"node", "a_name_that_is_longer_than_any_setting_has", ""},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct setting *meant = setting_nearest(rows[i].section, rows[i].key);
        char name[64] = "";
        if (meant != NULL) {
            (void)snprintf(name, sizeof(name), "%s %s", meant->section, meant->key);
        }
        assert_string_equal(name, rows[i].meant);
    }
}

static void give(const struct setting *setting, const char *value, struct config *config) {
    struct reading reading = {.path = "/etc/redoubt.conf"};

    assert_null(setting_read(setting, &reading, &(struct ini_setting){.value = value}, config));
}

static void test_a_path_moves_but_does_not_come_or_go(void **state) {
    const struct setting *cert = setting_find("api", "tls_cert");

    give(cert, "a.crt", &wanted);
    assert_int_equal(setting_compare(cert, &running, &wanted), SETTING_WAITS);
    assert_int_equal(setting_compare(cert, &wanted, &running), SETTING_WAITS);
    give(cert, "a-longer-name.crt", &running);
    assert_int_equal(setting_compare(cert, &running, &wanted), SETTING_TAKEN);
    setting_copy(cert, &wanted, &running);
    assert_string_equal(running.api_cert, "/etc/a.crt");
    assert_int_equal(setting_compare(cert, &running, &wanted), SETTING_SAME);
}

/* The state machine refuses a secret by the quota that its command carries. */
static void test_a_new_quota_of_secrets_reaches_the_commands(void **state) {
    const struct setting *secrets = setting_find("quotas", "secrets");
    const struct quotas *borrowed = &running.quotas; /* as the service holds them */
    Redoubt__Quotas message;

    setting_set_default(secrets, &running);
    give(secrets, "600000", &wanted);
    assert_int_equal(setting_compare(secrets, &running, &wanted), SETTING_TAKEN);
    setting_copy(secrets, &wanted, &running);
    command_quotas(borrowed, &message);
    assert_int_equal(message.secrets, 600000);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_mistyped_names),
        cmocka_unit_test(test_a_path_moves_but_does_not_come_or_go),
        cmocka_unit_test(test_a_new_quota_of_secrets_reaches_the_commands),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
