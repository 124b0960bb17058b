/* Lists the failover groups of a region, and describes one group as its members report it. */
#include "api/admin/groups/group_matches.h"
#include "api/admin/groups/group_names.h"
#include "api/admin/groups/group_options.h"
#include "api/admin/groups/group_witnesses.h"
#include "api/status/group_read.h"
#include "state/commands/link_message.h"
#include "storage/groups/group_quorum.h"

#define LIST_IN(X)     IN_REGION(X, F_NONE)
#define DESCRIBE_IN(X) IN_GROUP(X, F_REQ) OP_PLAIN(X, BOOL, lists_key_matches, "lists_key_matches")
#define IN(X)          LIST_IN(X) DESCRIBE_IN(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(list, LIST_IN)
OP_IN_SUBSET(describe, DESCRIBE_IN)

#define PENDING(X) OUT_MEMBER(X, STR, name) OUT_MEMBER(X, STR, failure)
DECLARE_SHAPE_STRUCT(pending, PENDING)
#define PENDING_FIELD(...) OP_FIELD(struct pending, __VA_ARGS__)
OP_SHAPE(pending, struct pending, PENDING_FIELD, PENDING)

/* `behind` counts the primary's changes that the member lacks. It is omitted, with `lag_ms`, if it
 * is not known. `names` has the first pending names, or only failed ones if there are any. */
#define MEMBER(X)                                                                                  \
    OUT_MEMBER(X, STR, region)                                                                     \
    OUT_MEMBER(X, STR, state)                                                                      \
    OUT_MEMBER(X, INT, epoch)                                                                      \
    OUT_MEMBER(X, INT, behind)                                                                     \
    OUT_MEMBER(X, INT, lag_ms)                                                                     \
    OUT_MEMBER(X, INT, pending)                                                                    \
    OUT_MEMBER(X, INT, failed)                                                                     \
    OUT_MEMBER(X, STR, refusal) OUT_LIST(X, names, pending_shape) OUT_MEMBER(X, BOOL, is_witness)
DECLARE_SHAPE_STRUCT(member, MEMBER)
#define MEMBER_FIELD(...) OP_FIELD(struct member, __VA_ARGS__)
OP_SHAPE(member, struct member, MEMBER_FIELD, MEMBER)

/* `regions`, `keys` and `functions` have the form in which CreateFailoverGroup takes them.
 * `has_majority`, `spare_members` and `can_fail_over` are set only if `acks` is "majority". */
#define SUMMARY(X)                                                                                 \
    OUT_MEMBER(X, STR, name)                                                                       \
    OUT_MEMBER(X, STR, account)                                                                    \
    OUT_MEMBER(X, STR, prefix)                                                                     \
    OUT_MEMBER(X, STR, primary)                                                                    \
    OUT_MEMBER(X, INT, epoch)                                                                      \
    OUT_MEMBER(X, STR, regions)                                                                    \
    GROUP_NAMES_OUT(X)                                                                             \
    OUT_MEMBER(X, BOOL, is_leaving)                                                                \
    GROUP_OPTIONS_OUT(X) OUT_MEMBER(X, BOOL, trusts_restarts) GROUP_WITNESSES_OUT(X)
#define MAJORITY(X)                                                                                \
    OUT_MEMBER(X, BOOL, has_majority)                                                              \
    OUT_MEMBER(X, INT, spare_members) OUT_MEMBER(X, BOOL, can_fail_over)
#define MOVES(X)                                                                                   \
    OUT_MEMBER(X, STR, takeover_cause)                                                             \
    OUT_MEMBER(X, STR, former_primary)                                                             \
    OUT_MEMBER(X, STR, moving_to) OUT_MEMBER(X, STR, handover_failure)
#define MAPPINGS(X)                                                                                \
    OUT_MEMBER(X, STR, keys)                                                                       \
    OUT_MEMBER(X, STR, functions)                                                                  \
    OUT_MEMBER(X, STR, key_matches) OUT_MEMBER(X, BOOL, are_key_matches_partial)
#define DETAILS(X)                                                                                 \
    SUMMARY(X)                                                                                     \
    OUT_MEMBER(X, BOOL, is_settled)                                                                \
    MAJORITY(X) MOVES(X) MAPPINGS(X) OUT_LIST(X, members, member_shape)
DECLARE_SHAPE_STRUCT(part, DETAILS)
OP_SHAPE(summary, struct part, OP_FIELD_PART, SUMMARY)
OP_SHAPE(details, struct part, OP_FIELD_PART, DETAILS)

#define OUT(X) OUT_MEMBER(X, STR, region) OUT_LIST(X, groups, summary_shape)
OP_OUT(OUT)

static struct part summary_of(struct task *task, const Redoubt__Group *group) {
    const Redoubt__GroupConfig *config = group->config;
    struct buf regions;

