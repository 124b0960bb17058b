#include "server/command/server_place.h"

#include "crypto/tls/tls.h"
#include "crypto/tls/tls_verify.h"
#include "server/command/node_url.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void server_place_local(const char *listen, char out[SERVER_PLACE_ADDRESS]) {
    const char *port = strrchr(listen, ':');
    const size_t len = port != NULL ? (size_t)(port - listen) : 0;
    const char *loopback = strncmp(listen, "0.0.0.0", len) == 0 ? "127.0.0.1"
                           : strncmp(listen, "[::]", len) == 0  ? "[::1]"
                                                                : NULL;

    (void)snprintf(out, SERVER_PLACE_ADDRESS, "%s%s", loopback != NULL ? loopback : "",
                   loopback != NULL ? listen + len : listen);
}

void server_place_url(const struct config *config, char *out, size_t size) {
    char address[SERVER_PLACE_ADDRESS];

    server_place_local(config->api_listen, address);
    (void)snprintf(out, size, "http%s://%.*s", config->api_cert[0] != '\0' ? "s" : "", CONFIG_TEXT,
                   address);
}

const char *server_place_authority(const struct config *config) {
    return config->api_cert[0] != '\0' &&
                   tls_verify(config->authority.of_api, config->api_cert, NULL) == OK
               ? config->authority.of_api
               : NULL;
}

bool server_place_access(const struct config *config, struct server_access *ret) {
    const char *const addresses[] = {config->peer_address, config->api_listen, "localhost:"};
    /* Other users cannot read an authority in the data folder. */
    const bool is_own = server_place_authority(config) != NULL &&
                        strcmp(config->peer_ca, config->authority.configured) == 0;

    ret->ca[0] = '\0';
    if (config->api_url[0] != '\0') {
        (void)snprintf(ret->url, sizeof(ret->url), "%s", config->api_url);
        return true;
    }
    server_place_url(config, ret->url, sizeof(ret->url));
    for (size_t i = 0; config->api_cert[0] != '\0' && i < ARRAY_LEN(addresses); i++) {
        const char *colon = strrchr(addresses[i], ':');
        char host[LIMIT_ADDRESS + 1];
        (void)snprintf(host, sizeof(host), "%.*s", colon != NULL ? (int)(colon - addresses[i]) : 0,
                       addresses[i]);
        if (host[0] != '\0' && tls_cert_has_host(config->api_cert, host) &&
            (!is_own || realpath(config->peer_ca, ret->ca) != NULL)) {
            (void)snprintf(ret->url, sizeof(ret->url), "https://%s%s", host,
                           strrchr(config->api_listen, ':'));
            return true;
        }
    }
    return config->api_cert[0] == '\0' ||
           (config->public_url[0] == '\0' && node_url_find(config, ret->url, sizeof(ret->url)));
}
