/* A place that records go to, with a queue and a thread of its own, so that a slow one holds up no
 * other.
 *
 * What cannot be written stays in the queue and is tried again; the queue is bounded, and what
 * comes while it is full is missed from then on until the sink has caught up. Then it tells which
 * records it has not got. Internal to audit/. Any thread, unless said otherwise. */
#ifndef AUDIT_SINK_H
#define AUDIT_SINK_H

#include "audit/batch.h"
#include "base/errc.h"
#include "base/world.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

struct sink;

/* The functions of one kind of sink. They run on the sink's thread, or on the one that pushes
 * (sink_set_alone), but never on both. Any thread may call `free`. */
struct sink_kind {
    const char *name;
    unsigned place; /* METRIC_SINK_... */
    /* Whole lines. OK: they are there. Else none is, as far as the sink can tell, and they come
       again. Gives up in a bounded time where anything can be done about it, and soon when
       `is_cancelled` is set. */
    enum errc (*take)(void *self, const uint8_t *lines, size_t len, const atomic_bool *is_cancelled,
                      struct err *err);
    void (*reopen)(void *self); /* NULL: there is nothing to open again */
    void (*free)(void *self);
};

/* Who is told of what a sink has missed. Borrowed. */
struct sink_owner {
    const struct world *world;
    /* On the sink's thread. `first` 0: it failed for a while, and has everything. */
    void (*recovered_cb)(void *arg, const char *sink, uint64_t first, uint64_t last);
    void *arg;
};

/* Takes `self`, also when it fails. Starts the thread. NULL without memory. */
struct sink *sink_new(const struct sink_kind *kind, void *self, const struct sink_owner *owner);
/* There is no other that would wait for it: what can be written at once is, by who pushes. Turn
 * this on only before the first batch. */
void sink_set_alone(struct sink *sink, bool is_alone);
/* Holds the batch as long as it needs it. One thread at a time. */
void sink_push(struct sink *sink, struct batch *batch);
/* Whether a batch that comes now is likely to be taken at once. */
bool sink_is_working(struct sink *sink);
void sink_reopen(struct sink *sink);
/* What waits is written, or tried once more, and nothing is taken any more. Does not wait. Once,
 * and nobody pushes then. */
void sink_finish(struct sink *sink);
/* After sink_finish: waits for its end, until this moment of CLOCK_MONOTONIC at most, and not for a
 * write that has taken LIMIT_AUDIT_WAIT_MS already. What is not written then is missed. */
void sink_close(struct sink *sink, const struct timespec *until);
/* After sink_close. */
void sink_free(struct sink *sink);

#endif
