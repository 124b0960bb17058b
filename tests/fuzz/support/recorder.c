/* Makes a server save what it receives as inputs for the fuzz targets. The linker puts these
 * functions in front of the product's, in the program redoubt_recording only.
 *
 * Each process appends to the file TARGET.PID in RECORDED_FOLDER. A record is a whole state in the
 * format of states.h, and then a row without a key whose value is the input. */
#include "api/admin/admin.h"
#include "api/feed/feed_cursor.h"
#include "api/operations/next_token.h"
#include "api/pipeline/request_state.h"
#include "api/routing/request_coverage.h"
#include "base/bytes.h"
#include "replication/groups/group_detector.h"
#include "replication/groups/group_driver.h"
#include "replication/inbound.h"
#include "replication/wire.h"
#include "storage/state_rows.h"
#include "tests/fuzz/support/inputs.pb-c.h"
#include "tests/fuzz/support/reader.h"
#include "tests/fuzz/support/states.h"
#include "tests/fuzz/support/witness_plain.h"

#include <fcntl.h>
#include <jansson.h>
#include <openssl/pem.h>
#include <stdlib.h>
#include <unistd.h>

enum { RECORD_MAX = 64 * 1024 * 1024, PROBE_ROUNDS = 12, PROBES_SKIPPED = 16 };

__typeof__(keyring_unseal) __real_keyring_unseal;
__typeof__(group_driver_new) __real_group_driver_new;
__typeof__(inbound_prepare) __real_inbound_prepare;
__typeof__(wire_read_verdicts) __real_wire_read_verdicts;
__typeof__(peer_client_call) __real_peer_client_call;
__typeof__(request_check_list) __real_request_check_list;
__typeof__(next_token_open) __real_next_token_open;
__typeof__(feed_cursor_open) __real_feed_cursor_open;
__typeof__(group_cursor_open) __real_group_cursor_open;
__typeof__(task_work_new) __real_task_work_new;

static struct state_trailer trailer = {.is_whole = true};
static const struct shipper_options *node;

enum errc __wrap_keyring_unseal(struct keyring *keyring, const struct root_keys *keys,
                                size_t in_force, const uint8_t *origin, size_t origin_len) {
    memcpy(trailer.root_key, keys->keys[in_force], KEYRING_KEY);
    return __real_keyring_unseal(keyring, keys, in_force, origin, origin_len);
}

struct group_driver *__wrap_group_driver_new(const struct shipper_options *options,
                                             void (*wake)(void *arg), void *arg) {
    node = options;
    return __real_group_driver_new(options, wake, arg);
}

/* --- Records --- */

static void append_row(struct buf *out, const void *key, size_t key_len, const void *value,
                       size_t len) {
    uint8_t head[STATE_ROW_HEAD];

    put_le16(head, (uint16_t)key_len);
    put_le32(head + 2, (uint32_t)len);
    buf_append(out, head, sizeof(head));
    buf_append(out, key, key_len);
    buf_append(out, value, len);
}

/* `view` is NULL for a target that needs no state. */
static void save(const char *target, const struct view *view, const ProtobufCMessage *input) {
    AUTO(buf_fini) struct buf record;
    AUTO(buf_fini) struct buf encoded;
    struct state_rows *rows = view != NULL ? state_rows_new(view) : NULL;
    const uint8_t *key, *value;
    size_t key_len, len;
    char path[PATH_MAX];

    buf_init(&record, RECORD_MAX);
    buf_init(&encoded, RECORD_MAX);
    while (rows != NULL && state_rows_next(rows, &key, &key_len, &value, &len)) {
        append_row(&record, key, key_len, value, len);
    }
    CHECK((rows == NULL || state_rows_free(rows, NULL) == OK) && wire_append(&encoded, input));
    put_le64(trailer.now_ms, (uint64_t)world_wall_ms(world_system()));
    append_row(&record, "", 0, &trailer, sizeof(trailer));
    append_row(&record, "", 0, encoded.data, encoded.len);
    (void)snprintf(path, sizeof(path), RECORDED_FOLDER "/%s.%d", target, (int)getpid());
    const int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);

    CHECK(fd >= 0 && write(fd, record.data, record.len) == (ssize_t)record.len && close(fd) == 0);
}

/* --- Failover groups --- */

