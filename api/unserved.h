/* Rejects requests for AWS services that this server lacks, such as `aws ssm` in a shell whose
 * AWS_ENDPOINT_URL points to this server. The error is in the protocol that the client expects.
 * The functions have no side effects. */
#ifndef API_UNSERVED_H
#define API_UNSERVED_H

#include "api/http/http_parse.h"
#include "api/http/http_server.h"
#include "base/buf.h"

enum { UNSERVED_HEADERS = 256 };

/* Returns false unless the request is signed for an AWS service that this server lacks. Otherwise
 * builds the error response in *ret, with `body` and `headers` as its storage. The caller must
 * check body->failed. The signature is not verified, because the response reveals only the list of
 * services. */
bool unserved_answer(const struct http_request *http, const char *request_id, struct buf *body,
                     char headers[UNSERVED_HEADERS], struct http_response *ret);

#endif
