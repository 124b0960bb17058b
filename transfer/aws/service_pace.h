/* Counts and rate-limits the calls to a service.
 *
 * AWS documents a rate limit for each group of operations. All callers in an account share that
 * limit, so Redoubt uses at most half of it. Calls to a compatible service that is not AWS are not
 * delayed. Thread-safe. */
#ifndef TRANSFER_AWS_SERVICE_PACE_H
#define TRANSFER_AWS_SERVICE_PACE_H

#include "base/errc.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum { SERVICE_GROUPS = 16 };

struct service_pace {
    pthread_mutex_t lock;
    bool is_aws;
    uint64_t next_us[SERVICE_GROUPS]; /* the monotonic time of each group's next call */
    atomic_uint_fast64_t calls, most;
};

void service_pace_init(struct service_pace *pace, bool is_aws);
void service_pace_fini(struct service_pace *pace);
/* Limits the total number of calls, including those already made. The default is no limit. */
void service_pace_limit(struct service_pace *pace, uint64_t most);
/* Counts a call. Returns false if the limit is reached. */
MUSTCHECK bool service_pace_take(struct service_pace *pace);
/* Sleeps until the operation's rate allows a call. Returns false if cancelled. */
bool service_pace_wait(struct service_pace *pace, const char *operation,
                       const atomic_bool *is_cancelled);
/* Returns false if the sleep was cancelled. `is_cancelled` may be NULL. */
bool service_pace_sleep(uint64_t wait_ms, const atomic_bool *is_cancelled);
uint64_t service_pace_calls(struct service_pace *pace);

#endif
