/* POST /v1/touch exists for rolling upgrades. At region level 6, followers send their updates of
 * LastAccessedDate to the leader at this path. Newer nodes forward the read (step_note_read). */
#ifndef API_PEER_TOUCH_ENDPOINT_H
#define API_PEER_TOUCH_ENDPOINT_H

#include "api/request.h"

/* The body is a SecretsTouch. Responds as soon as the command is proposed, before it commits. */
void touch_handle(struct exchange *exchange, const struct service *service);

#endif
