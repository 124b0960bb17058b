#include "api/admin/admin_request.h"

#include "api/admin/join_endpoint.h"
#include "api/admin/signed_answer.h"
#include "api/admin/watched_reads.h"
#include "api/response.h"
#include "base/check.h"
#include "base/log.h"
#include "base/wipe.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    ANSWER_MAX = 512 * 1024,
    SENTENCE = 512,
    TRIES = 10,
    AGAIN_MS = 200, /* a new leader is known everywhere after a heartbeat */
};

static struct admin_request *admin_of(struct waiter *waiter) {
    return CONTAINER_OF(waiter, struct admin_request, waiter);
}

static void admin_fini(struct waiter *waiter) {
    struct admin_request *admin = admin_of(waiter);

    proposal_free(admin->proposal);
    for (size_t i = 0; i < admin->n_many; i++) {
        proposal_free(admin->many[i]);
    }
    free(admin->many);
    peer_call_free(admin->call);
    buf_fini(&admin->certificate);
    admin_event_fini(&admin->event);
    buf_fini(&admin->answer);
    signed_ask_fini(&admin->from);
    admin_ask_fini(&admin->ask);
    free(admin->seen);
    free(admin->page);
    if (admin->work != NULL) {
        admin->work_free(admin->work);
    }
}

static void admin_answer(struct admin_request *admin, int status, const struct buf *body) {
    if (admin->from.op != NULL) {
        signed_answer(waiter_end(&admin->waiter), admin->service, &admin->from, status, body);
        return;
    }
    response_send_bytes(waiter_end(&admin->waiter), status, "application/json", body->data,
                        body->len);
}

/* --- the record before the answer --- */

/* Whoever is at the socket repairs the node, also one without a working sink. So most of what is
 * asked there is answered without a record, which waits for a sink; what was signed is not. */
static bool needs_record(const struct admin_request *admin) {
    return admin->row->needs_record || admin->ask.signer != NULL;
}

static void answer_kept(struct admin_request *admin) {
    if (admin->answer.failed && admin->status == 200) {
        admin->status = admin_status_of(ERR_OUTCOME_UNKNOWN); /* there is no memory to say more */
        buf_reset(&admin->answer);
    }
    if (!waiter_is_recorded(&admin->waiter) && needs_record(admin) && admin->status == 200) {
        admin->status = admin_status_of(ERR_OUTCOME_UNKNOWN);
        buf_reset(&admin->answer);
        admin_error_write(&admin->answer, ERR_OUTCOME_UNKNOWN,
                          "It was done, but the audit trail has taken no record of it in time, and "
                          "without one its answer is not given. Look how things stand.");
    }
    admin_answer(admin, admin->status, &admin->answer);
}

/* A signed read that changes nothing, the same as before: by whom and of what, whatever its id is.
 */
static bool is_repeated(const struct admin_request *admin) {
    const bool is_read = admin->row->op->class == OP_READ || admin->event.is_nothing;
    struct admin_ask ask = admin->ask;
    struct buf what;
    bool ret;

    if (!is_read) {
        return false;
    }
    buf_init(&what, LIMIT_SIGNER + LIMIT_HTTP_BODY);
    buf_append(&what, ask.signer, strcspn(ask.signer, "}"));
    ask.signer = NULL;
    buf_append_str(&what, admin->row->path);
    admin_ask_write(&what, &ask);
    ret = !what.failed && watched_reads_repeat(admin->service->watched_reads, what.data, what.len,
                                               world_mono_ms(admin->service->world));
    buf_fini(&what);
    return ret;
}

/* The node that did it, or refused it, leaves the record; a node that passed it on does not. */
static bool leaves_record(const struct admin_request *admin, enum errc code) {
    if (admin->service->trail == NULL || (admin->is_forwarded && code == ERR_NOT_LEADER)) {
        return false;
    }
    return admin->ask.signer != NULL && admin->row->op != NULL
               ? code != OK || !is_repeated(admin)
               : admin->row->event != NULL && !admin->event.is_nothing;
}

