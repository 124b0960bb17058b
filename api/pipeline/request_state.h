/* The state of one request, private to the pipeline. request.c runs the steps, which are in
 * request_*.c and forward.c. Worker's thread only. */
#ifndef API_PIPELINE_REQUEST_STATE_H
#define API_PIPELINE_REQUEST_STATE_H

#include "api/access/key_questions.h"
#include "api/pipeline/forward.h"
#include "api/protocol/wire.h"
#include "api/request.h"
#include "api/routing/route.h"
#include "api/task.h"
#include "api/waiter.h"
#include "base/limits.h"
#include "crypto/sigv4/sigv4.h"

enum step {
#define X(symbol, function, next) AT_##symbol,
#include "api/pipeline/request_steps.def"
#undef X
    AT_DONE
};

enum step_result {
    STEP_MORE, /* run request->step now */
    STEP_WAIT, /* run request->step when the wait completes */
    STEP_DONE,
};

/* The sender of a request. A request is forwarded at most twice: to another region, and then to
 * that region's leader. A write to a failover group's secret may then go on to the primary region
 * and its leader. At the peer listener, the certificate shows which hop this is. */
enum request_from { FROM_CLIENT, FROM_REGION, FROM_NODE };

/* The request's header x-redoubt-consistency. */
enum consistency {
    CONSISTENCY_DEFAULT,
    CONSISTENCY_LINEARIZABLE,
    CONSISTENCY_LOCAL,
    CONSISTENCY_STALE,
};

/* The writes that a read is certain to see (api/routing/request_current.h). */
enum read_reach {
    REACH_REGION,     /* this region's state answers, and no group promises more */
    REACH_GROUP,      /* the read is linearizable across the members of its groups */
    REACH_LOCAL_LIST, /* this region's state answers a list, although a group promises more */
    REACH_REFUSED,    /* the read has to be linearizable, but no single region can answer it */
};

enum {
    /* A finished read waits this long for LastAccessedDate to be stored. An unresponsive leader
     * must not block all readers. */
    NOTE_MS = LIMIT_PEER_CONNECT_MS,
};

struct request {
    struct waiter waiter; /* must be the first member */
    enum step step;
    const struct service *service; /* borrowed */

    const struct http_request *http; /* NULL after the reply */
    struct http_request own_http;    /* owned; `http` points to it if the request was forwarded */
    /* unless FROM_CLIENT, the API response is sent as the body of another */
    enum request_from from;

    char id[UUID_TEXT];
    struct wire wire;            /* the service and the operation; the name is "" until known */
    uint64_t start_us;           /* from metric_clock_us() */
    const struct op *op;         /* NULL before routing, and for an unknown operation */
    struct task *task;           /* in the arena; NULL unless the operation is administrative */
    const char *claimed_key;     /* the unverified access key id of the signature, or NULL */
    const struct caller *caller; /* in the arena; NULL until it is known */
    struct arena arena;
    void *in;                /* in the arena */
    bool is_authorized;      /* the caller has passed the latest authorization */
    bool is_decoded;         /* `in` was decoded and validated */
    void *out;               /* a read's reply, in the arena */
    struct op_origin sender; /* built from `origin` and the headers, for policy conditions */
    struct op_context context;
    int64_t now_ms; /* the request's timestamp; all steps use the same value */
    /* The signature's date is checked against origin.taken_ms, so that a leader with a wrong clock
     * does not refuse a request that a healthy node has accepted. */
    struct forward_origin origin;

    /* The time until which a finished read, whose reply is in `body`, waits for LastAccessedDate to
     * be stored. 0 if no reply is waiting. */
    uint64_t answer_by_ms;
    uint64_t last_turn_ms;    /* the deadline of a read that takes several turns, or 0 */
    bool is_confirmed;        /* a read barrier has completed since the request arrived */
    uint64_t search_until_ms; /* the deadline for finding a leader; 0 before the search */

    struct function_probe probe;         /* its name is NULL until a function is probed */
    const struct rotation_event *begins; /* the rotation that the command starts, or NULL */
    bool is_prerequisite;                /* the current proposal is a prerequisite */
    unsigned prerequisites;              /* the number of prerequisites applied */
    unsigned outdated;                   /* the number of retries because the state had changed */
    const struct op_call *region_call; /* the call that the latest preparation asks for, or NULL */
    const struct peer_call *answer;    /* in the arena; the latest of these calls */
    unsigned
        n_answers; /* the number of these calls; from the first on, the write may have happened */
    struct key_questions key_questions; /* these four members belong to request_keys.c */
    struct peer_call **key_calls;       /* in the arena */
    size_t n_key_calls;
    uint64_t keys_asked_ms;
    /* the deadline for a new principal or a forwarded write to be replicated, or 0 */
    uint64_t copy_until_ms;
    /* These members serve changes of identities (request_home.c). */
    uint64_t home_until_ms;    /* the deadline for reaching the home; 0 before the first attempt */
    bool is_deactivation;      /* this region deactivates the key itself if the home is away */
    bool skips_home;           /* the home is away, so the deactivation runs in this region */
    struct proposal *proposal; /* owned */

    struct route route;
    char forward_path[FORWARD_PATH];  /* the storage for call->path */
    struct peer_call *call;           /* owned */
    struct peer_call *abandoned_call; /* owned; the client was answered while it was under way */

