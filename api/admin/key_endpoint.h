/* Rows of the administrator's listener about root keys (cluster/root_key/root_key_manager.h). All
 * but the last are about this node alone, and answer with api/status/key_report.h.
 *
 *   GET  /v1/key/status
 *   POST /v1/key/unseal   {"typed"}
 *   POST /v1/key/seal     {}
 *   POST /v1/key/rotate   {} or {"force"}   the second root key that all nodes have becomes the
 *                                           region's; by force also when a node cannot be asked */
#ifndef API_ADMIN_KEY_ENDPOINT_H
#define API_ADMIN_KEY_ENDPOINT_H

#include "api/admin/admin_request.h"

#define KEY_STATUS_PATH "/v1/key/status"

admin_fn key_status_read, key_unseal_read, key_seal_read, key_rotate_run;

/* POST /v1/root of the peer listener: one byte, whether this node has the region's root key. */
void root_handle(struct exchange *exchange, const struct service *service);

#endif
