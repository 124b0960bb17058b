/* A read-only HTTP client for Vault. Each thread has its own.
 *
 * Transient failures, such as a restart or a rate limit, are retried with exponential backoff.
 * Other failures are reported with Vault's message, unless that contains the token. */
#ifndef TRANSFER_VAULT_VAULT_CLIENT_H
#define TRANSFER_VAULT_VAULT_CLIENT_H

#include "base/buf.h"
#include "transfer/raw_json.h"
#include "transfer/vault/vault_place.h"

#include <stdint.h>

/* The state that all clients of one Vault share. */
struct vault_pace {
    atomic_uint_least64_t answered_ms; /* when Vault last gave a non-retryable response, or 0 */
};

struct vault_client {
    const struct vault_place *place; /* all pointers are borrowed */
    struct vault_pace *pace;
    struct http_connections *connections;
    const atomic_bool *is_cancelled; /* may be NULL */
};

struct vault_read {
    const char *path;   /* below /v1/, not percent-encoded */
    const char *query;  /* such as "version=3"; may be NULL */
    struct buf *answer; /* the caller's buffer, which is overwritten */
};

/* Sets *ret to the member "data" of the response, which is kept in read->answer.
 *
 * These errors may affect only this path: ERR_RESOURCE_NOT_FOUND (404), ERR_ACCESS_DENIED (403,
 * also for an expired token), ERR_LIMIT_EXCEEDED (the response or the path is too long),
 * ERR_INVALID_REQUEST (another refusal) and ERR_INTERNAL_SERVICE (repeated 500). Any other error
 * concerns Vault as a whole, or the connection. */
MUSTCHECK enum errc vault_client_read(struct vault_client *client, const struct vault_read *read,
                                      struct raw_json *ret, struct err *err);

#endif
