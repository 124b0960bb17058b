/* Copies a secret's resource policy to its copy in another service.
 *
 * The copy has another ARN. A statement that selects the original by its ARN is changed to select
 * the copy, because a Deny would otherwise have no effect. One thread; calls block. */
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

/* Sets *ret_was_same to whether the copy had the policy already. The service's errors are passed
 * on. ERR_MALFORMED_POLICY_DOCUMENT also means that the policy names the original's account
 * although the copy belongs to another one. A public policy is refused with ERR_PUBLIC_POLICY. */
MUSTCHECK enum errc service_policy_copy(const struct policy_copy *copy, bool *ret_was_same,
                                        struct err *err);

#endif
