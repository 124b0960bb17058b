/* Checks the permissions for updating a cross-account copy when no API caller's permissions apply,
 * for example after a rotation. Runs on the copier's thread. */
#ifndef API_COPIES_COPY_RIGHT_H
#define API_COPIES_COPY_RIGHT_H

#include "api/operations/op.h"

/* `primary` belongs to context->account and is linked to `copy`. If the link has a role, the role
 * must be allowed to use both keys. Otherwise, for a change that the service made, the primary's
 * account must be allowed to use the copy's key. Sets context->caller. Error: ERR_ACCESS_DENIED. */
MUSTCHECK enum errc copy_right_ask(struct op_context *context, const Redoubt__Secret *primary,
                                   const Redoubt__Secret *copy);

#endif
