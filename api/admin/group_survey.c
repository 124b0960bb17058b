#include "api/admin/group_survey.h"

#include "base/bytes.h"
#include "model/json_text.h"

enum {
    NAMES_MAX = 20,   /* the pending names that a member lists for `failover-group show` */
    NAMES_SCAN = 2000 /* the pending names that it searches for failures */
};

#define STATE_IN(X) IN_GROUP(X, F_REQ)
#define ORDER_IN(X) STATE_IN(X) IN_HOW(X, F_NONE) IN_DOCUMENT(X) IN_CALLER(X)
DECLARE_SHAPE_STRUCT(in, ORDER_IN)
OP_IN_SUBSET(state, STATE_IN)
OP_IN_SUBSET(order, ORDER_IN)

/* The texts are the messages of struct member_state, as group_pack encodes them. */
#define OUT(X)                                                                                     \
    OUT_MEMBER(X, STR, group)                                                                      \
    OUT_MEMBER(X, STR, log) OUT_MEMBER(X, STR, own) OUT_MEMBER(X, INT, now_ms)
OP_OUT(OUT)

/* --- Calls between regions --- */

bool group_trusts(const struct service *service, const char *region) {
    return service->identity_home != NULL && peer_regions_know(service->regions, region) &&
           !peer_regions_is_isolated(service->regions, region) &&
           !peer_regions_have_cloud(service->regions, region);
}

enum errc group_require_trust(struct task *task, const char *region) {
    return group_trusts(task->service, region)
               ? OK
               : err_set(task->err, ERR_INVALID_PARAMETER,
                         "%s is not a peer of %s that runs Redoubt and shares its identities. See "
                         "`redoubt region list`.",
                         region, task->service->region);
}

enum errc group_call_once(struct task *task, const char *region, const struct op *op,
                          const void *in, task_fn *then) {
    const struct task_call spec = {.region = region, .op = op, .in = in};

    task->call = task->arena->failed ? NULL : task_call_new(task, &spec);
    if (task->call != NULL) {
        task->call->send_once = true;
    }
    return task_call_all(task, &task->call, 1, then);
}

const char *group_caller(struct task *task) {
    AUTO(json_text_release) json_t *signer = NULL;
    const char *text =
        task->signer != NULL ? arena_printf(task->arena, "{%s}", task->signer) : NULL;
    const char *arn = NULL;

    if (text != NULL && json_text_parse((const uint8_t *)text, strlen(text), &signer, NULL) == OK) {
        arn = json_string_value(json_object_get(json_object_get(signer, "userIdentity"), "arn"));
    }
    return arn != NULL ? arena_strdup(task->arena, arn) : task->by;
}

enum errc group_admit_peer(struct task *task, const char **principal, const char *caller) {
    struct buf identity;

    *principal = task->via == VIA_PEER ? task->peer_region : *principal;
    buf_init(&identity, LIMIT_SIGNER);
    json_text_behind(&identity, "{\"type\":\"Region\",\"principalId\":", *principal,
                     strlen(*principal));
    json_text_behind(&identity, ",\"onBehalfOf\":", caller, strlen(caller));
    buf_append_u8(&identity, '}');
    task->record.identity = task_keep_text(task, &identity);
    if (task->record.identity == NULL) {
        return ERR_NO_MEMORY;
    }
    return group_trusts(task->service, *principal)
               ? OK
               : err_set(task->err, ERR_ACCESS_DENIED,
                         "%s does not share its identities with the calling region, so the two "
                         "cannot be members of one failover group.",
                         task->service->region);
}

enum errc group_call_outcome(struct task *task, const struct peer_call *call) {
    if (call->code != OK) {
        const bool may_be_done = call->send_once && !call->is_unsent;

        return err_set(task->err, may_be_done ? ERR_OUTCOME_UNKNOWN : ERR_UNAVAILABLE,
                       "%s does not answer.%s Try again when %s reaches that region.", call->region,
                       may_be_done ? " The change may have been made." : "", task->service->region);
    }
    if (call->status == 200) {
        return OK;
    }
    if (call->response.len > 0 && call->response.data[0] == '{') {
        const enum errc code = admin_error_read(call->status, &call->response, task->err);

        return task->err->code = code == ERR_NOT_LEADER ? ERR_UNAVAILABLE : code;
    }
    return err_set(task->err, call->status >= 500 ? ERR_UNAVAILABLE : ERR_INVALID_REQUEST,
                   "%s refused the request (HTTP status %d). Check that it runs this release, and "
                   "that %s is a peer that shares its identities.",
                   call->region, call->status, task->service->region);
}

