/* Requests about invitations (invitations.h). Each node has its own; `id` names another node of the
 * region, to which the request is passed on.
 *
 *   POST /v1/invitations/create  {"document"}     records an invitation_row, and completes it
 *   POST /v1/invitations/list    {"id"}           invitation_rows
 *   POST /v1/invitations/revoke  {"id", "how"}    `how` is the invitation's id
 *
 * These are for the socket alone. Creating, revoking and handing out leave audit records. */
#ifndef API_ADMIN_INVITATION_ENDPOINT_H
#define API_ADMIN_INVITATION_ENDPOINT_H

#include "api/admin/admin_request.h"

#define INVITATION_CREATE_PATH "/v1/invitations/create"
#define INVITATION_LIST_PATH   "/v1/invitations/list"
#define INVITATION_REVOKE_PATH "/v1/invitations/revoke"

admin_fn invitation_create_look, invitation_list_look, invitation_revoke_look;

/* Of the peer listener, for anybody: the body is a ticket, the answer is the sealed setup. 404: no
 * invitation waits for the ticket. */
#define INVITATION_PATH "/v1/invitation"
void invitation_handle(struct exchange *exchange, const struct service *service);

#endif
