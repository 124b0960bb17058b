/* A process that waits for the end of `redoubt run`, and then kills the program and removes its
 * files. It exists because a process cannot clean up after its own SIGKILL. It has a session and a
 * name of its own, so that killing a process group or `killall redoubt` spares it. */
#ifndef SERVER_APP_RUN_CLEANER_H
#define SERVER_APP_RUN_CLEANER_H

#include "server/app/run_files.h"

/* A zeroed struct has no process. */
struct run_cleaner {
    pid_t pid;
    int pipe;
    /* The process to kill, in shared memory. A negative number is a group, and 0 is nobody. */
    _Atomic(pid_t) *victim;
};

/* Call this before a secret is read or a thread is started, because the process is a fork. */
MUSTCHECK enum errc run_cleaner_start(struct run_files *files, struct run_cleaner *ret,
                                      struct err *err);
/* Ends the process without letting it act. The caller must have removed the files. */
void run_cleaner_stop(struct run_cleaner *cleaner);

#endif
