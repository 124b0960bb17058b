/* The HTTP requests that one client of bench/crowd.c sends to Redoubt, Vault or nginx. */
#ifndef BENCH_CROWD_CALLS_H
#define BENCH_CROWD_CALLS_H

#include "bench/request.h"

#include <stdbool.h>

enum product { PRODUCT_REDOUBT, PRODUCT_VAULT, PRODUCT_NGINX };

struct caller {
    enum product product;
    struct signer signer;
    const char *web_token; /* borrowed; NULL once the caller has logged in, or if it need not */
    char key_id[32];
    char session_token[1024];
};

/* A caller with a `web_token` logs in first. Without one, it uses the environment's access key. */
void caller_init(struct caller *caller, enum product product, unsigned port, const char *web_token);
void caller_fini(struct caller *caller);
/* Writes the login if that is due, and otherwise a read or a write of the secret with this number.
 * Returns the request's length. */
size_t caller_request(struct caller *caller, uint64_t secret, bool is_write, char out[REQUEST_MAX]);
/* Keeps the credentials of a successful response to the login. */
void caller_log_in(struct caller *caller, const char *response);

#endif
