/* Holds an administrative request against the Deny statements that apply to the secrets which it
 * names (struct op_effect). This runs in the request pipeline, before the request goes to the
 * leader. Worker threads. */
#ifndef API_ADMIN_ADMIN_EFFECTS_H
#define API_ADMIN_ADMIN_EFFECTS_H

#include "api/administration.h"

/* Implements administration.check_secrets. `in` is a struct admin_in. One refused secret refuses
 * the whole request, with ERR_ACCESS_DENIED. */
MUSTCHECK enum errc admin_effects_check(struct op_context *context, const struct service *service,
                                        void *in);

#endif
