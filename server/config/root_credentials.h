/* Loads the file of [api] credentials, which is optional after a node's first start.
 *
 * The file also determines which account administers the region, and the default account of
 * commands. The server records that account and the file's path in its data folder. An operator can
 * then remove the setting or delete the file, and loses only the keys. A path that the server has
 * never read must exist, so that a mistyped path is still an error. Not thread-safe. */
#ifndef SERVER_CONFIG_ROOT_CREDENTIALS_H
#define SERVER_CONFIG_ROOT_CREDENTIALS_H

#include "crypto/sigv4/credentials.h"
#include "server/config/config.h"

/* The caller owns *ret. Without a credentials file, *ret has no keys, and its account is the one
 * recorded in the data folder, or else the only one in [api] administrators. Fails with
 * ERR_INVALID_PARAMETER if there is no file, no recorded account and no such setting. Errors of
 * credentials_load are passed on. */
MUSTCHECK enum errc root_credentials_load(const struct config *config, struct credentials **ret,
                                          struct err *err);
/* Records the account and path in the data folder, if the credentials have keys. Error: ERR_IO. */
MUSTCHECK enum errc root_credentials_note(const struct config *config,
                                          const struct credentials *credentials, struct err *err);

#endif
