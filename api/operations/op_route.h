/* Finds the operation of a REST-JSON request (api/protocol/rest.h). Pure. */
#ifndef API_OPERATIONS_OP_ROUTE_H
#define API_OPERATIONS_OP_ROUTE_H

#include "api/operations/op.h"
#include "api/protocol/wire.h"

/* Returns the operation whose route the request matches, and fills *ret. Returns NULL, and leaves
 * *ret unchanged, if no route matches. */
const struct op *op_find_route(const struct http_request *http, struct wire *ret);

#endif
