#include "server/watchdog.h"

#include "api/request.h"
#include "api/serving/verdict.h"
#include "base/ticker.h"
#include "server/agent/systemd.h"

#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

enum { FEEDS_PER_TIMEOUT = 4, INTERVAL_MS_MAX = 1000 };

static struct {
    struct ticker ticker;
    uint64_t interval_ms;
    pthread_mutex_t lock; /* protects `service` */
    const struct service *service;
} watchdog = {.lock = PTHREAD_MUTEX_INITIALIZER};

static uint64_t feed(void *arg) {
    struct node_status status;
    bool is_alive = true;

    CHECK(pthread_mutex_lock(&watchdog.lock) == 0);
    if (watchdog.service != NULL) {
        node_status(watchdog.service->node, &status);
        is_alive = serving_verdict(watchdog.service, &status, FAILS_LIVE) == NULL;
    }
    CHECK(pthread_mutex_unlock(&watchdog.lock) == 0);
    if (is_alive) {
        systemd_notify_alive();
    }
    return watchdog.interval_ms;
}

void watchdog_start(void) {
    const char *timeout_us = getenv("WATCHDOG_USEC");
    const char *pid = getenv("WATCHDOG_PID");

    if (timeout_us != NULL && (pid == NULL || strtol(pid, NULL, 10) == getpid())) {
        const uint64_t ms = 1 + strtoull(timeout_us, NULL, 10) / 1000 / FEEDS_PER_TIMEOUT;

        watchdog.interval_ms = ms < INTERVAL_MS_MAX ? ms : INTERVAL_MS_MAX;
        ticker_start(&watchdog.ticker, "watchdog", 0, feed, NULL);
    }
}

void watchdog_stop(void) {
    ticker_join(&watchdog.ticker);
}

void watchdog_watch(const struct service *service) {
    CHECK(pthread_mutex_lock(&watchdog.lock) == 0);
    watchdog.service = service;
    CHECK(pthread_mutex_unlock(&watchdog.lock) == 0);
}
