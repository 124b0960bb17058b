/* Sends administrators' requests to the API of a node, signed with the credentials of
 * net/aws/aws_credentials.h. admin_client.h uses it where it cannot use the node's socket. One
 * thread. */
#ifndef SERVER_CLI_SIGNED_CLIENT_H
#define SERVER_CLI_SIGNED_CLIENT_H

#include "base/buf.h"
#include "base/errc.h"

#include <stdbool.h>

/* The endpoint that AWS's tools would ask; NULL: none is set. Static. */
const char *signed_client_endpoint(void);
/* The region that they would ask for. Static. */
MUSTCHECK enum errc signed_client_region(const char **ret, struct err *err);
/* Where a command is to ask is a URL, and no file or folder. */
bool signed_client_is_for(const char *place);
/* As admin_client_call, of the row that the socket has under `method` and `path`; after
 * signed_client_region. */
MUSTCHECK enum errc signed_client_call(const char *endpoint, const char *method, const char *path,
                                       const struct buf *body, struct buf *answer, int *ret_status,
                                       struct err *err);

#endif
