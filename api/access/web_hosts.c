#include "api/access/web_hosts.h"

#include <string.h>
#include <strings.h>

#define SEPARATORS ", \t"

struct text {
    const char *at;
    size_t len;
};

static bool is_same(struct text a, struct text b) {
    return a.len == b.len && strncasecmp(a.at, b.at, a.len) == 0;
}

/* Extracts "HOST" or "HOST:PORT" from an https URL. The default port 443 is dropped. */
static bool read_host(const char *url, struct text *ret) {
    static const char scheme[] = "https://";
    static const char port[] = ":443";
    const char *host = url + sizeof(scheme) - 1;

    if (strncmp(url, scheme, sizeof(scheme) - 1) != 0) {
        return false;
    }
    *ret = (struct text){.at = host, .len = strcspn(host, "/?#")};
    /* Reject characters that could make another URL parser see a different host. */
    if (ret->len == 0 || strcspn(host, "@\\%\"'<> \t\r\n*") < ret->len) {
        return false;
    }
    if (ret->len > sizeof(port) - 1 &&
        memcmp(host + ret->len - (sizeof(port) - 1), port, sizeof(port) - 1) == 0) {
        ret->len -= sizeof(port) - 1;
    }
    return true;
}

/* The pattern "*" matches any host, and "*.example.com" matches any subdomain of example.com. */
static bool pattern_covers(struct text pattern, struct text host) {
    const size_t tail = pattern.len - 1;

    if (pattern.at[0] != '*' || memchr(host.at, ':', host.len) != NULL) {
        return false;
    }
    return tail == 0 || (pattern.at[1] == '.' && host.len > tail &&
                         is_same((struct text){pattern.at + 1, tail},
                                 (struct text){host.at + host.len - tail, tail}));
}

bool web_hosts_allow(const char *hosts, const char *url, bool *ret_public) {
    struct text host;
    bool is_covered = false;

    if (!read_host(url, &host)) {
        return false;
    }
    for (hosts += strspn(hosts, SEPARATORS); *hosts != '\0'; hosts += strspn(hosts, SEPARATORS)) {
        const struct text one = {.at = hosts, .len = strcspn(hosts, SEPARATORS)};
        if (is_same(one, host)) {
            *ret_public = false;
            return true;
        }
        is_covered = is_covered || pattern_covers(one, host);
        hosts += one.len;
    }
    *ret_public = true;
    return is_covered;
}