enum errc group_relay_answer(struct task *task) {
    const enum errc code = group_call_outcome(task, task->call);

    if (code == OK) {
        buf_append(task->body, task->call->response.data, task->call->response.len);
    }
    return code;
}

bool group_call_read(struct task *task, const struct peer_call *call, const struct shape *shape,
                     void *ret) {
    struct err ignored = {.code = OK};

    return call->code == OK && call->status == 200 &&
           shape_decode(shape, call->response.data, call->response.len, &quotas_default,
                        task->arena, ret, &ignored) == OK;
}

const char *group_pack(struct task *task, const ProtobufCMessage *message) {
    const size_t len = protobuf_c_message_get_packed_size(message);
    uint8_t *bytes = arena_alloc(task->arena, len + 1);
    char *text = arena_alloc(task->arena, 2 * len + 1);

    if (bytes == NULL || text == NULL) {
        return NULL;
    }
    hex_encode(bytes, protobuf_c_message_pack(message, bytes), text);
    return text;
}

void *group_unpack(struct task *task, const ProtobufCMessageDescriptor *type, const char *text) {
    ProtobufCAllocator allocator = op_allocator(task->arena);
    const size_t len = text != NULL ? strlen(text) : 0;
    uint8_t *bytes = arena_alloc(task->arena, len / 2 + 1);

    return text != NULL && bytes != NULL && hex_decode(text, len, bytes, len / 2)
               ? protobuf_c_message_unpack(type, &allocator, len / 2, bytes)
               : NULL;
}

static bool mappings_are_readable(Redoubt__GroupMapping *const *mappings, size_t n) {
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < mappings[i]->n_names; k++) {
            if (mappings[i]->names[k]->region == NULL || mappings[i]->names[k]->name == NULL) {
                return false;
            }
        }
    }
    return true;
}

bool group_config_is_readable(const Redoubt__GroupConfig *config) {
    if (config == NULL || config->name == NULL || config->account == NULL ||
        config->prefix == NULL || config->n_members > LIMIT_GROUP_MEMBERS) {
        return false;
    }
    for (size_t i = 0; i < config->n_members; i++) {
        if (config->members[i]->region == NULL) {
            return false;
        }
    }
    return mappings_are_readable(config->keys, config->n_keys) &&
           mappings_are_readable(config->functions, config->n_functions);
}

/* --- This region's state --- */

enum errc group_read_all(struct task *task, Redoubt__Groups **ret) {
    const enum errc code = view_groups(task->view, ret);

    if (code == OK && *ret != NULL && !op_keep(task->arena, *ret)) {
        *ret = NULL;
        return ERR_NO_MEMORY;
    }
    return code;
}

struct name_list {
    struct arena *arena;
    Redoubt__GroupPeer *own;
    bool wants_failures;
    unsigned scanned;
};

static bool list_pending(void *arg, const Redoubt__GroupPending *pending) {
    struct name_list *list = arg;

    if (!list->wants_failures || pending->failure != 0) {
        Redoubt__GroupPending *copy = arena_alloc(list->arena, sizeof(*copy));

        if (copy == NULL) {
            return false;
        }
        redoubt__group_pending__init(copy);
        copy->name = arena_strdup(list->arena, pending->name);
        FIELD_SET(copy, failure, pending->failure);
        list->own->names[list->own->n_names++] = copy;
    }
    return list->own->n_names < NAMES_MAX && ++list->scanned < NAMES_SCAN;
}

static enum errc read_own_state(struct task *task, const char *name, struct member_state *ret) {
    Redoubt__Groups *groups = NULL;
    enum errc code = group_read_all(task, &groups);

    *ret = (struct member_state){.region = task->service->region,
                                 .answers = true,
                                 .group = code == OK ? groups_find_name(groups, name) : NULL,
                                 .now_ms = task->context->now_ms};
    if (ret->group == NULL) {
        return code;
    }
    code = view_group_log(task->view, ret->group->id, &ret->log);
    if (code != OK || ret->log == NULL) {
        return code != OK ? code : ERR_INTERNAL_SERVICE;
    }
    if (!op_keep(task->arena, ret->log)) {
        return ERR_NO_MEMORY;
    }
    ret->own = arena_alloc(task->arena, sizeof(*ret->own));
    Redoubt__GroupPending **names =
        arena_alloc(task->arena, NAMES_MAX * sizeof(Redoubt__GroupPending *));
    if (ret->own == NULL || names == NULL) {
        return ERR_NO_MEMORY;
    }
    redoubt__group_peer__init(ret->own);
    ret->own->names = names;
    ret->own->has_cursor = true;
    struct name_list list = {task->arena, ret->own, ret->log->failed > 0, 0};
    code = view_group_head(task->view, ret->group->id, &ret->own->cursor);
    if (code == OK) {
        code = view_each_group_pending(task->view, ret->group->id, "", list_pending, &list);
    }
    return code == OK ? op_done(task->context) : code;
}

