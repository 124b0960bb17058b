/* Removes the objects that programs print around a value:
 *
 *   terraform output -json   {"sensitive": true, "type": "string", "value": …}
 *   doppler secrets --json   {"computed": …, "raw": …, "note": …}
 *
 * An object is a wrapper only if the program defines all of its members, so that a secret which
 * happens to have a member "value" stays whole. The functions have no side effects. */
#ifndef TRANSFER_FILES_JSON_WRAPPER_H
#define TRANSFER_FILES_JSON_WRAPPER_H

#include "transfer/raw_json.h"

/* If *value is a wrapper, replaces it with the inner value, or JSON null if that is absent, and
 * returns the program's static name. Otherwise returns NULL. */
const char *json_unwrap(struct raw_json *value);

#endif
