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

/* `is_cancelled` is borrowed until source_free, and the other pointers until vault_source_open
 * returns. If `address`, `ca`, `vault_namespace` or `token` is NULL, it is read from the
 * environment as in Vault's CLI (BAO_ADDR, VAULT_ADDR and so on). The token falls back to
 * ~/.vault-token. */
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

/* Looks up the engine immediately, so that a wrong address or token fails early. The caller frees
 * the source with source_free. */
MUSTCHECK enum errc vault_source_open(const struct vault_source_options *options,
                                      struct source **ret, struct err *err);

#endif