static enum errc read_group_state(struct task *task) {
    struct out *out = task->out;
    struct member_state state;
    const enum errc code = read_own_state(task, ((const struct in *)task->in)->group, &state);

    out->now_ms = op_int(state.now_ms);
    if (code == OK && state.group != NULL) {
        out->group = group_pack(task, &state.group->base);
        out->log = group_pack(task, &state.log->base);
        out->own = group_pack(task, &state.own->base);
    }
    return code;
}

const struct op op_admin_read_group_state = {
    ADMIN_OP(READ, "ReadGroupState", "POST /v1/groups/state", VIA_PEER),
    .summary = "Send this region's records of a failover group to a trusted peer",
    .in = &state_shape,
    .out = &out_shape,
    .admin.site = RUNS_HERE,
    .admin.run = read_group_state,
};

/* --- The survey --- */

static bool epoch_is_readable(const Redoubt__GroupEpoch *epoch) {
    return epoch != NULL && epoch->region != NULL;
}

static bool state_is_readable(const struct member_state *state) {
    const Redoubt__Group *group = state->group;
    bool is_readable = group != NULL && state->log != NULL && state->own != NULL &&
                       group_config_is_readable(group->config) && epoch_is_readable(group->epoch) &&
                       epoch_is_readable(group->promised) &&
                       (group->handover == NULL || epoch_is_readable(group->handover->epoch));

    for (size_t i = 0; is_readable && i < state->log->n_peers; i++) {
        const Redoubt__GroupPeer *peer = state->log->peers[i];

        is_readable =
            peer->region != NULL && (peer->promised == NULL || epoch_is_readable(peer->promised));
    }
    return is_readable;
}

static struct member_state state_of_call(struct task *task, const struct peer_call *call) {
    struct out out = {.group = NULL};
    struct member_state state = {.region = call->region,
                                 .answers = group_call_read(task, call, &out_shape, &out)};

    if (!state.answers || out.group == NULL) {
        return state;
    }
    state.group = group_unpack(task, &redoubt__group__descriptor, out.group);
    state.log = group_unpack(task, &redoubt__group_log__descriptor, out.log);
    state.own = group_unpack(task, &redoubt__group_peer__descriptor, out.own);
    state.now_ms = out.now_ms.value;
    return state_is_readable(&state) ? state : (struct member_state){.region = call->region};
}

static bool is_newer(const Redoubt__Group *group, const Redoubt__Group *than) {
    const int order = group_epoch_compare(group->epoch, than->epoch);

    return order > 0 || (order == 0 && group->config->version > than->config->version);
}

static enum errc survey_done(struct task *task) {
    struct group_survey *survey = task->work;
    const enum errc code = read_own_state(task, survey->name, &survey->states[0]);

    survey->n = 1;
    survey->newest = NULL;
    for (size_t i = 0; i < survey->n_calls; i++) {
        survey->states[survey->n++] = state_of_call(task, survey->calls[i]);
    }
    for (size_t i = 0; code == OK && i < survey->n; i++) {
        Redoubt__Group *group = survey->states[i].group;

        if (group != NULL && survey->newest != NULL && group->id != survey->newest->id) {
            survey->states[i].group = NULL; /* another group that has the same name */
        } else if (group != NULL && (survey->newest == NULL || is_newer(group, survey->newest))) {
            survey->newest = group;
        }
    }
    if (code != OK || task->arena->failed) {
        return code != OK ? code : ERR_NO_MEMORY;
    }
    return survey->newest != NULL
               ? survey->then(task)
               : err_set(task->err, ERR_RESOURCE_NOT_FOUND,
                         "Neither %s nor a peer that answers has a failover group named %s. To see "
                         "the groups: redoubt failover-group list",
                         task->service->region, survey->name);
}

enum errc group_survey_run(struct task *task, task_fn *then) {
    struct group_survey *survey = task->work;
    Redoubt__Groups *groups = NULL;
    const enum errc code = group_read_all(task, &groups);
    const Redoubt__Group *own = groups_find_name(groups, survey->name);
    char after[LIMIT_REGION_NAME + 1] = "", peer[LIMIT_REGION_NAME + 1];

