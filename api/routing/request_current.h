/* Makes a read linearizable across the members of a failover group that needs a majority. Private
 * to the pipeline.
 *
 * The read goes to the primary like a write (api/routing/request_groups.h). The primary's leader
 * runs it, and then waits until a majority confirms the state that was read
 * (api/routing/request_majority.h). The member's vouch usually saves that wait
 * (storage/groups/group_vouch.h). */
#ifndef API_ROUTING_REQUEST_CURRENT_H
#define API_ROUTING_REQUEST_CURRENT_H

#include "api/group_monitor.h"
#include "api/pipeline/request_state.h"

/* Returns false if the request is certainly no such read. Most reads need only this check. */
static inline bool request_may_be_current(const struct request *request) {
    if (request->reach != REACH_REGION) {
        return true; /* the reach of an earlier attempt must be determined again */
    }
    if (request->op->service == AWS_KMS) {
        return request->op->class == OP_READ && !request->op->stateless;
    }
    return (request->consistency == CONSISTENCY_DEFAULT
                ? request->origin.is_for_primary ||
                      group_monitor_has_linearizable_reads(request->service->group_monitor)
                : request->consistency == CONSISTENCY_LINEARIZABLE) &&
           aws_service_has_secrets(request->op->service) && request->op->class == OP_READ &&
           !request->op->stateless && !request->op->is_watch;
}

/* Returns true if the read belongs to a group's primary, whichever region it is signed for. */
bool request_is_current(const struct request *request);
/* Sets request->reach. Returns true if this node runs the read. Otherwise *ret is the step's
 * result. */
bool request_is_read_here(struct request *request, enum step_result *ret);
/* Returns the error for REACH_REFUSED. The caller has been authorized. */
MUSTCHECK enum errc request_refuse_read(struct request *request);
/* Adds the secrets that a batch has read to the request's dependencies. */
MUSTCHECK enum errc request_depend_on_batch(struct request *request, const struct view *view);
/* Returns the value of the response header x-redoubt-consistency for a read that is not stale, or
 * NULL. */
const char *request_consistency_header(const struct request *request);

#endif
