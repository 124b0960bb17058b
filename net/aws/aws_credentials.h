/* The current key for one service: for administrators' requests, imports, exports, `aws:` peers and
 * buckets alike.
 *
 * A key that expires is renewed 15 minutes before its end, or after half of its lifetime if that is
 * later. If renewal fails, the old key is used while it is valid. Any thread; a call may wait for a
 * helper program or for STS. */
#ifndef NET_AWS_AWS_CREDENTIALS_H
#define NET_AWS_AWS_CREDENTIALS_H

#include "net/aws/credential_fetch.h"

#define AWS_CREDENTIALS_EXPIRED                                                                    \
    "the credentials have expired, or were never valid there: renew them where they come from"

struct aws_credentials;

/* Copies `options`, and reads nothing yet. With `follows_changes`, a stored key is read again for
 * each use, and a helper's key without an expiration every five minutes. Otherwise these are kept
 * until aws_credentials_renew. Returns owned; NULL without memory. */
struct aws_credentials *aws_credentials_new(const struct credential_options *options,
                                            bool follows_changes);
/* Takes NULL too. */
void aws_credentials_free(struct aws_credentials *credentials);

/* Returns a copy: call aws_key_fini on *ret after any result. `is_cancelled` may be NULL. Errors as
 * of credential_fetch. */
MUSTCHECK enum errc aws_credentials_get(struct aws_credentials *credentials,
                                        const atomic_bool *is_cancelled, struct aws_key *ret,
                                        struct err *err);
/* A service has refused `used`. OK: there is another key now. ERR_EXPIRED_TOKEN: the source still
 * gives the same key. */
MUSTCHECK enum errc aws_credentials_renew(struct aws_credentials *credentials,
                                          const struct aws_key *used,
                                          const atomic_bool *is_cancelled, struct err *err);

#endif
