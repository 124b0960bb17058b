/* The identity endpoints (identity_endpoint.h) between regions: a change goes to the
 * identities' home as it was asked for, and before an account goes, the other regions are asked for
 * its secrets. A signed change goes there with its signature, so both regions must allow it.
 *
 * Home and others must share their identities by their settings; else nobody may change them from
 * outside. Worker threads. */
#ifndef API_ADMIN_IDENTITY_REGIONS_H
#define API_ADMIN_IDENTITY_REGIONS_H

#include "api/admin/admin_request.h"

/* A change: to the home, where that is another region, whose answer is the admin request's; else to
 * the leader. */
admin_fn identity_change_check;
/* An operation of IAM: likewise where it changes something. */
admin_fn identity_call_check;
/* Checks the words of ApplyIdentities' `how`, and continues like identity_change_check. */
admin_fn identity_apply_check;
/* Whether a request for this administrative operation may be passed on to the home. */
bool identity_op_goes_home(const struct op *op);
/* OK: identities change in this region. */
MUSTCHECK enum errc identity_home_check(const struct service *service, struct err *err);

/* The next region behind `region` ("": the first) is asked which of `accounts` (lines) has secrets
 * there; `then` looks with identity_secrets_answered. False, and nothing happens: there is none.
 * `region` lives as long as the admin request. */
MUSTCHECK bool identity_secrets_ask(struct admin_request *admin, char region[LIMIT_REGION_NAME + 1],
                                    const struct buf *accounts, admin_fn *then);
/* The first of them, or "". ERR_UNAVAILABLE: the region does not say. */
MUSTCHECK enum errc identity_secrets_answered(const struct admin_request *admin,
                                              char account[LIMIT_ACCOUNT + 1]);
/* What it is answered with: {"account"}. */
admin_fn identity_secrets_check;

/* Rows of the peer listener, for other regions: those of the administrator's listener with the same
 * paths.
 */
void identity_handle(struct exchange *exchange, const struct service *service);

#endif
