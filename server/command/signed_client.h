/* Sends administrative requests to the API of a node, signed with the credentials that
 * net/aws/aws_credentials.h finds. Commands normally use client.h instead of this module. */
#ifndef SERVER_COMMAND_SIGNED_CLIENT_H
#define SERVER_COMMAND_SIGNED_CLIENT_H

#include "base/limits.h"
#include "net/http_call.h"

#include <stdbool.h>

/* Overrides AWS's settings with the arguments that are not NULL, which must outlive all requests.
 * Call this first. Returns an error if the named profile cannot be read. */
MUSTCHECK enum errc signed_client_configure(const char *profile_name, const char *region,
                                            const char *ca, struct err *err);
/* Returns the file of trusted authorities, or NULL for the system's. */
const char *signed_client_ca(void);
/* Returns $REDOUBT_ENDPOINTS, or else the endpoint that the AWS CLI would use, in static memory.
 * Returns NULL if neither is set. */
const char *signed_client_endpoint(void);
/* Sets *ret to the region that the AWS CLI would use, in static memory. */
MUSTCHECK enum errc signed_client_region(const char **ret, struct err *err);
/* Signs all further requests for `region`. It overwrites the string from signed_client_region. */
void signed_client_move(const char *region);
/* Whether `place` is a URL or a list of endpoints rather than a path. */
bool signed_client_is_for(const char *place);
/* Sets *ret to the URL that a command uses for all its requests. From a list (net/aws/endpoints.h)
 * it takes the first node of the region that answers, so that no request has to be repeated at
 * another node. With `takes_any_region`, a node of another region is the second choice. *ret is
 * valid until the next call. Call signed_client_region first. */
MUSTCHECK enum errc signed_client_choose(const char *place, bool takes_any_region, const char **ret,
                                         bool *ret_had_choice, struct err *err);
/* Sends a request and waits for the response, whatever its HTTP status. Call signed_client_region
 * first. */
MUSTCHECK enum errc signed_client_call(const char *endpoint, const char *operation,
                                       const struct buf *body, struct http_answer *answer,
                                       struct err *err);
/* Asks STS at the endpoint which account the credentials belong to. */
MUSTCHECK enum errc signed_client_account(const char *endpoint, char out[LIMIT_ACCOUNT + 1],
                                          struct err *err);

#endif
