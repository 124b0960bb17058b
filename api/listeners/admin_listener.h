/* Serves the administrative operations (api/admin/admin_ops.def) by their paths: at the node's Unix
 * socket, which only the server's user and root can reach, and to the other nodes of the region. */
#ifndef API_LISTENERS_ADMIN_LISTENER_H
#define API_LISTENERS_ADMIN_LISTENER_H

#include "api/request.h"

/* All administrative operations. The list ends with NULL. */
extern const struct op *const admin_ops[];

/* The exchange_handler_fn of the socket. Its argument is a struct service. */
void admin_handle(struct exchange *exchange, void *service);

/* Handles ADMIN_FORWARD_PATH of the peer listener, whose body is a whole HTTP request. */
void admin_forwarded_handle(struct exchange *exchange, const struct service *service);

#endif
