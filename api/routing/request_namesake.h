/* Tells a copy of another region's secret from an unrelated secret of the same name, for clients
 * whose own region does not answer (MEMBER_SAME_HEADER). Private to the pipeline. */
#ifndef API_ROUTING_REQUEST_NAMESAKE_H
#define API_ROUTING_REQUEST_NAMESAKE_H

#include "api/pipeline/request_state.h"

/* Returns ERR_RESOURCE_NOT_FOUND if the request has the header, and the named region does not share
 * the request's secret. Sets request->same_as if it does. The request must have been admitted. */
MUSTCHECK enum errc request_refuse_namesake(struct request *request, const struct view *view);

#endif
