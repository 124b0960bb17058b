/* The secret that an admin request is about, for its rows. */
#ifndef API_ADMIN_ADMIN_SECRET_H
#define API_ADMIN_ADMIN_SECRET_H

#include "api/admin/admin_request.h"

/* Returns the account to use when a request names a secret without an ARN or an account, or "" if
 * the node has no default. The service owns the string. */
const char *admin_default_account(const struct service *service);

/* The primary that ask.secret means, a name or an ARN; ask.account is its account afterwards, which
 * is that of the first access key when nobody names one. Returns owned; NULL: there is none here,
 * and the admin request is answered. */
Redoubt__Secret *admin_find_secret(struct admin_request *admin, const struct view *view);

#endif
