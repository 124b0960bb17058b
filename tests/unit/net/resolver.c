/* Names of other machines while name servers answer, fall silent and come back. The source is part
 * of this program, so that a test can make what was found older. */
#include "net/resolver.c" /* NOLINT(bugprone-suspicious-include) */

#include "tests/unit/support/name_server.h"
#include "tests/unit/support/skip.h"
#include "tests/unit/support/timing.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* A silent name server takes 10 s. One that answers may have to wait for the machine. */
enum { PATIENCE_MS = 300, SOON_MS = 2000, ANSWER_MS = 9000 };

static bool has_names;

static int set_up(void **state) {
    has_names = name_server_start();
    return 0;
}

static void need_names(void) {
    if (!has_names) {
        skip_because("needs root, for a network of its own");
    }
}

/* What the tests want to know of an answer: its first address, or the error. */
static const char *wait_for(const char *host) {
    static char text[INET6_ADDRSTRLEN];
    static struct err err;
    struct resolved found;
    const bool is_silent =
        atomic_load(&is_name_server_silent) || strncmp(host, "silent", strlen("silent")) == 0;
    const uint64_t begun_ms = now_ms();
    const enum errc code =
        resolver_wait(host, is_silent ? PATIENCE_MS : ANSWER_MS, NULL, &found, &err);

    if (is_silent) {
        assert_duration(now_ms() - begun_ms, 0, SOON_MS);
    }
    if (code != OK) {
        assert_int_equal(code, ERR_UNAVAILABLE);
        return err.message;
    }
    if (found.addresses[0].any.sa_family == AF_INET) {
        (void)inet_ntop(AF_INET, &found.addresses[0].v4.sin_addr, text, sizeof(text));
    } else {
        (void)inet_ntop(AF_INET6, &found.addresses[0].v6.sin6_addr, text, sizeof(text));
    }
    return text;
}

static struct name *entry_of(const char *host) {
    struct name *name;

    CHECK(pthread_mutex_lock(&resolver.lock) == 0);
    name = find(host);
    CHECK(pthread_mutex_unlock(&resolver.lock) == 0);
    return name;
}

static void make_older(const char *host, uint64_t ms) {
    struct name *name = entry_of(host);

    CHECK(pthread_mutex_lock(&resolver.lock) == 0);
    name->found_ms -= ms;
    CHECK(pthread_mutex_unlock(&resolver.lock) == 0);
}

static void test_addresses_need_no_name_server(void **state) {
    static const char *const same[][2] = {
        {"192.0.2.1", "192.0.2.1"},       {"2001:db8::1", "2001:db8::1"},
        {"[2001:db8::1]", "2001:db8::1"}, {"localhost", "127.0.0.1"},
        {"a.LocalHost", "127.0.0.1"},
    };
    struct resolved found;
    struct err err;
    char host[LIMIT_ADDRESS + 2];

    for (size_t i = 0; i < ARRAY_LEN(same); i++) {
        assert_int_equal(resolver_ask(same[i][0], 0, &found, &err), OK);
        assert_string_equal(wait_for(same[i][0]), same[i][1]);
    }
    memset(host, 'a', sizeof(host) - 1);
    host[sizeof(host) - 1] = '\0';
    assert_string_equal(wait_for(host), "the name is empty or too long");
    assert_string_equal(wait_for(""), "the name is empty or too long");
}

static void test_port(void **state) {
    struct resolved found;
    union resolved_address address;
    struct err err;

    assert_int_equal(resolver_ask("::1", 0, &found, &err), OK);
    assert_int_equal(resolved_with_port(&found.addresses[0], 443, &address), sizeof(address.v6));
    assert_int_equal(ntohs(address.v6.sin6_port), 443);
    assert_int_equal(resolver_ask("127.0.0.1", 0, &found, &err), OK);
    assert_int_equal(resolved_with_port(&found.addresses[0], 65535, &address), sizeof(address.v4));
    assert_int_equal(ntohs(address.v4.sin_port), 65535);
}

