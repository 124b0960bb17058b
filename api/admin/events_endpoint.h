/* Searches the audit trail of a region, the newest record first.
 *
 *   POST /v1/audit/events {"since", "until", "user", "event", "secret", "error", "request_id",
 *                          "after"}
 *
 * Each node keeps the records of its own requests, so the node that is asked asks the others and
 * merges the answers. A page holds what was found within seconds: it can be empty and still have a
 * "next". Its list "missing" names each node whose records are left out. Runs on the worker's
 * thread, in turns. */
#ifndef API_ADMIN_EVENTS_ENDPOINT_H
#define API_ADMIN_EVENTS_ENDPOINT_H

#include "api/admin/admin_request.h"
#include "audit/events_page.h"

#define EVENTS_PATH "/v1/audit/events"

admin_fn events_read;

#endif
