#include "server/dev/probe.h"

#include "net/http_call.h"

#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { HEALTH_MAX = 16 * 1024, HTTP_OK = 200 };

bool probe_health(const char *host, unsigned port, json_t **ret) {
    char url[LIMIT_ADDRESS + 32];
    struct http_answer answer = {.status = 0};
    struct err ignored;
    bool has_answer;

    (void)snprintf(url, sizeof(url), "http://%.*s:%u/health", LIMIT_ADDRESS, host, port);
    buf_init(&answer.body, HEALTH_MAX);
    has_answer = http_get_direct(url, PROBE_MS, &answer, &ignored) == OK;
    if (ret != NULL &&
        (!has_answer || json_text_parse(answer.body.data, answer.body.len, ret, NULL) != OK)) {
        *ret = NULL;
    }
    buf_fini(&answer.body);
    return has_answer && answer.status == HTTP_OK;
}

bool probe_port_is_free(const char *host, unsigned port) {
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    const char *bare = host + strspn(host, "["); /* an IPv6 address is written in brackets */
    const int on = 1;
    struct addrinfo *found = NULL;
    char service[16], name[LIMIT_ADDRESS + 1];
    bool is_free = false;
    int fd;

    (void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(bare, "]"), bare);
    (void)snprintf(service, sizeof(service), "%u", port);
    if (getaddrinfo(name, service, &hints, &found) != 0) {
        return false;
    }
    fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd >= 0) {
        /* Bind as the servers do, so that a connection in TIME_WAIT does not make the port busy. */
        (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
        is_free = bind(fd, found->ai_addr, found->ai_addrlen) == 0;
        (void)close(fd);
    }
    freeaddrinfo(found);
    return is_free;
}
