/* Clients send secrets to the URLs that a node announces. A URL without TLS therefore needs [api]
 * allow_plain unless it is loopback, as the node's own listener does. */
#ifndef SERVER_CONFIG_PLAIN_URL_H
#define SERVER_CONFIG_PLAIN_URL_H

#include "server/config/config.h"

/* Returns NULL, or the reason why the node must not announce the first URL of `urls`. The others
 * are former URLs, which must stay listed so that machines move away from them. */
const char *plain_url_fault(const struct config *config, const char *urls);

#endif
