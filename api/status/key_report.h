/* The state of a node's root keys, as the administrative API reports it. An id identifies a root
 * key, but reveals nothing about the key. Pure; any thread. */
#ifndef API_STATUS_KEY_REPORT_H
#define API_STATUS_KEY_REPORT_H

#include "cluster/root_key/root_key_manager.h"
#include "model/json_struct.h"

enum { KEY_ID_TEXT = 2 * KEYRING_ROOT_ID };

extern const struct json_struct key_status_json; /* struct root_key_status */

bool key_status_has(const struct root_key_status *status, const uint8_t id[KEYRING_ROOT_ID]);

#endif
