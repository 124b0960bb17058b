/* Some libraries call syscall() instead of a function that this library replaces. */
#include "library.h"

#include <linux/futex.h>
#include <stdarg.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <unistd.h>

/* libstdc++ builds futures and the guards of static variables on futexes. */
static long futex(const uint32_t *word, int operation, uint32_t expected,
                  const struct timespec *time) {
    const clockid_t clock = operation & FUTEX_CLOCK_REALTIME ? CLOCK_REALTIME : CLOCK_MONOTONIC;
    const int command = operation & FUTEX_CMD_MASK;
    uint64_t deadline;

    if (command == FUTEX_WAKE || command == FUTEX_WAKE_BITSET) {
        return threads_wake(self->process, word);
    }
    if (*word != expected) {
        return fail(EAGAIN);
    }
    deadline = command == FUTEX_WAIT ? deadline_after(time) : deadline_at(clock, time);
    return wait_for(word, deadline) ? 0 : fail(ETIMEDOUT);
}

EXPORT long syscall(long number, ...) {
    long arguments[6];
    va_list list;

    va_start(list, number);
    for (int i = 0; i < 6; i++) {
        arguments[i] = va_arg(list, long);
    }
    va_end(list);
    switch (self != NULL ? number : -1) {
    case SYS_close:
        return close((int)arguments[0]);
    case SYS_getrandom:
        return getrandom((void *)arguments[0], (size_t)arguments[1], 0);
    case SYS_futex:
        return futex((const uint32_t *)arguments[0], (int)arguments[1], (uint32_t)arguments[2],
                     (const struct timespec *)arguments[3]);
    default:
        return REAL(syscall)(number, arguments[0], arguments[1], arguments[2], arguments[3],
                             arguments[4], arguments[5]);
    }
}
