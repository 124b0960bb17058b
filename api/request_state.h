/* One request as the pipeline keeps it: the struct and its steps. For the pipeline's own files only
 * (request.c runs it, request_steps.c has the steps, request_leader.c the search for the leader,
 * request_note.c the date of a read, forward.c the way to another node, request_admin.c and task.c
 * administration). How it waits is in
 * api/waiter.h. Worker's thread only. */
#ifndef API_REQUEST_STATE_H
#define API_REQUEST_STATE_H

#include "api/forward.h"
#include "api/protocol/wire.h"
#include "api/request.h"
#include "api/task.h"
#include "api/waiter.h"
#include "base/limits.h"
#include "crypto/sigv4/sigv4.h"

enum step {
#define X(symbol, function, next) AT_##symbol,
#include "api/request_steps.def"
#undef X
    AT_DONE
};

enum step_result {
    STEP_MORE, /* run the step that the request is at now */
    STEP_WAIT, /* or when what it waits for has come back */
    STEP_DONE,
};

/* Who sent it. A request makes two hops at most: from a region to another one, and there from any
 * node to the leader; what came through a peer's listener tells by its certificate which is left.
 */
enum request_from { FROM_CLIENT, FROM_REGION, FROM_NODE };

enum {
    /* A read that has its answer waits so long for its date to be written: a leader that does not
     * answer must not hold up all who read. */
    NOTE_MS = LIMIT_PEER_CONNECT_MS,
};

struct request {
    struct waiter waiter; /* the first member */
    enum step step;
    const struct service *service; /* borrowed */

    const struct http_request *http; /* NULL after the reply */
    struct http_request own_http;    /* unless FROM_CLIENT: owned; `http` points here then */
    enum request_from from; /* unless FROM_CLIENT it is answered with a response in a body */

    char id[UUID_TEXT];
    struct wire wire;            /* what was asked for; the name is empty until it is known */
    uint64_t start_us;           /* by metric_clock_us */
    const struct op *op;         /* NULL until known, and for what is not implemented */
    struct task *task;           /* in the arena; NULL unless the operation is administrative */
    const char *claimed_key;     /* whose signature it says that it has; NULL: not known */
    const struct caller *caller; /* in the arena; NULL until it is known */
    struct arena arena;
    void *in;                /* in the arena */
    bool is_decoded;         /* and valid */
    void *out;               /* a read's reply, in the arena */
    struct op_origin sender; /* of `origin` and the head, as policies ask for it */
    struct op_context context;
    int64_t now_ms; /* the same for all that the request does */
    /* Its signature is judged at the moment when this region took it, so that a leader with another
     * time does not refuse what healthy nodes took. */
    struct forward_origin origin;

    /* A read's answer is in `body`, and waits until then for its date to be noted; 0: no answer
     * waits. */
    uint64_t answer_by_ms;
    uint64_t last_turn_ms;    /* when a read that takes several turns must end; 0: it took one */
    bool is_confirmed;        /* the state here was current after the request came */
    uint64_t search_until_ms; /* for a leader; 0: not begun */

    struct function_probe probe;         /* without a name: none was asked */
    const struct rotation_event *begins; /* by the command, for the audit trail; arena, or NULL */
    bool is_prerequisite;                /* the proposal under way only makes what is missing */
    unsigned prerequisites;              /* applied */
    unsigned outdated;         /* commands that came too late for what they were made from */
    uint64_t copy_until_ms;    /* until when it waits for the identities' home; 0: not yet */
    struct proposal *proposal; /* owned */

    char region[SIGV4_SCOPE_MAX + 1]; /* to forward to; empty: the own one */
    uint64_t leader;                  /* to forward to, in the own region */
    uint64_t deposed_ms; /* since when it is not known to lead, while it is waited for; 0: it is */
    char forward_path[FORWARD_PATH]; /* of the call there */
    struct peer_call *call;          /* owned */

    enum errc code; /* what is answered; OK: `body`, or the response of `call` */
    struct err err;
    struct buf body;
    bool is_stale; /* it is, and says so */
    uint64_t applied;
    uint64_t age_ms;
};

/* Takes `forwarded` (moved into the request), which is NULL for FROM_CLIENT. Runs to the first
 * wait. */
void request_start(struct exchange *exchange, const struct service *service, enum request_from from,
                   struct http_request *forwarded);
/* The error as the client is told of it. *ret_message is borrowed from the request, or static. */
enum errc request_public_error(const struct request *request, const char **ret_message);

/* --- how a step ends --- */

enum step_result request_next(struct request *request, enum step step);
/* This step runs when what the waiter was just told to wait for has come back. */
enum step_result request_wait(struct request *request, enum step step);
/* The same after a moment. */
enum step_result request_pause(struct request *request, enum step step);
/* The answer will be this error; goes to RECORD. The message is request->err's when that is about
 * `code`, else the default sentence. */
enum step_result request_fail(struct request *request, enum errc code);
/* The ticket came back without an answer; goes to RECORD. */
enum step_result request_unanswered(struct request *request);
/* Nothing happened, and cannot happen here now; goes to RECORD. */
enum step_result request_unavailable(struct request *request);

/* Whether the caller may do what is asked, in the state that it works on. */
MUSTCHECK enum errc request_admit(struct request *request, const struct view *view);

/* Prepares the context for one run of a handler. */
void request_context_fill(struct request *request, const struct view *view);
/* Returns the state machine's refusal, and puts its message into request->err. */
enum errc request_refusal(struct request *request, const Redoubt__Result *result);
/* Returns the region's time. */
int64_t request_clock_ms(const struct service *service);

/* --- administrative operations --- */

/* Ends a message about a change whose outcome is unknown. */
#define TASK_CHECK_FIRST "Check whether it has taken effect before you try again."

MUSTCHECK enum errc request_task_new(struct request *request, enum op_via via);
/* These two functions replace the signature check and the decoding for unsigned requests. */
MUSTCHECK enum errc request_identify(struct request *request);
MUSTCHECK enum errc request_decode_plain(struct request *request);
/* Reduces the request's error to one that administration has a word for, and logs it. */
void request_settle_error(struct request *request);

static inline bool task_runs_at_leader(const struct task *task) {
    return task->site == RUNS_AT_LEADER || task->site == RUNS_AT_HOME;
}

/* Returns true if the request is administrative and has no signature. */
static inline bool request_is_plain(const struct request *request) {
    return request->task != NULL && request->task->via != VIA_SIGNATURE;
}

/* Returns true if the request's errors and records follow the rules of administration. A signed
 * request is treated like any other request of the API until its caller is admitted. */
static inline bool request_is_administration(const struct request *request) {
    return request_is_plain(request) || (request->task != NULL && request->task->is_admitted);
}

/* --- the steps: the one that answers is in request.c --- */

#define X(symbol, function, next) enum step_result function(struct request *request);
#include "api/request_steps.def"
#undef X

#endif
