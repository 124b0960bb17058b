#include "server/cli/cancelling.h"

#include "api/restore/restore_run.h"
#include "base/check.h"

#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>
#include <unistd.h>

enum { NO_DEADLINE = -1 };

static atomic_bool is_cancelled;
static atomic_int deadline = NO_DEADLINE; /* seconds from a signal to the forced exit */

static void give_up(int signal) {
    static const char message[] = "redoubt: " RESTORE_INTERRUPTED "\n";
    const ssize_t n_written = write(STDERR_FILENO, message, sizeof(message) - 1);

    (void)signal;
    (void)n_written;
    _exit(EXIT_FAILURE);
}

static void cancel(int signal) {
    const int seconds = atomic_load(&deadline);

    atomic_store(&is_cancelled, true);
    if (seconds == 0) {
        give_up(signal);
    } else if (seconds != NO_DEADLINE) {
        (void)alarm((unsigned)seconds);
    }
}

const atomic_bool *cancel_on_signals(void) {
    const int signals[] = {SIGINT, SIGTERM, SIGHUP};
    struct sigaction action = {.sa_flags = (int)SA_RESETHAND};

    action.sa_handler = cancel;
    for (size_t i = 0; i < ARRAY_LEN(signals); i++) {
        CHECK(sigaction(signals[i], &action, NULL) == 0);
    }
    return &is_cancelled;
}

const atomic_bool *cancel_flag(void) {
    return &is_cancelled;
}

void cancel_within(int seconds) {
    struct sigaction action = {.sa_flags = 0};

    action.sa_handler = give_up;
    CHECK(seconds >= 0 && sigaction(SIGALRM, &action, NULL) == 0);
    atomic_store(&deadline, seconds);
    if (seconds == 0 && atomic_load(&is_cancelled)) {
        give_up(0);
    }
}
