/* Lets a request of the change feed wait. Private to the pipeline.
 *
 * A waiting request keeps only its HTTP request and a few numbers. When the hub wakes it
 * (api/watch_hub.h), it passes through the whole pipeline again, so each answer is authenticated
 * and authorized against the state that it reports. Only the first pass needs a read barrier: a
 * node applies the withdrawal of a right before any later change of a secret.
 *
 * A refusal in a later pass is held back until the request's time is up. An earlier refusal would
 * tell the caller when the secret has changed. */
#ifndef API_PIPELINE_REQUEST_WATCH_H
#define API_PIPELINE_REQUEST_WATCH_H

#include "api/feed/watch_pass.h"
#include "api/pipeline/request_state.h"

/* The state that outlasts a pass. The times are monotonic, and 0 until they are known. */
struct watch_clock {
    uint64_t due_ms;
    uint64_t majority_due_ms;
    uint64_t caller;     /* the result of caller_hash() */
    unsigned n_refusals; /* the passes whose refusal was hidden */
};

struct request_watch {
    struct watch_pass pass;
    struct watch_clock clock;
    bool is_released;       /* the hub wants the request to be answered now */
    bool has_paused;        /* before it is forwarded */
    uint64_t group_changes; /* see watch_hub_group_changes */
};

/* Returns true if the request has already waited, and so has been throttled and passed a barrier.
 */
static inline bool request_is_resumed(const struct request *request) {
    return request->watch != NULL && !request->watch->pass.is_first;
}

/* Returns true if the pass has nothing to tell. Such a pass leaves no audit record. */
static inline bool request_watch_is_silent(const struct request *request) {
    return request->watch != NULL && request->watch->pass.outcome != WATCH_CHANGES &&
           request->watch->pass.outcome != WATCH_RESET;
}

/* Sets request->watch for the first pass. */
MUSTCHECK enum errc request_watch_begin(struct request *request);
/* Prepares request->watch->pass. Call this before the view of the pass is taken. */
MUSTCHECK enum errc request_watch_prepare(struct request *request);
/* Returns true if the request must not be forwarded yet. *ret is then the step's result. */
bool request_watch_stays(struct request *request, enum step_result *ret);
/* Ends a pass in the step RECORD. Returns true if the pass needs no audit record, because the
 * request waits or has nothing to tell. *ret is then the step's result. */
bool request_watch_skips_record(struct request *request, enum step_result *ret);

#endif
