/* Lets a command stop cleanly when it is interrupted. */
#ifndef SERVER_CLI_CANCELLING_H
#define SERVER_CLI_CANCELLING_H

#include <stdatomic.h>

/* Returns a flag that is set when SIGINT, SIGTERM or SIGHUP arrives. A second signal of the same
 * kind kills the process. */
const atomic_bool *cancel_on_signals(void);
/* Returns that flag without catching signals yet. */
const atomic_bool *cancel_flag(void);
/* Makes the process exit with status 1 at most `seconds` after a signal, even if it is busy or
 * blocked. If `seconds` is 0, the exit is immediate, even for a signal that arrived before this
 * call. Use this only in a command that can be repeated and has nothing to clean up. */
void cancel_within(int seconds);

#endif