/* The end of what this node does; `reason` is of a failure. */
static void admin_end(struct admin_request *admin, enum errc code, const char *reason,
                      const struct buf *body) {
    int status = code == OK ? 200 : admin_status_of(code);

    if (!leaves_record(admin, code)) {
        admin_answer(admin, status, body);
        return;
    }
    admin->status = status;
    buf_init(&admin->answer, body->len + ANSWER_MAX);
    buf_append(&admin->answer, body->data, body->len);
    admin_record_write(&admin->waiter.record.events, admin, code, reason);
    admin->back = answer_kept;
    waiter_record(&admin->waiter);
}

void admin_reply(struct admin_request *admin, const struct buf *body) {
    if (body->failed) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
    } else {
        admin_end(admin, OK, NULL, body);
    }
}

void admin_reply_json(struct admin_request *admin, const struct json_struct *table,
                      const void *answer) {
    struct buf body;

    buf_init(&body, ADMIN_ANSWER_MAX);
    json_struct_write(&body, table, answer);
    admin_reply(admin, &body);
    buf_fini(&body);
}

void admin_reply_done(struct admin_request *admin) {
    static const char done[] = "{\"done\":true}";

    admin_end(admin, OK, NULL,
              &(struct buf){.data = (uint8_t *)(uintptr_t)done, .len = strlen(done)});
}

void admin_fail(struct admin_request *admin, enum errc code, const char *fmt, ...) {
    char sentence[SENTENCE];
    struct buf body;
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(sentence, sizeof(sentence), fmt, args);
    va_end(args);
    if (admin->is_committed && code == ERR_NO_MEMORY) {
        const size_t len = strlen(sentence);
        code = ERR_OUTCOME_UNKNOWN;
        (void)snprintf(sentence + len, sizeof(sentence) - len,
                       "%s A change was made before that: look how things stand, then ask again.",
                       len > 0 && sentence[len - 1] == '.' ? "" : ".");
    }
    /* Between nodes "not the leader" is a word of its own: the asker knows that nothing happened.
     * To a person it is a moment to wait. */
    if (code == ERR_NOT_LEADER && !admin->is_forwarded) {
        code = ERR_UNAVAILABLE;
    }
    if (!admin->is_strangers) {
        LOG_INFO("admin.refused", F_STR("path", admin->row->path),
                 F_STR("error", admin_error_name(code)), F_STR("reason", sentence));
    }
    buf_init(&body, ANSWER_MAX);
    admin_error_write(&body, code, sentence);
    admin_end(admin, code, sentence, &body);
    buf_fini(&body);
}

static void fail_plainly(struct admin_request *admin, enum errc code) {
    admin_fail(admin, code, "%s", errc_sentence(code));
}

/* --- waiting --- */

static void admin_overdue(struct waiter *waiter) {
    admin_fail(admin_of(waiter), ERR_OUTCOME_UNKNOWN,
               "It takes longer than expected and may still happen. Look how things stand, then "
               "ask again.");
}

static void admin_resume(struct waiter *waiter) {
    struct admin_request *admin = admin_of(waiter);

    admin->back(admin);
}

void admin_pause(struct admin_request *admin, admin_fn *then) {
    admin->back = then;
    waiter_pause(&admin->waiter, 0);
}

/* Who was asked does not lead any more; a leader that is to be removed hands over first, for one.
 * Between nodes the one who asked goes on from here. */
void admin_lead_again(struct admin_request *admin) {
    if (admin->is_forwarded || ++admin->tries >= TRIES) {
        admin_fail(admin, ERR_NOT_LEADER, "The leader has just changed. Try again.");
    } else {
        admin->back = admin_lead;
        waiter_pause(&admin->waiter, AGAIN_MS);
    }
}

/* --- commands, and changes of the group --- */

