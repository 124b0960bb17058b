#include "net/public_urls.h"

#include "crypto/tls/tls_hosts.h"
#include "net/http_call.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

bool public_url_read(const char *text, size_t len, struct public_url *ret) {
    char copy[PUBLIC_URL];
    struct http_url url;

    if (snprintf(copy, sizeof(copy), "%.*s", (int)len, text) >= (int)sizeof(copy) ||
        http_url_read(copy, &url, NULL) != OK || url.has_query || url.path[0] != '\0') {
        return false;
    }
    for (char *at = url.host; *at != '\0'; at++) {
        *at = (char)tolower((unsigned char)*at);
    }
    const size_t host_len =
        url.host[0] == '[' ? strcspn(url.host, "]") + 1 : strcspn(url.host, ":");

    ret->is_https = url.is_https;
    (void)snprintf(ret->host, sizeof(ret->host), "%.*s", (int)host_len, url.host);
    return snprintf(ret->text, sizeof(ret->text), "http%s://%s", url.is_https ? "s" : "",
                    url.host) < (int)sizeof(ret->text) &&
           tls_host_is_valid(ret->host, host_len);
}

bool public_urls_next(const char **list, struct public_url *ret) {
    const char *word;
    size_t len;

    while (*list != NULL && tls_hosts_next(list, &word, &len)) {
        if (public_url_read(word, len, ret)) {
            return true;
        }
    }
    return false;
}

bool public_urls_have(const char *list, const char *url) {
    struct public_url listed;

    while (public_urls_next(&list, &listed)) {
        if (strcmp(listed.text, url) == 0) {
            return true;
        }
    }
    return false;
}

void public_hosts_add(const char *urls, const char *names, char hosts[TLS_HOSTS_MAX + 1]) {
    struct public_url url;

    (void)tls_hosts_add(hosts, names != NULL ? names : "");
    while (public_urls_next(&urls, &url)) {
        if (url.is_https) {
            (void)tls_hosts_add(hosts, url.host);
        }
    }
}

const char *public_urls_fault(const char *list) {
    struct public_url url;
    const char *word;
    size_t len;

    for (size_t n = 1; tls_hosts_next(&list, &word, &len); n++) {
        if (!public_url_read(word, len, &url)) {
            return "must be https://HOST or https://HOST:PORT, without a path. Former URLs may "
                   "follow, separated by commas";
        }
        if (n > PUBLIC_URLS_MAX) {
            return "must have at most four URLs";
        }
    }
    return NULL;
}
