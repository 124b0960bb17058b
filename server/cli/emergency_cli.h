/* `redoubt access-key emergency`: temporary credentials of an account's root, from the socket of an
 * unsealed node (api/admin/emergency_endpoint.h). */
#ifndef SERVER_CLI_EMERGENCY_CLI_H
#define SERVER_CLI_EMERGENCY_CLI_H

#include "crypto/sigv4/credentials.h"
#include "server/cli/options.h"
#include "server/config/config.h"

cli_fn emergency_cli;

/* For a command on a node that signs as the root: the keys of the credentials file, or an emergency
 * key if the node has no such file. Returns owned. */
MUSTCHECK enum errc emergency_or_file_key(const struct config *config, struct credentials **ret,
                                          struct err *err);

#endif
