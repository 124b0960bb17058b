/* Replaces base/thread.h with threads that take turns on virtual time. Each has a stack of its own,
 * and runs until it waits for a bell. Tickers, jobs and blocking calls run on them unchanged. */
#ifndef TESTS_SIM_KIT_FIBERS_H
#define TESTS_SIM_KIT_FIBERS_H

#include "base/thread.h"

/* The threads of one simulated process. */
struct fibers {
    uint64_t now_ms;            /* the time of the latest fibers_run */
    void (*on_ring)(void *arg); /* reports that a thread can continue; may be NULL */
    void *arg;
};

/* Threads that the test starts from now on belong to `process`. Their own threads do too. */
void fibers_choose(struct fibers *process);
/* Returns the process of the running thread, or NULL if the test itself is running. */
struct fibers *fibers_current(void);
/* Runs the process's threads until all of them wait. Returns the time until the first timeout, or
 * BELL_FOREVER. */
uint64_t fibers_run(struct fibers *process, uint64_t now_ms);

#endif
