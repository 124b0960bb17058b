/* Chooses a URL of a node's API for a client that checks the certificate's host name. */
#ifndef SERVER_COMMAND_NODE_URL_H
#define SERVER_COMMAND_NODE_URL_H

#include "server/config/config.h"

/* Writes the URL for a client that may run on another machine. The setting [api] url takes
 * precedence. Without that setting, the function picks one of the host names in the API's
 * certificate, and prefers names of this node to names that may belong to a balancer. Without TLS
 * the URL is the local one: browsers sign requests over HTTP only on loopback.
 *
 * Returns false if the API uses TLS and the certificate has no usable host. The URL is then the
 * local one too, and the client will reject the certificate. */
bool node_url_find(const struct config *config, char *out, size_t size);
/* Writes a URL by which this process reaches the node on its own machine, whatever names the
 * certificate has. The process's calls to that URL then go to the local address. */
void node_url_local(const struct config *config, char *out, size_t size);
/* Writes the first public URL, unless [api] url is set. Returns false if it has written nothing. */
bool node_url_public(const struct config *config, char *out, size_t size);

#endif
