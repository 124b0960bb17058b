/* What the pipeline's test puts in the place of the folders below the pipeline: the HTTP listener,
 * the node, the peer client, the store, the credentials, the inbound side; and a table of three
 * operations. For one program only: it defines functions. */
#ifndef TESTS_UNIT_API_PIPELINE_FAKES_H
#define TESTS_UNIT_API_PIPELINE_FAKES_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/access/copy_access.h"
#include "api/access/signer.h"
#include "api/access/user_groups.h"
#include "api/admin_effects.h"
#include "api/kms/op_kms.h"
#include "api/listeners/admin_listener.h"
#include "api/peer/compare_endpoint.h"
#include "api/peer/directory_endpoint.h"
#include "api/peer/duplicate_endpoint.h"
#include "api/peer/key_use_endpoint.h"
#include "api/peer/known_node_lists.h"
#include "api/peer/ping_endpoint.h"
#include "api/peer/primaries_endpoint.h"
#include "api/peer/probe_endpoint.h"
#include "api/request.h"
#include "api/serving/currency_check.h"
#include "api/serving/recovery.h"
#include "api/serving/vitals.h"
#include "api/sign_in_calls.h"
#include "api/status/overview_checks.h"
#include "api/watch_hub.h"
#include "base/limits.h"
#include "replication/inbound.h"
#include "rotation/functions.h"
#include "state/commands/link_message.h"
#include "storage/directory.h"
#include "storage/vault.h"
#include "tests/unit/api/state_fakes.h"
#include "tests/unit/support/admin_ops_fake.h"
#include "tests/unit/support/command_table_fake.h"

/* --- the fakes --- */

struct exchange {
    struct http_request request;
    const char *peer_region;
    uint64_t peer_node;
    unsigned replies;
    int status;
    char headers[512];
    char body[4096]; /* of the last reply, or its raw bytes */
};

struct worker_timer {
    bool runs;
    unsigned ms;
    void (*run)(void *arg);
    void *arg;
};

/* All that the fakes know and were told. */
static struct {
    struct worker_task *posted[8];
    size_t n_posted;
    struct worker_timer timers[4];
    enum errc barrier;
    bool is_follower;
    bool is_new_leader; /* that has not applied what was acknowledged before it led */
    bool lacks_room;
    bool is_overloaded;
    uint64_t leader;
    uint64_t age_ms;
    enum errc ask;
    struct ticket *tickets[4]; /* taken, not yet answered */
    size_t n_tickets;
    unsigned asked;
    enum errc propose;
    struct proposal *proposals[8]; /* taken, not yet done */
    size_t n_proposals;
    unsigned proposed;
    size_t proposed_touches;
    enum errc call;
    struct peer_call *pending_call;
    unsigned called;
    unsigned views;
    enum errc inbound;
    unsigned inbound_prerequisites;
    /* what the operations do */
    enum errc read_code;
    enum errc prepare_code;
    enum errc reply_code; /* of a write that is committed */
    unsigned prerequisites;
    unsigned prepared;
    bool is_first_read;
    const char *function; /* that a write needs; NULL: none */
    const struct rotation_event *begins;
    const char *target; /* ARN of what it is about */
    enum errc probe;
    struct function_probe *pending_probe;
    unsigned probed;
    /* who signs: a key of the directory, unless it is 0 of the credentials file */
    uint64_t revision;
    bool is_revoked;
    char seen_id[64];
} fake;

const struct http_request *exchange_request(const struct exchange *exchange) {
    return &exchange->request;
}
struct worker *exchange_worker(const struct exchange *exchange) {
    return NULL;
}
const char *exchange_peer_region(const struct exchange *exchange) {
    return exchange->peer_region;
}
bool exchange_peer_is_witness(const struct exchange *exchange) {
    return false;
}
uint64_t exchange_peer_generation(const struct exchange *exchange) {
    return 0;
}
uint64_t exchange_peer_node(const struct exchange *exchange) {
    return exchange->peer_node;
}
const char *exchange_remote(const struct exchange *exchange) {
    return "192.0.2.7:4711";
}
void exchange_client(const struct exchange *exchange, char *out, size_t size) {
    (void)snprintf(out, size, "192.0.2.7");
}
bool exchange_is_connected(const struct exchange *e) {
    return true;
}
bool exchange_is_encrypted(const struct exchange *exchange) {
    return true;
}

static void keep(char *out, size_t size, const void *data, size_t len) {
    assert_true(len < size);
    if (len > 0) {
        memcpy(out, data, len);
    }
    out[len] = '\0';
}

