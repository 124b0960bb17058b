/* Calls to a service that charges for them: how many a day may be made, and were. Any thread. */
#ifndef TRANSFER_REGION_CLOUD_BUDGET_H
#define TRANSFER_REGION_CLOUD_BUDGET_H

#include "net/cloud_address.h"

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

/* The allowance of a day is there at the start, and grows again by the minute. Once it is used up,
 * it has to be worth a look before it counts. */
struct cloud_budget {
    pthread_mutex_t lock;
    uint64_t per_day;
    double left;
    bool is_spent;
    uint64_t filled_ms; /* monotonic */
    uint64_t counted;   /* of the pace's calls */
    int64_t day;        /* since 1970 */
    uint64_t today;
};

void cloud_budget_init(struct cloud_budget *budget, uint64_t per_day);
void cloud_budget_fini(struct cloud_budget *budget);
/* `calls` were made since the service was opened. Returns how many may have been made, counted in
 * the same way, before there are more. */
uint64_t cloud_budget_most(struct cloud_budget *budget, uint64_t calls, int64_t wall_ms,
                           uint64_t mono_ms);
/* Since midnight UTC. */
uint64_t cloud_budget_today(struct cloud_budget *budget);

/* Returns the pause before a secret is tried again that the service has refused `n_refusals` times
 * in a row. `n_secrets` are refused in the same direction, and their retries take a quarter of the
 * budget at most. Only the first retries of a few secrets are exempt from that. */
uint64_t cloud_budget_retry_ms(const struct cloud_address *address, unsigned n_refusals,
                               size_t n_secrets);

#endif
