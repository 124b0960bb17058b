/* The file with the clients' authorities that commands keep beside a node's configuration. The
 * server cannot write it, because other users must be able to read it. */
#ifndef SERVER_CLI_CLIENT_BUNDLE_H
#define SERVER_CLI_CLIENT_BUNDLE_H

#include "server/command/client.h"

#define CLIENT_BUNDLE "clients.crt"

/* Fetches the public URLs and the clients' authorities. The caller owns *ret, the response of
 * ListEndpoints. If the node is still applying a change to them, the call waits for that. */
MUSTCHECK enum errc client_bundle_fetch(struct server *server, json_t **ret, struct err *err);
/* Waits until the node has applied its stored URLs and authorities, and gives up after a few
 * seconds. `before` is NULL, or an earlier response of client_bundle_fetch. With a response, the
 * function also waits until the node's settings differ from it, which covers replication lag. */
void client_bundle_await(struct server *server, const json_t *before);
/* Writes the file, unless the server knows no authority, and returns its absolute path in `out`.
 * Returns false if there is no such file. */
bool client_bundle_store(struct server *server, char out[PATH_MAX]);

#endif
