#include "net/aws/endpoint_scouts.h"

#include "base/thread.h"
#include "base/world.h"

#include <stdlib.h>

enum { HEAD_START_MS = 300 };

/* The thread owns `endpoint` and `report` until it sets `is_done`. */
struct scout {
    struct scouts *scouts;
    struct thread thread;
    bool is_started, has_thread;
    atomic_bool is_done;
    struct endpoint endpoint;
    struct endpoint_report report;
};

struct scouts {
    struct endpoints *endpoints;
    const atomic_bool *is_cancelled; /* the caller's flag, or NULL */
    struct http_call how;
    atomic_bool is_ending;
    struct bell bell;
    const struct scout *latest; /* the scout that was started last, or NULL */
    uint64_t started_ms;
    struct scout all[];
};

struct scouts *scouts_new(struct endpoints *endpoints, const struct http_call *how,
                          unsigned timeout_ms) {
    struct scouts *scouts = calloc(1, sizeof(*scouts) + endpoints->n * sizeof(scouts->all[0]));

    if (scouts != NULL) {
        scouts->endpoints = endpoints;
        scouts->is_cancelled = how->is_cancelled;
        scouts->how = (struct http_call){.ca = how->ca,
                                         .tls = how->tls,
                                         .timeout_ms = timeout_ms,
                                         .is_cancelled = &scouts->is_ending};
        bell_init(&scouts->bell);
    }
    return scouts;
}

void scouts_free(struct scouts *scouts) {
    if (scouts == NULL) {
        return;
    }
    atomic_store(&scouts->is_ending, true);
    for (size_t i = 0; i < scouts->endpoints->n; i++) {
        if (scouts->all[i].has_thread) {
            thread_join(&scouts->all[i].thread);
        }
    }
    bell_fini(&scouts->bell);
    free(scouts);
}

static void run(void *arg) {
    struct scout *scout = arg;
    struct endpoint_report *report = &scout->report;

    report->code =
        endpoint_probe(&scout->endpoint, &scout->scouts->how, &report->is_ready, &report->err);
    atomic_store(&scout->is_done, true);
    bell_ring(&scout->scouts->bell);
}

static void start(struct scouts *scouts, size_t index) {
    struct scout *scout = &scouts->all[index];

    scout->scouts = scouts;
    scout->endpoint = scouts->endpoints->all[index];
    scout->is_started = true;
    scouts->latest = scout;
    scouts->started_ms = world_mono_ms(world_system());
    scout->has_thread = thread_start(&scout->thread, "scout", run, scout);
    if (!scout->has_thread) {
        run(scout);
    }
}

/* Returns the time until the next probe may start. */
static uint64_t delay_ms(const struct scouts *scouts) {
    const uint64_t passed_ms = world_mono_ms(world_system()) - scouts->started_ms;

    return scouts->latest == NULL || atomic_load(&scouts->latest->is_done) ||
                   passed_ms >= HEAD_START_MS
               ? 0
               : HEAD_START_MS - passed_ms;
}

const struct endpoint_report *scouts_next(struct scouts *scouts, const bool *is_tried,
                                          size_t *ret_index) {
    struct endpoints *endpoints = scouts->endpoints;

    while (scouts->is_cancelled == NULL || !atomic_load(scouts->is_cancelled)) {
        const uint64_t start_ms = delay_ms(scouts);
        size_t waiting = SIZE_MAX;

        for (size_t i = 0; i < endpoints->n; i++) {
            const size_t at = (endpoints->current + i) % endpoints->n;
            const struct scout *scout = &scouts->all[at];

            if (!is_tried[at] && atomic_load(&scout->is_done)) {
                endpoints->all[at] = scout->endpoint; /* the probe has learned its region */
                *ret_index = at;
                return &scout->report;
            }
            waiting = waiting == SIZE_MAX && !is_tried[at] && !scout->is_started ? at : waiting;
        }
        if (waiting != SIZE_MAX && start_ms == 0) {
            start(scouts, waiting);
        } else {
            const bool is_soon = waiting != SIZE_MAX && start_ms < LIMIT_CANCEL_LOOK_MS;

            (void)bell_wait(&scouts->bell, is_soon ? start_ms : LIMIT_CANCEL_LOOK_MS);
        }
    }
    return NULL;
}
