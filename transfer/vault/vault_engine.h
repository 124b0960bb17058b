/* Finds a key/value engine in Vault, and lists its folders. */
#ifndef TRANSFER_VAULT_VAULT_ENGINE_H
#define TRANSFER_VAULT_VAULT_ENGINE_H

#include "transfer/vault/vault_client.h"

struct vault_engine {
    char mount[HTTP_PATH + 1]; /* such as "secret/" */
    bool has_versions;         /* the engine is KV version 2 */
};

/* Finds the engine that contains `path`, which must not begin or end with '/'. *ret_rest points to
 * the part of `path` below the mount. ERR_ACCESS_DENIED means that there is no such engine, or that
 * the token has no access to it. */
MUSTCHECK enum errc vault_engine_find(struct vault_client *client, const char *path,
                                      struct vault_engine *ret, const char **ret_rest,
                                      struct err *err);

/* Appends the NUL-terminated paths of a folder's entries to `folders` and `secrets`. A folder's
 * path ends with '/', and the root is "". Returns the errors of vault_client_read, and
 * ERR_LIMIT_EXCEEDED if a buffer is full. */
MUSTCHECK enum errc vault_engine_list(struct vault_client *client,
                                      const struct vault_engine *engine, const char *folder,
                                      struct buf *folders, struct buf *secrets, struct err *err);

#endif
