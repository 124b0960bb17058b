/* Reads the TLS variables of Vault's and OpenBao's CLI: CACERT, CACERT_BYTES, CAPATH, CLIENT_CERT,
 * CLIENT_KEY, TLS_SERVER_NAME and SKIP_VERIFY. */
#ifndef TRANSFER_VAULT_VAULT_TLS_H
#define TRANSFER_VAULT_VAULT_TLS_H

#include "net/http_call.h"

/* Returns the value of BAO_`name`, or else of VAULT_`name`; NULL if neither is set. */
const char *vault_variable(const char *name);

/* Reads the variables and the files that they name. If `has_ca_file` is set, CACERT_BYTES and
 * CAPATH are ignored. Call vault_tls_fini even after a failure. Errors: ERR_INVALID_PARAMETER,
 * ERR_IO, ERR_CORRUPT. */
MUSTCHECK enum errc vault_tls_read(bool has_ca_file, struct http_tls *ret, struct err *err);
void vault_tls_fini(struct http_tls *tls);

#endif
