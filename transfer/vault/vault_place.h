/* Vault's address, token and TLS settings, taken from the options or found as Vault's CLI finds
 * them. The struct is immutable after vault_place_init. Any thread may call these functions. */
#ifndef TRANSFER_VAULT_VAULT_PLACE_H
#define TRANSFER_VAULT_VAULT_PLACE_H

#include "net/http_call.h"
#include "transfer/vault/vault_source.h"

enum { VAULT_URL = LIMIT_ADDRESS + HTTP_PATH + 16 };

struct vault_place {
    char url[VAULT_URL];        /* without a trailing '/' */
    char *ca;                   /* owned; NULL means the system's authorities */
    struct http_tls tls;        /* owned */
    struct proxy proxy;         /* `name` is "" unless Vault's variables set a proxy */
    char *token;                /* owned, wiped */
    char *lines[3];             /* owned, wiped; the headers of each call */
    const char *headers[3 + 1]; /* `lines`, NULL-terminated for http_call */
};

/* Returns ERR_INVALID_PARAMETER for an invalid address, token or namespace, ERR_IO for an
 * unreadable file, and ERR_MISSING_AUTHENTICATION if no token is found. Call vault_place_fini even
 * after a failure. */
MUSTCHECK enum errc vault_place_init(struct vault_place *ret,
                                     const struct vault_source_options *options, struct err *err);
void vault_place_fini(struct vault_place *place);

#endif
