#include "api/admin/groups/group_survey.h"

#include "api/admin/groups/group_witnesses.h"
#include "model/secret_id.h"
#include "state/commands/groups/group_epochs.h"
#include "state/commands/groups/group_valid.h"
#include "storage/groups/group_quorum.h"

#include <stdlib.h>

enum {
    NAMES_MAX = 20,   /* the pending names that a member lists for `failover-group show` */
    NAMES_SCAN = 2000 /* the pending names that it searches for failures */
};

#define STATE_IN(X) IN_GROUP(X, F_REQ)
/* A request with `ordered_in` is only a notice that the named region has committed the order. */
#define ORDER_IN(X)                                                                                \
    STATE_IN(X)                                                                                    \
    IN_HOW(X, F_NONE) IN_DOCUMENT(X) IN_TEXT(X, ordered_in, F_NONE, LIMIT_REGION_NAME) IN_CALLER(X)
DECLARE_SHAPE_STRUCT(in, ORDER_IN)
OP_IN_SUBSET(state, STATE_IN)
OP_IN_SUBSET(order, ORDER_IN)

/* `group`, `log` and `own` are the protobuf messages of struct member_state, in hexadecimal
 * (op_pack). */
#define OUT(X)                                                                                     \
    OUT_MEMBER(X, STR, group)                                                                      \
    OUT_MEMBER(X, STR, log)                                                                        \
    OUT_MEMBER(X, STR, own)                                                                        \
    OUT_MEMBER(X, INT, now_ms)                                                                     \
    OUT_MEMBER(X, INT, level) OUT_MEMBER(X, STR, paused) OUT_MEMBER(X, STR, reaches)
OP_OUT(OUT)

/* --- Calls between regions --- */

static const char *region_of(const struct task *task) {
    return *shape_member(task->context->op->in, task->in, "region");
}

bool group_is_for_peer(const struct task *task) {
    return task->via != VIA_PEER && !admin_filter_matches(region_of(task), task->service->region);
}

enum errc group_check_region(struct task *task) {
    const enum errc code =
        group_is_for_peer(task) ? group_require_trust(task, region_of(task)) : OK;

    return code == OK ? group_authorize(task, NULL, region_of(task)) : code;
}

enum errc group_check_account(struct task *task) {
    return account_is_valid(*shape_member(task->context->op->in, task->in, "account"))
               ? group_check_region(task)
               : err_set(task->err, ERR_INVALID_PARAMETER, "\"account\" must be twelve digits.");
}

enum errc group_relay_read(struct task *task) {
    const struct task_call spec = {.region = region_of(task),
                                   .op = task->context->op,
                                   .in = task->in,
                                   .timeout_ms = GROUP_PATIENT_MS};

    return task_call(task, &spec, group_relay_answer);
}

enum errc group_call_once(struct task *task, const char *region, const struct op *op,
                          const void *in, task_fn *then) {
    const struct task_call spec = {.region = region, .op = op, .in = in};
    const enum errc code = group_require_trust(task, region);

    if (code != OK) {
        return code;
    }
    task->call = task->arena->failed ? NULL : task_call_new(task, &spec);
    if (task->call != NULL) {
        task->call->send_once = true;
    }
    return task_call_all(task, &task->call, 1, then);
}

