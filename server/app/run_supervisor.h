/* With --file or --watch, `redoubt run` stays as the program's parent. It forwards signals, applies
 * changes of secrets, and exits with the program's status. As process 1 of a container, it also
 * reaps orphaned processes.
 *
 * On a terminal the program shares our process group, so that Ctrl-C, job control and pipelines
 * work as they do without us. Elsewhere it has its own group, so that a signal for our group
 * reaches it only once. We then pass such a signal on to its whole group. */
#ifndef SERVER_APP_RUN_SUPERVISOR_H
#define SERVER_APP_RUN_SUPERVISOR_H

#include "server/app/change_delay.h"
#include "server/app/run_plan.h"
#include "server/app/run_program.h"

enum { RUN_RESTART = -1 };

struct run_watch_options {
    bool is_on;
    /* The signal that follows a change of files alone. It may also be 0 for none, or RUN_RESTART.
     */
    int signal;
    uint64_t stop_ms; /* the time from SIGTERM to SIGKILL in a restart */
    struct change_delay delay;
};

/* Ends this process with the program's exit status or signal. A failure is printed, and ends the
 * process with one of the RUN_EXIT statuses. */
_Noreturn void run_supervise(const struct run_plan *plan, const struct run_program *program,
                             const struct app_options *client,
                             const struct run_watch_options *watch);

#endif
