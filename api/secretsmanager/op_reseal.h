/* Encrypts the values of a secret under a new KMS key, with the caller's permissions. The results
 * live in the request's arena. Worker threads. */
#ifndef API_SECRETSMANAGER_OP_RESEAL_H
#define API_SECRETSMANAGER_OP_RESEAL_H

#include "api/secretsmanager/op_support.h"

/* Checks that the caller may use `key_id`, and encrypts the versions that are in use under it. A
 * version that the caller cannot decrypt is left out, as in AWS. */
MUSTCHECK enum errc op_reseal(struct op_context *context, const Redoubt__Secret *secret,
                              const char *key_id, Redoubt__Reseal ***ret, size_t *ret_n);

/* Refuses to have replication put the secret's values under another key, unless the caller may
 * decrypt all of them. key_access_to_copy() explains `keeps_default_key`. */
MUSTCHECK enum errc op_check_copying(struct op_context *context, const Redoubt__Secret *secret,
                                     bool keeps_default_key);

#endif
