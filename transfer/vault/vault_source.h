/* An import source for one key/value engine, version 1 or 2, of HashiCorp Vault or OpenBao.
 *
 * Several threads read the secrets, so their order is undefined. Version 2 yields all versions that
 * still have a value. A value is the unchanged text of Vault's JSON object. */
#ifndef TRANSFER_VAULT_VAULT_SOURCE_H
#define TRANSFER_VAULT_VAULT_SOURCE_H

#include "base/check.h"
#include "base/errc.h"
#include "base/wipe.h"
#include "transfer/source.h"

#include <stdatomic.h>

/* `is_cancelled` is borrowed until source_free, and the other pointers only during the call. If one
 * of the first four members is NULL, it is read from the environment as Vault's CLI does, for
 * example from BAO_ADDR or VAULT_ADDR. The token falls back to ~/.vault-token. */
struct vault_source_options {
    const char *address; /* a URL */
    const char *ca;      /* the path of a file of trusted authorities */
    const char *vault_namespace;
    const struct secret *token;
    const char *mount;  /* the engine's path; NULL means "secret" */
    const char *path;   /* a folder or one secret below the mount; NULL means all */
    const char *prefix; /* prepended to each name; may be NULL */
    const atomic_bool *is_cancelled;
};

/* Looks up the engine at once, so that a wrong address or token fails early. Returns owned
 * (source_free). */
MUSTCHECK enum errc vault_source_open(const struct vault_source_options *options,
                                      struct source **ret, struct err *err);

#endif
