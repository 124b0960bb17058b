#include "net/proxy.h"

#include "base/wipe.h"
#include "net/curl_library.h"
#include "net/outbound.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { EXCEPTIONS_MAX = 32 * 1024 }; /* some companies list hundreds of hosts in NO_PROXY */
#define FROM_ENVIRONMENT "environment"

/* The process's proxies. A proxy with an empty name is not set. */
static struct {
    struct proxy https, http;
    char exceptions[EXCEPTIONS_MAX];
    struct proxy_settings settings;
} chosen;

/* --- proxies --- */

static bool read_parts(CURLU *parts, const char *text, struct proxy *ret) {
    char *host = NULL, *port = NULL, *url = NULL;
    const bool is_valid =
        curl_url_set(parts, CURLUPART_URL, text, 0) == CURLUE_OK &&
        curl_url_get(parts, CURLUPART_HOST, &host, 0) == CURLUE_OK &&
        /* Make the port explicit, because libcurl's default for a proxy is 1080. */
        curl_url_get(parts, CURLUPART_PORT, &port, CURLU_DEFAULT_PORT) == CURLUE_OK &&
        curl_url_set(parts, CURLUPART_PORT, port, 0) == CURLUE_OK &&
        curl_url_get(parts, CURLUPART_URL, &url, 0) == CURLUE_OK &&
        (strncmp(url, "http://", 7) == 0 || strncmp(url, "https://", 8) == 0) &&
        strlen(url) < sizeof(ret->url);

    if (is_valid) {
        (void)snprintf(ret->url, sizeof(ret->url), "%s", url);
        (void)snprintf(ret->name, sizeof(ret->name), "%s:%s", host, port);
    }
    curl_free(host);
    curl_free(port);
    curl_free(url);
    return is_valid;
}

void proxy_read(const char *text, const char *origin, struct proxy *ret) {
    CURLU *parts = curl_library_setup() == CURLE_OK ? curl_url() : NULL;
    const char *scheme = strstr(text, "://") != NULL ? "" : text[0] == '/' ? "http:" : "http://";
    char whole[PROXY_URL];

    if (parts == NULL || snprintf(whole, sizeof(whole), "%s%s", scheme, text) >= PROXY_URL ||
        !read_parts(parts, whole, ret)) {
        ret->url[0] = '\0';
        (void)snprintf(ret->name, sizeof(ret->name), "%s", origin);
    }
    wipe(whole, sizeof(whole));
    curl_url_cleanup(parts);
}

/* --- the environment and the settings --- */

static const char *choose_variable(const char *lower, const char *upper) {
    return getenv(lower) != NULL ? lower : upper;
}

static void read_variable(const char *name, struct proxy *ret) {
    const char *value = getenv(name);

    *ret = (struct proxy){.name = ""};
    if (value != NULL && value[0] != '\0') {
        proxy_read(value, name, ret);
    }
}

void proxy_follow_environment(void) {
    const char *exceptions = getenv(choose_variable("no_proxy", "NO_PROXY"));
    /* In CGI, a remote client can set HTTP_PROXY with a "Proxy" header (CVE-2016-5385). */
    const bool is_cgi = getenv("REQUEST_METHOD") != NULL;

    read_variable(choose_variable("https_proxy", "HTTPS_PROXY"), &chosen.https);
    read_variable(is_cgi ? "http_proxy" : choose_variable("http_proxy", "HTTP_PROXY"),
                  &chosen.http);
    (void)snprintf(chosen.exceptions, sizeof(chosen.exceptions), "%s",
                   exceptions != NULL ? exceptions : "");
}

const char *proxy_check_setting(const char *setting) {
    struct proxy proxy;

    if (setting[0] == '\0' || strcmp(setting, FROM_ENVIRONMENT) == 0) {
        return NULL;
    }
    if (strchr(setting, '@') != NULL) {
        return "must not hold a password. Put the URL in the variable HTTPS_PROXY, and set "
               "proxy = environment";
    }
    proxy_read(setting, "", &proxy);
    return proxy.url[0] != '\0' && strstr(setting, "://") != NULL
               ? NULL
               : "must be http://HOST:PORT, https://HOST:PORT or environment";
}

void proxy_follow_settings(const char *setting, const char *no_proxy) {
    size_t len;

    wipe(&chosen, sizeof(chosen));
    (void)snprintf(chosen.settings.proxy, sizeof(chosen.settings.proxy), "%s", setting);
    (void)snprintf(chosen.settings.no_proxy, sizeof(chosen.settings.no_proxy), "%s", no_proxy);
    if (strcmp(setting, FROM_ENVIRONMENT) == 0) {
        proxy_follow_environment();
    } else if (setting[0] != '\0') {
        proxy_read(setting, "[outbound] proxy", &chosen.https);
        chosen.http = chosen.https;
    }
    len = strlen(chosen.exceptions);
    (void)snprintf(chosen.exceptions + len, sizeof(chosen.exceptions) - len, ",%s", no_proxy);
}

const struct proxy_settings *proxy_settings(void) {
    return &chosen.settings;
}

void proxy_fall_back_to_settings(const char *setting, const char *no_proxy) {
    if (setting[0] != '\0' && chosen.https.name[0] == '\0' && chosen.http.name[0] == '\0') {
        proxy_follow_settings(setting, no_proxy);
    }
}

/* --- exceptions --- */

static bool is_in_domain(const char *host, const char *domain, size_t len) {
    const size_t host_len = strlen(host);

    return len > 0 && len <= host_len && strncasecmp(host + host_len - len, domain, len) == 0 &&
           (len == host_len || host[host_len - len - 1] == '.');
}

/* Returns true if no_proxy lists the host. Names match as in Python's urllib, which AWS's CLI uses.
 * Networks and "*.example.com" match as in Go, which Vault's CLI uses. */
static bool is_exception(const char *host, unsigned port) {
    char with_port[LIMIT_ADDRESS + 16];
    const char *at = chosen.exceptions;

    (void)snprintf(with_port, sizeof(with_port), "%s:%u", host, port);
    for (at += strspn(at, ", \t"); *at != '\0'; at += strspn(at, ", \t")) {
        const size_t len = strcspn(at, ", \t"), prefix = strspn(at, "*.");
        if ((len == 1 && *at == '*') || is_in_domain(host, at + prefix, len - prefix) ||
            is_in_domain(with_port, at + prefix, len - prefix)) {
            return true;
        }
        at += len;
    }
    return outbound_lists_host(chosen.exceptions, host);
}

const struct proxy *proxy_for(const char *url) {
    const struct proxy *proxy = strncasecmp(url, "https:", 6) == 0 ? &chosen.https : &chosen.http;
    char host[LIMIT_ADDRESS + 1];
    unsigned port;

    if (proxy->name[0] == '\0' || !curl_library_split_place(url, host, &port) ||
        is_in_domain(host, "localhost", strlen("localhost")) ||
        outbound_lists_host("127.0.0.0/8, 0.0.0.0, ::1, ::", host)) {
        return NULL;
    }
    return is_exception(host, port) ? NULL : proxy;
}
