/* Checks the permissions for updating a cross-account copy when no API caller's permissions apply,
 * for example after a rotation. Runs on the copier's thread. */
#ifndef API_COPIES_COPY_RIGHT_H
#define API_COPIES_COPY_RIGHT_H

#include "api/operations/op.h"

/* `primary` belongs to context->account and is linked to `copy`. If the link names an IAM role, the
 * role must be allowed to use the KMS keys of both secrets. Without a role, if the server itself
 * changed `primary`, the primary's account must be allowed to use the copy's key. If the change
 * comes from another member of a failover group, its caller must be allowed to use both keys. Sets
 * context->caller. Fails with ERR_ACCESS_DENIED. */
MUSTCHECK enum errc copy_right_ask(struct op_context *context, const Redoubt__Secret *primary,
                                   const Redoubt__Secret *copy);

#endif