/* `reason` may be NULL or empty. */
static void changed(struct admin_request *admin, enum errc code, const char *reason) {
    if (code == ERR_NOT_LEADER) {
        admin_lead_again(admin);
    } else if (code != OK) {
        admin_fail(admin, code, "%s",
                   reason != NULL && reason[0] != '\0' ? reason : errc_sentence(code));
    } else {
        admin->is_committed = true;
        admin->then(admin);
    }
}

static void proposal_back(struct admin_request *admin) {
    const struct proposal *proposal = admin->proposal;

    if (proposal->code != OK) {
        changed(admin, proposal->code, NULL);
    } else {
        changed(admin, (enum errc)proposal->result->code, proposal->result->message);
    }
}

void admin_propose(struct admin_request *admin, enum command_type type,
                   const ProtobufCMessage *command, admin_fn *then) {
    proposal_free(admin->proposal);
    admin->proposal = proposal_new(type, command);
    if (admin->proposal == NULL) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
        return;
    }
    admin->back = proposal_back;
    admin->then = then;
    waiter_propose(&admin->waiter, &admin->proposal, 1);
}

static void many_back(struct admin_request *admin) {
    for (size_t i = 0; i < admin->n_many; i++) {
        const struct proposal *proposal = admin->many[i];
        if (proposal->code == OK && proposal->result->code == OK) {
            admin->is_committed = true;
        }
    }
    admin->then(admin);
}

void admin_propose_all(struct admin_request *admin, admin_fn *then) {
    admin->back = many_back;
    admin->then = then;
    waiter_propose(&admin->waiter, admin->many, admin->n_many);
}

static void change_back(struct admin_request *admin) {
    changed(admin, admin->change.code, admin->change.reason);
}

void admin_change(struct admin_request *admin, enum node_change_kind kind, uint64_t id,
                  const char *address, admin_fn *then) {
    admin->change = (struct node_change){.kind = kind, .id = id};
    if (address != NULL) {
        (void)snprintf(admin->change.address, sizeof(admin->change.address), "%s", address);
    }
    admin->back = change_back;
    admin->then = then;
    waiter_change(&admin->waiter, &admin->change);
}

/* --- questions --- */

static void read_back(struct admin_request *admin) {
    enum errc code = admin->waiter.ticket.code;

    if (code == OK) {
        admin->then(admin);
    } else {
        admin_fail(admin, code == ERR_BUSY ? ERR_BUSY : ERR_UNAVAILABLE, "%s", errc_sentence(code));
    }
}

void admin_read(struct admin_request *admin, admin_fn *then) {
    admin->back = read_back;
    admin->then = then;
    waiter_read(&admin->waiter);
}

static void root_back(struct admin_request *admin) {
    if (admin->root.code == ERR_BUSY) {
        fail_plainly(admin, ERR_BUSY);
        return;
    }
    if (admin->root.code == OK && admin->root.kind != ROOT_LOOK) {
        admin->is_committed = true;
    }
    admin->then(admin);
}

void admin_root(struct admin_request *admin, enum root_ask_kind kind, admin_fn *then) {
    admin->root =
        (struct root_ask){.kind = kind, .typed = admin->ask.typed != NULL ? admin->ask.typed : ""};
    admin->back = root_back;
    admin->then = then;
    waiter_root(&admin->waiter, &admin->root);
}

static void probe_back(struct admin_request *admin) {
    if (admin->probe.code == ERR_BUSY) {
        fail_plainly(admin, ERR_BUSY);
    } else {
        admin->then(admin);
    }
}

void admin_probe(struct admin_request *admin, const char *function, admin_fn *then) {
    admin->probe = (struct function_probe){
        .name = {.arn = function, .region = admin->service->region, .account = admin->ask.account}};
    admin->back = probe_back;
    admin->then = then;
    waiter_probe(&admin->waiter, &admin->probe);
}

/* --- calls --- */

