/* Requests of administrators, and of nodes that join: each goes to the leader of the group, runs
 * there, and is answered once, in JSON (api/admin/admin_wire.h).
 *
 *   admin_begin -> who leads? -> here: the row's run -> waits (a command, a change) -> answer
 *                    ^        \-> another node: its peer listener, POST /v1/admin -> its answer
 *                    \-- it does not lead (any more): every row can be run again
 *
 * For admin_listener.c and join_endpoint.c. Everything here runs on the exchange's worker; how it
 * waits is in api/waiter.h. The answer of a row with an event waits for its record (docs/audit.md).
 */
#ifndef API_ADMIN_ADMIN_REQUEST_H
#define API_ADMIN_ADMIN_REQUEST_H

#include "api/admin/admin_record.h"
#include "api/admin/admin_wire.h"
#include "api/administration.h"
#include "api/node_trust.h"
#include "api/request.h"
#include "api/waiter.h"

struct admin_request;
typedef void admin_fn(struct admin_request *admin);

struct admin_row {
    const char *method;
    const char *path;
    bool is_local;  /* may be asked for at the administrator's listener; else by other nodes only */
    bool needs_id;  /* a member's */
    admin_fn *run;  /* at the leader */
    admin_fn *look; /* before anybody is asked who leads; where there is `run` too, that follows
                        with admin_lead */
    const char *event; /* of the audit trail; NULL: it changes nothing */
    bool needs_record; /* it is not done without one, and its answer stays here */
    /* As a signed request has it; NULL: it is for the socket, or for other nodes, alone. */
    const struct op *op;
};
extern const struct admin_row admin_rows[];
extern const size_t admin_rows_len;
/* Of an operation in the table. */
const struct admin_row *admin_row_of(const struct op *op);
/* Of the peer listener: takes a request of this API, whole, from a node of the region. */
#define ADMIN_FORWARD_PATH "/v1/admin"
/* Answers what does not become an admin request. */
void admin_refuse(struct exchange *exchange, enum errc code, const char *reason);
/* NULL: no such row. */
const struct admin_row *admin_row_find(const char *method, const char *path, size_t path_len);

struct admin_request {
    struct waiter waiter; /* the first member */
    const struct admin_row *row;
    const struct service *service;
    unsigned tries;
    unsigned asks;  /* of a region whether it lives (failover_endpoint.c) */
    admin_fn *back; /* looks at what was waited for, */
    admin_fn *then; /* and goes on with this */
    bool is_forwarded;
    uint64_t from_node;     /* that was asked; 0: this one */
    enum node_trust trust;  /* in that node */
    struct signed_ask from; /* what a signed request is answered by; without `op`: it was none, or
                               another node was asked */
    struct admin_ask ask;
    struct admin_event event;
    bool is_strangers; /* anybody can ask this, and as often as they like: no refusal is logged */

    /* The answer, while its record is being written. */
    int status;
    bool is_committed; /* something of it is: from then on a failure to answer is no refusal */
    struct buf answer;

    struct node_change change;
    struct proposal *proposal; /* owned */
    struct root_ask root;
    struct function_probe probe;
    struct peer_call *call; /* owned */
    struct proposal **many; /* owned, as they are: of admin_propose_all */
    size_t n_many;

    char next[FAILOVER_PLACE_TEXT + 1]; /* where the next page begins */

    int64_t expires_ms;         /* of a new token, which is in ask.token */
    struct buf certificate;     /* for a node that joins: PEM */
    struct node_status *seen;   /* owned: the group as it was when it was looked at */
    struct failover_page *page; /* owned: secrets that this is about */
    void *work;                 /* the row's own, between its steps; owned: work_free(work) */
    void (*work_free)(void *work);
};

/* Takes what is in `ask` (moved into the admin request), and answers, now or later. */
void admin_begin(struct exchange *exchange, const struct service *service,
                 const struct admin_row *row, struct admin_ask *ask, bool is_forwarded);
/* The same of a signed request, which is answered like any other of the API. */
void admin_begin_signed(struct exchange *exchange, const struct service *service,
                        struct signed_ask *ask);

/* Reads the body and begins. `id` not 0: it is asked for this node, whatever the body says. */
void admin_take(struct exchange *exchange, const struct service *service,
                const struct admin_row *row, const struct buf *body, uint64_t id,
                bool is_forwarded);

/* --- for the rows --- */

