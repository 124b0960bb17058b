/* Copies a secret's resource policy to the secret's copy in another service.
 *
 * The copy has a different ARN. Statements that name the original's ARN are rewritten to name the
 * copy's, because a Deny would otherwise have no effect. Not thread-safe; calls block. */
#ifndef TRANSFER_AWS_SERVICE_POLICY_H
#define TRANSFER_AWS_SERVICE_POLICY_H

#include "transfer/aws/service_client.h"
#include "transfer/moved_secret.h"

/* All pointers are borrowed. */
struct policy_copy {
    struct service_client *client; /* for the destination */
    /* The original must have a policy, and its copy must exist under the same name. */
    const struct moved_secret *original;
    const char *region; /* the original's region */
    bool may_write;     /* if false, the policies are only compared */
};

/* Sets *ret_was_same to whether the destination secret already had the policy. The service's errors
 * are passed on. Returns ERR_MALFORMED_POLICY_DOCUMENT if the policy names the source account but
 * the destination is in a different account. Returns ERR_PUBLIC_POLICY for a public policy. */
MUSTCHECK enum errc service_policy_copy(const struct policy_copy *copy, bool *ret_was_same,
                                        struct err *err);

#endif
