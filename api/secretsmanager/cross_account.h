/* Helpers for the operations on a secret's copy in another account of the same region
 * (docs/reference/aws.md 4.7). Worker threads; see op_support.h. */
#ifndef API_SECRETSMANAGER_CROSS_ACCOUNT_H
#define API_SECRETSMANAGER_CROSS_ACCOUNT_H

#include "api/secretsmanager/op_support.h"

/* The name of a read-only resource policy that every copy has in addition to its ordinary resource
 * policy. It allows the primary secret's account to call AssociateCrossAccountReplica. It is
 * removed when the copy is promoted to a standalone secret. */
#define COPY_POLICY "cross-account-replication"
/* Returns the text of COPY_POLICY, or NULL if the secret is not a copy or memory runs out. */
const char *copy_policy(struct op_context *context, const Redoubt__Secret *secret);

/* Parses the ARN of another account's secret in `region`, or fails with ERR_INVALID_PARAMETER. A
 * NULL `region` allows every region. `what` is "primary" or "replica", and appears in the error
 * message. */
MUSTCHECK enum errc copy_read_arn(struct op_context *context, const char *text, const char *what,
                                  const char *region, struct secret_id *ret);

/* Finds the secret that `text` names. It must be writable and belong to the caller's account. */
MUSTCHECK enum errc copy_find_primary(struct op_context *context, const char *text,
                                      const Redoubt__Secret **ret);

/* The members of a CreateSecret request that creates a copy. Borrowed from the request. */
struct copy_wish {
    const char *primary;    /* the primary's ARN */
    const char *kms_key_id; /* the result of op_kms_key_id() */
    const char *excess;     /* a member that was sent but is not allowed for a copy, or NULL */
};
/* Turns the SECRET_CREATE command in *ret into a COPY_CREATE command. */
MUSTCHECK enum errc copy_prepare(struct op_context *context, const struct copy_wish *wish,
                                 struct op_command *ret);

/* Fills in the cross-account members of DescribeSecret. */
MUSTCHECK enum errc copy_describe(struct op_context *context, const Redoubt__Secret *secret,
                                  struct op_summary *out);

#endif