struct peer_call *admin_call_new(const char *region, const struct region_question *question,
                                 struct buf *body) {
    struct peer_call *call = body->failed ? NULL : peer_call_new();

    if (call == NULL) {
        buf_fini(body);
        return NULL;
    }
    call->region = region;
    call->node = question->node;
    call->path = question->path;
    call->timeout_ms = question->timeout_ms;
    call->send_once = question->send_once;
    call->content_type = "application/octet-stream";
    call->body = *body;
    buf_init(body, 0);
    return call;
}

void admin_ask_region(struct admin_request *admin, const char *region,
                      const struct region_question *question, struct buf *body, admin_fn *then) {
    struct peer_call *call = admin_call_new(region, question, body);

    peer_call_free(admin->call);
    admin->call = call;
    if (call == NULL) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
        return;
    }
    admin->back = then;
    waiter_call(&admin->waiter, call);
}

void admin_ask_all(struct admin_request *admin, struct peer_call **calls, size_t n,
                   admin_fn *then) {
    admin->back = then;
    waiter_calls(&admin->waiter, calls, n);
}

/* --- another node --- */

static bool has_answer(const struct peer_call *call) {
    return call->code == OK && call->response.len > 0 && call->response.data[0] == '{';
}

bool admin_reply_called(struct admin_request *admin) {
    const struct peer_call *call = admin->call;

    if (!has_answer(call)) {
        return false;
    }
    admin_answer(admin, call->status, &call->response);
    return true;
}

void admin_reply_forwarded(struct admin_request *admin) {
    signed_relay(waiter_end(&admin->waiter), &admin->from, &admin->call->response);
}

static void call_back(struct admin_request *admin) {
    const struct peer_call *call = admin->call;
    bool is_json = has_answer(call);

    if (admin->then != NULL && (!is_json || call->status != 200)) {
        admin->then(admin);
    } else if (is_json && call->status == admin_status_of(ERR_NOT_LEADER) &&
               admin->row->run != NULL) {
        admin_lead_again(admin);
    } else if (is_json) {
        admin_answer(admin, call->status, &call->response);
    } else if (call->code == ERR_BUSY) {
        fail_plainly(admin, ERR_BUSY);
    } else if (call->is_unsent && admin->row->run == NULL) {
        /* The request was for one particular node, so the leader cannot answer instead. */
        admin_fail(admin, ERR_UNAVAILABLE,
                   "The node that has the answer cannot be reached, or is no member of the region. "
                   "Check it with: redoubt node list");
    } else if (call->is_unsent && admin->tries + 1 < TRIES) {
        admin_lead_again(admin); /* it is gone, and another one may lead soon */
    } else if (call->code == OK || call->is_unsent) {
        admin_fail(admin, ERR_UNAVAILABLE, "The leader cannot be reached from here. Try again.");
    } else {
        admin_fail(admin, ERR_OUTCOME_UNKNOWN,
                   "The leader was lost before it answered, and may have done it. Look how things "
                   "stand, then ask again.");
    }
}

/* The same request, with this body, as the other node's listener reads it. */
static void write_request(struct buf *out, const struct admin_request *admin,
                          const struct admin_ask *ask) {
    struct buf body;

    buf_init(&body, LIMIT_HTTP_BODY);
    admin_ask_write(&body, ask);
    buf_printf(out, "%s %s HTTP/1.1\r\nHost: leader\r\nContent-Length: %zu\r\n\r\n",
               admin->row->method, admin->row->path, body.len);
    buf_append(out, body.data, body.len);
    out->failed = out->failed || body.failed;
    buf_fini(&body);
}

struct peer_call *admin_call_of(const struct admin_request *admin, uint64_t node,
                                unsigned timeout_ms) {
    const struct region_question question = {
        .path = ADMIN_FORWARD_PATH, .node = node, .timeout_ms = timeout_ms};
    struct admin_ask ask = admin->ask;
    struct buf body;

    ask.signer = NULL;
    buf_init(&body, LIMIT_HTTP_BODY + LIMIT_HTTP_HEAD);
    write_request(&body, admin, &ask);
    return admin_call_new(admin->service->region, &question, &body);
}

