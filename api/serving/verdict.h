/* The one verdict on whether this node may serve. The pipeline, the probes, `redoubt health`,
 * `status`, the metrics and the background jobs ask serving_verdict, which reads serving.def. Any
 * thread may call these functions. */
#ifndef API_SERVING_VERDICT_H
#define API_SERVING_VERDICT_H

#include <stdbool.h>
#include <stdint.h>

struct node_status;
struct service;

enum serving_effect {
    FAILS_LIVE = 1 << 0,       /* /livez and the watchdog fail */
    FAILS_READY = 1 << 1,      /* /readyz fails */
    LAGS = 1 << 2,             /* the region is not current, and each response says so */
    STOPS_ALL = 1 << 3,        /* every request of the API is refused */
    STOPS_SIGNED = 1 << 4,     /* the node refuses every request that it cannot forward unread */
    HOLDS_CLIENTS = 1 << 5,    /* every request waits, except those of administrators */
    HOLDS_SECRETS = 1 << 6,    /* requests wait if a failover group could own their subject */
    HOLDS_JOBS = 1 << 7,       /* no backup and no rotation begins */
    DOUBTS_CALLERS = 1 << 8,   /* an unknown access key gets an error that SDKs retry */
    LACKS_IDENTITIES = 1 << 9, /* so does every caller that is not in the credentials file */
    LACKS_SETTINGS = 1 << 10,  /* the node keeps its cached copy of the stored settings */
    MISSES_WRITES = 1 << 11,   /* the node may lack what its own region has acknowledged, so an
                                  unknown access key gets an error that SDKs retry */

    FAILS_CURRENT = FAILS_READY | LAGS, /* /readyz?current fails */
};

enum serving_reason {
#define X(symbol, state, effects, sentence) REASON_##symbol,
#include "api/serving/serving.def"
#undef X
    SERVING_REASONS
};

/* A reason is a row of serving.def. A set of reasons is a bit mask with one bit for each row. */
#define REASON_IF(symbol, condition) ((uint64_t)(bool)(condition) << REASON_##symbol)
#define REASON(symbol)               REASON_IF(symbol, true)

enum { SERVING_SENTENCE = 256, SERVING_STATE = 16 }; /* the sizes that hold any row's texts */

/* A row of serving.def. */
struct obstacle {
    enum serving_reason reason;
    const char *state, *sentence;
};

/* Returns a bit mask of the rows of serving.def that have any of these effects. The function is
 * inline, so that a constant argument gives a constant mask. */
static inline __attribute__((always_inline)) uint64_t serving_reasons_with(unsigned wanted) {
#define X(symbol, state, effects, sentence) REASON_IF(symbol, (unsigned)(effects)&wanted) |
    return
#include "api/serving/serving.def"
        0;
#undef X
}

/* Returns the first of the `wanted` reasons that holds, or NULL. The result is static. Without
 * `status`, the function leaves out the Raft group and the vitals. They are too costly for every
 * request, and concern only health checks and unknown access keys. */
const struct obstacle *serving_find(const struct service *service, const struct node_status *status,
                                    uint64_t wanted);
#define serving_verdict(service, status, effects)                                                  \
    serving_find(service, status, serving_reasons_with(effects))

/* Returns true if the home of the identities may have settings that this region has lacked for more
 * than a few seconds. Outside failover groups, only the region's leader can tell. */
bool serving_has_old_settings(const struct service *service);

const char *serving_sentence(enum serving_reason reason);
/* Returns the sentence for /readyz, or NULL if the node is ready. */
const char *serving_not_ready(const struct service *service, const struct node_status *status);
/* Returns that sentence for a node of a former release, which reports only its status. */
const char *serving_explain_status(const struct node_status *status, bool is_sealed);
/* Returns "current" if the node passes /readyz?current, and otherwise the state of the obstacle. */
const char *serving_state(const struct service *service, const struct node_status *status);

#endif
