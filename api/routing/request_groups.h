/* Routes the requests about failover groups (replication/GROUPS.md). Private to the pipeline.
 *
 * A request that is signed for another member is authenticated and decoded by the region that
 * received it. PLACE then serves or forwards the request, depending on the secrets that it names.
 *
 * A member that is not the primary forwards the client's signed write to the primary, and waits in
 * AWAIT_COPY until its own state has the write. The receiver of such a write never forwards it to
 * a third region. If the receiver cannot take the write, the sender tries again. A linearizable
 * read takes the same way (api/routing/request_current.h). */
#ifndef API_ROUTING_REQUEST_GROUPS_H
#define API_ROUTING_REQUEST_GROUPS_H

#include "api/pipeline/request_state.h"
#include "storage/groups/group_role.h"

/* Sets request->signed_region if this region may have to answer for the secrets of `region`. */
MUSTCHECK enum errc request_find_member(struct request *request, const char *region);
/* Continues a request for another member after its authentication has returned `code`. If the
 * credentials are unknown, `refused_at` is the position of the identities that lack them. */
enum step_result request_member_authenticated(struct request *request, enum errc code,
                                              const char *access_key_id,
                                              const struct directory_position *refused_at);
/* Returns true if the call to the signed region has failed, and this region decides instead. */
bool request_member_is_silent(const struct request *request);
enum step_result request_stand_in(struct request *request);

/* Returns true if a read that has failed with `code` should run again after a pause, because a
 * state that it needs is on its way to this region. */
bool request_awaits_state(struct request *request, enum errc code);

/* Returns true if this region may refuse a read with `code`. Only the primary knows that a version
 * or a stage does not exist, so another member passes such a read on. *ret is then the step's
 * result. */
bool request_is_refused_here(struct request *request, enum errc code, enum step_result *ret);

/* Returns true if this region may prepare the write. Otherwise *ret is the step's result. */
bool request_is_written_here(struct request *request, enum step_result *ret);
/* Forwards the request to the group's primary, or waits for one. `role` is not GROUP_PRIMARY. */
enum step_result request_leave_region(struct request *request, const Redoubt__Group *group,
                                      enum group_role role);
/* Tries a write or a linearizable read again after a pause. It must have had no effect. */
enum step_result request_await_primary(struct request *request);
/* Returns true if another member has replaced the primary that the request is forwarded to, and the
 * former primary has not reported that it knows of the change. Also returns true if this region is
 * cut off from the primary. */
bool request_primary_is_lost(const struct request *request);
/* Handles the outcome of the call to the primary. */
enum step_result request_primary_answered(struct request *request);

/* Returns true if another member has forwarded the request, and takes this region for the primary.
 */
static inline bool request_is_for_primary(const struct request *request) {
    return request->origin.is_for_primary || request->origin.seeks_version;
}

/* Returns true if the region that has forwarded this write must look for the primary again. */
static inline bool request_missed_primary(const struct request *request) {
    return request->code == ERR_NOT_PRIMARY && request_is_for_primary(request);
}

enum { GROUP_OUTCOME = 40 };

/* Returns the value of the header with which the primary reports the outcome of a forwarded write
 * to the forwarding member, or NULL. The value is static or in `room`. */
const char *request_group_outcome(const struct request *request, char room[GROUP_OUTCOME]);

#endif
