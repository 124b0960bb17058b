/* POST /v1/emergency-key {"account"}: temporary credentials of an account's root, by default of the
 * node's usual account. The row is for the socket alone.
 *
 * They replace the credentials file in an emergency. The node seals them with the session key that
 * it has, and writes nothing to the state. So it must be unsealed, but it needs neither a leader
 * nor the home of the identities. */
#ifndef API_ADMIN_EMERGENCY_ENDPOINT_H
#define API_ADMIN_EMERGENCY_ENDPOINT_H

#include "api/admin/admin_request.h"

#define EMERGENCY_KEY_PATH "/v1/emergency-key"

struct emergency_key {
    char *id, *secret, *token; /* owned by a reader: emergency_key_fini */
    char account[LIMIT_ACCOUNT + 1];
    char expiration[32]; /* ISO 8601 */
    uint32_t version;    /* 1: the JSON is what AWS's credential_process prints */
};
extern const struct json_struct emergency_key_json;
void emergency_key_fini(struct emergency_key *key);

admin_fn emergency_key_look;

#endif
