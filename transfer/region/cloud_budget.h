/* The daily budget of calls to a service that charges for each call. Any thread. */
#ifndef TRANSFER_REGION_CLOUD_BUDGET_H
#define TRANSFER_REGION_CLOUD_BUDGET_H

#include "net/cloud_address.h"

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

/* A token bucket that starts full and refills continuously. Once it is empty, calls resume only
 * when it holds enough tokens for a whole poll. */
struct cloud_budget {
    pthread_mutex_t lock;
    uint64_t per_day;
    double left;
    bool is_spent;
    uint64_t filled_ms; /* monotonic time of the last refill */
    uint64_t counted;   /* the calls that have been charged */
    int64_t day;        /* days since 1970 */
    uint64_t today;
};

void cloud_budget_init(struct cloud_budget *budget, uint64_t per_day);
void cloud_budget_fini(struct cloud_budget *budget);
/* Charges the budget up to `calls`, the total since the service was opened. Returns the total that
 * the budget allows at present. */
uint64_t cloud_budget_most(struct cloud_budget *budget, uint64_t calls, int64_t wall_ms,
                           uint64_t mono_ms);
/* Returns the number of calls since midnight UTC. */
uint64_t cloud_budget_today(struct cloud_budget *budget);

/* Returns the delay before retrying a secret that the service has refused `n_refusals` times in a
 * row. `n_secrets` counts the refused secrets in this direction of replication. Their retries use
 * at most a quarter of the budget, except for the first retries of a few secrets. */
uint64_t cloud_budget_retry_ms(const struct cloud_address *address, unsigned n_refusals,
                               size_t n_secrets);

#endif