void admin_forward(struct admin_request *admin, uint64_t node, admin_fn *instead) {
    const struct region_question question = {.path = ADMIN_FORWARD_PATH,
                                             .node = node,
                                             .timeout_ms = instead != NULL ? LIMIT_PEER_CONNECT_MS
                                                                           : LIMIT_ADMIN_MS,
                                             .send_once = admin->row->event != NULL};
    struct buf body;

    buf_init(&body, LIMIT_HTTP_BODY + LIMIT_HTTP_HEAD);
    write_request(&body, admin, &admin->ask);
    admin->then = instead;
    admin_ask_region(admin, admin->service->region, &question, &body, call_back);
}

/* --- who leads --- */

/* Better before than after it was done, as for requests. */
static bool lacks_record(const struct admin_request *admin) {
    const struct trail *trail = admin->service->trail;

    return needs_record(admin) && trail != NULL && !trail_is_working(trail);
}

static void ticket_back(struct admin_request *admin) {
    const struct ticket *ticket = &admin->waiter.ticket;

    if (ticket->code == ERR_UNAVAILABLE) {
        admin_fail(admin, ERR_UNAVAILABLE, "This node knows of no leader now. Try again.");
    } else if (ticket->code != OK) {
        fail_plainly(admin, ticket->code);
    } else if (ticket->is_self && lacks_record(admin)) {
        admin_fail(admin, ERR_UNAVAILABLE, "%s", errc_sentence(ERR_UNRECORDED));
    } else if (ticket->is_self) {
        admin->row->run(admin);
    } else if (admin->is_forwarded) {
        fail_plainly(admin, ERR_NOT_LEADER);
    } else {
        admin_forward(admin, ticket->leader, NULL);
    }
}

void admin_lead(struct admin_request *admin) {
    admin->back = ticket_back;
    /* Between nodes the one who asked waits for a leader. */
    waiter_ask(&admin->waiter, TICKET_LEADER,
               admin->is_forwarded ? world_mono_ms(admin->service->world) : 0);
}

/* A sealed node may read, so that its administrator can find out what is wrong. It may pass on a
 * join, which the token authorizes, and it may rejoin itself. It may not change anything else, or
 * name the signer of a request for the audit trail. */
static bool needs_root_key(const struct admin_request *admin) {
    const struct admin_row *row = admin->row;

    if (admin->ask.signer != NULL) {
        return true;
    }
    if (strcmp(row->path, REJOIN_PATH) == 0) {
        return admin->ask.id != admin->from_node;
    }
    return strcmp(row->path, JOIN_PATH) != 0 &&
           (row->event != NULL || (row->op != NULL && row->op->class == OP_WRITE));
}

static void refuse_node(struct admin_request *admin) {
    wipe_free(admin->ask.signer);
    admin->ask.signer = NULL;
    if (admin->trust == NODE_UNVERIFIABLE) {
        /* A sealed leader gives up its leadership, so ERR_NOT_LEADER makes the caller retry at the
         * next leader. An operation without `run` addresses this particular node, and no other node
         * could answer it. */
        admin_fail(
            admin, admin->row->run != NULL ? ERR_NOT_LEADER : ERR_UNAVAILABLE,
            "The node that has to answer is sealed, so it cannot verify a request from "
            "another node. Unseal it (redoubt key unseal), or run the command on that node.");
        return;
    }
    /* A node that wants to rejoin asks another member after ERR_UNAVAILABLE. */
    admin_fail(admin, admin->row->is_local ? ERR_ACCESS_DENIED : ERR_UNAVAILABLE,
               "Node %016" PRIx64 " is sealed, so the leader takes no change from it. Unseal that "
               "node (redoubt key unseal), or run the command on the leader or an unsealed node.",
               admin->from_node);
}

