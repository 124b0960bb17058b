/* Gets a root access key for the API of the local node. Only a user who can read the node's files
 * or use its admin socket gets one. */
#ifndef SERVER_COMMAND_NODE_KEY_H
#define SERVER_COMMAND_NODE_KEY_H

#include "net/aws/aws_key.h"
#include "server/config/config.h"

/* Gets the first access key in the node's credentials file, or else a temporary key from the node,
 * which must be unsealed. *ret must start empty. Call aws_key_fini on it, even after an error. */
MUSTCHECK enum errc node_key_get(const struct config *config, struct aws_key *ret, struct err *err);

#endif
