/* The library replaces the functions of the C library that wait, read a clock or return random
 * bytes. This header connects its parts. */
#ifndef TESTS_SIMULATOR_LIBRARY_LIBRARY_H
#define TESTS_SIMULATOR_LIBRARY_LIBRARY_H

#include "real.h"
#include "scheduler.h"

#include <errno.h>
#include <time.h>

/* Marks a replacement, or a function that tests call. */
#define EXPORT __attribute__((visibility("default")))

/* The calling thread. It is NULL while other libraries initialize, during a fork, and after the
 * thread's last turn. The replacements then call the real functions. */
extern _Thread_local struct thread *self;

static inline struct process *own_process(void) {
    return &sim->processes[self->process];
}

static inline struct host *own_host(void) {
    return &sim->hosts[own_process()->host];
}

static inline int fail(int error) {
    errno = error;
    return -1;
}

/* ---- turns.c ---- */

/* Waits for the thread's next turn, and raises the process's pending signals. */
void take_turn(struct thread *thread);
/* Lets other threads run until threads_wake() has `key`, or until the deadline. The wait may end
 * early, so the caller checks its condition again. Returns false if the deadline has passed. */
bool wait_for(const void *key, uint64_t deadline);
void sleep_until(uint64_t deadline);

/* ---- clocks.c ---- */

/* Converts a time of one of the host's clocks. NULL means NEVER in both functions. */
uint64_t deadline_at(clockid_t clock, const struct timespec *time);
uint64_t deadline_after(const struct timespec *duration);

/* ---- descriptors.c ---- */

/* Waits until a call on a blocking descriptor cannot block. `events` is POLLIN or POLLOUT. Returns
 * false and sets errno if the socket's timeout has passed. */
bool await_descriptor(int fd, short events);
void descriptors_after_fork(void);

#endif
