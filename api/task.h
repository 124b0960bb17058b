/* The work of an administrative operation, which the pipeline runs in its step TASK.
 *
 * A task is a chain of functions. Each function sees a new view of the state in `view`,
 * and ends in one of three ways:
 *
 * - It returns an error, which is the answer. If `err` has no message, a default is used.
 * - It returns the result of one of the waits below, which names the next function.
 * - It returns OK without a wait. The answer is then `out`, or `body` if the task has written one.
 *
 * A task starts again from its first function if this node loses the leadership before a command is
 * accepted, or if a command was built from outdated state. Tasks run on the request's worker.
 *
 * If a command has changed a secret of a failover group that needs a majority, the pipeline holds
 * the task's answer back until a majority has the change (api/routing/request_majority.h). */
#ifndef API_TASK_H
#define API_TASK_H

#include "api/operations/op.h"
#include "api/protocol/admin_wire.h"
#include "api/request.h"
#include "cluster/root_key/root_key_manager.h"
#include "rotation/functions.h"

/* Details that a task adds to its audit record. Texts must live as long as the request. */
struct task_record {
    bool is_skipped;        /* the request changes nothing, so it is audited like a read */
    bool is_quiet;          /* do not log a refusal, because anybody can cause one */
    const struct op *as;    /* an operation of another service to record in place of this one */
    const char *account;    /* the account whose resources the request is about */
    const char *identity;   /* JSON for userIdentity, if the caller came through VIA_PEER */
    const char *parameters; /* JSON for requestParameters, in place of the request's members */
    struct buf results;     /* lines of JSON for responseElements; each line becomes an event */
    struct buf events;      /* complete audit events that the request has caused, one per line */
};

struct task {
    const struct service *service;
    struct op_context *context;
    struct view *view; /* equals context->view */
    struct arena *arena;
    struct err *err;
    const struct http_request *http;

    void *in;         /* the decoded request, in which a missing string is "" */
    void *out;        /* the reply; a zeroed struct of the operation's `out` or `report` type */
    struct buf *body; /* the reply as raw bytes, if the task does not use `out` */
    void *work;       /* for the task's own use; NULL at its start */
    struct task_record record;
    bool is_committed; /* a change was made, so later errors must not imply otherwise */
    /* If set, a secret that no majority can store does not fail the task. This function then puts
     * `reason` into the reply, after the task has ended. */
    void (*on_unstorable)(struct task *task, const char *name, const char *reason);

    enum op_via via;
    enum op_site site;       /* which node runs the task; the operation's `check` may change it */
    const char *by;          /* the caller's address or "uid N", a slash, and the user's name */
    const char *signer;      /* JSON members that identify a signed caller for auditing, or NULL */
    const char *peer_region; /* from the certificate of a caller at the peer listener, or "" */
    uint64_t peer_node;      /* from the same certificate, or 0 */
    uint64_t peer_generation;
    const char *from_region; /* the region that forwarded a change of identities, or NULL */

    /* The wait functions below store their results in these members. */
    const Redoubt__Result *result;
    struct proposal **proposals;
    size_t n_proposals;
    struct peer_call *call;
    struct root_ask root;
    struct function_probe probe;

    /* The remaining members belong to the pipeline. */
    struct request *request;
    bool is_admitted; /* the caller may run the operation */
    bool is_relayed;  /* the answer comes from another node, which has recorded the request */
    bool is_waiting;
    task_fn *back; /* checks the outcome of a wait; NULL if `then` does that itself */
    task_fn *then;
    struct node_change change;
    struct node_status status;
};

/* Sets task->work to zeroed memory that lives as long as the request, and returns that memory.
 * Returns NULL if memory runs out. `fini` may be NULL. */
void *task_work_new(struct task *task, size_t size, void (*fini)(void *work));
/* Copies `text` into the request's arena and frees the buffer. Returns NULL if memory runs out. */
char *task_keep_text(struct task *task, struct buf *text);
/* Returns the node's current status, which stays valid until the next call. */
const struct node_status *task_status(struct task *task);
/* Returns ERR_LEVEL if the region is below `level`. The error message begins with `feature`. */
MUSTCHECK enum errc task_require_level(struct task *task, unsigned level, const char *feature);
/* Advises to raise the level of `region`, and returns the code of the task's error. */
static inline enum errc task_advise_level(struct task *task, const char *region) {
    return err_advise(task->err, ADVICE_LEVEL_TOO_LOW, region, "node raise-level");
}
/* Refuses a request that another node has passed on, unless that node has the root key. */
MUSTCHECK enum errc task_require_unsealed_sender(struct task *task);

