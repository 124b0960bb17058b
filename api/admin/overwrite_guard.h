/* Keeps `region return` and `region rejoin --send` from destroying secrets in a region that cannot
 * keep what they overwrite, which is a region below level 8.
 *
 * The sender asks the target region first:
 *
 *   POST /v1/overwritten/check  {"secrets"}  ->  {"is_keeping", "secrets": [...]}
 *
 * A region that does not keep overwritten secrets describes each named secret, in order. The sender
 * then leaves out those that have changes which it lacks, unless the request has "force". */
#ifndef API_ADMIN_OVERWRITE_GUARD_H
#define API_ADMIN_OVERWRITE_GUARD_H

#include "api/admin/admin_request.h"

#define OVERWRITE_CHECK_PATH "/v1/overwritten/check"

/* Gives a reason to each row of admin->page that must not be sent to admin->ask.region, and then
 * calls `then`, unless the request was answered with an error. Uses admin->work. */
void overwrite_guard(struct admin_request *admin, admin_fn *then);
/* After that: the KMS key that the link of this row has to name, so that the target region keeps
 * the secret's key. NULL: the link needs none. Borrowed from the request. */
char *overwrite_guard_key(const struct admin_request *admin, const struct failover_row *row);

/* The target region's side: the handler of its peer listener, and the row that answers. */
void overwrite_check_handle(struct exchange *exchange, const struct service *service);
admin_fn overwrite_check_read;

#endif
