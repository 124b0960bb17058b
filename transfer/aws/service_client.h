/* Calls the operations of a Secrets Manager service over one persistent connection.
 *
 * Throttling, lost responses and server errors are retried. An operation can therefore run twice,
 * so a change should carry an idempotency token. One thread; calls block. */
#ifndef TRANSFER_AWS_SERVICE_CLIENT_H
#define TRANSFER_AWS_SERVICE_CLIENT_H

#include "transfer/aws/service.h"

#include <jansson.h>

struct service_client;

/* Borrows `service`. The caller owns the result, which is NULL if memory runs out. */
struct service_client *service_client_new(struct service *service);
/* Accepts NULL. */
void service_client_free(struct service_client *client);

/* A guard is called before each attempt and may block. If it fails, the call returns its error. */
typedef enum errc service_guard_fn(void *arg, struct err *err);
void service_client_guard(struct service_client *client, service_guard_fn *guard, void *arg);

const char *service_client_region(const struct service_client *client);

/* Returns true if the error would also make the calls for all other secrets fail. */
static inline bool service_ends_all(enum errc code) {
    return code == ERR_EXPIRED_TOKEN || code == ERR_UNAVAILABLE || code == ERR_THROTTLING ||
           code == ERR_NO_MEMORY || code == ERR_INVALID_SIGNATURE;
}

/* Takes ownership of `in`. A NULL `in` is reported as out of memory. The caller owns *ret.
 *
 * An error from the service is mapped to the errc of the same name, or else by its HTTP status
 * (ERR_INVALID_REQUEST for most). ERR_THROTTLING and ERR_UNAVAILABLE mean that the retries are
 * exhausted, and that the operation may or may not have taken effect. */
MUSTCHECK enum errc service_call(struct service_client *client, const char *operation, json_t *in,
                                 json_t **ret, struct err *err);
/* Works like service_call, but discards the response. */
MUSTCHECK enum errc service_do(struct service_client *client, const char *operation, json_t *in,
                               struct err *err);

#endif
