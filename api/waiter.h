/* An answer that has to wait: for the leader, for a command to be committed, for another node, for
 * the audit trail. Embedded, as the first member, by what answers: a client's request, an
 * administrator's, an endpoint for other nodes.
 *
 * It promises that the exchange is answered once and within a bounded time, that what comes back
 * after the answer was decided finds nobody, and that the memory stays as long as another thread
 * has a pointer into it.
 *
 * Worker's thread only, in turns: in each the owner answers, or starts one wait, which goes on in
 * `resume`. What comes back on another thread is passed on with worker_post; what was refused goes
 * on at the end of the same turn, with the reason in the place of the answer. */
#ifndef API_WAITER_H
#define API_WAITER_H

#include "api/http/http_server.h"
#include "audit/entry.h"
#include "cluster/raft/node.h"
#include "cluster/root_key/root_key_manager.h"
#include "net/peer_client.h"
#include "rotation/functions.h"

#include <stdatomic.h>

struct service;
struct waiter;
typedef void waiter_fn(struct waiter *waiter);

struct waiter_kind {
    waiter_fn *resume;  /* what was waited for is back */
    waiter_fn *overdue; /* it is not, in time: answers */
    waiter_fn *late;    /* it is back after the answer was decided: for the log; may be NULL */
    waiter_fn *fini;    /* frees what the owner has, but not the owner; may be NULL */
    unsigned limit_ms;  /* from the first wait until `overdue`, unless a timer runs already */
    const char *event;  /* of the log, where waiter_answer refuses */
};

struct waiter {
    uint32_t magic;
    const struct waiter_kind *kind;
    const struct service *service; /* borrowed */
    struct exchange *exchange;     /* NULL once it was answered */
    struct worker *worker;
    struct worker_timer *timer;
    waiter_fn *on_time;
    unsigned limit_ms;         /* the kind's, unless the owner changes it */
    bool is_out;               /* something below has a pointer into the owner */
    bool is_back;              /* the owner goes on at the end of this turn */
    bool is_decided;           /* the answer is, and waits for its record */
    bool is_recording;         /* the audit trail has `record` */
    atomic_size_t n_out;       /* things, while is_out */
    struct worker_task task;   /* the way back from another thread */
    struct ticket ticket;      /* of waiter_ask and waiter_read */
    struct audit_entry record; /* of waiter_record */
    struct worker_task on_record;
};

/* A zeroed struct of `size` bytes with its waiter in front; the waiter frees it. NULL without
 * memory: the exchange was answered then. */
void *waiter_new(size_t size, const struct waiter_kind *kind, struct exchange *exchange,
                 const struct service *service);
/* The first turn; the waiter may be gone afterwards. */
void waiter_start(struct waiter *waiter, waiter_fn *run);

/* --- the one answer --- */

/* The exchange, to be answered now. The owner stays until the end of the turn. */
struct exchange *waiter_end(struct waiter *waiter);
/* To another node: 200 and the body, or the code's status and sentence. */
void waiter_answer(struct waiter *waiter, enum errc code, const struct buf *body);
/* For `overdue`: the same with ERR_UNAVAILABLE. */
void waiter_give_up(struct waiter *waiter);

/* --- waits: the last thing that an owner does in a turn --- */

/* The node, until `deadline_ms` (monotonic; 0: for LIMIT_ELECTION_WAIT_MS). */
void waiter_ask(struct waiter *waiter, enum ticket_kind kind, uint64_t deadline_ms);
/* Until the local state holds all that was acknowledged before; at once where that is known. */
void waiter_read(struct waiter *waiter);
/* Each has its own outcome. The array and what is in it stay the owner's, as below. */
void waiter_propose(struct waiter *waiter, struct proposal **proposals, size_t n);
/* Of a day's first read, which may share another one's (api/first_reads.h). */
void waiter_first_read(struct waiter *waiter, struct proposal *proposal);
void waiter_change(struct waiter *waiter, struct node_change *change);
void waiter_call(struct waiter *waiter, struct peer_call *call);
/* Likewise each by itself. */
void waiter_calls(struct waiter *waiter, struct peer_call **calls, size_t n);
void waiter_probe(struct waiter *waiter, struct function_probe *probe);
void waiter_root(struct waiter *waiter, struct root_ask *ask);
/* 0: until the worker has looked after its other exchanges. */
void waiter_pause(struct waiter *waiter, unsigned ms);
/* Until the audit trail has waiter->record, or LIMIT_AUDIT_WAIT_MS are over. The answer is decided:
 * what was waited for before does not matter any more. */
void waiter_record(struct waiter *waiter);
bool waiter_is_recorded(const struct waiter *waiter);

/* --- time --- */

/* The waiter's only timer, in place of the deadline or another one. `run` NULL: `overdue`. */
void waiter_timer(struct waiter *waiter, unsigned ms, waiter_fn *run);
void waiter_stop_timer(struct waiter *waiter);

#endif
