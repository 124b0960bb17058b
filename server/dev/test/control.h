/* Runs the calls of the control API (docs/reference/test-mode.md) on the main thread of `redoubt
 * dev --test`.
 *
 * Only the main thread may start processes or change struct dev, and it must keep supervising the
 * nodes while a call waits. So a call is a chain of short steps. A step returns an error, or OK to
 * finish the call, or the result of control_pause or control_ask_node to continue later. */
#ifndef SERVER_DEV_TEST_CONTROL_H
#define SERVER_DEV_TEST_CONTROL_H

#include "base/mailbox.h"
#include "server/command/members.h"
#include "server/dev/dev_internal.h"

#include <poll.h>
#include <stdatomic.h>

enum {
    CONTROL_CALLS_MAX = 64, /* calls that are queued or in progress; a further call gets ERR_BUSY */
    CONTROL_POLL_MS = 2,    /* the usual pause between two checks of a condition */
    CONTROL_SLOTS =
        CONTROL_CALLS_MAX + 4, /* A reset still fits when waiting calls are at the limit. */
    CONTROL_FDS_MAX = CONTROL_SLOTS + 1,
};

struct control;
struct control_call;

typedef enum errc control_step_fn(struct control_call *call);
typedef void control_done_fn(struct control_call *call);

#define X(verb) control_step_fn control_##verb;
#include "server/dev/test/control_verbs.def"
#undef X

struct control_call {
    struct dev *dev;
    json_t *body;   /* the request, an object */
    json_t *answer; /* the response, an object that the steps fill */
    struct err err; /* the outcome, once the call is done; see control_status_of */
    uint64_t began_ms;
    void *work; /* see control_work_new */
    void *arg;  /* belongs to the submitter */

    /* After control_ask_node, the node's response, or NULL and the reason in `reply_err`. */
    json_t *reply;
    struct err reply_err;

    /* Any thread sets this flag to end the call before its next step. A call that must not stop
     * halfway, such as a reset, sets `must_finish`. Later calls wait for such a call while
     * dev->is_ready is false. */
    atomic_bool is_abandoned;
    bool must_finish;

    /* The remaining members are private to control.c. */
    struct message message;
    control_step_fn *step;
    control_done_fn *done;
    void (*work_fini)(void *work);
    void *outer_work; /* see control_work_push */
    void (*outer_fini)(void *work);
    uint64_t due_ms;
    struct node_query *query;
};

/* ---- submitting a call, from any thread ---- */

/* Returns the first step of `verb`, or NULL if there is no such verb. */
control_step_fn *control_find_verb(const char *verb, size_t len);
/* Takes `body`. Returns owned; NULL without memory. */
struct control_call *control_call_new(control_step_fn *first, json_t *body, control_done_fn *done,
                                      void *arg);
void control_call_free(struct control_call *call);
/* On success, `done` later runs once on the main thread, and takes the call. Fails with ERR_BUSY
 * or, when the process is stopping, with ERR_UNAVAILABLE. The caller then keeps the call. */
MUSTCHECK enum errc control_submit(struct control *control, struct control_call *call);
/* Returns the HTTP status for a call's outcome: 400 for ERR_INVALID_PARAMETER, 409 for
 * ERR_INVALID_REQUEST (impossible in this state) and 504 for ERR_OUTCOME_UNKNOWN (a timeout). */
int control_status_of(enum errc code);

/* ---- for steps ---- */

/* Allocates zeroed memory as call->work. `fini` may be NULL, and runs when the call ends for any
 * reason, before the memory is freed. Earlier work is released first, so that one verb can continue
 * with the steps of another. Returns NULL without memory. */
void *control_work_new(struct control_call *call, size_t size, void (*fini)(void *work));
/* Allocates zeroed memory as call->work, and sets the earlier work aside until control_work_pop
 * releases the new one. A verb can then run the steps of a helper, and continue afterwards. Only
 * one work can be set aside. Returns NULL without memory. */
void *control_work_push(struct control_call *call, size_t size);
void control_work_pop(struct control_call *call);
/* Continues with `next` after `ms` milliseconds. */
enum errc control_pause(struct control_call *call, unsigned ms, control_step_fn *next);
/* Calls an administrative operation, such as "GetOverview", at the node's socket, and continues
 * with `next`, which finds call->reply. The query fails as soon as the node is killed or paused.
 * Borrows `request`, which may be NULL. */
enum errc control_ask_node(struct control_call *call, const struct dev_node *node,
                           const char *operation, const json_t *request, control_step_fn *next);
/* Works like control_ask_node for an operation of KMS, at the first node of `region`. */
enum errc control_ask_kms(struct control_call *call, const struct dev_region *region,
                          const char *operation, const json_t *request, control_step_fn *next);
/* Ends the calls that arrived before `call` with ERR_INVALID_REQUEST and the message `why`, except
 * those that must finish. */
void control_cancel_others(struct control_call *call, const char *why);

/* ---- for the main loop ---- */

/* Returns an object that lasts until the process ends; NULL without memory. */
struct control *control_new(struct dev *dev);
/* Takes the submitted calls, and runs the steps that are due. */
void control_run(struct control *control);
/* Writes the descriptors to wait for, and returns their number. Lowers *timeout_ms if a step is due
 * earlier. */
size_t control_watch(const struct control *control, struct pollfd fds[CONTROL_FDS_MAX],
                     int *timeout_ms);
/* Ends all calls with ERR_UNAVAILABLE, and refuses further ones. */
void control_close(struct control *control);

#endif