enum errc group_call_outcome(struct task *task, const struct peer_call *call) {
    if (call->code != OK) {
        const bool may_be_done = call->send_once && !call->is_unsent;

        return err_set(task->err, may_be_done ? ERR_OUTCOME_UNKNOWN : ERR_UNAVAILABLE,
                       "%s does not answer.%s Try again when %s reaches that region.", call->region,
                       may_be_done ? " The change may have been made." : "", task->service->region);
    }
    if (call->status == 200) {
        task->is_committed = task->is_committed || call->send_once;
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

/* --- This region's state --- */

static enum errc keep_groups(struct task *task, enum errc code, Redoubt__Groups **ret) {
    if (code == OK && *ret != NULL && !op_keep(task->arena, *ret)) {
        *ret = NULL;
        return ERR_NO_MEMORY;
    }
    return code;
}

enum errc group_read_all(struct task *task, Redoubt__Groups **ret) {
    return keep_groups(task, view_groups(task->view, ret), ret);
}

/* Reads the list that would have the group `name`. */
static enum errc read_list_of(struct task *task, const char *name, Redoubt__Groups **ret) {
    return strcmp(name, IDENTITY_GROUP) == 0
               ? keep_groups(task, view_identity_group(task->view, ret), ret)
               : group_read_all(task, ret);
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

static const char *list_paused(struct task *task, const Redoubt__GroupConfig *config) {
    struct buf names;

    buf_init(&names, LIMIT_GROUP_MEMBERS * (LIMIT_REGION_NAME + 1) + 1);
    for (size_t i = 0; i < group_count_participants(config); i++) {
        const char *region = group_participant(config, i)->region;

        if (!config_is_of_identities(config) &&
            peer_regions_is_paused(task->service->regions, region)) {
            buf_printf(&names, "%s%s", names.len > 0 ? "," : "", region);
        }
    }
    return task_keep_text(task, &names);
}

static enum errc read_own_state(struct task *task, const char *name, struct member_state *ret) {
    Redoubt__Groups *groups = NULL;
    enum errc code = read_list_of(task, name, &groups);

    *ret = (struct member_state){.region = task->service->region,
                                 .answers = true,
                                 .group = code == OK ? groups_find_name(groups, name) : NULL,
                                 .now_ms = task->context->now_ms,
                                 .level = task_status(task)->level};
    if (ret->group == NULL) {
        return code;
    }
    ret->paused = list_paused(task, ret->group->config);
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
    out->level = op_int(state.level);
    out->paused = state.paused;
    out->reaches = task->service->is_witness ? group_witness_reaches(task) : NULL;
    if (code == OK && state.group != NULL) {
        out->group = op_pack(task->arena, &state.group->base);
        out->log = op_pack(task->arena, &state.log->base);
        out->own = op_pack(task->arena, &state.own->base);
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

static bool state_is_readable(const struct member_state *state) {
    const Redoubt__Group *group = state->group;
    bool is_readable = group != NULL && state->log != NULL && state->own != NULL &&
                       group_config_is_valid(group->config) && group_epoch_is_valid(group->epoch) &&
                       group_epoch_is_valid(group->promised) &&
                       (group->handover == NULL || group_epoch_is_valid(group->handover->epoch));

    for (size_t i = 0; is_readable && i < state->log->n_peers; i++) {
        const Redoubt__GroupPeer *peer = state->log->peers[i];

        is_readable = peer->region != NULL &&
                      (peer->promised == NULL || group_epoch_is_valid(peer->promised));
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
    state.group = op_unpack(task->arena, &redoubt__group__descriptor, out.group);
    state.log = op_unpack(task->arena, &redoubt__group_log__descriptor, out.log);
    state.own = op_unpack(task->arena, &redoubt__group_peer__descriptor, out.own);
    state.now_ms = out.now_ms.value;
    state.paused = out.paused;
    state.reaches = out.reaches;
    state.level = (unsigned)out.level.value;
    const bool is_witness = peer_regions_have_witness(task->service->regions, call->region);

    return state_is_readable(&state) && (!is_witness || group_witness_state_open(task, &state))
               ? state
               : (struct member_state){.region = call->region};
}

/* Sets survey->newest. Regions that share no group can have different groups of one name. This
 * region's group is then meant, or else the only one that is not being dissolved. */
static enum errc choose_newest(struct task *task) {
    struct group_survey *survey = task->work;
    const Redoubt__Group *meant = survey->states[0].group;

    for (size_t i = 1; survey->states[0].group == NULL && i < survey->n; i++) {
        const Redoubt__Group *group = survey->states[i].group;

        if (group != NULL && (meant == NULL || meant->is_leaving)) {
            meant = group;
        } else if (group != NULL && group->id != meant->id && !group->is_leaving) {
            return err_set(task->err, ERR_INVALID_REQUEST,
                           "The peers of %s have several failover groups named %s. Run the command "
                           "in a member of the group that you mean.",
                           task->service->region, survey->name);
        }
    }
    if (meant == NULL) {
        return err_set(task->err, ERR_RESOURCE_NOT_FOUND,
                       "Neither %s nor a peer that answers has a failover group named %s. To see "
                       "the groups: redoubt failover-group list",
                       task->service->region, survey->name);
    }
    survey->newest = meant;
    for (size_t i = 0; i < survey->n; i++) {
        const Redoubt__Group *group = survey->states[i].group;

        if (group != NULL && group->id != meant->id) {
            survey->states[i].group = NULL;
        } else if (group != NULL &&
                   group_is_older(survey->newest, group->epoch, group->config->version)) {
            survey->newest = group;
        }
    }
    return OK;
}

static bool is_to_be_asked(const struct task *task, const Redoubt__Group *group,
                           const char *region) {
    const struct group_survey *survey = task->work;

    return (service_shares_identities(task->service, region) ||
            peer_regions_have_witness(task->service->regions, region)) &&
           ((survey->awaited != NULL && strcmp(region, survey->awaited) == 0) ||
            ((group == NULL || group_find_participant(group->config, region) != NULL) &&
             (survey->skipped == NULL || !admin_how_has(survey->skipped, region))));
}

static task_fn survey_done;

struct peer_call *group_state_call_new(struct task *task, const char *region, const char *name,
                                       unsigned timeout_ms) {
    return task_call_new(task, &(struct task_call){.region = region,
                                                   .op = &op_admin_read_group_state,
                                                   .in = &(struct in){.group = name},
                                                   .timeout_ms = timeout_ms,
                                                   .may_be_to_witness = true});
}

struct region_names {
    char names[LIMIT_PEERS][LIMIT_REGION_NAME + 1];
    size_t n;
};

static void note_region(void *arg, const struct peer_region *region) {
    struct region_names *regions = arg;

    if (peer_region_can_be_called(region) && regions->n < LIMIT_PEERS) {
        memcpy(regions->names[regions->n++], region->name, sizeof(region->name));
    }
}

static int compare_names(const void *a, const void *b) {
    return strcmp(a, b);
}

/* Asks the members of `group`, or all trusted peers and witnesses if it is NULL. */
static enum errc ask_members(struct task *task, const Redoubt__Group *group) {
    struct group_survey *survey = task->work;
    struct region_names regions = {.n = 0};

    peer_regions_each(task->service->regions, note_region, &regions);
    qsort(regions.names, regions.n, sizeof(regions.names[0]), compare_names);
    survey->n_calls = 0;
    for (size_t i = 0; i < regions.n; i++) {
        const char *peer = regions.names[i];
        const bool is_awaited = survey->awaited != NULL && strcmp(peer, survey->awaited) == 0;

        if (is_to_be_asked(task, group, peer)) {
            survey->calls[survey->n_calls++] = group_state_call_new(
                task, peer, survey->name, is_awaited ? GROUP_PATIENT_MS : survey->timeout_ms);
        }
    }
    return task_call_all(task, survey->calls, survey->n_calls, survey_done);
}

static enum errc survey_done(struct task *task) {
    struct group_survey *survey = task->work;
    enum errc code = read_own_state(task, survey->name, &survey->states[0]);

    survey->n = 1;
    for (size_t i = 0; i < survey->n_calls; i++) {
        survey->states[survey->n++] = state_of_call(task, survey->calls[i]);
    }
    code = code == OK ? op_done(task->context) : code;
    code = code == OK ? choose_newest(task) : code;
    /* This region may not know of a new member yet. That member must not be taken for lost. */
    for (size_t i = 0; code == OK && i < group_count_participants(survey->newest->config); i++) {
        const char *region = group_participant(survey->newest->config, i)->region;

        if (is_to_be_asked(task, survey->newest, region) &&
            group_survey_state(survey, region)->region[0] == '\0') {
            return ask_members(task, NULL);
        }
    }
    return code == OK ? survey->then(task) : code;
}

enum errc group_survey_run(struct task *task, task_fn *then) {
    struct group_survey *survey = task->work;
    Redoubt__Groups *groups = NULL;
    const enum errc code = read_list_of(task, survey->name, &groups);

    if (strcmp(survey->name, IDENTITY_GROUP) == 0 && !survey->allows_identities) {
        return err_set(
            task->err, ERR_INVALID_PARAMETER,
            "The built-in group " IDENTITY_GROUP
            " can only be shown and updated. To move it: redoubt region move-home REGION");
    }
    if (task->service->is_witness) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "%s is a witness, and may not ask the other members. Run this command in a "
                       "full member.",
                       task->service->region);
    }
    survey->then = then;
    return code == OK ? ask_members(task, groups_find_name(groups, survey->name)) : code;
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

bool group_survey_is_cut_off(const struct member_state *primary, const char *region) {
    const Redoubt__GroupPeer *peer =
        primary->group != NULL ? group_peer(primary->log, region) : NULL;

    return peer != NULL &&
           group_has_waited(peer->heard_ms, primary->now_ms, LIMIT_GROUP_SILENCE_MS);
}

struct group_votes group_survey_votes(const struct group_survey *survey,
                                      const struct member_state *primary) {
    const Redoubt__GroupConfig *config = survey->newest->config;
    struct group_votes votes = {.voters = group_count_voters(config)};

    for (size_t i = 0; i < group_count_participants(config); i++) {
        const Redoubt__GroupMember *member = group_participant(config, i);
        const struct member_state *state = group_survey_state(survey, member->region);

        if (!member->is_joining && state->group != NULL && state->group->has_copy &&
            !state->group->is_leaving &&
            (primary == NULL || !group_survey_is_cut_off(primary, state->region))) {
            group_votes_add(&votes,
                            (struct group_voter){
                                .awaits_answers = !group_knows_promises(state->group, state->log),
                                .is_recovering = group_is_recovering(state->group, state->log),
                                .has_failures = state->log->failed > 0});
        }
    }
    return votes;
}

const char *group_survey_handover_failure(const struct group_survey *survey) {
    const Redoubt__GroupEpoch *epoch = survey->newest->epoch;
    const struct member_state *primary = group_survey_state(survey, epoch->region);

    /* The region may have been the primary of an earlier epoch too. */
    return primary->group != NULL && primary->log->offered_ms >= epoch->began_ms
               ? primary->log->handover_failure
               : NULL;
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

static void add_notice(struct task *task, const char *region) {
    struct group_survey *survey = task->work;
    const struct in in = {.group = survey->name,
                          .how = order_word(&survey->order),
                          .ordered_in = survey->ordered_in,
                          .caller = group_caller(task)};
    const struct task_call spec = {.region = region,
                                   .op = &op_admin_order_group,
                                   .in = &in,
                                   .timeout_ms = LIMIT_PEER_CONNECT_MS};

    if (strcmp(region, survey->ordered_in) != 0 &&
        service_shares_identities(task->service, region) && survey->n_calls < LIMIT_PEERS) {
        survey->calls[survey->n_calls++] = task_call_new(task, &spec);
    }
}

/* The other members follow the order by themselves. The notices only put the caller's name into
 * their audit trails, so a notice that fails is no error. */
static enum errc notify_members(struct task *task) {
    struct group_survey *survey = task->work;
    const Redoubt__GroupConfig *config = survey->order.config;

    survey->n_calls = 0;
    for (size_t i = 0; i < survey->n; i++) {
        if (survey->states[i].group != NULL &&
            survey->order.kind != REDOUBT__GROUP_ORDER_KIND__GROUP_LEAVE) {
            add_notice(task, survey->states[i].region);
        }
    }
    for (size_t i = 0; config != NULL && i < config->n_members; i++) {
        const char *region = config->members[i]->region;

        if (survey->newest == NULL || group_find_member(survey->newest->config, region) == NULL) {
            add_notice(task, region);
        }
    }
    return task_call_all(task, survey->calls, survey->n_calls, survey->then);
}

static enum errc order_answered(struct task *task) {
    const enum errc code = group_call_outcome(task, task->call);

    return code == OK ? notify_members(task) : code;
}

enum errc group_order_send(struct task *task, const char *region, const Redoubt__GroupOrder *order,
                           task_fn *then) {
    struct group_survey *survey = task->work;

    survey->then = then;
    survey->order = *order;
    survey->ordered_in = region;
    if (strcmp(region, task->service->region) == 0) {
        return propose_order(task, order, notify_members);
    }
    const struct in in = {.group = survey->name,
                          .how = order_word(order),
                          .document = op_pack(task->arena, &order->base),
                          .caller = group_caller(task)};

    return group_call_once(task, region, &op_admin_order_group, &in, order_answered);
}

static bool is_notice(const struct task *task) {
    return ((const struct in *)task->in)->ordered_in[0] != '\0';
}

static enum errc order_group(struct task *task) {
    const struct in *in = task->in;
    const Redoubt__GroupOrder *order =
        op_unpack(task->arena, &redoubt__group_order__descriptor, in->document);

    if (is_notice(task)) {
        return OK;
    }
    if (order == NULL || strcmp(order_word(order), in->how) != 0) {
        return err_set(task->err, ERR_MALFORMED,
                       "\"document\" must be an order of the kind that \"how\" names.");
    }
    return propose_order(task, order, task_done);
}

static enum errc check_order(struct task *task) {
    return is_notice(task) ? group_admit_peer(task) : group_admit_caller(task);
}

const struct op op_admin_order_group = {
    ADMIN_OP(WRITE, "OrderGroup", "POST /v1/groups/order", FOR_PEERS),
    .summary =
        "Carry out or record an administrator's decision about a failover group for a trusted peer",
    .in = &order_shape,
    .admin.check = check_order,
    .admin.run = order_group,
};
