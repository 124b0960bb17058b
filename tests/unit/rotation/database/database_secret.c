/* The JSON of database secrets, what is changed in it, and what a child process is told and says.
 */
#include "base/limits.h"
#include "rotation/database/database_wire.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define PLAIN "{\"engine\":\"postgres\",\"host\":\"db\",\"username\":\"app\",\"password\":\"old\"}"

static void test_reads_what_the_console_writes(void **state) {
    static const struct {
        const char *text;
        enum database_engine engine;
        enum database_tls tls;
        unsigned port;
    } rows[] = {
        {PLAIN, DATABASE_POSTGRES, DATABASE_TLS_TRY, 5432},
        {"{\"engine\":\"mysql\",\"host\":\"h\",\"username\":\"u\",\"password\":\"p\",\"port\":3307,"
         "\"ssl\":true}",
         DATABASE_MYSQL, DATABASE_TLS_VERIFIED, 3307},
        {"{\"engine\":\"MariaDB\",\"host\":\"h\",\"username\":\"u\",\"password\":\"p\","
         "\"port\":\"3308\",\"ssl\":\"false\",\"dbname\":null}",
         DATABASE_MYSQL, DATABASE_TLS_NONE, 3308},
        {"{\"engine\":\"aurora-postgresql\",\"host\":\"h\",\"username\":\"u\",\"password\":\"p\","
         "\"more\":[{\"password\":1}]}",
         DATABASE_POSTGRES, DATABASE_TLS_TRY, 5432},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct database_secret secret;
        assert_int_equal(database_secret_read(rows[i].text, strlen(rows[i].text), &secret, NULL),
                         OK);
        assert_int_equal(secret.engine, rows[i].engine);
        assert_int_equal(secret.tls, rows[i].tls);
        assert_int_equal(secret.port, rows[i].port);
        assert_null(secret.database);
        database_secret_fini(&secret);
    }
}

static void test_refuses_with_the_member_that_is_wrong(void **state) {
    static const struct {
        const char *text, *part;
    } rows[] = {
        {"secret", "a JSON object"},
        {"[1]", "a JSON object"},
        {"{}", "\"engine\""},
        {"{\"engine\":\"oracle\"}", "postgres, mysql or mariadb"},
        {"{\"engine\":\"mysql\",\"username\":\"u\",\"password\":\"p\"}", "\"host\""},
        {"{\"engine\":\"mysql\",\"host\":\"h\",\"username\":\"\",\"password\":\"p\"}",
         "\"username\""},
        {"{\"engine\":\"mysql\",\"host\":\"h\",\"username\":\"u\",\"password\":7}", "\"password\""},
        {"{\"engine\":\"mysql\",\"host\":\"h\",\"username\":\"u\",\"password\":\"p\",\"port\":0}",
         "\"port\""},
        {"{\"engine\":\"mysql\",\"host\":\"h\",\"username\":\"u\",\"password\":\"p\",\"port\":"
         "\"5x\"}",
         "\"port\""},
        {"{\"engine\":\"mysql\",\"host\":\"h\",\"username\":\"u\",\"password\":\"p\",\"ssl\":1}",
         "\"ssl\""},
        {"{\"engine\":\"mysql\",\"host\":\"h\",\"username\":\"u\",\"password\":\"p\",\"password\":"
         "\"q\"}",
         "a JSON object"},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct database_secret secret;
        struct err err = {.code = OK};
        assert_int_equal(database_secret_read(rows[i].text, strlen(rows[i].text), &secret, &err),
                         ERR_INVALID_REQUEST);
        if (strstr(err.message, rows[i].part) == NULL) {
            fail_msg("%s: %s", rows[i].text, err.message);
        }
    }
}

static void test_changes_nothing_else(void **state) {
    static const struct {
        const char *from, *username, *to;
    } rows[] = {
        {PLAIN, NULL,
         "{\"engine\":\"postgres\",\"host\":\"db\",\"username\":\"app\",\"password\":\"new\"}"},
        {"\n{ \"n\": 1.50, \"password\" :\t\"o\\\"l}d\\\\\", \"x\": {\"password\": \"kept\"},\n "
         "\"username\":\"a\\u0070p\", \"l\": [\"password\", \"username\"], \"password2\":\"\"} ",
         "b\"c\\",
         "\n{ \"n\": 1.50, \"password\" :\t\"new\", \"x\": {\"password\": \"kept\"},\n "
         "\"username\":\"b\\\"c\\\\\", \"l\": [\"password\", \"username\"], \"password2\":\"\"} "},
        {"{\"a\":\"password\",\"password\":\"\\\\\",\"username\":\"u\"}", NULL,
         "{\"a\":\"password\",\"password\":\"new\",\"username\":\"u\"}"},
        {"{\"p\\u0061ssword\":\"old\"}", NULL, NULL},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct secret changed = {NULL, 0};
        const enum errc code = database_secret_change(rows[i].from, strlen(rows[i].from),
                                                      rows[i].username, "new", &changed, NULL);
        assert_int_equal(code, rows[i].to != NULL ? OK : ERR_INVALID_REQUEST);
        if (rows[i].to != NULL) {
            assert_int_equal(changed.len, strlen(rows[i].to));
            assert_memory_equal(changed.data, rows[i].to, changed.len);
        }
        secret_fini(&changed);
    }
}