/* More names than the C library's or libuv's threads, and no answer for any. */
static void test_silent_names_hold_up_no_other(void **state) {
    struct resolved found;
    struct err err;

    need_names();
    for (unsigned i = 0; i < LIMIT_RESOLVER_LOOKUPS / 2; i++) {
        char host[32];
        (void)snprintf(host, sizeof(host), "silent%u.test", i);
        assert_int_equal(resolver_ask(host, PATIENCE_MS, &found, &err), ERR_BUSY);
    }
    assert_string_equal(wait_for("here.test"), "127.0.0.1");
    assert_string_equal(wait_for("gone.test"), gai_strerror(EAI_NONAME));
    assert_string_equal(wait_for("silent0.test"), silence);
    assert_int_equal(resolver_ask("silent0.test", PATIENCE_MS, &found, &err), ERR_UNAVAILABLE);
}

static void test_last_addresses_outlive_the_name_server(void **state) {
    need_names();
    assert_string_equal(wait_for("here.b.test"), "127.0.0.1");
    atomic_store(&is_name_server_silent, true);
    make_older("here.b.test", LIMIT_RESOLVER_RECENT_MS);
    assert_string_equal(wait_for("here.b.test"), "127.0.0.1");
    make_older("here.b.test", LIMIT_RESOLVER_KEPT_MS);
    assert_string_equal(wait_for("here.b.test"), silence);
    atomic_store(&is_name_server_silent, false);
}

static void *postpone_lookup(void *arg) {
    struct name *name = arg;

    (void)usleep(PATIENCE_MS / 3 * 1000);
    CHECK(pthread_mutex_lock(&resolver.lock) == 0);
    name->begun_ms = now_ms();
    CHECK(pthread_mutex_unlock(&resolver.lock) == 0);
    return NULL;
}

static void test_a_wait_that_ends_before_its_lookup_has_the_last_addresses(void **state) {
    pthread_t thread;

    need_names();
    assert_string_equal(wait_for("here.late.test"), "127.0.0.1");
    atomic_store(&is_name_server_silent, true);
    make_older("here.late.test", LIMIT_RESOLVER_RECENT_MS);
    assert_int_equal(pthread_create(&thread, NULL, postpone_lookup, entry_of("here.late.test")), 0);
    const char *found = wait_for("here.late.test");

    atomic_store(&is_name_server_silent, false);
    assert_int_equal(pthread_join(thread, NULL), 0);
    assert_string_equal(found, "127.0.0.1");
}

/* A name that moved, and one that is gone. */
static void test_addresses_are_looked_up_again(void **state) {
    struct name *name;

    need_names();
    assert_string_equal(wait_for("here.c.test"), "127.0.0.1");
    name = entry_of("here.c.test");
    name->addresses.addresses[0].v4.sin_addr.s_addr = htonl(0xC0000201);
    assert_string_equal(wait_for("here.c.test"), "192.0.2.1");
    make_older("here.c.test", LIMIT_RESOLVER_RECENT_MS);
    assert_string_equal(wait_for("here.c.test"), "127.0.0.1");

    assert_string_equal(wait_for("gone.c.test"), gai_strerror(EAI_NONAME));
    name = entry_of("gone.c.test");
    name->addresses = entry_of("here.c.test")->addresses;
    name->found_ms = now_ms();
    assert_string_equal(wait_for("gone.c.test"), "127.0.0.1");
    make_older("gone.c.test", LIMIT_RESOLVER_RECENT_MS);
    assert_string_equal(wait_for("gone.c.test"), gai_strerror(EAI_NONAME));
}

static void test_a_name_in_doubt_is_looked_up_at_once(void **state) {
    const struct timespec pause = {.tv_nsec = 10 * 1000 * 1000};
    const uint64_t begun_ms = now_ms();
    struct name *name;

    need_names();
    assert_string_equal(wait_for("here.i.test"), "127.0.0.1");
    name = entry_of("here.i.test");
    name->addresses.addresses[0].v4.sin_addr.s_addr = htonl(0xC0000201);
    while (strcmp(wait_for("here.i.test"), "127.0.0.1") != 0) {
        assert_true(now_ms() - begun_ms < 2 * LIMIT_RESOLVER_FRESH_MS);
        resolver_doubt("here.i.test");
        (void)nanosleep(&pause, NULL);
    }
    assert_duration(now_ms() - begun_ms, LIMIT_RESOLVER_FAILED_MS, LIMIT_RESOLVER_FRESH_MS / 2);
}

