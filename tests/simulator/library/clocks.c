/* Clocks and sleeps. Computing takes no simulated time, but each reading of a clock takes a
 * microsecond, so that a loop which waits for the clock ends. */
#include "library.h"

#include <sched.h>
#include <sys/time.h>
#include <unistd.h>

/* The wall clock shows 2026-01-05 when the monotonic clock shows 0. Files have real timestamps, and
 * this date in the past keeps them from looking old. */
#define EPOCH (1767571200 * SEC)

static uint64_t offset_of(clockid_t clock) {
    const bool is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;

    return is_wall ? EPOCH + (uint64_t)own_host()->clock_offset : 0;
}

static uint64_t nanoseconds(const struct timespec *time) {
    return (uint64_t)time->tv_sec * SEC + (uint64_t)time->tv_nsec;
}

uint64_t deadline_at(clockid_t clock, const struct timespec *time) {
    const uint64_t offset = offset_of(clock);

    return time == NULL ? NEVER : nanoseconds(time) > offset ? nanoseconds(time) - offset : 0;
}

uint64_t deadline_after(const struct timespec *duration) {
    return duration == NULL ? NEVER : sim->now + nanoseconds(duration);
}

EXPORT int clock_gettime(clockid_t clock, struct timespec *ret) {
    uint64_t time;

    if (self == NULL) {
        return REAL(clock_gettime)(clock, ret);
    }
    sim->now += US;
    time = sim->now + offset_of(clock);
    *ret = (struct timespec){.tv_sec = (time_t)(time / SEC), .tv_nsec = (long)(time % SEC)};
    return 0;
}

/* libuv and libevent choose a clock by its resolution, which depends on the real machine. */
EXPORT int clock_getres(clockid_t clock, struct timespec *ret) {
    if (ret != NULL) {
        *ret = (struct timespec){.tv_nsec = 1};
    }
    return 0;
}

EXPORT int gettimeofday(struct timeval *restrict ret, void *restrict zone) {
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    *ret = (struct timeval){.tv_sec = now.tv_sec, .tv_usec = now.tv_nsec / 1000};
    return 0;
}

EXPORT time_t time(time_t *ret) {
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    if (ret != NULL) {
        *ret = now.tv_sec;
    }
    return now.tv_sec;
}

EXPORT int clock_nanosleep(clockid_t clock, int flags, const struct timespec *time,
                           struct timespec *ret_left) {
    if (self == NULL) {
        return REAL(clock_nanosleep)(clock, flags, time, ret_left);
    }
    sleep_until(flags & TIMER_ABSTIME ? deadline_at(clock, time) : deadline_after(time));
    return 0;
}

EXPORT int nanosleep(const struct timespec *duration, struct timespec *ret_left) {
    return clock_nanosleep(CLOCK_MONOTONIC, 0, duration, ret_left) == 0 ? 0 : fail(EINTR);
}

EXPORT int usleep(useconds_t us) {
    return nanosleep(&(struct timespec){.tv_sec = us / 1000000, .tv_nsec = us % 1000000 * 1000L},
                     NULL);
}

EXPORT unsigned sleep(unsigned seconds) {
    (void)nanosleep(&(struct timespec){.tv_sec = seconds}, NULL);
    return 0;
}

EXPORT int sched_yield(void) {
    return usleep(10);
}
