#include "audit/sink.h"

#include "base/limits.h"
#include "base/log.h"
#include "base/metrics.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <time.h>

struct sink {
    const struct sink_kind *kind;
    void *self;
    const struct sink_owner *owner;
    pthread_t thread;
    struct buf turn; /* the thread's: batches that are written together */
    atomic_bool is_failing;
    atomic_bool is_cancelled;     /* what it writes, at the end */
    atomic_uint_fast64_t busy_ms; /* since when it writes; 0: it does not */
    pthread_mutex_t lock;         /* of the rest */
    pthread_cond_t news;
    struct batch_item *first, *last;
    size_t bytes;
    uint64_t missed_first, missed_last; /* 0: none */
    bool wants_reopen;
    bool is_stopping;
    bool has_ended; /* the thread */
    bool is_alone;
    bool is_taken; /* another thread writes */
};

/* ---- The queue; lock held ---- */

static void refuse_item(struct batch_item *item) {
    if (!item->is_refused) {
        item->is_refused = true;
        batch_refused(item->batch);
    }
}

static void miss(struct sink *sink, struct batch *batch) {
    if (sink->missed_first == 0) {
        sink->missed_first = batch->first;
    }
    sink->missed_last = batch->chain.sequence;
    metric_add_at(METRIC_AUDIT_MISSED, sink->kind->place,
                  (int64_t)(batch->chain.sequence - batch->first + 1));
    batch_refused(batch);
}

static void drop_first(struct sink *sink) {
    struct batch_item *item = sink->first;

    sink->first = item->next;
    if (sink->first == NULL) {
        sink->last = NULL;
    }
    sink->bytes -= item->batch->lines.len;
    metric_set_at(METRIC_AUDIT_WAITING, sink->kind->place, (int64_t)sink->bytes);
    batch_release(item->batch);
}

/* ---- Writing ---- */

/* What is written next: one batch as it is, or several behind each other. Only this thread takes
 * from the queue, so what it points to stays. */
static size_t gather(struct sink *sink, const uint8_t **ret, size_t *ret_len) {
    size_t n = 1;

    *ret = sink->first->batch->lines.data;
    *ret_len = sink->first->batch->lines.len;
    if (sink->first->next == NULL || *ret_len >= LIMIT_AUDIT_TURN) {
        return n;
    }
    buf_reset(&sink->turn);
    buf_append(&sink->turn, *ret, *ret_len);
    for (struct batch_item *item = sink->first->next; item != NULL; item = item->next) {
        const struct buf *lines = &item->batch->lines;
        if (sink->turn.len + lines->len > LIMIT_AUDIT_TURN) {
            break;
        }
        buf_append(&sink->turn, lines->data, lines->len);
        n++;
    }
    if (sink->turn.failed) {
        return 1;
    }
    *ret = sink->turn.data;
    *ret_len = sink->turn.len;
    return n;
}

static void say_failed(struct sink *sink, const struct err *err) {
    metric_add_at(METRIC_AUDIT_FAILURES, sink->kind->place, 1);
    if (!atomic_exchange(&sink->is_failing, true)) {
        LOG_ERROR("audit.sink_failed", F_STR("sink", sink->kind->name),
                  F_STR("error", err->message));
    }
}

static void wait_to_retry(struct sink *sink) {
    const struct timespec until = world_deadline(LIMIT_AUDIT_RETRY_MS);

    while (!sink->is_stopping && !sink->wants_reopen &&
           pthread_cond_timedwait(&sink->news, &sink->lock, &until) != ETIMEDOUT) {
    }
}

/* The queue is empty: what was missed until now is one range, and nothing is missed from here on.
 */
static void recover(struct sink *sink) {
    uint64_t first = sink->missed_first, last = sink->missed_last;

    sink->missed_first = 0;
    sink->missed_last = 0;
    CHECK(pthread_mutex_unlock(&sink->lock) == 0);
    LOG_INFO("audit.sink_recovered", F_STR("sink", sink->kind->name), F_U64("missed_first", first),
             F_U64("missed_last", last));
    sink->owner->recovered_cb(sink->owner->arg, sink->kind->name, first, last);
    CHECK(pthread_mutex_lock(&sink->lock) == 0);
}

