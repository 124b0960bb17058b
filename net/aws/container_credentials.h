/* Fetches a key from a container's endpoint, as ECS, EKS Pod Identity and local helpers offer it.
 * The call blocks. Any thread may call these functions. */
#ifndef NET_AWS_CONTAINER_CREDENTIALS_H
#define NET_AWS_CONTAINER_CREDENTIALS_H

#include "net/aws/aws_key.h"

#include <stdatomic.h>

/* Returns true if the environment names such an endpoint. */
bool container_credentials_are_offered(void);
/* `is_cancelled` may be NULL. *ret must be empty, and the caller owns it after OK. */
MUSTCHECK enum errc container_credentials_get(const atomic_bool *is_cancelled, struct aws_key *ret,
                                              struct err *err);

#endif
