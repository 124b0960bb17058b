/* The addresses at which a node can be reached, derived from its configuration. */
#ifndef SERVER_CLI_SERVER_PLACE_H
#define SERVER_CLI_SERVER_PLACE_H

#include "server/config/config.h"

#include <limits.h>

/* Writes the "host:port" at which this machine reaches its own listener. For a wildcard listener
 * that is the loopback address of the same family, because an IPv6 listener accepts no IPv4. */
enum { SERVER_PLACE_ADDRESS = CONFIG_TEXT + 16 };
void server_place_local(const char *listen, char out[SERVER_PLACE_ADDRESS]);
/* Writes the URL of the node's API for clients on this machine. */
void server_place_url(const struct config *config, char *out, size_t size);

/* The URL for clients on other machines. If the deployment's authority has issued the API's
 * certificate, the URL has a host name from that certificate. Otherwise it is the local URL. */
struct server_access {
    char url[CONFIG_TEXT + 16];
    char ca[PATH_MAX]; /* the absolute path of the authority; "" with the local URL */
};
void server_place_access(const struct config *config, struct server_access *ret);

#endif
