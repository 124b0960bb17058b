/* Reads one secret from Vault, with all versions that still have a value. */
#ifndef TRANSFER_VAULT_VAULT_SECRET_H
#define TRANSFER_VAULT_VAULT_SECRET_H

#include "transfer/moved_secret.h"
#include "transfer/vault/vault_engine.h"

/* Fills an empty `secret` from `path`, which is relative to the mount and at most LIMIT_NAME bytes
 * long. If the secret cannot be imported, the reason is stored in `secret->problem`. Returns the
 * errors of vault_client_read, which leave `secret` partly filled. */
MUSTCHECK enum errc vault_secret_read(struct vault_client *client,
                                      const struct vault_engine *engine, const char *path,
                                      struct moved_secret *secret, struct err *err);

#endif
