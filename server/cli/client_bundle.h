/* The file with the clients' authorities that commands keep beside a node's configuration. The
 * server cannot write it, because other users must be able to read it. */
#ifndef SERVER_CLI_CLIENT_BUNDLE_H
#define SERVER_CLI_CLIENT_BUNDLE_H

#include "server/command/client.h"

#define CLIENT_BUNDLE "clients.crt"

/* Fetches the public URLs and the clients' authorities. The caller owns *ret, the response of
 * ListEndpoints. */
MUSTCHECK enum errc client_bundle_fetch(struct server *server, json_t **ret, struct err *err);
/* Writes the file, unless the server knows no authority, and returns its absolute path in `out`.
 * Returns false if there is no such file. */
bool client_bundle_store(struct server *server, char out[PATH_MAX]);

#endif