static void test_waiting_can_be_cancelled(void **state) {
    const atomic_bool is_cancelled = true;
    const uint64_t begun_ms = now_ms();
    struct resolved found;
    struct err err;

    need_names();
    assert_int_equal(resolver_wait("silent.d.test", 60000, &is_cancelled, &found, &err),
                     ERR_UNAVAILABLE);
    assert_duration(now_ms() - begun_ms, 0, SOON_MS);
}

static void test_nobody_waits_while_the_process_stops(void **state) {
    struct resolved found;
    uint64_t begun_ms;
    struct err err;

    need_names();
    assert_string_equal(wait_for("here.g.test"), "127.0.0.1");
    begun_ms = now_ms();
    resolver_set_stopping(true);
    assert_int_equal(resolver_wait("silent.g.test", 60000, NULL, &found, &err), ERR_UNAVAILABLE);
    assert_string_equal(wait_for("here.g.test"), "127.0.0.1");
    resolver_set_stopping(false);
    assert_duration(now_ms() - begun_ms, 0, SOON_MS);
}

/* --- to listen on --- */

static enum errc listen_for(const char *host, struct resolved *ret, const char *why) {
    struct err err = {.message = ""};
    const enum errc code = resolver_listen(host, ret, &err);

    assert_string_equal(err.message, why);
    return code;
}

/* Who mistyped a name has to mend it; a name server comes back by itself. */
static void test_names_to_listen_on(void **state) {
    const char *const no_name = gai_strerror(EAI_NONAME);
    struct resolved found;
    struct err err;

    assert_int_equal(listen_for("", &found, ""), OK);
    assert_int_equal(found.n, 2);
    assert_int_equal(listen_for("no.such.Invalid", &found, no_name), ERR_INVALID_PARAMETER);
    need_names();
    assert_int_equal(listen_for("gone.h.test", &found, no_name), ERR_INVALID_PARAMETER);
    assert_int_equal(resolver_ask("silent.h.test", LIMIT_LISTEN_NAME_MS, &found, &err), ERR_BUSY);
    entry_of("silent.h.test")->begun_ms -= LIMIT_LISTEN_NAME_MS;
    assert_int_equal(listen_for("silent.h.test", &found, silence), ERR_UNAVAILABLE);
    assert_string_equal(wait_for("here.h.test"), "127.0.0.1");
    entry_of("here.h.test")->addresses.addresses[1] =
        entry_of("here.h.test")->addresses.addresses[0];
    entry_of("here.h.test")->addresses.n = 2;
    assert_int_equal(listen_for("here.h.test", &found, ""), OK);
    assert_int_equal(found.n, 1);
}

/* --- watchers --- */

static void count(void *arg) {
    (void)atomic_fetch_add((atomic_uint *)arg, 1);
}

static void test_watchers_are_called_until_they_leave(void **state) {
    atomic_uint n_first = 0, n_second = 0;
    struct resolver_watcher first = {.changed_cb = count, .arg = &n_first};
    struct resolver_watcher second = {.changed_cb = count, .arg = &n_second};

    need_names();
    resolver_watch(&first);
    resolver_watch(&second);
    assert_string_equal(wait_for("here.e.test"), "127.0.0.1");
    assert_int_not_equal(atomic_load(&n_first), 0);
    resolver_unwatch(&first);
    resolver_unwatch(&first);
    n_first = 0;
    n_second = 0;
    assert_string_equal(wait_for("here.f.test"), "127.0.0.1");
    assert_int_equal(atomic_load(&n_first), 0);
    assert_int_not_equal(atomic_load(&n_second), 0);
    resolver_unwatch(&second);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_addresses_need_no_name_server),
        cmocka_unit_test(test_port),
        cmocka_unit_test(test_last_addresses_outlive_the_name_server),
        cmocka_unit_test(test_a_wait_that_ends_before_its_lookup_has_the_last_addresses),
        cmocka_unit_test(test_addresses_are_looked_up_again),
        cmocka_unit_test(test_a_name_in_doubt_is_looked_up_at_once),
        cmocka_unit_test(test_waiting_can_be_cancelled),
        cmocka_unit_test(test_names_to_listen_on),
        cmocka_unit_test(test_nobody_waits_while_the_process_stops),
        cmocka_unit_test(test_watchers_are_called_until_they_leave),
        cmocka_unit_test(test_silent_names_hold_up_no_other),
    };

    return cmocka_run_group_tests(tests, set_up, NULL);
}
