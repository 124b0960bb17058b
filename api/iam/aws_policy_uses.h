/* Counts how often an account uses each AWS managed policy. These policies have no entry in the
 * directory that could hold the counts, so the groups, users and roles are scanned. Worker
 * threads; see iam_directory.h. */
#ifndef API_IAM_AWS_POLICY_USES_H
#define API_IAM_AWS_POLICY_USES_H

#include "api/iam/iam_directory.h"

struct aws_policy_uses;
/* Completes a reply. aws_policy_uses_fill can be called with `uses`. */
typedef enum errc aws_policy_uses_fn(struct op_context *context, const struct iam_request *in,
                                     const struct aws_policy_uses *uses, struct iam_reply *out);

/* Ends a READ by counting, and then calls `then`. A large account takes several turns
 * (op_context.next_turn). Returns ERR_UNAVAILABLE if the request's time runs out. */
MUSTCHECK enum errc aws_policy_uses_count(struct op_context *context, const struct iam_request *in,
                                          struct iam_reply *out, aws_policy_uses_fn *then);
/* Puts the counts into `policy`, which describes the AWS managed policy `arn`. */
void aws_policy_uses_fill(const struct aws_policy_uses *uses, const char *arn,
                          Redoubt__ManagedPolicy *policy);

#endif
