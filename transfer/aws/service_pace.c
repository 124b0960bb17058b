#include "transfer/aws/service_pace.h"

#include "base/check.h"
#include "base/pause.h"
#include "base/world.h"

#include <string.h>

enum { SECOND_US = 1000 * 1000, MS_US = 1000, SHARE = 2 };

/* AWS's quotas in calls a second, per account and region. A group's operations share one quota. */
static const struct {
    const char *operation;
    unsigned group;
    unsigned rate;
} rates[] = {
    {"DescribeSecret", 0, 40000},    {"GetSecretValue", 1, 10000},
    {"BatchGetSecretValue", 2, 100}, {"ListSecrets", 3, 100},
    {"ListSecretVersionIds", 4, 50}, {"CreateSecret", 5, 50},
    {"DeleteSecret", 6, 50},         {"RestoreSecret", 7, 50},
    {"GetResourcePolicy", 8, 50},    {"PutResourcePolicy", 8, 50},
    {"DeleteResourcePolicy", 8, 50}, {"PutSecretValue", 9, 50},
    {"UpdateSecret", 9, 50},         {"UpdateSecretVersionStage", 9, 50},
    {"TagResource", 10, 50},         {"UntagResource", 10, 50},
};

void service_pace_init(struct service_pace *pace, bool is_aws) {
    *pace = (struct service_pace){.is_aws = is_aws, .most = UINT64_MAX};
    CHECK(pthread_mutex_init(&pace->lock, NULL) == 0);
}

void service_pace_fini(struct service_pace *pace) {
    CHECK(pthread_mutex_destroy(&pace->lock) == 0);
}

bool service_pace_sleep(uint64_t wait_ms, const atomic_bool *is_cancelled) {
    pause_for(wait_ms, is_cancelled);
    return is_cancelled == NULL || !atomic_load(is_cancelled);
}

void service_pace_limit(struct service_pace *pace, uint64_t most) {
    atomic_store(&pace->most, most);
}

bool service_pace_take(struct service_pace *pace) {
    if (atomic_fetch_add(&pace->calls, 1) < atomic_load(&pace->most)) {
        return true;
    }
    (void)atomic_fetch_sub(&pace->calls, 1);
    return false;
}

/* Schedules a call within the rate limit of `group`, and returns the microseconds to wait. */
static uint64_t take_turn(struct service_pace *pace, unsigned group, unsigned rate) {
    const uint64_t now_us = world_mono_ms(world_system()) * MS_US;
    uint64_t at_us;

    CHECK(pthread_mutex_lock(&pace->lock) == 0);
    at_us = pace->next_us[group] > now_us ? pace->next_us[group] : now_us;
    pace->next_us[group] = at_us + SECOND_US * SHARE / rate;
    CHECK(pthread_mutex_unlock(&pace->lock) == 0);
    return at_us - now_us;
}

bool service_pace_wait(struct service_pace *pace, const char *operation,
                       const atomic_bool *is_cancelled) {
    uint64_t wait_us = 0;

    for (size_t i = 0; pace->is_aws && i < ARRAY_LEN(rates); i++) {
        if (strcmp(rates[i].operation, operation) == 0) {
            wait_us = take_turn(pace, rates[i].group, rates[i].rate);
        }
    }
    return service_pace_sleep((wait_us + MS_US - 1) / MS_US, is_cancelled);
}

uint64_t service_pace_calls(struct service_pace *pace) {
    return atomic_load(&pace->calls);
}
