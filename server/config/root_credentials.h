/* The file of [api] credentials, which is optional after a node's first start.
 *
 * Besides its keys, the file says which account administers the region and which one commands mean
 * by default. The server notes that account and the file's path in its data folder. An operator
 * can then remove the setting, or delete the file, and only the keys are gone. A path that the
 * server has never read must exist, so that a mistyped path is still an error. One thread. */
#ifndef SERVER_CONFIG_ROOT_CREDENTIALS_H
#define SERVER_CONFIG_ROOT_CREDENTIALS_H

#include "crypto/sigv4/credentials.h"
#include "server/config/config.h"

/* Returns owned. Without a file the credentials have no keys, and credentials_account is the noted
 * account, or else the only one in [api] administrators. ERR_INVALID_PARAMETER: there is no file,
 * no note and no [api] administrators. The errors of credentials_load. */
MUSTCHECK enum errc root_credentials_load(const struct config *config, struct credentials **ret,
                                          struct err *err);
/* Writes the note, unless the credentials have no keys or the note is up to date. ERR_IO. */
MUSTCHECK enum errc root_credentials_note(const struct config *config,
                                          const struct credentials *credentials, struct err *err);

#endif
