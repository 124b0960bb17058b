#include "server/command/node_url.h"

#include "crypto/tls/tls.h"
#include "crypto/tls/tls_hosts.h"
#include "net/http_call.h"
#include "net/public_urls.h"
#include "server/command/server_place.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

/* The sources of a host, in ascending order of preference. */
enum rank { RANK_NONE, RANK_LOCAL, RANK_CERTIFICATE, RANK_MACHINE, RANK_PEER, RANK_LISTENER };

struct choice {
    const char *cert_path;
    char listener[SERVER_PLACE_ADDRESS]; /* the host of [api] listen */
    char machine[HOST_NAME_MAX + 1];
    char host[SERVER_PLACE_ADDRESS];
    enum rank rank;
};

static void host_of(const char *address, char out[SERVER_PLACE_ADDRESS]) {
    const char *colon = strrchr(address, ':');

    (void)snprintf(out, SERVER_PLACE_ADDRESS, "%.*s", colon != NULL ? (int)(colon - address) : 0,
                   address);
}

static bool is_wildcard(const char *host) {
    return strcmp(host, "0.0.0.0") == 0 || strcmp(host, "[::]") == 0;
}

static bool is_ipv4(const char *host) {
    return host[strspn(host, "0123456789.")] == '\0';
}

/* Returns false for a host that cannot lead to the listener. Names are not resolved, because the
 * browser may run on another machine, where they resolve differently. */
static bool may_reach(const char *listener, const char *host) {
    const bool is_address = host[0] == '[' || is_ipv4(host);

    if (strcmp(host, listener) == 0) {
        return true;
    }
    if (is_wildcard(listener)) {
        return !is_address || (host[0] == '[') == (listener[0] == '[');
    }
    if (strcmp(host, "localhost") == 0) {
        return strcmp(listener, "127.0.0.1") == 0 || strcmp(listener, "[::1]") == 0;
    }
    return !host_is_loopback(listener) && !host_is_loopback(host);
}

static void offer(struct choice *choice, const char *host, enum rank rank) {
    if (rank > choice->rank && host[0] != '\0' && !is_wildcard(host) &&
        may_reach(choice->listener, host) && tls_cert_has_host(choice->cert_path, host)) {
        (void)snprintf(choice->host, sizeof(choice->host), "%s", host);
        choice->rank = rank;
    }
}

/* A certificate often has the machine's name with a domain that the machine does not know. */
static void offer_certified(void *arg, const char *host) {
    struct choice *choice = arg;
    const size_t len = strlen(choice->machine);
    const bool is_machine = strncasecmp(host, choice->machine, len) == 0 && host[len] == '.';

    offer(choice, host,
          host_is_loopback(host) ? RANK_LOCAL : (is_machine ? RANK_MACHINE : RANK_CERTIFICATE));
}

bool node_url_find(const struct config *config, char *out, size_t size) {
    struct choice choice = {.cert_path = config->api_cert};
    char peer[SERVER_PLACE_ADDRESS];

    if (config->api_url[0] != '\0') {
        (void)snprintf(out, size, "%s", config->api_url);
        return true;
    }
    server_place_url(config, out, size);
    if (config->api_cert[0] == '\0') {
        return true;
    }
    host_of(config->api_listen, choice.listener);
    host_of(config->peer_address[0] != '\0' ? config->peer_address : config->peer_listen, peer);
    if (gethostname(choice.machine, HOST_NAME_MAX) != 0) {
        choice.machine[0] = '\0';
    }
    offer(&choice, choice.listener, RANK_LISTENER);
    offer(&choice, peer, host_is_loopback(peer) ? RANK_LOCAL : RANK_PEER);
    offer(&choice, choice.machine, host_is_loopback(choice.machine) ? RANK_LOCAL : RANK_MACHINE);
    tls_hosts_each(config->api_cert, offer_certified, &choice);
    if (choice.rank != RANK_NONE) {
        (void)snprintf(out, size, "https://%s%s", choice.host, strrchr(config->api_listen, ':'));
    }
    return choice.rank != RANK_NONE;
}

static void keep_first(void *first, const char *host) {
    if (*(char *)first == '\0') {
        (void)snprintf(first, SERVER_PLACE_ADDRESS, "%s", host);
    }
}

void node_url_local(const struct config *config, char *out, size_t size) {
    char address[SERVER_PLACE_ADDRESS], host[SERVER_PLACE_ADDRESS] = "";
    const char *urls = config->public_url;
    struct public_url url;
    struct http_url place;

    server_place_url(config, out, size);
    server_place_local(config->api_listen, address);
    host_of(address, host);
    if (config->api_cert[0] == '\0' || tls_cert_has_host(config->api_cert, host)) {
        return;
    }
    host[0] = '\0';
    tls_hosts_each(config->api_cert, keep_first, host);
    while (public_urls_next(&urls, &url)) { /* the certificate may have only a wildcard */
        if (tls_cert_has_host(config->api_cert, url.host)) {
            keep_first(host, url.host);
        }
    }
    if (host[0] != '\0' &&
        snprintf(out, size, "https://%s%s", host, strrchr(address, ':')) < (int)size &&
        http_url_read(out, &place, NULL) == OK) {
        http_call_divert(place.host, address);
    }
}

bool node_url_public(const struct config *config, char *out, size_t size) {
    const char *urls = config->public_url;
    struct public_url url;

    return config->api_url[0] == '\0' && public_urls_next(&urls, &url) &&
           snprintf(out, size, "%s", url.text) < (int)size;
}