/* Notes that the answer of a changing operation depends on a secret's state in `view`, even if the
 * task refuses or changes nothing. In a failover group, a majority then confirms that state. */
MUSTCHECK enum errc task_depend_on(struct task *task, const struct view *view, const char *account,
                                   const char *name);
/* Notes that the answer of a reading operation must show the acknowledged state of `group`, whose
 * primary this region is. A task that runs at the home of the identities depends on their group. */
MUSTCHECK enum errc task_depend_on_group(struct task *task, const Redoubt__Group *group);

/* --- Waits --- */

/* Waits for a read barrier: until the local state has every write acknowledged so far. */
MUSTCHECK enum errc task_read(struct task *task, task_fn *then);
/* Waits for `ms` milliseconds. With 0, it only yields to the worker's other requests. */
MUSTCHECK enum errc task_pause(struct task *task, unsigned ms, task_fn *then);

/* Proposes a command. On success, `then` runs with task->result; otherwise the task fails. */
MUSTCHECK enum errc task_propose(struct task *task, enum command_type type,
                                 const ProtobufCMessage *command, task_fn *then);
/* Like task_propose, but takes ownership of `proposal`. If it is NULL, returns ERR_NO_MEMORY. */
MUSTCHECK enum errc task_submit(struct task *task, struct proposal *proposal, task_fn *then);
/* Proposes several commands together, and borrows them. `then` checks the outcome of each. */
MUSTCHECK enum errc task_submit_all(struct task *task, struct proposal **proposals, size_t n,
                                    task_fn *then);
/* Changes the Raft membership or leader. `address` may be NULL. An error fails the task. */
MUSTCHECK enum errc task_change(struct task *task, enum node_change_kind kind, uint64_t id,
                                const char *address, task_fn *then);
/* Sends a request to this node's root key manager. `then` must check task->root.code. */
MUSTCHECK enum errc task_root(struct task *task, enum root_ask_kind kind, const char *typed,
                              task_fn *then);
/* Tests whether a rotation function can be called. `then` must check task->probe.code. */
MUSTCHECK enum errc task_probe(struct task *task, const char *account, const char *function,
                               task_fn *then);
/* Tests whether a database can be reached on behalf of `account`. Borrows `account` and `probe`
 * until `then` runs. `then` must check task->probe.code. */
MUSTCHECK enum errc task_probe_database(struct task *task, const char *account,
                                        struct database_probe *probe, task_fn *then);
/* Calls an identity provider (api/sign_in_calls.h), and borrows `call`. `then` must check
 * call->code. */
struct sign_in_call;
MUSTCHECK enum errc task_sign_in(struct task *task, struct sign_in_call *call, task_fn *then);
/* Pass this function as `then` if nothing remains to be done after a wait. */
task_fn task_done;

/* A call to another region, or to another node of this region. */
struct task_call {
    const char *region;  /* copied; NULL for a call to `node` */
    uint64_t node;       /* a call to a node requires `op` */
    const struct op *op; /* if set, the path and the body are built from `op` and `in` */
    const void *in;      /* may be NULL */
    const char *path;    /* required if `op` is NULL; otherwise an optional override */
    struct buf *body;    /* ownership is taken; required if `op` is NULL */
    unsigned timeout_ms; /* 0 for LIMIT_PEER_CALL_MS */
    bool may_be_to_witness;
    bool names_caller; /* also send task->by and task->signer, for the audit record */
};

/* Returns a call that lives as long as the request, or NULL if memory runs out. */
struct peer_call *task_call_new(struct task *task, const struct task_call *spec);
/* Makes one call. `then` must check its outcome in task->call. */
MUSTCHECK enum errc task_call(struct task *task, const struct task_call *spec, task_fn *then);
/* Makes the calls in parallel, and borrows the array. `then` checks the outcome of each. Returns
 * ERR_NO_MEMORY if any of the calls is NULL. */
MUSTCHECK enum errc task_call_all(struct task *task, struct peer_call **calls, size_t n,
                                  task_fn *then);
/* Returns true if the call has succeeded and its response could be read into *ret. */
MUSTCHECK bool task_call_read(const struct peer_call *call, const struct json_struct *table,
                              void *ret);

#endif
