/* Tells clients and balancers how far they can rely on this member of a failover group
 * (net/member_headers.h). Private to the pipeline. */
#ifndef API_ROUTING_REQUEST_MEMBER_H
#define API_ROUTING_REQUEST_MEMBER_H

#include "api/pipeline/request_state.h"

/* Returns true if the request asks for a current member, and this region is not one. */
bool request_needs_other_member(const struct request *request);
/* Sets and returns the error for a request that needs the primary of a group that is cut off. */
MUSTCHECK enum errc request_refuse_cut_off(struct request *request);
/* Sets request->position after a read, if the client has asked for it. */
MUSTCHECK enum errc request_find_position(struct request *request, const struct view *view);
/* Returns true if a group keeps the name of `region`, which is no longer a peer. */
bool request_names_former_member(const struct request *request, const char *region);

#endif
