/* How it stands with a node's root keys, as the administrator's listener answers it. Ids tell root
 * keys apart and nothing about them. Pure; any thread. */
#ifndef API_STATUS_KEY_REPORT_H
#define API_STATUS_KEY_REPORT_H

#include "cluster/root_key/root_key_manager.h"
#include "model/json_struct.h"

enum { KEY_ID_TEXT = 2 * KEYRING_ROOT_ID };

extern const struct json_struct key_status_json; /* struct root_key_status */

/* The node has the root key of this id. */
bool key_status_has(const struct root_key_status *status, const uint8_t id[KEYRING_ROOT_ID]);

#endif
