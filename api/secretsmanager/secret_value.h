/* Reading a secret's value: which version is meant, its plaintext, and the note that it was read.
 * GetSecretValue reads one, BatchGetSecretValue many.
 *
 * What is returned lives in the request's arena; the plaintext is wiped with it. Worker threads. */
#ifndef API_SECRETSMANAGER_SECRET_VALUE_H
#define API_SECRETSMANAGER_SECRET_VALUE_H

#include "api/operations/op.h"
#include "api/protocol/shape.h"

#define SECRET_VALUE(X)                                                                            \
    OP_PLAIN(X, STR, arn, "ARN")                                                                   \
    OP_PLAIN(X, STR, name, "Name")                                                                 \
    OP_PLAIN(X, STR, version_id, "VersionId")                                                      \
    OP_PLAIN(X, BLOB, binary, "SecretBinary")                                                      \
    OP_PLAIN(X, SECRET, string, "SecretString")                                                    \
    OP_PLAIN(X, STRS, stages, "VersionStages")                                                     \
    OP_PLAIN(X, TIME, created, "CreatedDate")

DECLARE_SHAPE_STRUCT(secret_value, SECRET_VALUE)

/* The reply of GetSecretValue and an entry of BatchGetSecretValue's. */
extern const struct shape secret_value_shape;

/* Authorizes GetSecretValue for one of the secrets that a request reads, adds the id to
 * context->read_ids, and finds the secret. `selector` is the version id or the staging label that
 * the caller asks for, or NULL. A request may call this LIMIT_BATCH_GET times. */
MUSTCHECK enum errc secret_value_admit(struct op_context *context, const char *secret_id,
                                       const char *selector, const Redoubt__Secret **ret);
/* The version that is meant, with its value; both NULL: the one labelled AWSCURRENT.
 * ERR_INVALID_REQUEST: scheduled for deletion, or the label is not on that version;
 * ERR_RESOURCE_NOT_FOUND: no such version, or one without a value. *ret is the secret's. */
MUSTCHECK enum errc secret_value_find(struct op_context *context, const Redoubt__Secret *secret,
                                      const char *version_id, const char *stage,
                                      const Redoubt__Version **ret);
/* Opens it and fills the reply. ERR_DECRYPTION_FAILURE: its key is not usable. */
MUSTCHECK enum errc secret_value_read(struct op_context *context, const Redoubt__Secret *secret,
                                      const Redoubt__Version *version, struct secret_value *ret);
/* The version labelled AWSCURRENT, if it has a value. Borrowed; NULL: there is none. */
const Redoubt__Version *secret_value_current(const Redoubt__Secret *secret);
/* The version's value, sealed again as version `version_id` in the service's own name: the caller
 * reads nothing, and need not have access to the key. OK with *ret NULL: its key is not
 * usable. */
MUSTCHECK enum errc secret_value_copy(struct op_context *context, const Redoubt__Secret *secret,
                                      const Redoubt__Version *version, const char *version_id,
                                      Redoubt__NewValue **ret);
/* Adds the version to context->first_reads, unless it is known that it was read today. At most
 * LIMIT_BATCH_GET times a call. */
MUSTCHECK enum errc secret_value_note_read(struct op_context *context,
                                           const Redoubt__Secret *secret,
                                           const Redoubt__Version *version);

#endif
