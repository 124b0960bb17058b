/* Lets an HTTP handler wait for the leader, a commit, another node or the audit trail. The
 * handler's state, called the owner, embeds a waiter as its first member.
 *
 * The HTTP request (`exchange`) is answered exactly once, within a bounded time. A completion that
 * arrives after the answer was decided does not resume the owner. The owner is not freed while
 * another thread has a pointer into it.
 *
 * The owner runs on the worker's thread, in turns. In each turn it either answers or starts one
 * wait, and `resume` begins the next turn. If the work cannot even be submitted, `resume` runs at
 * the end of the same turn, and finds the error in the `code` of the ticket, proposal or call. */
#ifndef API_WAITER_H
#define API_WAITER_H

#include "api/http/http_server.h"
#include "audit/entry.h"
#include "cluster/raft/node.h"
#include "cluster/root_key/root_key_manager.h"
#include "net/peer_client.h"
#include "rotation/functions.h"

#include <stdatomic.h>

struct majority_wait;
struct service;
struct sign_in_call;
struct waiter;
struct write_turn;
typedef void waiter_fn(struct waiter *waiter);

struct waiter_kind {
    waiter_fn *resume;  /* runs when a wait has completed */
    waiter_fn *overdue; /* runs at the deadline, and must answer */
    waiter_fn *late;    /* logs a completion that came after the answer was decided; may be NULL */
    waiter_fn *fini;    /* frees the owner's resources, but not the owner; may be NULL */
    unsigned limit_ms;  /* the time from the first wait to `overdue`; see waiter_timer */
    const char *event;  /* the log event for errors that waiter_answer sends */
};

struct waiter {
    uint32_t magic;
    const struct waiter_kind *kind;
    const struct service *service; /* borrowed */
    struct exchange *exchange;     /* NULL once it was answered */
    struct worker *worker;
    struct worker_timer *timer;
    waiter_fn *on_time;
    unsigned limit_ms;         /* starts as kind->limit_ms; the owner may change it */
    bool is_out;               /* a wait is in progress, so the owner must not be freed */
    bool is_back;              /* the owner resumes at the end of this turn */
    bool is_decided;           /* the answer is fixed, and waits for its audit record */
    bool is_recording;         /* the audit trail is using `record` */
    atomic_size_t n_out;       /* the completions that the current wait still expects */
    struct worker_task task;   /* posted to the worker when the wait completes */
    struct ticket ticket;      /* used by waiter_ask and waiter_read */
    struct audit_entry record; /* used by waiter_record */
    struct worker_task on_record;
    struct write_turn *write_turn; /* owned; used by waiter_propose_in_turn */
    bool keeps_write_turn;         /* the current wait does not end that turn */
};

/* Allocates `size` zeroed bytes for the handler's state, which the waiter frees later. If memory
 * runs out, sends an error response and returns NULL. */
void *waiter_new(size_t size, const struct waiter_kind *kind, struct exchange *exchange,
                 const struct service *service);
/* Calls `run` as the handler's first step. The waiter may have been freed when this returns. */
void waiter_start(struct waiter *waiter, waiter_fn *run);

/* --- answering --- */

/* Returns the HTTP request, which the caller must answer now. The handler's state stays valid until
 * the current callback returns. */
struct exchange *waiter_end(struct waiter *waiter);
/* Answers another node with 200 and `body`, or with the status and the message of `code`. */
void waiter_answer(struct waiter *waiter, enum errc code, const struct buf *body);
/* An `overdue` function that answers another node with ERR_UNAVAILABLE. */
void waiter_give_up(struct waiter *waiter);

/* --- waits: starting a wait must be the owner's last action in a turn --- */

/* Asks the Raft node for a read barrier or for the leader's id; the result is in waiter->ticket.
 * `deadline_ms` is monotonic, and 0 means LIMIT_ELECTION_WAIT_MS from now. */
void waiter_ask(struct waiter *waiter, enum ticket_kind kind, uint64_t deadline_ms);
/* Waits for a read barrier: until the local state has every write acknowledged so far. */
void waiter_read(struct waiter *waiter);
/* Waits for all proposals. Each gets its own result. No wait takes ownership of its arguments. */
void waiter_propose(struct waiter *waiter, struct proposal **proposals, size_t n);
/* Waits for one proposal, unless an earlier write depends on the same records (api/write_turns.h).
 * Then nothing is proposed, and the owner resumes after that write with the proposal's `code` set
 * to ERR_OUTDATED. The owner keeps its place while it waits only for proposals and read barriers.
 */
void waiter_propose_in_turn(struct waiter *waiter, struct proposal *proposal);
/* Proposes an update of LastAccessedDate, or joins an identical one (api/first_reads.h). */
void waiter_first_read(struct waiter *waiter, struct proposal *proposal);
void waiter_change(struct waiter *waiter, struct node_change *change);
void waiter_call(struct waiter *waiter, struct peer_call *call);
/* Waits for all calls. Each call gets its own result. */
void waiter_calls(struct waiter *waiter, struct peer_call **calls, size_t n);
void waiter_probe(struct waiter *waiter, struct function_probe *probe);
void waiter_root(struct waiter *waiter, struct root_ask *ask);
void waiter_sign_in(struct waiter *waiter, struct sign_in_call *call);
/* Waits for a majority of a failover group's members (api/group_monitor.h). An item that is still
 * GROUP_ACK_WAITING afterwards has not been confirmed within `ms` milliseconds. */
void waiter_majority(struct waiter *waiter, struct majority_wait *wait, unsigned ms);
/* Resumes the owner after `ms` milliseconds. With 0, the owner resumes as soon as the worker has
 * served its other pending requests, which lets a long job yield. */
void waiter_pause(struct waiter *waiter, unsigned ms);
/* Waits until the audit trail has written waiter->record, for at most LIMIT_AUDIT_WAIT_MS. From now
 * on, the completion of an earlier wait is ignored. */
void waiter_record(struct waiter *waiter);
bool waiter_is_recorded(const struct waiter *waiter);

/* --- time --- */

/* Calls `run` (or `overdue` if NULL) after `ms`. This replaces any earlier timer or deadline. */
void waiter_timer(struct waiter *waiter, unsigned ms, waiter_fn *run);
void waiter_stop_timer(struct waiter *waiter);

#endif
