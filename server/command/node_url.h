/* Chooses a URL of a node's API for a client that checks the certificate's host name. */
#ifndef SERVER_COMMAND_NODE_URL_H
#define SERVER_COMMAND_NODE_URL_H

#include "server/config/config.h"

/* A client on the node prefers loopback, if the certificate covers that address. */
enum node_client { NODE_CLIENT_ANYWHERE, NODE_CLIENT_LOCAL };

/* Writes [api] url if it is set. Otherwise the URL has the host of the API's certificate that most
 * likely leads to this very node, because a console link works only at the node that created it.
 * Without TLS the URL is the local one: browsers sign requests over HTTP only on loopback.
 *
 * Returns false if the API uses TLS and the certificate has no usable host. The URL is then the
 * local one too, and the client will reject the certificate. */
bool node_url_find(const struct config *config, enum node_client client, char *out, size_t size);

#endif
