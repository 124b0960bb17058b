/* The addresses at which a node can be reached, derived from its configuration. */
#ifndef SERVER_COMMAND_SERVER_PLACE_H
#define SERVER_COMMAND_SERVER_PLACE_H

#include "server/config/config.h"

#include <limits.h>

/* Writes the "host:port" with which this machine can connect to the listen address `listen`.
 * "0.0.0.0" becomes "127.0.0.1". "[::]" becomes "[::1]", because our IPv6 listeners do not accept
 * IPv4 connections. */
enum { SERVER_PLACE_ADDRESS = CONFIG_TEXT + 16 };
void server_place_local(const char *listen, char out[SERVER_PLACE_ADDRESS]);
/* Writes the URL of the node's API for clients on this machine. */
void server_place_url(const struct config *config, char *out, size_t size);
/* Returns the path of the deployment's CA if that CA issued the API's certificate, or else NULL. */
const char *server_place_authority(const struct config *config);

/* The node's own URL for clients on other machines. [api] url takes precedence. Without it, the URL
 * has a name of this node that the API's certificate covers. */
struct server_access {
    char url[CONFIG_TEXT + 16];
    char
        ca[PATH_MAX]; /* the absolute path of the deployment's CA, if it vouches for `url`; or "" */
};
/* Returns false if the certificate covers no name of this node. The URL is then the local one. */
bool server_place_access(const struct config *config, struct server_access *ret);

#endif