    survey->then = then;
    survey->n_calls = 0;
    for (peer_regions_next(task->service->regions, after, peer);
         code == OK && peer[0] != '\0' && survey->n_calls < LIMIT_PEERS;
         peer_regions_next(task->service->regions, after, peer)) {
        const bool is_awaited = survey->awaited != NULL && strcmp(peer, survey->awaited) == 0;
        const bool is_wanted = (own == NULL || group_find_member(own->config, peer) != NULL) &&
                               (survey->skipped == NULL || !admin_how_has(survey->skipped, peer));
        const struct task_call spec = {.region = peer,
                                       .op = &op_admin_read_group_state,
                                       .in = &(struct in){.group = survey->name},
                                       .timeout_ms =
                                           is_awaited ? GROUP_PATIENT_MS : survey->timeout_ms};

        if ((is_awaited || is_wanted) && group_trusts(task->service, peer)) {
            survey->calls[survey->n_calls++] = task_call_new(task, &spec);
        }
        memcpy(after, peer, sizeof(after));
    }
    return code == OK ? task_call_all(task, survey->calls, survey->n_calls, survey_done) : code;
}

const struct member_state *group_survey_state(const struct group_survey *survey,
                                              const char *region) {
    static const struct member_state silent = {.region = ""};

    for (size_t i = 0; i < survey->n; i++) {
        if (strcmp(survey->states[i].region, region) == 0) {
            return &survey->states[i];
        }
    }
    return &silent;
}

static Redoubt__GroupEpoch *higher(Redoubt__GroupEpoch *a, Redoubt__GroupEpoch *b) {
    return group_epoch_compare(a, b) >= 0 ? a : b;
}

Redoubt__GroupEpoch *group_survey_promised(const struct group_survey *survey) {
    Redoubt__GroupEpoch *highest = survey->newest->promised;

    for (size_t i = 0; i < survey->n; i++) {
        const struct member_state *state = &survey->states[i];

        if (state->group == NULL) {
            continue;
        }
        highest = higher(highest, state->group->promised);
        for (size_t k = 0; k < state->log->n_peers; k++) {
            highest = higher(highest, state->log->peers[k]->promised);
        }
    }
    return highest;
}

bool group_survey_is_led_by(const struct group_survey *survey, const char *region) {
    const Redoubt__Group *group = group_survey_state(survey, region)->group;

    return group != NULL && group_is_led_by(group, region) &&
           group_epoch_compare(group->epoch, group_survey_promised(survey)) == 0;
}

/* --- Orders --- */

static const char *order_word(const Redoubt__GroupOrder *order) {
    const ProtobufCEnumValue *value = protobuf_c_enum_descriptor_get_value(
        &redoubt__group_order_kind__descriptor, (int)order->kind);

    return value != NULL ? value->name : "";
}

static enum errc propose_order(struct task *task, const Redoubt__GroupOrder *order, task_fn *then) {
    Redoubt__GroupOrder command = *order;

    FIELD_SET(&command, now_ms, task->context->now_ms);
    return task_propose(task, COMMAND_GROUP_ORDER, &command.base, then);
}

static enum errc order_answered(struct task *task) {
    const enum errc code = group_call_outcome(task, task->call);

    task->is_committed = task->is_committed || code == OK;
    return code == OK ? ((struct group_survey *)task->work)->then(task) : code;
}

enum errc group_order_send(struct task *task, const char *region, const Redoubt__GroupOrder *order,
                           task_fn *then) {
    struct group_survey *survey = task->work;

    if (strcmp(region, task->service->region) == 0) {
        return propose_order(task, order, then);
    }
    const struct in in = {.group = survey->name,
                          .how = order_word(order),
                          .document = group_pack(task, &order->base),
                          .caller = group_caller(task)};

    survey->then = then;
    return group_call_once(task, region, &op_admin_order_group, &in, order_answered);
}

static enum errc order_group(struct task *task) {
    const struct in *in = task->in;
    const Redoubt__GroupOrder *order =
        group_unpack(task, &redoubt__group_order__descriptor, in->document);

    if (order == NULL || strcmp(order_word(order), in->how) != 0) {
        return err_set(task->err, ERR_MALFORMED,
                       "\"document\" must be an order of the kind that \"how\" names.");
    }
    return propose_order(task, order, task_done);
}

static enum errc check_order(struct task *task) {
    struct in *in = task->in;

    return group_admit_peer(task, &in->principal, in->caller);
}

const struct op op_admin_order_group = {
    ADMIN_OP(WRITE, "OrderGroup", "POST /v1/groups/order", FOR_PEERS),
    .summary = "Carry out an administrator's decision about a failover group for a trusted peer",
    .in = &order_shape,
    .admin.check = check_order,
    .admin.run = order_group,
};
