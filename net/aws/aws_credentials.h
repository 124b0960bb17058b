/* Caches and renews the access key for one service. Administrative requests, imports, exports,
 * `aws:` peers and buckets all use it.
 *
 * A temporary key is renewed 15 minutes before it expires, or after half of its lifetime if that is
 * later. If renewal fails, the old key is used while it is valid. Any thread; a call may wait for a
 * helper program or for STS. */
#ifndef NET_AWS_AWS_CREDENTIALS_H
#define NET_AWS_AWS_CREDENTIALS_H

#include "net/aws/credential_fetch.h"

#define AWS_CREDENTIALS_EXPIRED                                                                    \
    "the credentials have expired or are not valid for this service. Renew them at their source"

struct aws_credentials;

/* Copies `options`, and fetches no key yet. If `follows_changes` is set, a key from a file or an
 * environment variable is read again for each use, and a credential_process key that has no
 * expiration is fetched again every five minutes. Otherwise such keys are kept until
 * aws_credentials_renew. The caller owns the result, which is NULL if out of memory. */
struct aws_credentials *aws_credentials_new(const struct credential_options *options,
                                            bool follows_changes);
/* Accepts NULL. */
void aws_credentials_free(struct aws_credentials *credentials);

/* Directs later fetches to another endpoint, for a caller that fails over. The key stays valid. The
 * strings are borrowed until the next call, and `region` may be NULL. */
void aws_credentials_redirect(struct aws_credentials *credentials, const char *endpoint,
                              const char *region, unsigned timeout_ms);

/* Copies the key to *ret. The caller must call aws_key_fini on *ret, even after an error.
 * `is_cancelled` may be NULL. The errors are those of credential_fetch. */
MUSTCHECK enum errc aws_credentials_get(struct aws_credentials *credentials,
                                        const atomic_bool *is_cancelled, struct aws_key *ret,
                                        struct err *err);
/* Call this after a service has refused the key `used`. Returns OK if a different key is available
 * now, and ERR_EXPIRED_TOKEN if the source still returns the same key. */
MUSTCHECK enum errc aws_credentials_renew(struct aws_credentials *credentials,
                                          const struct aws_key *used,
                                          const atomic_bool *is_cancelled, struct err *err);

#endif
