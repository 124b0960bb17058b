/* Gets temporary root credentials for an account through the admin socket of an unsealed node. */
#ifndef SERVER_CLI_EMERGENCY_CLI_H
#define SERVER_CLI_EMERGENCY_CLI_H

#include "crypto/sigv4/credentials.h"
#include "server/config/config.h"

/* Sets *ret to the access keys in the node's credentials file. If there are none, requests a
 * temporary root access key from the node instead. The caller frees *ret. */
MUSTCHECK enum errc emergency_or_file_key(const struct config *config, struct credentials **ret,
                                          struct err *err);

#endif
