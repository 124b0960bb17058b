/* Reads secrets from the responses of a Secrets Manager service. One thread. */
#ifndef TRANSFER_AWS_SERVICE_SECRET_H
#define TRANSFER_AWS_SERVICE_SECRET_H

#include "transfer/aws/service_client.h"
#include "transfer/moved_secret.h"

/* Converts an entry of ListSecrets or DescribeSecret. The result has no values, policy or replicas,
 * and its versions have no `kind` yet. Returns NULL if memory runs out or the entry has no name. */
struct moved_secret *service_secret_read(const json_t *entry);
/* Calls DescribeSecret and converts the response. *ret is owned, and NULL after an error. */
MUSTCHECK enum errc service_secret_describe(struct service_client *client, const char *name,
                                            struct moved_secret **ret, struct err *err);

/* Selects the versions whose values are read. A NULL function selects all labelled versions. */
typedef bool service_wants_fn(void *arg, const Redoubt__Version *version);

/* Reads the secret's description, policy and selected values from the service, and replaces *secret
 * with the result. A failure that affects only this secret is stored in the secret's `problem`
 * field. Only errors that affect all secrets are returned. */
MUSTCHECK enum errc service_secret_fill(struct service_client *client, struct moved_secret **secret,
                                        service_wants_fn *wants, void *arg, struct err *err);
/* Adds only the policy to a listed secret. Returns the same errors as service_secret_fill. */
MUSTCHECK enum errc service_secret_fill_policy(struct service_client *client,
                                               struct moved_secret *secret, struct err *err);

#endif