    buf_init(&regions, LIMIT_ADMIN_BODY);
    for (size_t i = 0; i < config->n_members; i++) {
        buf_printf(&regions, "%s%s", i > 0 ? "," : "", config->members[i]->region);
    }
    return (struct part){.name = config->name,
                         .account = config->account,
                         .prefix = config->prefix,
                         .primary = group->epoch->region,
                         .epoch = op_int((int64_t)group->epoch->number),
                         .regions = task_keep_text(task, &regions),
                         .is_leaving = op_bool(group->is_leaving),
                         .trusts_restarts = op_bool(config->trusts_restarts),
                         .witnesses = group_witnesses_of(task, config),
                         GROUP_NAMES_OF(config),
                         GROUP_OPTIONS_OF(config)};
}

/* --- ListFailoverGroups --- */

static enum errc list_groups(struct task *task) {
    struct out *out = task->out;
    Redoubt__Groups *groups = NULL;

    if (group_is_for_peer(task)) {
        return group_relay_read(task);
    }
    enum errc code = group_read_all(task, &groups);
    code = code == OK ? admin_list_new(task, &out->groups, &summary_shape, LIMIT_GROUPS) : code;
    out->region = task->service->region;
    for (size_t i = 0; code == OK && groups != NULL && i < groups->n_items; i++) {
        ((struct part *)out->groups.items)[out->groups.n++] = summary_of(task, groups->items[i]);
    }
    return code;
}

const struct op op_admin_list_failover_groups = {
    ADMIN_OP(READ, "ListFailoverGroups", "POST /v1/groups/list", FOR_ADMINISTRATORS | VIA_PEER),
    .summary = "List the failover groups of which this region, or the peer `region`, is a member",
    .in = &list_shape,
    .out = &out_shape,
    .admin.site = RUNS_HERE,
    .admin.check = group_check_region,
    .admin.run = list_groups,
};

/* --- DescribeFailoverGroup --- */

static const char *mappings_text(struct task *task, Redoubt__GroupMapping *const *items, size_t n) {
    struct buf text;

    buf_init(&text, LIMIT_HTTP_BODY);
    for (size_t i = 0; i < n; i++) {
        buf_append_str(&text, i > 0 ? " " : "");
        for (size_t k = 0; k < items[i]->n_names; k++) {
            buf_printf(&text, "%s%s=%s", k > 0 ? "," : "", items[i]->names[k]->region,
                       items[i]->names[k]->name);
        }
    }
    return task_keep_text(task, &text);
}

static const char *primary_state(const struct member_state *state) {
    if (state->group->handover != NULL) {
        return "handing-over";
    }
    if (state->group->is_settling) {
        return "taking-over";
    }
    return state->log->has_scan ? "adopting" : "primary";
}

/* `primary` is NULL unless the primary answers, and takes writes. */
static const char *member_state_word(const struct member_state *state,
                                     const struct member_state *primary) {
    const Redoubt__Group *group = state->group;

    if (group == NULL) {
        return state->answers ? "absent" : "unreachable";
    }
    if (group->is_leaving) {
        return "leaving";
    }
    if (state == primary) {
        return primary_state(state);
    }
    if (group_is_sought_by(group, state->region)) {
        return "taking-over";
    }
    if (state->log->failed > 0) {
        return "failed";
    }
    if (group->config->acks_majority && group->has_copy && group_is_recovering(group, state->log)) {
        return "recovering";
    }
    if (primary == NULL) {
        return "no-primary";
    }
    const Redoubt__GroupMember *member =
        group_find_participant(primary->group->config, state->region);
    if (!group->has_copy || member == NULL || member->is_joining) {
        return "joining";
    }
    const bool is_current = group_epoch_compare(group->epoch, primary->group->epoch) == 0 &&
                            group->config->version == primary->group->config->version &&
                            group->is_confirmed && !group->has_rewind_to && !state->log->has_scan &&
                            !primary->log->has_scan;
    return is_current && state->log->pending == 0 && state->log->complete >= primary->own->cursor
               ? "in-sync"
               : "catching-up";
}

static void describe_lag(const struct member_state *state, const struct member_state *primary,
                         struct member *ret) {
    if (state == primary || group_epoch_compare(state->group->epoch, primary->group->epoch) != 0) {
        return;
    }
    const uint64_t head = primary->own->cursor;
    const int64_t lag_ms = primary->now_ms - state->log->complete_ms;

    ret->behind = op_int(head > state->own->cursor ? (int64_t)(head - state->own->cursor) : 0);
    if (state->log->complete >= head && state->log->pending == 0 &&
        state->group->config->version == primary->group->config->version) {
        ret->lag_ms = op_int(0);
    } else if (state->log->complete_ms > 0 && state->log->pending == 0) {
        ret->lag_ms = op_int(lag_ms > 0 ? lag_ms : 0);
    }
}

/* A pending name does not record its key, so the message cannot name the key. */
static const char *failure_text(struct task *task, const char *region,
                                const Redoubt__GroupPending *pending) {
    Redoubt__Link link = REDOUBT__LINK__INIT;
    char text[LINK_MESSAGE + 1];

    link.region = op_lend(region);
    link.kms_key_id = op_lend("of the secret");
    link.failure = pending->failure;
    group_failure_message(pending->name != NULL ? pending->name : "", &link, text);
    return arena_strdup(task->arena, text);
}

