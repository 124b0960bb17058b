/* AWS Secrets Manager is eventually consistent: after a change, any read can show an older state
 * for a while, even when an earlier read has shown the new one. */
#ifndef TRANSFER_AWS_SERVICE_LAG_H
#define TRANSFER_AWS_SERVICE_LAG_H

#include "transfer/aws/service_client.h"
#include "transfer/moved_secret.h"

enum {
    /* How long we wait for a change that is known to exist to become visible. Terraform's AWS
     * provider waits equally long. */
    SERVICE_LAG_MAX_MS = 120 * 1000,
    /* The minimum wait, which applies even to a service that claims to have no lag. */
    SERVICE_LAG_MIN_MS = 3 * 1000,
};

/* Returns the pause before the next read, given how long a change has been awaited. */
uint64_t service_lag_pause_ms(uint64_t waited_ms);

/* Reads the secret with all its values (service_secret_fill), and retries while the service returns
 * stale data. After at most SERVICE_LAG_MAX_MS it gives up and sets the secret's `problem`.
 * Blocks. */
MUSTCHECK enum errc service_secret_await(struct service_client *client,
                                         struct moved_secret **secret, struct err *err);

#endif
