/* Decides which thread runs next, and advances the time when no thread can run. The library and the
 * launcher both contain this module. The caller of each function must have the turn. */
#ifndef TESTS_SIMULATOR_SCHEDULER_H
#define TESTS_SIMULATOR_SCHEDULER_H

#include "shared.h"

/* Maps SHARED_FD to `sim`. */
void scheduler_attach(void);
/* Prints the message and aborts the calling process. */
_Noreturn void die(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Returns a runnable thread of a new process. The caller sets the process's pid. */
struct thread *process_add(unsigned host);
/* Forgets a process that has exited, and wakes the threads that wait for a child. */
void process_remove(struct process *process);
/* Returns NULL if no simulated process has this pid. */
struct process *process_find(pid_t pid);
/* SIGSTOP and SIGCONT take effect at once. The process raises any other signal itself in its next
 * turn, so that nothing happens to it while another process runs. */
void process_signal(struct process *process, int signal);

struct thread *thread_add(unsigned process);
/* Makes the threads of a process runnable that wait for `key`. Returns their number. */
unsigned threads_wake(unsigned process, const void *key);
/* A thread waits for this key until any process exits. */
#define ANY_EXIT ((const void *)1)

/* Gives the turn to a runnable thread, which may be the caller. */
void turn_pass(void);
/* Sleeps until the thread has the turn. The caller does not have it. */
void turn_await(struct thread *thread);

#endif
