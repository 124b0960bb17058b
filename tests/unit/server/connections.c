/* How many clients there can be, by the limit of open files. */
#include "server/connections.h"

#include "base/limits.h"
#include "base/open_files.h"
#include "net/peer_pools.h"

#include <sys/resource.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* The soft limit alone: the hard one cannot be raised again. */
static void set_limit(rlim_t files) {
    struct rlimit limit;

    assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
    assert_true(limit.rlim_max >= files);
    limit.rlim_cur = files;
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
}

static size_t all_of(const struct connections *connections, size_t workers) {
    return workers *
           (connections->api + connections->peer + connections->admin + connections->metrics);
}

static void test_shares(void **state) {
    static const struct {
        size_t files, workers, clients_min;
    } cases[] = {{512, 1, 90},      {1024, 1, 250},    {1024, 2, 250},
                 {1024, 8, 250},    {4096, 2, 2000},   {4096, 32, 1200},
                 {16384, 1, 10000}, {16384, 2, 10000}, {16384, 8, 10000}};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const size_t workers = cases[i].workers;
        struct connections connections;
        struct err err;
        set_limit(cases[i].files);
        assert_int_equal(connections_share(workers, 1, &connections, &err), OK);
        assert_true(connections.api * workers >= cases[i].clients_min);
        assert_true(connections.peer >= 5 && connections.admin >= 4 && connections.metrics >= 4);
        /* What all of them leave is the node's. */
        assert_true(all_of(&connections, workers) + open_files_of_store() + open_files_of_node() +
                        3 * (size_t)LIMIT_PEER_CONNECTIONS + peer_pools_growth_max() <=
                    cases[i].files);
    }
}

static void test_too_few(void **state) {
    struct connections connections;
    struct err err;

    set_limit(256);
    assert_int_equal(connections_share(2, 1, &connections, &err), ERR_INVALID_PARAMETER);
    assert_string_equal(err.message, "the limit of open files is 256; at least 412 are needed");
    set_limit(412);
    assert_int_equal(connections_share(2, 1, &connections, &err), OK);
}

static void test_raise(void **state) {
    struct err err;

    set_limit(256);
    assert_int_equal(open_files_raise(&err), OK);
    assert_true(open_files_limit() > 256);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_shares),
        cmocka_unit_test(test_too_few),
        cmocka_unit_test(test_raise),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
