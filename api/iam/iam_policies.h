/* Finds managed policies and validates policy documents. Worker threads; see iam_directory.h. */
#ifndef API_IAM_IAM_POLICIES_H
#define API_IAM_IAM_POLICIES_H

#include "api/iam/iam_directory.h"
#include "model/policy.h"

/* Fails with ERR_IAM_MALFORMED_POLICY, or with ERR_IAM_LIMIT_EXCEEDED if the document is larger
 * than `max`; `quota` names that limit in the message. Within a batch of changes
 * (context->pending), principals need not exist yet, because a later change may create them. */
MUSTCHECK enum errc iam_check_document(struct op_context *context, enum policy_use use,
                                       const char *document, size_t max, const char *quota);
/* Returns the size that quotas apply to, which excludes white space. */
size_t iam_document_size(const char *document);

/* Finds a policy by its ARN. `change` is NULL for a read. An AWS managed policy gets a synthetic
 * entry, which must not be stored. Errors: ERR_INVALID_INPUT (bad ARN), ERR_NO_SUCH_ENTITY. */
MUSTCHECK enum errc iam_policy_find(struct op_context *context, struct iam_change *change,
                                    const char *arn, Redoubt__DirectoryEntry **ret);
bool iam_policy_is_own(const Redoubt__ManagedPolicy *policy);
const char *iam_version_id(struct op_context *context, uint32_t number);

#endif
