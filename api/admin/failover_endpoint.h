/* What is asked of a region when another one was lost, and when it comes back: rows of admin
 * requests (api/admin/admin_request.h), for admin_listener.c. Each does a bounded page; who asks
 * goes on with what it answers as "next", so that everything can be broken off and done again.
 *
 *   POST /v1/lost/list      {"region", "after"}   replicas here of its secrets
 *   POST /v1/lost/promote   the same, "force"     ... become standalone; not while it answers this
 *                                                 region or a witness, unless forced
 *   POST /v1/stale/list     {"after"}             primaries here that live on elsewhere
 *   POST /v1/stale/changes  {"after"}             replicas that were changed or removed in
 *                                                 a time that was lost here
 *   POST /v1/stale/keep     {"secrets"}           both stay
 *   POST /v1/stale/delete   {"secrets"}           scheduled, to be taken back for 30 days
 *   POST /v1/stale/send     {"region", "secrets"} replicas there that have such a change get
 *                                                 what is here
 *   POST /v1/return/list    {"region", "after"}   secrets that were promoted here from there
 *   POST /v1/return/send    {"region", "secrets"} ... are replicated there, over what is there
 *
 * The last two are asked of the region that promoted: it is what gives its values away. */
#ifndef API_ADMIN_FAILOVER_ENDPOINT_H
#define API_ADMIN_FAILOVER_ENDPOINT_H

#include "api/admin/admin_request.h"

void failover_list_run(struct admin_request *admin);
void failover_promote_run(struct admin_request *admin);
void stale_list_run(struct admin_request *admin);
void stale_changes_check(struct admin_request *admin);
void stale_keep_run(struct admin_request *admin);
void stale_delete_run(struct admin_request *admin);
void stale_send_run(struct admin_request *admin);
void return_list_run(struct admin_request *admin);
void return_send_run(struct admin_request *admin);

#endif
