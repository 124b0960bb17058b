/* A thread that calls a function repeatedly and sleeps in between. Any thread may wake, stop or
 * join a ticker, including a zeroed ticker that was never started.
 *
 * Work that depends on the node's role or on its peers is a job instead (cluster/scheduler/). */
#ifndef BASE_TICKER_H
#define BASE_TICKER_H

#include "base/thread.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* The ticker's callback. Each call is a "turn". Returns the milliseconds until the next turn. */
typedef uint64_t ticker_fn(void *arg);

/* The struct is public only so that it can be embedded. */
struct ticker {
    atomic_bool is_stopping; /* a long-running callback should poll this flag */
    bool is_there;
    atomic_bool is_woken;
    ticker_fn *turn;
    void *arg;
    uint64_t rest_ms;
    struct thread thread;
    struct bell bell;
};

/* `ticker` must be zeroed and must not move. The first turn runs after `rest_ms`. */
void ticker_start(struct ticker *ticker, const char *name, uint64_t rest_ms, ticker_fn *turn,
                  void *arg);
/* Starts the next turn immediately. */
void ticker_wake(struct ticker *ticker);
/* Prevents further turns, without waiting for a running turn. */
void ticker_stop(struct ticker *ticker);
/* Stops the ticker and waits for its thread. */
void ticker_join(struct ticker *ticker);

#endif
