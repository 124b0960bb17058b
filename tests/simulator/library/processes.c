/* Processes and signals. A child is simulated from its fork on, and keeps its turn during exec().
 */
#include "library.h"

#include <signal.h>
#include <stdarg.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { LAUNCHER_PID = 1 };

EXPORT pid_t fork(void) {
    struct thread *parent = self, *child = process_add(own_process()->host);
    pid_t pid;

    self = NULL; /* the child runs the handlers of pthread_atfork() without having the turn */
    pid = REAL(fork)();
    if (pid == 0) {
        descriptors_after_fork();
        take_turn(child);
        return 0;
    }
    if (pid < 0) {
        die("cannot fork");
    }
    self = parent;
    sim->processes[child->process].pid = pid;
    (void)REAL(kill)(LAUNCHER_PID, SIGUSR1);
    return pid;
}

EXPORT pid_t vfork(void) {
    return fork();
}

/* ---- waiting for a child ---- */

EXPORT pid_t waitpid(pid_t pid, int *ret_status, int options) {
    pid_t child;

    while ((child = REAL(waitpid)(pid, ret_status, options | WNOHANG)) == 0 &&
           (options & WNOHANG) == 0) {
        (void)wait_for(ANY_EXIT, NEVER);
    }
    return child;
}

/* ---- signals ---- */

EXPORT int kill(pid_t pid, int signal) {
    bool is_sent = false;

    if (signal == 0 || pid == 0 || pid == getpid()) {
        return REAL(kill)(pid, signal);
    }
    for (struct process *target = sim->processes; target < sim->processes + PROCESSES_MAX;
         target++) {
        if (target->pid != 0 && (pid > 0 ? target->pid == pid : getpgid(target->pid) == -pid)) {
            process_signal(target, signal);
            is_sent = true;
        }
    }
    return is_sent ? 0 : REAL(kill)(pid, 0); /* the process may be a zombie */
}

/* The kernel would send the signal at a moment that the seed does not determine. */
EXPORT int prctl(int option, ...) {
    unsigned long arguments[4];
    va_list list;

    va_start(list, option);
    for (int i = 0; i < 4; i++) {
        arguments[i] = va_arg(list, unsigned long);
    }
    va_end(list);
    if (option == PR_SET_PDEATHSIG && self != NULL) {
        own_process()->parent_death_signal = (int)arguments[0];
        return 0;
    }
    return REAL(prctl)(option, arguments[0], arguments[1], arguments[2], arguments[3]);
}

EXPORT int sigtimedwait(const sigset_t *restrict signals, siginfo_t *restrict ret,
                        const struct timespec *restrict timeout) {
    const uint64_t deadline = deadline_after(timeout);
    int signal;

    while ((signal = REAL(sigtimedwait)(signals, ret, &(struct timespec){.tv_sec = 0})) < 0 &&
           wait_for(NULL, deadline)) {
    }
    return signal;
}