static void expect_other(enum database_engine engine, const char *name, const char *expected) {
    const struct database_secret secret = {.engine = engine, .username = name};
    char *other = NULL;

    assert_int_equal(database_other_name(&secret, &other, NULL),
                     expected != NULL ? OK : ERR_INVALID_REQUEST);
    if (expected != NULL) {
        assert_string_equal(other, expected);
    }
    wipe_free(other);
}

static void test_two_names_take_turns(void **state) {
    static const char longest[] = "a23456789012345678901234567890123456789012345678901234567";

    expect_other(DATABASE_POSTGRES, "app", "app_clone");
    expect_other(DATABASE_POSTGRES, "app_clone", "app");
    expect_other(DATABASE_MYSQL, "_clone", "_clone_clone");
    expect_other(DATABASE_MYSQL, "a_clone_clone", "a_clone");
    /* PostgreSQL would cut the name, and give the password to whoever has what is left. */
    expect_other(DATABASE_POSTGRES, longest,
                 "a23456789012345678901234567890123456789012345678901234"
                 "567_clone");
    expect_other(DATABASE_POSTGRES, "a234567890123456789012345678901234567890123456789012345678",
                 NULL);
}

static void read_plain(struct database_secret *ret, const char *text) {
    assert_int_equal(database_secret_read(text, strlen(text), ret, NULL), OK);
}

static void test_a_task_arrives_as_it_was(void **state) {
    struct database_secret next, master;
    struct database_task task = {.act = DATABASE_GIVE, .address = "fd00::1", .ca = "/ca.pem"};
    struct database_order order;
    struct secret text;

    read_plain(&next, "{\"engine\":\"mariadb\",\"host\":\"h\",\"username\":\"a\\\"b'c\\\\\","
                      "\"password\":\"\\u00fc`\",\"ssl\":true,\"port\":1,\"other\":\"kept back\"}");
    read_plain(&master, PLAIN);
    task.next = &next;
    task.master = &master;
    assert_true(database_task_write(&task, &text));
    assert_null(memmem(text.data, text.len, "kept back", strlen("kept back")));
    assert_true(database_task_read(text.data, text.len, &order));
    secret_fini(&text);
    database_secret_fini(&next);
    database_secret_fini(&master);
    assert_int_equal(order.task.act, DATABASE_GIVE);
    assert_string_equal(order.task.address, "fd00::1");
    assert_string_equal(order.task.ca, "/ca.pem");
    assert_null(order.task.current);
    assert_null(order.task.previous);
    assert_string_equal(order.task.next->username, "a\"b'c\\");
    assert_string_equal(order.task.next->password, "\u00fc`");
    assert_int_equal(order.task.next->engine, DATABASE_MYSQL);
    assert_int_equal(order.task.next->tls, DATABASE_TLS_VERIFIED);
    assert_int_equal(order.task.next->port, 1);
    assert_int_equal(order.task.master->tls, DATABASE_TLS_TRY);
    database_order_fini(&order);
}

static void test_what_is_no_task(void **state) {
    static const char *const texts[] = {
        "",
        "{}",
        "{\"act\":99,\"address\":\"a\",\"ca\":\"c\",\"next\":" PLAIN "}",
        "{\"act\":0,\"address\":\"a\",\"ca\":\"c\"}",
        "{\"act\":0,\"address\":\"a\",\"ca\":\"c\",\"next\":{}}",
        "{\"act\":0,\"address\":\"a\",\"next\":" PLAIN "}",
    };
    struct database_order order;

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        assert_false(database_task_read(texts[i], strlen(texts[i]), &order));
    }
}

/* A child that a hostile server has taken over says nothing that would be repeated. */
static void test_an_answer_is_a_number_and_a_code(void **state) {
    static const char *const bad[] = {
        "",
        "{\"outcome\":99,\"code\":\"\"}",
        "{\"outcome\":-1,\"code\":\"\"}",
        "{\"outcome\":1}",
        "{\"outcome\":1,\"code\":\"123456\"}",
        "{\"outcome\":1,\"code\":\"a b\"}",
        "{\"outcome\":1,\"code\":\"\"} and more",
    };
    struct database_answer answer = {.outcome = DATABASE_LOGIN_REFUSED, .code = "28P01"};
    struct err err;
    char text[128];

    database_answer_write(&answer, text, sizeof(text));
    memset(&answer, 0, sizeof(answer));
    assert_true(database_answer_read(text, strlen(text), &answer));
    assert_int_equal(database_answer_judge(&answer, &err), ERR_INVALID_REQUEST);
    assert_string_equal(err.message, "the database refused the login: the secret's "
                                     "password is wrong or has expired (database error 28P01)");
    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        assert_false(database_answer_read(bad[i], strlen(bad[i]), &answer));
    }
    /* The reason of a failed rotation has room for them, behind the step. */
    for (int i = 1; i < DATABASE_OUTCOMES; i++) {
        answer = (struct database_answer){.outcome = (enum database_outcome)i, .code = "28P01"};
        assert_int_not_equal(database_answer_judge(&answer, &err), OK);
        assert_in_range(strlen(err.message), 1, LIMIT_ROTATION_REASON - strlen("createSecret: "));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_reads_what_the_console_writes),
        cmocka_unit_test(test_refuses_with_the_member_that_is_wrong),
        cmocka_unit_test(test_changes_nothing_else),
        cmocka_unit_test(test_two_names_take_turns),
        cmocka_unit_test(test_a_task_arrives_as_it_was),
        cmocka_unit_test(test_what_is_no_task),
        cmocka_unit_test(test_an_answer_is_a_number_and_a_code),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
