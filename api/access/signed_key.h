/* Decides about a value by the KMS key that its secret has for the signing region.
 *
 * In a failover group with fixed regions, that key can differ from the one under which this member
 * stores the value. The member's own key then has no say, so every member decides alike. Worker
 * threads. */
#ifndef API_ACCESS_SIGNED_KEY_H
#define API_ACCESS_SIGNED_KEY_H

#include "api/access/key_questions.h"
#include "api/operations/op.h"
#include "storage/vault.h"

/* `purpose` is KEY_TO_OPEN for the version in `place`, or KEY_TO_SEAL for a new one. If the result
 * is OK and *ret_is_decided is false, the caller must check this member's key (key_access.h). */
MUSTCHECK enum errc signed_key_check(struct op_context *context, const Redoubt__Secret *secret,
                                     const struct vault_place *place, Redoubt__KeyPurpose purpose,
                                     bool *ret_is_decided);

#endif
