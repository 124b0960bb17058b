#include "transfer/region/cloud_budget.h"

#include "base/check.h"

enum { DAY_MS = 24 * 3600 * 1000, LOOK_SHARE = 100, LOOK_CALLS = 10 };

void cloud_budget_init(struct cloud_budget *budget, uint64_t per_day) {
    *budget = (struct cloud_budget){.per_day = per_day, .left = (double)per_day};
    CHECK(pthread_mutex_init(&budget->lock, NULL) == 0);
}

void cloud_budget_fini(struct cloud_budget *budget) {
    CHECK(pthread_mutex_destroy(&budget->lock) == 0);
}

uint64_t cloud_budget_most(struct cloud_budget *budget, uint64_t calls, int64_t wall_ms,
                           uint64_t mono_ms) {
    const double most = (double)budget->per_day;
    const int64_t day = wall_ms / DAY_MS;
    uint64_t made, ret;

    CHECK(pthread_mutex_lock(&budget->lock) == 0);
    /* `calls` can be below `counted` if another thread has already reported a newer total. */
    made = calls > budget->counted ? calls - budget->counted : 0;
    budget->counted += made;
    budget->today = day == budget->day ? budget->today + made : made;
    budget->day = day;
    if (budget->filled_ms != 0) {
        budget->left += most * (double)(mono_ms - budget->filled_ms) / DAY_MS;
    }
    budget->filled_ms = mono_ms;
    budget->left = (budget->left < most ? budget->left : most) - (double)made;
    budget->is_spent = budget->left < (budget->is_spent ? most / LOOK_SHARE + LOOK_CALLS : 1);
    ret = budget->counted + (budget->is_spent ? 0 : (uint64_t)budget->left);
    CHECK(pthread_mutex_unlock(&budget->lock) == 0);
    return ret;
}

uint64_t cloud_budget_today(struct cloud_budget *budget) {
    uint64_t today;

    CHECK(pthread_mutex_lock(&budget->lock) == 0);
    today = budget->today;
    CHECK(pthread_mutex_unlock(&budget->lock) == 0);
    return today;
}

uint64_t cloud_budget_retry_ms(const struct cloud_address *address, unsigned n_refusals,
                               size_t n_secrets) {
    enum { INTERVALS_MAX = 5, RETRY_CALLS = 4, RETRY_SHARE = 4, FEW = 16, FIRST_RETRIES = 10 };
    const uint64_t pause_ms = (uint64_t)address->interval_s * 1000 *
                              (n_refusals < INTERVALS_MAX ? n_refusals : INTERVALS_MAX);
    const uint64_t affordable_ms =
        (uint64_t)n_secrets * RETRY_CALLS * RETRY_SHARE * DAY_MS / address->calls_per_day;
    const bool is_exempt = n_secrets <= FEW && n_refusals <= FIRST_RETRIES;

    return is_exempt || pause_ms > affordable_ms ? pause_ms : affordable_ms;
}
