/* Loads the file that [api] credentials names. The file is optional after a node's first start.
 *
 * Besides holding access keys, the file determines the account that administers the region and the
 * default account of commands. The server records that account and the file's path in its data
 * folder. If an operator later removes the setting or deletes the file, the keys stop working but
 * the account is still known. A missing file is an error if the server has never read that path, so
 * that typos are caught. Not thread-safe. */
#ifndef SERVER_CONFIG_ROOT_CREDENTIALS_H
#define SERVER_CONFIG_ROOT_CREDENTIALS_H

#include "crypto/sigv4/credentials.h"
#include "server/config/config.h"

/* The caller owns *ret. If there is no credentials file, *ret has no keys. Its account is then the
 * one recorded in the data folder, or else the only account in [api] administrators. If neither
 * exists, returns ERR_INVALID_PARAMETER. Errors of credentials_load are passed on. */
MUSTCHECK enum errc root_credentials_load(const struct config *config, struct credentials **ret,
                                          struct err *err);
/* Records the account and the path of the credentials file in the data folder. Does nothing if the
 * credentials have no keys. Returns ERR_IO on failure. */
MUSTCHECK enum errc root_credentials_note(const struct config *config,
                                          const struct credentials *credentials, struct err *err);

#endif