static void admin_first(struct waiter *waiter) {
    struct admin_request *admin = admin_of(waiter);

    if (admin->trust != NODE_TRUSTED && needs_root_key(admin)) {
        refuse_node(admin);
    } else if (admin->row->needs_id && admin->ask.id == 0) {
        admin_fail(admin, ERR_MALFORMED, "id: of which node?");
    } else if (admin->row->look != NULL) {
        admin->row->look(admin);
    } else {
        admin_lead(admin);
    }
}

static struct admin_request *admin_new(struct exchange *exchange, const struct service *service,
                                       const struct admin_row *row, struct admin_ask *ask) {
    static const struct waiter_kind kind = {.resume = admin_resume,
                                            .overdue = admin_overdue,
                                            .fini = admin_fini,
                                            .limit_ms = LIMIT_ADMIN_MS};
    struct admin_request *admin = waiter_new(sizeof(*admin), &kind, exchange, service);

    if (admin == NULL) {
        admin_ask_fini(ask);
        return NULL;
    }
    admin->row = row;
    admin->service = service;
    admin->ask = *ask;
    wipe(ask, sizeof(*ask));
    buf_init(&admin->certificate, ANSWER_MAX);
    return admin;
}

void admin_begin(struct exchange *exchange, const struct service *service,
                 const struct admin_row *row, struct admin_ask *ask, bool is_forwarded) {
    struct admin_request *admin;

    if (!is_forwarded) { /* only a node of this region is believed who has signed */
        wipe_free(ask->signer);
        ask->signer = NULL;
    }
    admin = admin_new(exchange, service, row, ask);
    if (admin != NULL) {
        admin->is_forwarded = is_forwarded;
        admin->from_node = is_forwarded ? exchange_peer_node(exchange) : 0;
        admin->trust = is_forwarded ? node_trust_of(exchange, service) : NODE_TRUSTED;
        waiter_start(&admin->waiter, admin_first);
    }
}

/* What the pipeline has decoded is what the listener of the socket would have read. */
void admin_begin_signed(struct exchange *exchange, const struct service *service,
                        struct signed_ask *signed_ask) {
    const struct admin_row *row = admin_row_of(signed_ask->op);
    struct admin_request *admin = NULL;
    struct admin_ask ask;
    struct err err;
    enum errc code = admin_ask_read(signed_ask->body.data, signed_ask->body.len, &ask, &err);

    if (code != OK) {
        signed_refuse(exchange, service, signed_ask, code, err.message);
    } else {
        ask.signer = signed_ask->signer;
        signed_ask->signer = NULL;
        admin = admin_new(exchange, service, row, &ask);
    }
    if (admin == NULL) {
        signed_ask_fini(signed_ask);
        return;
    }
    admin->from = *signed_ask;
    waiter_start(&admin->waiter, admin_first);
}

/* --- for the rows --- */

const struct node_status *admin_look(struct admin_request *admin) {
    if (admin->seen == NULL) {
        admin->seen = calloc(1, sizeof(*admin->seen));
    }
    if (admin->seen == NULL) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
        return NULL;
    }
    node_status(admin->service->node, admin->seen);
    return admin->seen;
}

bool admin_needs_level(struct admin_request *admin, enum command_type type) {
    const struct command_kind *kind = command_kind_find((uint16_t)type);
    const struct node_status *status = admin_look(admin);

    CHECK(kind != NULL);
    if (status == NULL) {
        return false;
    }
    if (status->level < kind->level) {
        admin_fail(admin, ERR_LEVEL,
                   "The region is at level %u, this needs %u. When all of its nodes run this "
                   "release: redoubt node raise-level",
                   status->level, kind->level);
        return false;
    }
    return true;
}

struct op_context admin_context(const struct admin_request *admin, struct view *view,
                                struct arena *arena, struct err *err) {
    const struct service *service = admin->service;

    return (struct op_context){.arena = arena,
                               .world = service->world,
                               .region = service->region,
                               .regions = service->regions,
                               .view = view,
                               .policies = service->policies,
                               .keyring = service->keyring,
                               .now_ms = world_wall_ms(service->world),
                               .err = err};
}
