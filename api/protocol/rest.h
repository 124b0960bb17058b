/* AWS's REST-JSON protocol (Smithy's aws.protocols#restJson1). The method and the path name the
 * operation. Its members are in the path (F_IN_PATH), in the query (F_IN_QUERY) and in a JSON body.
 *
 * A route is a method and a path, such as "POST /profile/{profileId}/enable". A label in braces
 * matches one segment that is not empty. Labels are not percent-decoded, because all of them are
 * ids. All functions are pure. */
#ifndef API_PROTOCOL_REST_H
#define API_PROTOCOL_REST_H

#include "api/http/http_parse.h"
#include "api/protocol/shape.h"

#include <jansson.h>

bool rest_route_matches(const char *route, const struct http_request *http);

/* Collects the members of a request that matches `route` into one JSON object, which the caller
 * owns. Fails with ERR_SERIALIZATION if the body or the query is malformed, or if two parts of the
 * request give different values for a member. */
MUSTCHECK enum errc rest_members(const char *route, const struct http_request *http,
                                 const struct shape *shape, struct arena *arena, json_t **ret,
                                 struct err *err);

/* Returns the HTTP status of a public error. */
int rest_error_status(enum errc code);
/* Appends the body of an error. The header x-amzn-ErrorType carries the error's name. `detail`
 * becomes the member "error", and may be NULL. */
void rest_error_write(struct buf *out, const char *message, const char *detail);

#endif
