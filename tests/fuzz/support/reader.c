#include "tests/fuzz/support/reader.h"

#include "api/access/authorize.h"
#include "api/feed/feed_cursor.h"
#include "api/operations/next_token.h"
#include "state/commands/valid.h"
#include "tests/fuzz/driver.h"
#include "tests/fuzz/support/inputs.pb-c.h"
#include "tests/fuzz/support/mutator.h"
#include "tests/fuzz/support/states.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

enum { PASSES_MAX = 4 };

const ProtobufCMessageDescriptor *const fuzz_input_type = &fuzz__call__descriptor;

static const Fuzz__Call *forged; /* NULL while the server's own token is followed */
static size_t n_opened;

bool fuzz_has_reached_parser(void) {
    return n_opened > 0;
}

/* --- The functions that the linker puts in place of the product's --- */

__typeof__(next_token_open) __real_next_token_open;
__typeof__(feed_cursor_open) __real_feed_cursor_open;
__typeof__(group_cursor_open) __real_group_cursor_open;

static enum errc count(enum errc code) {
    n_opened += code == OK && forged != NULL ? 1 : 0;
    return code;
}

enum errc __wrap_next_token_open(struct keyring *keyring, const struct next_token_scope *scope,
                                 const char *text, struct list_position *ret, struct err *err) {
    const Fuzz__Position *content = forged != NULL ? forged->position : NULL;
    char sealed[NEXT_TOKEN_TEXT];

    if (content != NULL) {
        struct list_position position = {
            .is_set = true, .when = content->when, .seq = content->seq};

        (void)snprintf(position.name, sizeof(position.name), "%s",
                       content->name != NULL ? content->name : "");
        CHECK(next_token_seal(keyring, scope, &position, sealed, err) == OK);
    }
    return count(__real_next_token_open(keyring, scope, content != NULL ? sealed : text, ret, err));
}

static struct group_cursor forged_cursor(void) {
    const Fuzz__Cursor *content = forged->cursor;

    return (struct group_cursor){
        .local = {.life = content->life, .index = content->index, .rights = content->rights},
        .issuer = content->issuer,
        .position = {.group = content->group,
                     .epoch = content->epoch,
                     .since = content->since,
                     .after = content->after},
        .is_roaming = content->is_roaming};
}

enum errc __wrap_feed_cursor_open(struct keyring *keyring, const struct feed_scope *scope,
                                  const char *text, struct feed_cursor *ret) {
    char sealed[FEED_CURSOR_TEXT];

    if (forged != NULL && forged->cursor != NULL) {
        const struct group_cursor cursor = forged_cursor();

        CHECK(feed_cursor_seal(keyring, &recorded_world, scope, &cursor.local, sealed) == OK);
        text = sealed;
    }
    return count(__real_feed_cursor_open(keyring, scope, text, ret));
}

enum errc __wrap_group_cursor_open(struct op_context *context, const struct feed_scope *scope,
                                   const char *text, struct group_cursor *ret) {
    char sealed[GROUP_CURSOR_TEXT];

    if (forged != NULL && forged->cursor != NULL) {
        const struct group_cursor cursor = forged_cursor();

        text = group_cursor_seal(context, scope, &cursor, sealed) == OK ? sealed : text;
    }
    return count(__real_group_cursor_open(context, scope, text, ret));
}

/* --- Calls --- */

static const struct op *find_op(enum reader_kind kind, const char *action) {
    for (size_t i = 0; action != NULL && i < op_table_len; i++) {
        const struct op *op = op_table[i];

        if (op->read != NULL && op->is_watch == (kind == READS_FEED) && op->iam_action != NULL &&
            strcmp(op->iam_action, action) == 0 && token_member(op->in) != NULL) {
            return op;
        }
    }
    return NULL;
}

/* The token goes through the decoder, which enforces its length and its pattern. */
static enum errc decode(struct op_context *context, const Fuzz__Call *call, const char *token,
                        void *in) {
    const struct shape *shape = context->op->in;
    json_t *members = json_loadb((const char *)call->members.data, call->members.len, 0, NULL);
    const bool is_set = json_object_set_new(members, token_member(shape), json_string(token)) == 0;
    char *body = is_set ? json_dumps(members, JSON_COMPACT) : NULL;
    const enum errc code = body != NULL
                               ? shape_decode(shape, (const uint8_t *)body, strlen(body),
                                              &quotas_default, context->arena, in, context->err)
                               : ERR_SERIALIZATION;

    free(body);
    json_decref(members);
    return code;
}