/* Without the lock: others change no more than the link of the queue's last item. */
static void answer_first(const struct batch_item *item, size_t n) {
    for (size_t i = 0; i < n; i++) {
        batch_taken(item->batch);
        item = i + 1 < n ? item->next : NULL;
    }
}

/* Lock held, but for the writing itself. False: it failed. */
static bool write_turn(struct sink *sink) {
    struct err err = {.code = OK};
    const uint8_t *lines = NULL;
    size_t len = 0;
    size_t n = gather(sink, &lines, &len);
    enum errc code;

    CHECK(pthread_mutex_unlock(&sink->lock) == 0);
    atomic_store(&sink->busy_ms, world_mono_ms(sink->owner->world) + 1);
    code = sink->kind->take(sink->self, lines, len, &sink->is_cancelled, &err);
    atomic_store(&sink->busy_ms, 0);
    if (code == OK) {
        answer_first(sink->first, n);
    } else {
        say_failed(sink, &err);
    }
    CHECK(pthread_mutex_lock(&sink->lock) == 0);
    if (code != OK) {
        for (struct batch_item *item = sink->first; item != NULL; item = item->next) {
            refuse_item(item);
        }
        return false;
    }
    for (; n > 0; n--) {
        drop_first(sink);
    }
    return true;
}

static bool has_work(const struct sink *sink) {
    return sink->first != NULL || sink->missed_first != 0 || sink->is_stopping ||
           sink->wants_reopen;
}

static void *run(void *arg) {
    struct sink *sink = arg;

    CHECK(pthread_mutex_lock(&sink->lock) == 0);
    for (;;) {
        while (sink->is_taken || !has_work(sink)) {
            CHECK(pthread_cond_wait(&sink->news, &sink->lock) == 0);
        }
        if (sink->wants_reopen) {
            sink->wants_reopen = false;
            sink->kind->reopen(sink->self);
        } else if (sink->first == NULL && sink->missed_first != 0) {
            recover(sink);
        } else if (sink->first == NULL) {
            break; /* stopping, and all is written */
        } else if (!write_turn(sink)) {
            if (sink->is_stopping) {
                break;
            }
            wait_to_retry(sink);
        } else if (sink->first == NULL && atomic_load(&sink->is_failing)) {
            recover(sink);
            /* Only now: whoever sees that it works may close the trail, and the notice with it. */
            atomic_store(&sink->is_failing, false);
        }
    }
    sink->has_ended = true;
    CHECK(pthread_cond_signal(&sink->news) == 0);
    CHECK(pthread_mutex_unlock(&sink->lock) == 0);
    return NULL;
}

/* ---- Taking ---- */

/* Nothing is before what was just queued, and nobody else would have to wait for it: to wake the
 * sink's own thread would cost more than to write. */
static bool is_free(const struct sink *sink) {
    return sink->is_alone && sink->first != NULL && sink->first == sink->last &&
           sink->missed_first == 0 && !atomic_load(&sink->is_failing) && !sink->is_stopping &&
           !sink->wants_reopen;
}

void sink_push(struct sink *sink, struct batch *batch) {
    struct batch_item *item = &batch->items[sink->kind->place];

    CHECK(pthread_mutex_lock(&sink->lock) == 0);
    /* Once something was missed so is what follows, until the queue is empty: one gap, one notice.
     */
    if (sink->missed_first != 0 || sink->bytes + batch->lines.len > LIMIT_AUDIT_QUEUE) {
        miss(sink, batch);
    } else {
        *item = (struct batch_item){.batch = batch_hold(batch)};
        if (sink->last != NULL) {
            sink->last->next = item;
        } else {
            sink->first = item;
        }
        sink->last = item;
        sink->bytes += batch->lines.len;
        if (atomic_load(&sink->is_failing)) {
            refuse_item(item);
        }
    }
    if (is_free(sink)) {
        sink->is_taken = true;
        (void)write_turn(sink);
        sink->is_taken = false;
    }
    if (has_work(sink)) {
        CHECK(pthread_cond_signal(&sink->news) == 0);
    }
    CHECK(pthread_mutex_unlock(&sink->lock) == 0);
}