/* A witness's message is saved twice: as it has arrived, and in the plain form. */
static void save_step(Fuzz__Step *step, Redoubt__GroupReport *report) {
    const bool is_from_witness = strcmp(step->sender, WORLD_WITNESS) == 0;
    const char *target = is_from_witness                            ? "from_witness"
                         : strcmp(node->region, WORLD_WITNESS) == 0 ? "to_witness"
                                                                    : "group_peer";
    struct view *view = view_new(node->engine);
    Fuzz__Exchange exchange = FUZZ__EXCHANGE__INIT;

    exchange.steps = &step;
    exchange.n_steps = 1;
    save(target, view, &exchange.base);
    if (is_from_witness && report != NULL) {
        AUTO(witness_seal_fini) struct witness_seal seal;
        const Redoubt__WireBatch *request = step->request;

        witness_seal_init(&seal, view, node->keyring, report->id);
        witness_convert(&seal, WITNESS_PLAIN, report, request != NULL ? request->group_items : NULL,
                        request != NULL ? request->n_group_items : 0);
        FIELD_SET(step, is_plain, true);
        save(target, view, &exchange.base);
    }
    view_free(view);
}

enum errc __wrap_inbound_prepare(const struct inbound_context *context, const char *peer_region,
                                 const uint8_t *data, size_t len, struct proposal **ret,
                                 bool *ret_prerequisite, struct err *err) {
    AUTO(arena_fini) struct arena arena;
    ProtobufCAllocator allocator = op_allocator(&arena);
    Fuzz__Step step = FUZZ__STEP__INIT;

    arena_init(&arena, RECORD_MAX);
    step.sender = op_lend(peer_region);
    step.request = redoubt__wire_batch__unpack(&allocator, len, data);
    if (node != NULL && step.request != NULL) {
        save_step(&step, step.request->group);
    }
    return __real_inbound_prepare(context, peer_region, data, len, ret, ret_prerequisite, err);
}

enum errc __wrap_wire_read_verdicts(struct wire_memory *memory, const uint8_t *data, size_t len,
                                    Redoubt__WireVerdicts **ret) {
    AUTO(arena_fini) struct arena arena;
    ProtobufCAllocator allocator = op_allocator(&arena);
    Fuzz__Step step = FUZZ__STEP__INIT;

    arena_init(&arena, RECORD_MAX);
    step.response = redoubt__wire_verdicts__unpack(&allocator, len, data);
    if (node != NULL && step.response != NULL &&
        (step.response->group != NULL || step.response->n_groups > 0)) {
        step.sender = step.response->region;
        save_step(&step, step.response->group);
    }
    return __real_wire_read_verdicts(memory, data, len, ret);
}

static void (*probe_done)(struct peer_call *call);

static void save_probe(struct peer_call *call) {
    static unsigned n_probes;
    Fuzz__Step step = FUZZ__STEP__INIT;

    if (call->code == OK && call->status == 200 && n_probes++ % PROBES_SKIPPED == 0) {
        step.sender = op_lend(call->region);
        step.opinions =
            redoubt__group_opinions__unpack(NULL, call->response.len, call->response.data);
        FIELD_SET(&step, rounds, PROBE_ROUNDS);
        save_step(&step, NULL);
        redoubt__group_opinions__free_unpacked(step.opinions, NULL);
    }
    probe_done(call);
}

enum errc __wrap_peer_client_call(struct peer_client *client, struct peer_call *call) {
    if (strncmp(call->path, GROUP_PROBE_PATH, strlen(GROUP_PROBE_PATH)) == 0) {
        probe_done = call->done_cb;
        call->done_cb = save_probe;
    }
    return __real_peer_client_call(client, call);
}

/* --- Tokens and cursors --- */

/* The read that this thread runs, or NULL if it has no token. */
static _Thread_local const struct request *reading;

/* Both arguments may be NULL. */
static void save_call(Fuzz__Position *position, Fuzz__Cursor *cursor) {
    const struct op *op = reading->op;
    Fuzz__Call call = FUZZ__CALL__INIT;
    AUTO(buf_fini) struct buf body;

    buf_init(&body, LIMIT_HTTP_BODY);
    shape_encode(op->in, reading->in, &body);
    json_t *members = json_loadb((const char *)body.data, body.len, 0, NULL);

    CHECK(json_object_del(members, token_member(op->in)) == 0);
    char *text = json_dumps(members, JSON_COMPACT);

    FIELD_SET(&call, members, ((ProtobufCBinaryData){strlen(text), (uint8_t *)text}));
    call.action = op_lend(op->iam_action);
    call.signed_region = op_lend(reading->context.signed_region);
    call.token = op_lend(*shape_member(op->in, reading->in, token_member(op->in)));
    call.position = position;
    call.cursor = cursor;
    save(op->is_watch ? "feed_cursor" : "page_token", reading->context.view, &call.base);
    free(text);
    json_decref(members);
}

/* The pipeline calls this function just before it runs a read. */
enum errc __wrap_request_check_list(struct request *request, const struct view *view) {
    const char *member = token_member(request->op->in);

