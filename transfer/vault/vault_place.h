/* Where a Vault is and who asks it, as the options say or as Vault's own tools find it.
 *
 * Never changes once it is there. Any thread. */
#ifndef TRANSFER_VAULT_VAULT_PLACE_H
#define TRANSFER_VAULT_VAULT_PLACE_H

#include "net/http_call.h"
#include "transfer/vault/vault_source.h"

enum { VAULT_URL = LIMIT_ADDRESS + HTTP_PATH + 16 };

struct vault_place {
    char url[VAULT_URL];        /* without a '/' at its end */
    char *ca;                   /* owned; NULL: the machine's authorities */
    struct http_tls tls;        /* owned */
    struct proxy proxy;         /* without a name: Vault's variables set none */
    char *token;                /* owned, wiped */
    char *lines[3];             /* owned, wiped: the headers of each call */
    const char *headers[3 + 1]; /* the same, for http_call */
};

/* ERR_INVALID_PARAMETER: an address, token or namespace that is none; ERR_IO: a file that cannot be
 * read; ERR_MISSING_AUTHENTICATION: there is no token. Fills `ret`; vault_place_fini after any
 * answer. */
MUSTCHECK enum errc vault_place_init(struct vault_place *ret,
                                     const struct vault_source_options *options, struct err *err);
void vault_place_fini(struct vault_place *place);

#endif
