/* Renews the certificate of an enrolled machine, each time with a new key (docs/machines.md).
 *
 * Several processes may renew at once, because a lock on the machine's folder lets only one of them
 * proceed. The process must be able to write to that folder. Calls block. Any thread. */
#ifndef NET_AWS_MACHINE_RENEWAL_H
#define NET_AWS_MACHINE_RENEWAL_H

#include "net/aws/credential_fetch.h"
#include "net/aws/machine_call.h"

/* Renews the certificate if a third of its lifetime has passed. `folder` is NULL for the default
 * folder, and `is_cancelled` may be NULL.
 *
 * *ret_wait_ms is always set to the time after which the function should be called again. It is at
 * most a minute, so that a caller notices a new enrolment or a suspended machine. A machine that is
 * not enrolled gives OK. The function logs each renewal and each failure. */
MUSTCHECK enum errc machine_renew_if_due(const char *folder, const atomic_bool *is_cancelled,
                                         unsigned *ret_wait_ms, struct err *err);

/* Renews the certificate now, and leaves the new identity in `enrolment`. It waits for the lock. */
MUSTCHECK enum errc machine_renew(struct enrolment *enrolment, struct err *err);

/* Reports the last renewal to the home of the identities, if that has failed at least `pause_ms`
 * ago, and follows a change of the URLs or authorities. machine_renew_if_due does this too. The
 * result is that of machine_endpoints_follow. */
enum errc machine_catch_up(struct enrolment *enrolment, int64_t pause_ms,
                           const atomic_bool *is_cancelled);

/* Gets temporary credentials of the machine's role. If this process may, it then also renews a
 * certificate that is due, and follows a change of the URLs or authorities. The caller owns *ret
 * after OK.
 *
 * Requests go only to the machine's own endpoints, because any server that receives such a request
 * could pass it on and get the credentials. If `options->endpoint` is one of them, it is tried
 * first. With `options->is_failover`, no other endpoint is tried then. */
MUSTCHECK enum errc machine_credentials_get(const char *folder,
                                            const struct credential_options *options,
                                            const atomic_bool *is_cancelled, struct aws_key *ret,
                                            struct err *err);

#endif