void exchange_reply(struct exchange *exchange, const struct http_response *response) {
    exchange->replies++;
    exchange->status = response->status;
    keep(exchange->headers, sizeof(exchange->headers), response->headers,
         response->headers != NULL ? strlen(response->headers) : 0);
    keep(exchange->body, sizeof(exchange->body), response->body, response->body_len);
    http_request_fini(&exchange->request); /* as the listener does: gone with the reply */
}
bool exchange_is_balanced(const struct exchange *exchange) {
    return false;
}
void exchange_close_after(struct exchange *exchange) {
}
void exchange_reply_raw(struct exchange *exchange, const uint8_t *data, size_t len) {
    exchange->replies++;
    exchange->status = -1;
    keep(exchange->body, sizeof(exchange->body), data, len);
    http_request_fini(&exchange->request);
}

void worker_post(struct worker *worker, struct worker_task *task) {
    assert_true(fake.n_posted < ARRAY_LEN(fake.posted));
    fake.posted[fake.n_posted++] = task;
}
void worker_aside(struct worker *worker, struct message *item, worker_aside_fn *run, void *arg) {
    item->next = NULL;
    run(arg, item, true);
}
struct worker_timer *worker_timer_start(struct worker *worker, unsigned ms, void (*run)(void *arg),
                                        void *arg) {
    struct worker_timer *timer = fake.timers;

    while (timer->runs) {
        timer++;
        assert_true(timer < fake.timers + ARRAY_LEN(fake.timers));
    }
    *timer = (struct worker_timer){.runs = true, .ms = ms, .run = run, .arg = arg};
    return timer;
}
void worker_timer_cancel(struct worker_timer *timer) {
    if (timer != NULL) {
        assert_true(timer->runs);
        timer->runs = false;
    }
}

/* No fake operation is a watch. */
unsigned watch_wait_ms(const void *in) {
    return 0;
}
uint64_t watch_hub_group_changes(const struct watch_hub *hub) {
    return 0;
}
unsigned watch_hub_suggested_wait_s(const struct watch_hub *hub) {
    return 0;
}
bool watch_hub_has_room(struct watch_hub *hub, const struct exchange *exchange, uint64_t caller,
                        size_t n_keys) {
    return false;
}
enum errc watch_hub_park(struct watch_hub *hub, struct watcher *watcher,
                         const struct watch_key *keys, size_t n_keys, unsigned ms) {
    return ERR_NO_MEMORY;
}

enum errc node_read_barrier(const struct node *node) {
    return fake.barrier;
}
void node_status(const struct node *node, struct node_status *ret) {
    *ret = (struct node_status){.role = fake.is_follower ? "follower" : "leader",
                                .id = 1,
                                .leader = fake.leader,
                                .ready = fake.barrier == OK};
}
enum { REMOVED_NODE = 99 };
bool node_has_member(const struct node *node, uint64_t id) {
    return id != 0 && id != REMOVED_NODE;
}
bool node_is_leader(const struct node *node) {
    return !fake.is_follower;
}
bool node_is_current_leader(const struct node *node) {
    return !fake.is_follower && !fake.is_new_leader;
}
bool node_lacks_room(const struct node *node) {
    return fake.lacks_room;
}
bool node_is_overloaded(const struct node *node) {
    return fake.is_overloaded;
}
uint64_t node_leader(const struct node *node) {
    return fake.leader;
}
uint64_t node_age_ms(const struct node *node) {
    assert_int_equal(fake.views, 0); /* it is no older than this says */
    return fake.age_ms;
}
enum errc node_ask(struct node *node, struct ticket *ticket) {
    fake.asked++;
    if (fake.ask == OK) {
        assert_true(fake.n_tickets < ARRAY_LEN(fake.tickets));
        fake.tickets[fake.n_tickets++] = ticket;
    }
    return fake.ask;
}
struct proposal *proposal_new(enum command_type type, const ProtobufCMessage *command) {
    struct proposal *proposal = calloc(1, sizeof(*proposal));

    assert_non_null(proposal);
    proposal->type = type;
    fake.proposed_touches =
        type == COMMAND_SECRETS_TOUCH ? ((const Redoubt__SecretsTouch *)command)->n_items : 0;
    return proposal;
}
void proposal_free(struct proposal *proposal) {
    if (proposal != NULL) {
        free(proposal->result);
        free(proposal);
    }
}
enum errc node_propose(struct node *node, struct proposal *proposal) {
    fake.proposed++;
    if (fake.propose == OK) {
        fake.proposals[fake.n_proposals++] = proposal;
    }
    return fake.propose;
}

