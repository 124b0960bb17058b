/* Applies the rules that a signed administrative request must pass besides its own action. Worker
 * threads. */
#ifndef API_ADMIN_EFFECTS_H
#define API_ADMIN_EFFECTS_H

#include "api/request.h"

/* Refuses callers of accounts that do not administer the region, restricted sessions if the
 * operation equals root, and a request if a Deny applies to any secret that it names (struct
 * op_effect). Completes the account in `in`. */
MUSTCHECK enum errc admin_effects_check(struct op_context *context, const struct service *service,
                                        void *in);

/* Returns the account of a secret that a request names without one, or "" if there is none. */
const char *admin_default_account(const struct service *service);

#endif