static enum errc describe_member(struct task *task, const char *region,
                                 const struct member_state *primary, struct member *ret) {
    const struct member_state *state = group_survey_state(task->work, region);
    const Redoubt__GroupPeer *peer = primary != NULL ? group_peer(primary->log, region) : NULL;

    *ret = (struct member){.region = region,
                           .state = member_state_word(state, primary),
                           .refusal = peer != NULL ? peer->refusal : NULL};
    if (state->group == NULL) {
        return OK;
    }
    ret->epoch = op_int((int64_t)state->group->epoch->number);
    ret->pending = op_int((int64_t)state->log->pending);
    ret->failed = op_int((int64_t)state->log->failed);
    if (primary != NULL) {
        describe_lag(state, primary, ret);
    }
    const enum errc code =
        admin_list_new(task, &ret->names, &pending_shape, state->own->n_names + 1);
    for (size_t i = 0; code == OK && i < state->own->n_names; i++) {
        const Redoubt__GroupPending *pending = state->own->names[i];

        ((struct pending *)ret->names.items)[ret->names.n++] = (struct pending){
            pending->name, pending->failure != 0 ? failure_text(task, region, pending) : NULL};
    }
    return code;
}

static void describe_majority(const struct group_survey *survey, const struct member_state *primary,
                              struct part *out) {
    const Redoubt__GroupConfig *config = survey->newest->config;
    const struct group_votes votes = group_survey_votes(survey, primary);

    if (primary != NULL) {
        out->takeover_cause = group_cause_word(primary->log);
        out->former_primary = out->takeover_cause != NULL ? primary->log->deposed : NULL;
    }
    if (config->acks_majority) {
        out->has_majority = op_bool(group_votes_suffice(&votes, primary != NULL));
        out->spare_members = op_int((int64_t)group_votes_spare(&votes));
        out->can_fail_over =
            op_bool(config->is_automatic && group_votes_allow_failover(&votes, primary != NULL));
    }
}

static enum errc describe_matches(struct task *task) {
    const struct group_matches *matches = task->work;
    struct part *out = task->out;

    out->key_matches = matches->text;
    out->are_key_matches_partial = op_bool(matches->is_partial);
    return OK;
}

static enum errc describe_surveyed(struct task *task) {
    const struct group_survey *survey = task->work;
    const Redoubt__Group *group = survey->newest;
    const Redoubt__GroupConfig *config = group->config;
    const Redoubt__GroupEpoch *promised = group_survey_promised(survey);
    const struct member_state *primary = group_survey_is_led_by(survey, group->epoch->region)
                                             ? group_survey_state(survey, group->epoch->region)
                                             : NULL;
    struct part *out = task->out;

    *out = summary_of(task, group);
    out->keys = mappings_text(task, config->keys, config->n_keys);
    out->functions = mappings_text(task, config->functions, config->n_functions);
    describe_majority(survey, primary, out);
    out->is_settled =
        op_bool(primary != NULL && (!config->acks_majority || out->has_majority.value));
    if (group_epoch_compare(promised, group->epoch) > 0) {
        out->moving_to = promised->region;
    } else if (primary != NULL && primary->group->handover != NULL) {
        out->moving_to = primary->group->handover->epoch->region;
    } else {
        out->handover_failure = group_survey_handover_failure(survey);
    }
    enum errc code = admin_list_new(task, &out->members, &member_shape, LIMIT_GROUP_MEMBERS);
    for (size_t i = 0; code == OK && i < group_count_participants(config); i++) {
        struct member *member = (struct member *)out->members.items + out->members.n++;

        code = describe_member(task, group_participant(config, i)->region, primary, member);
        member->is_witness.present = member->is_witness.value = i >= config->n_members;
        out->is_settled.value &=
            strcmp(member->state, "primary") == 0 || strcmp(member->state, "in-sync") == 0;
    }
    return code == OK && !config_is_of_identities(config) &&
                   ((const struct in *)task->in)->lists_key_matches.value
               ? group_matches_run(task, describe_matches)
               : code;
}

static enum errc describe_group(struct task *task) {
    struct group_matches *matches = task_work_new(task, sizeof(*matches), NULL);

    if (matches == NULL) {
        return ERR_NO_MEMORY;
    }
    matches->survey.name = ((const struct in *)task->in)->group;
    matches->survey.allows_identities = true;
    matches->survey.timeout_ms = LIMIT_PEER_CONNECT_MS;
    return group_survey_run(task, describe_surveyed);
}

static enum errc check_describe(struct task *task) {
    return group_authorize(task, ((const struct in *)task->in)->group, "");
}

const struct op op_admin_describe_failover_group = {
    ADMIN_OP(READ, "DescribeFailoverGroup", "POST /v1/groups/describe", FOR_ADMINISTRATORS),
    .summary = "Ask the members of a failover group for their state, lag and pending names. "
               "With `lists_key_matches` they also read their secrets, to find the KMS keys that "
               "they use without a mapping",
    .in = &describe_shape,
    .out = &details_shape,
    .admin.site = RUNS_HERE,
    .admin.check = check_describe,
    .admin.run = describe_group,
};