enum errc node_change_ask(struct node *node, struct node_change *change) {
    return ERR_UNAVAILABLE;
}

struct peer_call *peer_call_new(void) {
    struct peer_call *call = calloc(1, sizeof(*call));

    assert_non_null(call);
    buf_init(&call->body, LIMIT_PEER_BODY);
    buf_init(&call->response, LIMIT_PEER_BODY);
    return call;
}
void peer_call_free(struct peer_call *call) {
    if (call != NULL) {
        buf_fini(&call->body);
        buf_fini(&call->response);
        free(call);
    }
}
bool peer_client_is_overloaded(const struct peer_client *client) {
    return fake.is_overloaded;
}
enum errc peer_client_call(struct peer_client *client, struct peer_call *call) {
    assert_null(fake.pending_call);
    fake.called++;
    fake.pending_call = fake.call == OK ? call : NULL;
    return fake.call;
}

/* These parts have tests of their own. */
void admin_forwarded_handle(struct exchange *exchange, const struct service *at) {
    fail();
}
void compare_handle(struct exchange *exchange, const struct service *at) {
    fail();
}
void directory_handle(struct exchange *exchange, const struct service *at) {
    fail();
}

void key_uses_page_handle(struct exchange *exchange, const struct service *at) {
    fail();
}

void key_uses_store_handle(struct exchange *exchange, const struct service *at) {
    fail();
}
void primaries_handle(struct exchange *exchange, const struct service *at) {
    fail();
}
void recovery_handle(struct exchange *exchange, const struct service *at) {
    fail();
}
void duplicate_handle(struct exchange *exchange, const struct service *at) {
    fail();
}
void duplicate_check_handle(struct exchange *exchange, const struct service *at) {
    fail();
}
void recovery_note_claim(const struct service *at, const char *claimant) {
    fail();
}
bool recovery_find_sponsor(const struct service *at, const char *region, char out[REGION_TEXT]) {
    return false;
}
void currency_handle(struct exchange *exchange, const struct service *service) {
    fail();
}
void probe_handle(struct exchange *exchange, const struct service *at) {
    fail();
}

void vitals_handle(struct exchange *exchange, const struct service *at) {
    fail();
}
void ping_handle(struct exchange *exchange, const struct service *at) {
    fail();
}
void own_certificate_handle(struct exchange *exchange, const struct service *at) {
    fail();
}
void probe_for_handle(struct exchange *exchange, const struct service *at) {
    fail();
}
enum errc admin_effects_check(struct op_context *context, const struct service *at, void *in) {
    fail();
    return ERR_ACCESS_DENIED;
}

void peer_client_cancel(struct peer_client *client, struct peer_call *call) {
    atomic_store(&call->is_cancelled, true);
}

enum errc functions_probe(struct functions *functions, struct function_probe *probe) {
    assert_null(fake.pending_probe);
    fake.probed++;
    fake.pending_probe = fake.probe == OK ? probe : NULL;
    return fake.probe;
}

struct view *view_new(struct engine *engine) {
    fake.views++;
    return (struct view *)&fake;
}
void view_free(struct view *view) {
    fake.views--;
}
enum errc root_key_manager_ask(struct root_key_manager *manager, struct root_ask *ask) {
    return ERR_UNAVAILABLE;
}
enum errc sign_in_calls_submit(struct sign_in_calls *calls, struct sign_in_call *call) {
    return ERR_UNAVAILABLE;
}
/* No secrets: what requests are about is not there. */
enum errc view_secret(const struct view *view, const char *account, const char *name,
                      Redoubt__Secret **ret) {
    assert_int_equal(fake.views, 1);
    *ret = NULL;
    return OK;
}
enum errc view_secret_labelled(const struct view *view, const char *account, const char *name,
                               Redoubt__Secret **ret) {
    return view_secret(view, account, name, ret);
}
bool directory_name(struct directory_name *out, enum directory_kind kind, const char *account,
                    const char *name) {
    return false;
}
enum errc view_directory(const struct view *view, Redoubt__Directory **ret) {
    return OK;
}
enum errc view_directory_entry(const struct view *view, const char *name,
                               Redoubt__DirectoryEntry **ret) {
    return OK;
}
enum errc vault_resolve_key(const struct view *view, const char *account, const char *kms_key_id,
                            char **ret, struct err *err) {
    return err_default(err, ERR_INVALID_PARAMETER);
}
bool vault_account_of(const char *arn, char ret[LIMIT_ACCOUNT + 1]) {
    return false;
}
void link_failure_message(const char *name, const Redoubt__Link *link, char out[LINK_MESSAGE + 1]) {
    (void)snprintf(out, LINK_MESSAGE + 1, "Verdict %u for %s.", (unsigned)link->failure, name);
}
void group_failure_message(const char *name, const Redoubt__Link *link,
                           char out[LINK_MESSAGE + 1]) {
    link_failure_message(name, link, out);
}
enum errc copy_access_note(struct op_context *context, struct op_command *command) {
    return OK;
}
bool kms_is_same_key(struct op_context *context, const void *in, const char *text) {
    return false;
}
enum errc kms_target(struct op_context *context, const void *in, struct op_target *ret) {
    return OK;
}
enum errc view_level(const struct view *view, unsigned *ret) {
    *ret = command_levels.newest;
    return OK;
}
enum errc user_groups_read(struct op_context *context, const Redoubt__User *user,
                           struct user_groups *ret) {
    ret->n = ret->n_missing = 0;
    return OK;
}

