/* Gets a role's credentials from STS. The calls block. Any thread may call these functions. */
#ifndef NET_AWS_ASSUMED_ROLE_H
#define NET_AWS_ASSUMED_ROLE_H

#include "net/aws/aws_key.h"

#include <stdatomic.h>

/* A role's settings, as in an AWS profile. The strings are borrowed. Only `arn` is required. */
struct aws_role {
    const char *arn, *session_name, *external_id, *duration_seconds, *mfa_serial;
};

/* All members are borrowed. */
struct sts_place {
    const char *endpoint; /* NULL: AWS's endpoint for `region` */
    const char *region;
    const char *ca;                  /* CA file; NULL: the system's CAs */
    const atomic_bool *is_cancelled; /* may be NULL */
    unsigned timeout_ms;             /* 0: 20 seconds */
};

/* For both functions, *ret must be empty, and is owned by the caller after OK. ERR_UNAVAILABLE: a
 * later attempt may succeed. ERR_ACCESS_DENIED: STS has refused. */

/* Calls AssumeRole, signed with `own`. `mfa_code` is NULL unless the role has an mfa_serial. */
MUSTCHECK enum errc assumed_role_get(const struct sts_place *sts, const struct aws_role *role,
                                     const char *mfa_code, const struct aws_key *own,
                                     struct aws_key *ret, struct err *err);
/* Calls AssumeRoleWithWebIdentity. The token file is read on every call, because the token's issuer
 * replaces the file periodically. */
MUSTCHECK enum errc assumed_role_get_by_token(const struct sts_place *sts,
                                              const struct aws_role *role, const char *token_file,
                                              struct aws_key *ret, struct err *err);

#endif
