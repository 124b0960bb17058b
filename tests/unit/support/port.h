/* Ports of loopback for servers that a test starts later, or stops and starts again. */
#ifndef TESTS_UNIT_SUPPORT_PORT_H
#define TESTS_UNIT_SUPPORT_PORT_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <sys/socket.h>

/* Returns a port at which nobody listens. Its socket stays bound until the program ends, so the
 * kernel gives the port to no other test. A server that sets SO_REUSEADDR can still listen there.
 * free_port() of tests/process/databases.py does the same. */
static inline unsigned reserve_port(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(address);
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), on = 1;

    assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)), 0);
    assert_int_equal(bind(fd, (const struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &len), 0);
    return ntohs(address.sin_port);
}

#endif