/* Follows run_in_view of the pipeline. A watch that still waits after a few passes must answer. */
static enum errc run(struct op_context *context, const void *in, void *out) {
    enum errc code = authorize_operation(context, context->op, in);

    code = code == OK ? context->op->read(context, in, out) : code;
    while (code == OK && context->next_turn.run != NULL) {
        const struct op_turn turn = context->next_turn;

        context->next_turn.run = NULL;
        code = turn.run(context, turn.arg);
    }
    for (unsigned n = 1; code == OK && context->watch->outcome >= WATCH_IDLE; n++) {
        CHECK(!context->watch->must_answer);
        context->watch->is_first = false;
        context->watch->must_answer = n == PASSES_MAX;
        code = context->op->read(context, in, out);
    }
    return code;
}

/* Sets *token to the reply's token, which is in the arena, or to NULL. */
static enum errc read_page(const struct op_context *base, const Fuzz__Call *call,
                           const char **token) {
    const struct op *op = base->op;
    struct watch_pass pass = {.is_first = true,
                              .is_due = call->is_due,
                              .must_answer = call->must_answer,
                              .is_majority_late = call->is_majority_late};
    struct op_context context = *base;
    void *in = arena_alloc(base->arena, op->in->size);
    void *out = arena_alloc(base->arena, op->out->size);
    AUTO(buf_fini) struct buf reply;

    CHECK(in != NULL && out != NULL);
    context.watch = &pass;
    enum errc code = decode(&context, call, *token, in);

    code = code == OK ? run(&context, in, out) : code;
    buf_init(&reply, LIMIT_REQUEST_ARENA);
    *token = NULL;
    if (code == OK) {
        shape_encode(op->out, out, &reply);
        *token = token_member(op->out) != NULL ? *shape_member(op->out, out, token_member(op->out))
                                               : NULL;
    }
    return code;
}

static void play_call(const struct op *op, const Fuzz__Call *call, struct arena *arena) {
    static const struct caller root = {.kind = CALLER_ROOT,
                                       .access_key_id = "AKIAFUZZ",
                                       .account = WORLD_ACCOUNT,
                                       .arn = "arn:aws:iam::" WORLD_ACCOUNT ":root",
                                       .partition = "aws",
                                       .user_id = WORLD_ACCOUNT};
    const struct recorded_state *state = recorded_state_get(call->state);
    struct view *view = view_new(state->engine);
    const char *token = call->token;
    struct err err = {.code = OK};
    const struct op_context context = {.op = op,
                                       .arena = arena,
                                       .world = &recorded_world,
                                       .caller = &root,
                                       .account = root.account,
                                       .region = state->region,
                                       .signed_region = region_name_is_valid(call->signed_region)
                                                            ? call->signed_region
                                                            : state->region,
                                       .view = view,
                                       .keyring = state->keyring,
                                       .quotas = &quotas_default,
                                       .now_ms = world_wall_ms(&recorded_world),
                                       .err = &err,
                                       .request_id = "fuzz",
                                       .shares_identities = true};

    CHECK(view != NULL);
    forged = call;
    if (read_page(&context, call, &token) == OK && token != NULL) {
        forged = NULL;
        CHECK(read_page(&context, call, &token) == OK);
    }
    view_free(view);
}

void reader_play(enum reader_kind kind, const uint8_t *data, size_t size) {
    AUTO(arena_fini) struct arena arena;

    arena_init(&arena, LIMIT_REQUEST_ARENA);
    ProtobufCAllocator allocator = op_allocator(&arena);
    const Fuzz__Call *call = fuzz__call__unpack(&allocator, size, data);
    const struct op *op = call != NULL ? find_op(kind, call->action) : NULL;

    if (op != NULL && call->token != NULL && call->members.len > 0) {
        play_call(op, call, &arena);
    }
}
