/* The daily budget of calls to a service that charges for each call. Any thread may call these
 * functions. */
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
/* Spends one token for each call that has not been charged yet. `calls` is the cumulative number of
 * calls to the service. Returns the cumulative number at which calls must stop: the calls charged
 * so far plus the tokens that can be spent now. */
uint64_t cloud_budget_most(struct cloud_budget *budget, uint64_t calls, int64_t wall_ms,
                           uint64_t mono_ms);
/* Returns the number of calls since midnight UTC. */
uint64_t cloud_budget_today(struct cloud_budget *budget);

/* Returns the delay before retrying a secret that the service has refused `n_refusals` times in a
 * row. The delay is chosen so that retrying all `n_secrets` refused secrets costs at most a quarter
 * of the budget. If only a few secrets are refused, their first retries are exempt from this
 * cap. */
uint64_t cloud_budget_retry_ms(const struct cloud_address *address, unsigned n_refusals,
                               size_t n_secrets);

#endif
