/* An access key for AWS, or for a server that speaks one of its APIs. */
#ifndef NET_AWS_AWS_KEY_H
#define NET_AWS_AWS_KEY_H

#include "base/errc.h"
#include "base/wipe.h"
#include "crypto/sigv4/sigv4_client.h"

#include <stdint.h>

struct aws_key {
    char id[SIGV4_KEY_ID_MAX + 1];
    struct secret secret; /* owned */
    struct secret token;  /* owned; empty for a long-term key */
    int64_t expires_ms;   /* Unix time; 0: unknown */
};

/* Copies the parts into *ret, which must be empty. `token` and `expiration` (ISO 8601) may be NULL.
 * On ERR_INVALID_PARAMETER, the message names `origin` and contains no part of the key. */
MUSTCHECK enum errc aws_key_set(struct aws_key *ret, const char *id, const char *secret,
                                const char *token, const char *expiration, const char *origin,
                                struct err *err);
/* The caller must call aws_key_fini on *ret, even after an error. */
MUSTCHECK enum errc aws_key_copy(const struct aws_key *key, struct aws_key *ret, struct err *err);
bool aws_key_equal(const struct aws_key *a, const struct aws_key *b);
/* The returned signer points into `key`, which must outlive it. */
struct sigv4_signer aws_key_signer(const struct aws_key *key);
/* Frees the key's secrets and leaves the key empty. */
void aws_key_fini(struct aws_key *key);

#endif
