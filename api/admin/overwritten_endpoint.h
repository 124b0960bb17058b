/* The administrator's requests about overwritten secrets, at the leader:
 *
 *   POST /v1/overwritten/list     {"account", "secret", "after"}   a page, the oldest first
 *   POST /v1/overwritten/restore  {"id"}                           the row as it was before
 *   POST /v1/overwritten/discard  {"id"}                           the row as it was before
 *
 * None of them decrypts a value. A restore brings back an old resource policy and a discard
 * destroys values, so those two are served at the socket only. */
#ifndef API_ADMIN_OVERWRITTEN_ENDPOINT_H
#define API_ADMIN_OVERWRITTEN_ENDPOINT_H

#include "api/admin/admin_request.h"
#include "api/admin/overwritten_wire.h"

admin_fn overwritten_list_run, overwritten_restore_run, overwritten_discard_run;

#endif