/* ---- Life ---- */

struct sink *sink_new(const struct sink_kind *kind, void *self, const struct sink_owner *owner) {
    struct sink *sink = calloc(1, sizeof(*sink));
    pthread_condattr_t attributes;

    CHECK(kind->place < BATCH_SINKS);
    if (sink == NULL) {
        kind->free(self);
        return NULL;
    }
    sink->kind = kind;
    sink->self = self;
    sink->owner = owner;
    buf_init(&sink->turn, LIMIT_AUDIT_TURN);
    CHECK(pthread_condattr_init(&attributes) == 0);
    CHECK(pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC) == 0);
    CHECK(pthread_mutex_init(&sink->lock, NULL) == 0);
    CHECK(pthread_cond_init(&sink->news, &attributes) == 0);
    CHECK(pthread_condattr_destroy(&attributes) == 0);
    CHECK(pthread_create(&sink->thread, NULL, run, sink) == 0);
    (void)pthread_setname_np(sink->thread, kind->name);
    return sink;
}

void sink_set_alone(struct sink *sink, bool is_alone) {
    CHECK(pthread_mutex_lock(&sink->lock) == 0);
    sink->is_alone = is_alone;
    CHECK(pthread_mutex_unlock(&sink->lock) == 0);
}

/* What it writes takes longer than calls wait for it. */
static bool is_stuck(const struct sink *sink) {
    uint64_t busy_ms = atomic_load_explicit(&sink->busy_ms, memory_order_relaxed);

    return busy_ms != 0 &&
           world_mono_ms(sink->owner->world) >= busy_ms + (uint64_t)LIMIT_AUDIT_WAIT_MS;
}

bool sink_is_working(struct sink *sink) {
    return !atomic_load_explicit(&sink->is_failing, memory_order_relaxed) && !is_stuck(sink);
}

void sink_reopen(struct sink *sink) {
    if (sink->kind->reopen == NULL) {
        return;
    }
    CHECK(pthread_mutex_lock(&sink->lock) == 0);
    sink->wants_reopen = true;
    CHECK(pthread_cond_signal(&sink->news) == 0);
    CHECK(pthread_mutex_unlock(&sink->lock) == 0);
}

void sink_finish(struct sink *sink) {
    CHECK(pthread_mutex_lock(&sink->lock) == 0);
    sink->is_stopping = true;
    CHECK(pthread_cond_signal(&sink->news) == 0);
    CHECK(pthread_mutex_unlock(&sink->lock) == 0);
}

void sink_close(struct sink *sink, const struct timespec *until) {
    bool is_late = is_stuck(sink);

    CHECK(pthread_mutex_lock(&sink->lock) == 0);
    while (!sink->has_ended && !is_late) {
        is_late = pthread_cond_timedwait(&sink->news, &sink->lock, until) == ETIMEDOUT;
    }
    CHECK(pthread_mutex_unlock(&sink->lock) == 0);
    atomic_store(&sink->is_cancelled, is_late);
    CHECK(pthread_join(sink->thread, NULL) == 0);
    while (sink->first != NULL) {
        refuse_item(sink->first);
        drop_first(sink);
    }
    atomic_store(&sink->is_failing, true);
    buf_fini(&sink->turn);
    sink->kind->free(sink->self);
}

void sink_free(struct sink *sink) {
    CHECK(pthread_cond_destroy(&sink->news) == 0);
    CHECK(pthread_mutex_destroy(&sink->lock) == 0);
    free(sink);
}
