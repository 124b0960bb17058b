#include "base/ticker.h"

static void run(void *arg) {
    struct ticker *ticker = arg;

    for (;;) {
        if (bell_wait(&ticker->bell, ticker->rest_ms)) {
            atomic_store(&ticker->is_woken, false);
        }
        if (atomic_load(&ticker->is_stopping)) {
            return;
        }
        ticker->rest_ms = ticker->turn(ticker->arg);
    }
}

void ticker_start(struct ticker *ticker, const char *name, uint64_t rest_ms, ticker_fn *turn,
                  void *arg) {
    ticker->turn = turn;
    ticker->arg = arg;
    ticker->rest_ms = rest_ms;
    bell_init(&ticker->bell);
    ticker->is_there = true; /* The first turn may already wake or stop the ticker. */
    CHECK(thread_start(&ticker->thread, name, run, ticker));
}

void ticker_wake(struct ticker *ticker) {
    if (ticker->is_there && !atomic_exchange(&ticker->is_woken, true)) {
        bell_ring(&ticker->bell);
    }
}

void ticker_stop(struct ticker *ticker) {
    if (ticker->is_there) {
        atomic_store(&ticker->is_stopping, true);
        bell_ring(&ticker->bell);
    }
}

void ticker_join(struct ticker *ticker) {
    if (ticker->is_there) {
        ticker_stop(ticker);
        thread_join(&ticker->thread);
        bell_fini(&ticker->bell);
        ticker->is_there = false;
    }
}
