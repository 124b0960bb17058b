#include "replication/ship_board.h"

#include "base/check.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct ship_board {
    pthread_mutex_t lock; /* held for a few instructions */
    struct ship_state states[LIMIT_SHIP_ROWS];
    struct ship_unreadable *unreadable[LIMIT_SHIP_ROWS]; /* owned, by the place of a state */
    size_t n;
    int64_t counted_ms; /* of all */
    unsigned decisions; /* that only a look at all of a service finds */
    atomic_bool compares;
};

struct ship_board *ship_board_new(void) {
    struct ship_board *board = calloc(1, sizeof(*board));

    if (board != NULL) {
        CHECK(pthread_mutex_init(&board->lock, NULL) == 0);
    }
    return board;
}

void ship_board_free(struct ship_board *board) {
    if (board != NULL) {
        for (size_t i = 0; i < board->n; i++) {
            free(board->unreadable[i]);
        }
        CHECK(pthread_mutex_destroy(&board->lock) == 0);
        free(board);
    }
}

static void lock(struct ship_board *board) {
    CHECK(pthread_mutex_lock(&board->lock) == 0);
}

static void unlock(struct ship_board *board) {
    CHECK(pthread_mutex_unlock(&board->lock) == 0);
}

/* --- lock held --- */

static struct ship_state *find(struct ship_board *board, const char *region) {
    for (size_t i = 0; i < board->n; i++) {
        if (strcmp(board->states[i].region, region) == 0) {
            return &board->states[i];
        }
    }
    return NULL;
}

static bool is_well(const struct ship_state *state) {
    return state->calls_today == 0 && state->outage == OUTAGE_NONE && state->sum.waiting == 0 &&
           state->sum.failed == 0;
}

/* NULL: every place is taken by a region that has something to tell. */
static struct ship_state *find_place(struct ship_board *board) {
    if (board->n < LIMIT_SHIP_ROWS) {
        return &board->states[board->n++];
    }
    for (size_t i = 0; i < board->n; i++) {
        if (is_well(&board->states[i]) && board->unreadable[i] == NULL) {
            return &board->states[i];
        }
    }
    return NULL;
}

static struct ship_state *find_or_add(struct ship_board *board, const char *region) {
    struct ship_state *state = find(board, region);

    if (state == NULL && (state = find_place(board)) != NULL) {
        *state = (struct ship_state){.counted_ms = board->counted_ms};
        (void)snprintf(state->region, sizeof(state->region), "%s", region);
    }
    return state;
}

static void keep_unreadable(struct ship_unreadable **kept,
                            const struct ship_unreadable *unreadable) {
    if (unreadable == NULL || unreadable->n == 0) {
        free(*kept);
        *kept = NULL;
    } else if (*kept != NULL || (*kept = malloc(sizeof(**kept))) != NULL) {
        **kept = *unreadable;
    }
}

/* --- for others --- */

void ship_board_fail(struct ship_board *board, const char *region, enum outage outage,
                     const char *error, int64_t now_ms, uint64_t retry_at_ms) {
    struct ship_state *state;

    if (board == NULL) {
        return;
    }
    lock(board);
    state = find_or_add(board, region);
    if (state != NULL) {
        state->since_ms = state->outage == OUTAGE_NONE ? now_ms : state->since_ms;
        state->outage = outage;
        state->retry_at_ms = retry_at_ms;
        state->error_ms = now_ms;
        (void)snprintf(state->error, sizeof(state->error), "%s", error);
    }
    unlock(board);
}

void ship_board_restore(struct ship_board *board, const char *region) {
    struct ship_state *state;

    if (board == NULL) {
        return;
    }
    lock(board);
    state = find(board, region);
    if (state != NULL) {
        state->outage = OUTAGE_NONE;
        state->since_ms = 0;
        state->retry_at_ms = 0;
    }
    unlock(board);
}

void ship_board_service(struct ship_board *board, const char *region, uint64_t calls_today,
                        int64_t seen_ms, const struct ship_unreadable *unreadable) {
    struct ship_state *state;

    if (board == NULL) {
        return;
    }
    lock(board);
    state = find_or_add(board, region);
    if (state != NULL) {
        state->calls_today = calls_today;
        state->seen_ms = seen_ms;
        keep_unreadable(&board->unreadable[state - board->states], unreadable);
    }
    unlock(board);
}

void ship_board_read_unreadable(struct ship_board *board, const char *region,
                                struct ship_unreadable *ret) {
    const struct ship_state *state;

    ret->n = ret->n_outdated = ret->n_named = 0;
    if (board == NULL) {
        return;
    }
    lock(board);
    state = find(board, region);
    if (state != NULL && board->unreadable[state - board->states] != NULL) {
        *ret = *board->unreadable[state - board->states];
    }
    unlock(board);
}

void ship_board_decide(struct ship_board *board) {
    if (board != NULL) {
        lock(board);
        board->decisions++;
        unlock(board);
    }
}

unsigned ship_board_decisions(struct ship_board *board) {
    unsigned decisions = 0;

    if (board != NULL) {
        lock(board);
        decisions = board->decisions;
        unlock(board);
    }
    return decisions;
}

void ship_board_set_compares(struct ship_board *board, bool compares) {
    if (board != NULL) {
        atomic_store(&board->compares, compares);
    }
}

bool ship_board_compares(struct ship_board *board) {
    return board != NULL && atomic_load(&board->compares);
}

void ship_board_count(struct ship_board *board, const struct ship_count *counts, size_t n,
                      int64_t now_ms) {
    lock(board);
    board->counted_ms = now_ms;
    for (size_t i = 0; i < board->n; i++) {
        board->states[i].sum = (struct outbox_sum){.waiting = 0};
        board->states[i].counted_ms = now_ms;
    }
    for (size_t i = 0; i < n; i++) {
        struct ship_state *state = find_or_add(board, counts[i].region);
        if (state != NULL) {
            state->sum = counts[i].sum;
        }
    }
    unlock(board);
}

void ship_board_forget_counts(struct ship_board *board) {
    ship_board_count(board, NULL, 0, 0);
}

void ship_board_read(struct ship_board *board, const char *region, struct ship_state *ret) {
    const struct ship_state *state = NULL;

    *ret = (struct ship_state){.outage = OUTAGE_NONE};
    (void)snprintf(ret->region, sizeof(ret->region), "%s", region);
    if (board == NULL) {
        return;
    }
    lock(board);
    ret->counted_ms = board->counted_ms;
    state = find(board, region);
    if (state != NULL) {
        *ret = *state;
    }
    unlock(board);
}

const char *outage_name(enum outage outage) {
    switch (outage) {
    case OUTAGE_NONE:
        return "";
    case OUTAGE_UNREACHABLE:
        return "unreachable";
    case OUTAGE_REFUSED:
        return "refused";
    case OUTAGE_LOCAL:
        return "unable";
    }
    return "";
}