    /* Failover groups; see request_groups.h. */
    const char *signed_region; /* in the arena; NULL unless the signature names another member */
    bool has_asked_member;     /* the request has been forwarded to `signed_region` */
    bool has_lost_region;      /* the signed region is gone, and has not seen the request */
    bool is_placing;           /* the read barrier that is awaited belongs to PLACE */
    bool is_in_group;          /* the reply names the region that has answered */
    bool has_passed_checks;    /* this region has prepared the write, but is not the primary */
    uint64_t primary_until_ms; /* the deadline for finding a primary; 0 before the search */
    const char *secret_name;   /* in the arena; the secret that a forwarded write changes */
    uint64_t group_id;
    uint64_t group_stamp;        /* the position of that write in the group's change log */
    bool has_automatic_failover; /* the group of the request's secret fails over by itself */
    const char *position;        /* in the arena, or NULL; see request_member.h */
    const char *same_as;         /* in the arena, or NULL; see request_namesake.h */
    enum consistency consistency;
    enum read_reach reach;
    struct dependencies *dependencies; /* in the arena, or NULL; see request_majority.h */

    struct request_watch *watch; /* in the arena; NULL except for the change feed */

    enum errc code; /* the outcome; if OK, the reply is `body` or the response of `call` */
    struct err err;
    struct buf body;
    bool is_stale; /* the read may be stale, so the reply reports `applied` and `age_ms` */
    uint64_t applied;
    uint64_t age_ms;
};

/* Creates a request that has not run yet. Takes ownership of the contents of `forwarded`. Without
 * memory, answers the exchange and returns NULL. */
struct request *request_new(struct exchange *exchange, const struct service *service,
                            enum request_from from, struct http_request *forwarded);
/* Starts a request and runs it until its first wait. Takes ownership of `forwarded`, which is NULL
 * for FROM_CLIENT. */
void request_start(struct exchange *exchange, const struct service *service, enum request_from from,
                   struct http_request *forwarded);
/* Returns the error that the client sees. *ret_message is static or borrowed from the request. */
enum errc request_public_error(const struct request *request, const char **ret_message);

/* --- how a step ends --- */

enum step_result request_next(struct request *request, enum step step);
/* Runs `step` when the wait that the caller has just started completes. */
enum step_result request_wait(struct request *request, enum step step);
/* Takes `route`, which leads away from this node, and goes to FORWARD. */
enum step_result request_forward(struct request *request, struct route route);
/* Discards the route, the proposal and the call of an attempt that has had no effect. */
void request_forget_attempt(struct request *request);
/* Runs `step` after a short random pause. */
enum step_result request_pause(struct request *request, enum step step);
/* Fails the request and goes to RECORD. The message is taken from request->err if that has the same
 * code, and is otherwise the code's default. */
enum step_result request_fail(struct request *request, enum errc code);
/* Fails the request after a failed wait for the leader or for a read barrier (waiter.ticket). */
enum step_result request_unanswered(struct request *request);
/* Fails the request with ERR_UNAVAILABLE. The request must have had no effect. */
enum step_result request_unavailable(struct request *request);

/* Waits for a read barrier, and continues in AWAIT_READ. */
enum step_result request_ask_to_read(struct request *request);
/* These two functions continue a read or a task that has succeeded. */
enum step_result request_end_read(struct request *request);
enum step_result request_end_task(struct request *request);

/* Returns zeroed memory for the operation's reply, or NULL if memory runs out. */
void *request_new_out(struct request *request);
/* Writes the reply into request->body, and its audit events into the request's record. */
MUSTCHECK enum errc request_encode_reply(struct request *request, const void *out);
/* Decodes and validates the request, unless that has been done. */
MUSTCHECK enum errc request_decode(struct request *request);
/* Checks the signature once more if the caller has changed in `state`. */
MUSTCHECK enum errc request_authenticate_again(struct request *request, const struct view *state);
/* Fills the context, and authorizes the caller against `view`. */
MUSTCHECK enum errc request_admit(struct request *request, const struct view *view);

void request_context_fill(struct request *request, const struct view *view);
/* Returns the state machine's refusal, and puts its message into request->err. */
enum errc request_refusal(struct request *request, const Redoubt__Result *result);
int64_t request_clock_ms(const struct service *service);

/* --- administrative operations --- */

/* Ends a message about a change whose outcome is unknown. */
#define TASK_CHECK_FIRST "Check whether it has taken effect before you try again."

MUSTCHECK enum errc request_task_new(struct request *request, enum op_via via);
/* These two functions replace the signature check and the decoding for unsigned requests. */
MUSTCHECK enum errc request_identify(struct request *request);
MUSTCHECK enum errc request_decode_plain(struct request *request);
/* Maps the request's error to one of the administrative error codes, and logs it. */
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

/* --- changes of identities --- */

/* A deactivation waits this long for the home before it runs in the region that received it. */
enum { DEACTIVATION_MS = LIMIT_PEER_CONNECT_MS };

/* Sets the route to the home, or to this node if the change runs in this region. Returns
 * ERR_UNAVAILABLE while the home is moving. */
MUSTCHECK enum errc request_find_home(struct request *request);
/* Makes the answer to a change of identities wait for a majority, if their group needs one. Returns
 * ERR_UNAVAILABLE if this region is no longer that group's primary. */
MUSTCHECK enum errc request_depend_on_home(struct request *request);
/* Returns true for a request of AWS's API that belongs to the home. */
bool request_changes_identities(const struct request *request);
/* Turns the success of a deactivation into an error if the client has come through a balancer, and
 * the other regions have not confirmed the change. Call this after the audit record is written. */
void request_doubt_deactivation(struct request *request);
/* Returns true if a failed change of identities has to be routed again, and resets the request. */
MUSTCHECK bool request_retries_home(struct request *request);

/* --- the steps --- */

#define X(symbol, function, next) enum step_result function(struct request *request);
#include "api/pipeline/request_steps.def"
#undef X

#endif
