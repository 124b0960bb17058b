/* Who may only call public addresses does not even connect to this machine: the listener is this
 * test's own. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "net/web_fetch.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static bool somebody_came(int listener) {
    const int connection = accept4(listener, NULL, NULL, SOCK_NONBLOCK);

    if (connection >= 0) {
        (void)close(connection);
    }
    return connection >= 0;
}

static void test_no_private_address(void **state) {
    const int listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr = {.s_addr = htonl(INADDR_LOOPBACK)}};
    socklen_t len = sizeof(address);
    atomic_bool is_cancelled = true; /* before any byte of TLS comes, which nobody answers here */
    struct web_place place = {.is_public = true};
    struct buf out;
    struct err err;
    char url[64];

    assert_true(listener >= 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &len), 0);
    (void)snprintf(url, sizeof(url), "https://127.0.0.1:%u/", (unsigned)ntohs(address.sin_port));
    place.url = url;
    buf_init(&out, 64);
    assert_int_equal(web_fetch(&place, NULL, &out, &err), ERR_UNAVAILABLE);
    assert_non_null(strstr(err.message, "is not public"));
    assert_false(somebody_came(listener));
    place.is_public = false;
    assert_int_equal(web_fetch(&place, &is_cancelled, &out, &err), ERR_UNAVAILABLE);
    assert_true(somebody_came(listener));
    buf_fini(&out);
    (void)close(listener);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_no_private_address)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