    reading = member != NULL && *shape_member(request->op->in, request->in, member) != NULL
                  ? request
                  : NULL;
    if (reading != NULL) {
        save_call(NULL, NULL);
    }
    return __real_request_check_list(request, view);
}

enum errc __wrap_next_token_open(struct keyring *keyring, const struct next_token_scope *scope,
                                 const char *text, struct list_position *ret, struct err *err) {
    const enum errc code = __real_next_token_open(keyring, scope, text, ret, err);
    Fuzz__Position position = FUZZ__POSITION__INIT;

    if (code == OK && reading != NULL) {
        FIELD_SET(&position, when, ret->when);
        FIELD_SET(&position, seq, ret->seq);
        position.name = ret->name;
        save_call(&position, NULL);
    }
    reading = NULL; /* a later grant token belongs to another request */
    return code;
}

static void save_cursor(const struct group_cursor *opened) {
    Fuzz__Cursor cursor = FUZZ__CURSOR__INIT;

    FIELD_SET(&cursor, life, opened->local.life);
    FIELD_SET(&cursor, index, opened->local.index);
    FIELD_SET(&cursor, rights, opened->local.rights);
    FIELD_SET(&cursor, issuer, opened->issuer);
    FIELD_SET(&cursor, group, opened->position.group);
    FIELD_SET(&cursor, epoch, opened->position.epoch);
    FIELD_SET(&cursor, since, opened->position.since);
    FIELD_SET(&cursor, after, opened->position.after);
    FIELD_SET(&cursor, is_roaming, opened->is_roaming);
    save_call(NULL, &cursor);
}

enum errc __wrap_feed_cursor_open(struct keyring *keyring, const struct feed_scope *scope,
                                  const char *text, struct feed_cursor *ret) {
    const enum errc code = __real_feed_cursor_open(keyring, scope, text, ret);

    if (code == OK) {
        save_cursor(&(struct group_cursor){.local = *ret});
    }
    return code;
}

enum errc __wrap_group_cursor_open(struct op_context *context, const struct feed_scope *scope,
                                   const char *text, struct group_cursor *ret) {
    const enum errc code = __real_group_cursor_open(context, scope, text, ret);

    if (code == OK) {
        save_cursor(ret);
    }
    return code;
}

/* --- Renewals --- */

/* The result is in the task's arena. */
static ProtobufCBinaryData der_of(struct task *task, const char *member) {
    BIO *text = BIO_new_mem_buf(*shape_member(task->context->op->in, task->in, member), -1);
    char *name = NULL, *headers = NULL;
    unsigned char *data = NULL;
    long len = 0;

    CHECK(text != NULL && PEM_read_bio(text, &name, &headers, &data, &len) == 1);
    uint8_t *copy = arena_alloc(task->arena, (size_t)len);

    CHECK(copy != NULL);
    memcpy(copy, data, (size_t)len);
    OPENSSL_free(name);
    OPENSSL_free(headers);
    OPENSSL_free(data);
    BIO_free(text);
    return (ProtobufCBinaryData){(size_t)len, copy};
}

/* A request is saved twice: as its parts, and as its body. */
static void save_renewal(struct task *task) {
    Fuzz__Renewal renewal = FUZZ__RENEWAL__INIT;
    Fuzz__Renewal whole;

    renewal.region = op_lend(task->service->region);
    renewal.peer_region = op_lend(task->peer_region);
    FIELD_SET(&renewal, peer_node, task->peer_node);
    FIELD_SET(&renewal, peer_generation, task->peer_generation);
    FIELD_SET(&renewal, is_from_witness, strcmp(task->peer_region, WORLD_WITNESS) == 0);
    FIELD_SET(&renewal, is_revival, task->context->op == &op_admin_revive_certificate);
    whole = renewal;
    FIELD_SET(&whole, body, ((ProtobufCBinaryData){task->http->body.len, task->http->body.data}));
    FIELD_SET(&renewal, certificate, der_of(task, "certificate"));
    FIELD_SET(&renewal, request, der_of(task, "request"));
    renewal.hosts = op_lend(*shape_member(task->context->op->in, task->in, "hosts"));
    save("renewal", NULL, &renewal.base);
    save("renewal", NULL, &whole.base);
}

/* Both operations begin with a call of this function. */
void *__wrap_task_work_new(struct task *task, size_t size, void (*fini)(void *work)) {
    if (task->context->op == &op_admin_renew_certificate ||
        task->context->op == &op_admin_revive_certificate) {
        save_renewal(task);
    }
    return __real_task_work_new(task, size, fini);
}
