/* Holds a request's answer back until a majority of a failover group's members has stored the state
 * that the answer reports (replication/GROUPS.md, "Majority acknowledgements"). Private to the
 * pipeline.
 *
 * A request collects its dependencies while it runs. A successful command brings a ticket. A state
 * that was only read has no ticket, so the step CONFIRM gets one with GROUP_BARRIER, or from the
 * vouch of the member that has forwarded the read. The step AWAIT_MAJORITY then waits for all
 * tickets. */
#ifndef API_ROUTING_REQUEST_MAJORITY_H
#define API_ROUTING_REQUEST_MAJORITY_H

#include "api/pipeline/request_state.h"
#include "storage/groups/group_role.h"

/* Notes that the answer depends on the state of the secret `name`, or of the whole group if `name`
 * is NULL. This region is the group's primary, and `group` is from a view that is not later than
 * the view that the request reads. Does nothing unless the group needs a majority. */
MUSTCHECK enum errc request_depend_on(struct request *request, const Redoubt__Group *group,
                                      const char *name);
/* Notes that the answer reports the outcome of a successful command. Does nothing unless the result
 * has a ticket. */
MUSTCHECK enum errc request_depend_on_result(struct request *request,
                                             const Redoubt__Result *result);

/* Returns true if an answer with this outcome has to wait for request_confirm. A caller who is not
 * authorized never causes a barrier. */
static inline bool request_needs_majority(const struct request *request, enum errc code) {
    return request->dependencies != NULL &&
           (code == OK || (errc_http_status(code) < 500 && request->is_authorized));
}

/* Waits for the dependencies, and then ends the request with `code` and the message in
 * request->err. */
enum step_result request_confirm(struct request *request, enum errc code);
/* Fails a request whose deadline has passed in AWAIT_BARRIER or AWAIT_MAJORITY. */
enum step_result request_majority_overdue(struct request *request);
/* Returns true if this region has applied a change of the request, but a majority has not confirmed
 * all of the request's dependencies. */
bool request_is_unacknowledged(const struct request *request);

#endif