enum errc view_applied(const struct view *view, uint64_t *ret) {
    *ret = 42;
    return OK;
}

static const struct identity root = {.access_key_id = "AKIDEXAMPLE", .account = "123456789012"};
static const char secret_key[] = "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY";

const struct identity *credentials_find(const struct credentials *credentials,
                                        const char *access_key_id) {
    return strcmp(access_key_id, root.access_key_id) == 0 && fake.revision == 0 ? &root : NULL;
}
enum errc credentials_check_session(const struct credentials *credentials,
                                    const struct identity *identity,
                                    const struct sigv4_claim *claim, int64_t now_ms,
                                    struct err *err) {
    return claim->security_token == NULL ? OK : err_default(err, ERR_UNRECOGNIZED_CLIENT);
}
void credentials_signing_key(struct credentials *credentials, const struct identity *identity,
                             const struct sigv4_claim *claim, uint8_t out[32]) {
    struct secret key;

    assert_true(secret_init_copy(&key, secret_key, sizeof(secret_key) - 1));
    sigv4_signing_key(&key, claim->date, claim->region, claim->service, out);
    secret_fini(&key);
}

/* The directory's keys have tests of their own (access/sessions.c). */
enum errc signer_find(const struct signers *signers, const struct sigv4_claim *claim,
                      int64_t now_ms, struct arena *arena, const struct caller **ret,
                      uint8_t ret_key[32]) {
    struct caller *caller = arena_alloc(arena, sizeof(*caller));

    if (fake.revision == 0 || fake.is_revoked) {
        return ERR_UNRECOGNIZED_CLIENT;
    }
    *caller = (struct caller){.kind = CALLER_ROOT,
                              .access_key_id = root.access_key_id,
                              .account = root.account,
                              .arn = "arn:aws:iam::123456789012:root",
                              .revision = fake.revision};
    credentials_signing_key(NULL, &root, claim, ret_key);
    *ret = caller;
    return OK;
}
bool signer_was_deleted_without_record(struct engine *engine, const char *access_key_id) {
    return false;
}
bool signer_is_revoked(struct engine *engine, const char *access_key_id) {
    return false;
}
enum errc signer_may_differ(const struct view *view, const struct caller *caller, bool *ret) {
    *ret = caller->revision != 0 && caller->revision != fake.revision;
    return OK;
}

enum errc inbound_prepare(const struct inbound_context *context, const char *peer_region,
                          const uint8_t *data, size_t len, struct proposal **ret,
                          bool *ret_prerequisite, struct err *err) {
    if (fake.inbound != OK) {
        return err_default(err, fake.inbound);
    }
    assert_int_equal(len, 5);
    assert_memory_equal(data, "batch", 5);
    assert_string_equal(peer_region, "eu-west-1");
    *ret = proposal_new(COMMAND_INBOUND_BATCH, NULL);
    *ret_prerequisite = fake.inbound_prerequisites > 0;
    fake.inbound_prerequisites -= *ret_prerequisite ? 1 : 0;
    return OK;
}
enum errc inbound_answer(const struct inbound_context *context, const Redoubt__Result *result,
                         struct buf *out) {
    buf_append_str(out, "verdicts");
    return OK;
}

/* --- three operations --- */

