/* Joins the simulation when a program starts, and gives up the turn when a thread must wait. */
#include "library.h"

#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

_Thread_local struct thread *self;

/* Only a build with --coverage has this function. A killed process would lose its counters. */
extern void __gcov_dump(void) __attribute__((weak));

void take_turn(struct thread *thread) {
    turn_await(thread);
    self = thread;
    for (struct process *process = own_process(); process->pending_signals != 0;) {
        const int signal = __builtin_ctzll(process->pending_signals) + 1;
        process->pending_signals &= process->pending_signals - 1;
        if (signal == SIGKILL && __gcov_dump != NULL) {
            __gcov_dump();
        }
        (void)REAL(kill)(getpid(), signal);
    }
}

bool wait_for(const void *key, uint64_t deadline) {
    const int error = errno;

    if (self == NULL) {
        die("a thread waits outside the simulation");
    }
    if (deadline <= sim->now) {
        return false;
    }
    self->key = key;
    self->deadline = deadline;
    self->state = THREAD_WAITING;
    turn_pass();
    take_turn(self);
    errno = error;
    return true;
}

void sleep_until(uint64_t deadline) {
    while (wait_for(NULL, deadline)) {
    }
}

/* The process has kept its turn during exec(). */
__attribute__((constructor)) static void join_simulation(void) {
    const char *host = getenv("REDOUBT_SIMULATED_HOST");

    scheduler_attach();
    self = &sim->threads[sim->running];
    if (own_process()->pid != getpid()) {
        die("the simulator supports only programs that fork() or vfork() has started");
    }
    if (host != NULL) {
        own_process()->host = (unsigned)strtoul(host, NULL, 10) % HOSTS_MAX;
    }
    /* The parent can now fill the standard input. stdio reads it in a way that we cannot replace.
     */
    sleep_until(sim->now + MS);
}
