/* Recognizes the repetition of a CreateSecret that has no value.
 *
 * Such a secret has no version that could record the ClientRequestToken. Its ARN's suffix records
 * the call instead: one random character, and five of a MAC of that character, the request and the
 * time of creation. The suffix and the time reach every member of a failover group. A secret that
 * is created again gets another suffix, and no caller can choose one. Worker threads. */
#ifndef API_SECRETSMANAGER_CREATE_SUFFIX_H
#define API_SECRETSMANAGER_CREATE_SUFFIX_H

#include "api/operations/op.h"

/* Replaces the random suffix in create->ref. `create` must still have the key as the caller named
 * it. `existing` is the secret of that name, and `primary_arn` is the request's
 * CrossAccountPrimaryARN. Both may be NULL. If this very call has created `existing`, the suffix
 * becomes that secret's, and *ret_is_repeated is true. */
MUSTCHECK enum errc create_suffix_derive(struct op_context *context, Redoubt__SecretCreate *create,
                                         const char *primary_arn, const Redoubt__Secret *existing,
                                         bool *ret_is_repeated);

#endif