/* The one answer, and the end of the admin request as far as the caller is concerned. */
void admin_reply(struct admin_request *admin, const struct buf *body);
/* The same of a struct. */
void admin_reply_json(struct admin_request *admin, const struct json_struct *table,
                      const void *answer);
/* The same of nothing more than yes: {"done": true}. */
void admin_reply_done(struct admin_request *admin);
void admin_fail(struct admin_request *admin, enum errc code, const char *fmt, ...)
    PRINTF_LIKE(3, 4);
/* A command; `then` runs when its result is OK. Everything else is answered. */
void admin_propose(struct admin_request *admin, enum command_type type,
                   const ProtobufCMessage *command, admin_fn *then);
/* As many commands as are in `many`, at once, so that they share log entries; `then` runs when all
 * have been answered, whatever it was, and looks at each. */
void admin_propose_all(struct admin_request *admin, admin_fn *then);
/* `then` runs when the local state holds all that was acknowledged before. */
void admin_read(struct admin_request *admin, admin_fn *then);
/* To the leader, whose `run` goes on. */
void admin_lead(struct admin_request *admin);
/* Likewise, after a moment, when this node has ceased to lead before anything could happen. */
void admin_lead_again(struct admin_request *admin);
/* The answer in admin->call goes to the client as it came. False: it is no answer of a listener
 * like this one, and nothing was done. */
MUSTCHECK bool admin_reply_called(struct admin_request *admin);
/* Gives the client of a signed request the response in admin->call, which another region has made
 * for that request. */
void admin_reply_forwarded(struct admin_request *admin);
/* Whether ask->how has this whole word. Spaces or commas separate its words. */
bool admin_how_has(const struct admin_ask *ask, const char *word);
/* Refuses the request and returns false if ask.how has a word that is not among `words`, which are
 * separated by spaces. */
MUSTCHECK bool admin_needs_how(struct admin_request *admin, const char *words);
/* This node's root keys, with admin->ask.typed; `then` looks at admin->root. */
void admin_root(struct admin_request *admin, enum root_ask_kind kind, admin_fn *then);
/* Whether a rotation function can be called, that of ask.account; `then` looks at
 * admin->probe.code. `function` is borrowed until then. */
void admin_probe(struct admin_request *admin, const char *function, admin_fn *then);
/* A change of the group; likewise. `address` may be NULL. */
void admin_change(struct admin_request *admin, enum node_change_kind kind, uint64_t id,
                  const char *address, admin_fn *then);
/* The request is asked again of `node`; what it answers goes to the admin request's client.
 * `instead` (may be NULL) runs when it answers nothing of use. */
void admin_forward(struct admin_request *admin, uint64_t node, admin_fn *instead);
/* `body`, which is taken, goes to a peer listener; `then` finds in admin->call what came of it. */
struct region_question {
    const char *path;
    uint64_t node;       /* of our own region; 0: any of the region */
    unsigned timeout_ms; /* 0: LIMIT_PEER_CALL_MS */
    bool send_once;      /* see struct peer_call */
};
void admin_ask_region(struct admin_request *admin, const char *region,
                      const struct region_question *question, struct buf *body, admin_fn *then);
/* Such a call by itself, to be asked with the next function; takes what is in `body`. Returns
 * owned; NULL without memory. */
struct peer_call *admin_call_new(const char *region, const struct region_question *question,
                                 struct buf *body);
/* The same request for another node of this region. It leaves no record there. */
struct peer_call *admin_call_of(const struct admin_request *admin, uint64_t node,
                                unsigned timeout_ms);
/* All of them at once, which stay the caller's (admin->work); `then` runs when each has come back,
 * whatever became of it. */
void admin_ask_all(struct admin_request *admin, struct peer_call **calls, size_t n, admin_fn *then);
/* `then` runs when the worker has looked after its other exchanges. */
void admin_pause(struct admin_request *admin, admin_fn *then);
/* The group as this node sees it now. Owned by the admin request; NULL (and answered) without
 * memory. */
const struct node_status *admin_look(struct admin_request *admin);
/* The region is at the level that this command needs; else answered. */
MUSTCHECK bool admin_needs_level(struct admin_request *admin, enum command_type type);

/* For what the operations of AWS's services share with the administrator's API. All borrowed. */
struct op_context admin_context(const struct admin_request *admin, struct view *view,
                                struct arena *arena, struct err *err);

#endif
