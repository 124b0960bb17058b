/* Temporary credentials of an account's root, from the socket of an unsealed node. */
#ifndef SERVER_CLI_EMERGENCY_CLI_H
#define SERVER_CLI_EMERGENCY_CLI_H

#include "crypto/sigv4/credentials.h"
#include "server/config/config.h"

/* Returns the keys of the node's credentials file, or an emergency key if the node has no such
 * file. The result is owned. */
MUSTCHECK enum errc emergency_or_file_key(const struct config *config, struct credentials **ret,
                                          struct err *err);

#endif
