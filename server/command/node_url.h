/* Chooses a URL of a node's API for a client that checks the certificate's host name. */
#ifndef SERVER_COMMAND_NODE_URL_H
#define SERVER_COMMAND_NODE_URL_H

#include "server/config/config.h"

enum node_client {
    NODE_CLIENT_ANYWHERE, /* a browser, which may run on another machine */
    NODE_CLIENT_LOCAL,    /* a command on the node, which prefers the local address */
};

/* Writes the URL into `out`. The setting [api] url takes precedence. Without that setting, the
 * function picks one of the host names in the API's certificate. It prefers names of this node to
 * names that may belong to a balancer, because a console link works only at the node that created
 * it. Without TLS the URL is the local one: browsers sign requests over HTTP only on loopback.
 *
 * Returns false if the API uses TLS and the certificate has no usable host. The URL is then the
 * local one too, and the client will reject the certificate. */
bool node_url_find(const struct config *config, enum node_client client, char *out, size_t size);

#endif