#define READ_IN(X)                                                                                 \
    X(STR, id, "SecretId", F_REQ | F_SECRET_ID, 1, 2048, NULL)                                     \
    X(INT, n, "N", F_NONE, 0, SHAPE_NO_MAX, NULL)
#define READ_OUT(X) X(STR, name, "Name", F_NONE, 0, SHAPE_NO_MAX, NULL)
DECLARE_SHAPE_STRUCT(read_in, READ_IN)
#define SHAPE_SELF struct read_in
DEFINE_SHAPE(read_in, READ_IN)
#undef SHAPE_SELF
DECLARE_SHAPE_STRUCT(read_out, READ_OUT)
#define SHAPE_SELF struct read_out
DEFINE_SHAPE(read_out, READ_OUT)
#undef SHAPE_SELF

static const ProtobufCMessage some_message;
static Redoubt__SecretsTouch some_reads = REDOUBT__SECRETS_TOUCH__INIT;

static enum errc read_run(struct op_context *context, const void *in, void *out) {
    const struct read_in *ask = in;
    struct read_out *reply = out;

    assert_non_null(context->view);
    assert_string_equal(context->caller->account, "123456789012");
    assert_string_equal(context->region, "us-east-1");
    (void)snprintf(fake.seen_id, sizeof(fake.seen_id), "%s", ask->id);
    if (fake.read_code != OK) {
        return err_set(context->err, fake.read_code, "read says no");
    }
    reply->name = arena_printf(context->arena, "%s%s", ask->id, context->stale ? " (stale)" : "");
    context->first_reads = fake.is_first_read ? &some_reads : NULL;
    return OK;
}

static enum errc write_prepare(struct op_context *context, const void *in, struct op_command *ret) {
    assert_non_null(context->view);
    fake.prepared++;
    context->target = fake.target != NULL ? fake.target : context->target;
    if (fake.prepare_code != OK) {
        return fake.prepare_code; /* without a sentence */
    }
    if (fake.function != NULL &&
        (context->probed == NULL || strcmp(context->probed, fake.function) != 0)) {
        ret->probe = fake.function;
        return OK;
    }
    if (fake.function != NULL && context->probe_code != OK) {
        return err_set(context->err, ERR_ACCESS_DENIED, "cannot be called");
    }
    *ret = (struct op_command){
        .type = COMMAND_SECRET_PUT, .message = &some_message, .begins = fake.begins};
    if (fake.prerequisites > 0) {
        fake.prerequisites--;
        ret->prerequisite = true;
    }
    return OK;
}

static enum errc write_reply(struct op_context *context, const void *in,
                             const Redoubt__Result *result, void *out) {
    assert_null(context->view);
    ((struct read_out *)out)->name = "written";
    return fake.reply_code;
}

static const struct op read_op = {.name = "GetSecretValue",
                                  .iam_action = "secretsmanager:GetSecretValue",
                                  .class = OP_READ,
                                  .resource = RESOURCE_SECRET,
                                  .in = &read_in_shape,
                                  .out = &read_out_shape,
                                  .errors = ERRS(ERR_RESOURCE_NOT_FOUND),
                                  .read = read_run};
static const struct op write_op = {.name = "PutSecretValue",
                                   .iam_action = "secretsmanager:PutSecretValue",
                                   .class = OP_WRITE,
                                   .resource = RESOURCE_SECRET,
                                   .in = &read_in_shape,
                                   .out = &read_out_shape,
                                   .errors = ERRS(ERR_RESOURCE_EXISTS),
                                   .prepare = write_prepare,
                                   .reply = write_reply};
static const struct op stateless_op = {.name = "GetRandomPassword",
                                       .iam_action = "secretsmanager:GetRandomPassword",
                                       .class = OP_READ,
                                       .stateless = true,
                                       .resource = RESOURCE_ANY,
                                       .in = &read_in_shape,
                                       .out = &read_out_shape,
                                       .errors = ERRS(ERR_INVALID_PARAMETER),
                                       .read = read_run};
static const struct op credentials_op = {.name = "GetSessionToken",
                                         .iam_action = "sts:GetSessionToken",
                                         .class = OP_READ,
                                         .gives_credentials = true,
                                         .resource = RESOURCE_ANY,
                                         .in = &read_in_shape,
                                         .out = &read_out_shape,
                                         .errors = ERRS(ERR_INVALID_PARAMETER),
                                         .read = read_run};
const struct op *const op_table[] = {&read_op, &write_op, &stateless_op, &credentials_op};
const size_t op_table_len = ARRAY_LEN(op_table);

#endif
