/* TestFailoverGroup lets each member of a failover group check whether it could take over, and
 * combines the results. TestGroupMember is the check of one member. */
#include "api/admin/groups/group_drill.h"

#include "storage/groups/group_quorum.h"

#define GROUP_IN(X) IN_GROUP(X, F_REQ)
#define IN(X)       GROUP_IN(X) IN_CALLER(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(group, GROUP_IN)
OP_IN_SUBSET(member_in, IN)

#define CHECK_FIELD(...) OP_FIELD(struct drill_check, __VA_ARGS__)
OP_SHAPE(check, struct drill_check, CHECK_FIELD, DRILL_CHECK)

/* `reaches` lists the other members that have answered the member, separated by commas. */
#define REPORT(X) OUT_MEMBER(X, STR, reaches) OUT_LIST(X, checks, check_shape)
DECLARE_SHAPE_STRUCT(report, REPORT)
#define REPORT_FIELD(...) OP_FIELD(struct report, __VA_ARGS__)
OP_SHAPE(report, struct report, REPORT_FIELD, REPORT)

#define MEMBER(X)                                                                                  \
    OUT_MEMBER(X, STR, region)                                                                     \
    OUT_MEMBER(X, STR, state) OUT_LIST(X, checks, check_shape) OUT_MEMBER(X, BOOL, is_witness)
DECLARE_SHAPE_STRUCT(member, MEMBER)
#define MEMBER_FIELD(...) OP_FIELD(struct member, __VA_ARGS__)
OP_SHAPE(member, struct member, MEMBER_FIELD, MEMBER)

#define OUT(X)                                                                                     \
    OUT_MEMBER(X, STR, group)                                                                      \
    OUT_MEMBER(X, STR, primary) OUT_MEMBER(X, BOOL, is_ready) OUT_LIST(X, members, member_shape)
OP_OUT(OUT)

enum { ANSWER_MS = 3000 }; /* the part of LIMIT_ADMIN_MS that is kept for the answer */

static const char *const outcome_words[] = {
    [DRILL_OK] = "ok", [DRILL_UNKNOWN] = "unknown", [DRILL_FAILED] = "failed"};

struct work {
    struct drill drill;
    uint64_t began_ms;
    task_fn *then;
    /* These reports are in the order of the members. `reaches` is NULL if a member sent none. */
    struct report reports[LIMIT_GROUP_MEMBERS];
};

void drill_add(struct shape_list *checks, const char *check, enum drill_outcome outcome,
               const char *detail) {
    CHECK(checks->n < DRILL_ROWS_MAX);
    ((struct drill_check *)checks->items)[checks->n++] =
        (struct drill_check){check, outcome_words[outcome], detail};
}

/* --- The checks of this region --- */

static struct report own_report(struct task *task) {
    const struct drill *drill = task->work;
    const char *reaches = "";

    for (size_t i = 1; reaches != NULL && i < drill->survey.n; i++) {
        if (drill->survey.states[i].group != NULL) {
            reaches = arena_printf(task->arena, "%s%s%s", reaches, reaches[0] != '\0' ? "," : "",
                                   drill->survey.states[i].region);
        }
    }
    return (struct report){.reaches = reaches, .checks = drill->checks};
}

static enum errc state_checked(struct task *task) {
    return drill_check_secrets(task, ((const struct work *)task->work)->then);
}

static enum errc check_own_region(struct task *task, task_fn *then) {
    struct work *work = task->work;
    const enum errc code = admin_list_new(task, &work->drill.checks, &check_shape, DRILL_ROWS_MAX);

    work->then = then;
    return code == OK ? drill_check_state(task, state_checked) : code;
}

static enum errc begin_survey(struct task *task, task_fn *then) {
    struct work *work = task_work_new(task, sizeof(*work), NULL);

    if (work == NULL) {
        return ERR_NO_MEMORY;
    }
    work->began_ms = world_mono_ms(task->service->world);
    work->drill.survey.name = ((const struct in *)task->in)->group;
    work->drill.survey.timeout_ms = LIMIT_PEER_CONNECT_MS;
    return group_survey_run(task, then);
}

static enum errc reply_report(struct task *task) {
    *(struct report *)task->out = own_report(task);
    return op_done(task->context);
}

static enum errc member_surveyed(struct task *task) {
    const struct group_survey *survey = task->work;

    return survey->states[0].group != NULL
               ? check_own_region(task, reply_report)
               : err_set(task->err, ERR_RESOURCE_NOT_FOUND, "%s is no member of the group %s.",
                         task->service->region, survey->name);
}

static enum errc test_member(struct task *task) {
    return begin_survey(task, member_surveyed);
}

const struct op op_admin_test_group_member = {
    ADMIN_OP(READ, "TestGroupMember", "POST /v1/groups/drill", FOR_PEERS),
    .summary = "Check for a trusted peer whether this region could take over a failover group",
    .in = &member_in_shape,
    .out = &report_shape,
    .admin.check = group_admit_caller,
    .admin.run = test_member,
};

/* --- The majority --- */

static bool counts_for_majority(const struct group_survey *survey,
                                const Redoubt__GroupMember *member) {
    const struct member_state *state = group_survey_state(survey, member->region);

    return !member->is_joining && state->group != NULL && state->level >= LEVEL_OF_MAJORITIES &&
           state->group->has_copy && state->log->failed == 0 && !state->group->is_leaving &&
           !group_is_recovering(state->group, state->log);
}

/* A candidate collects promises, and the voters send their pages, so each must reach the other. */
static void check_majority(struct task *task, size_t candidate, struct shape_list *checks) {
    const struct work *work = task->work;
    const struct group_survey *survey = &work->drill.survey;
    const Redoubt__GroupConfig *config = survey->newest->config;
    const char *region = config->members[candidate]->region;
    const char *primary = survey->newest->epoch->region;
    size_t sure = 0, unsure = 0;

    for (size_t i = 0; i < group_count_participants(config); i++) {
        const Redoubt__GroupMember *voter = group_participant(config, i);
        const char *reaches = work->reports[i].reaches;

        if (i == candidate) {
            sure += counts_for_majority(survey, voter) ? 1 : 0;
        } else if (strcmp(voter->region, primary) != 0 && !voter->is_joining &&
                   admin_how_has(work->reports[candidate].reaches, voter->region)) {
            unsure += reaches == NULL ? 1 : 0;
            sure += reaches != NULL && admin_how_has(reaches, region) &&
                            counts_for_majority(survey, voter)
                        ? 1
                        : 0;
        }
    }
    const size_t needed = group_majority(config);
    const enum drill_outcome outcome = sure >= needed            ? DRILL_OK
                                       : sure + unsure >= needed ? DRILL_UNKNOWN
                                                                 : DRILL_FAILED;
    static const char *const endings[] = {
        [DRILL_OK] = "",
        [DRILL_UNKNOWN] = " Further members may count, but have sent no report.",
        [DRILL_FAILED] = (" A member counts if it stores every secret, is not recovering, and it "
                          "and this region reach each other.")};

    drill_add(checks, "majority", outcome,
              arena_printf(task->arena, "Votes for the region%s: %zu. A majority needs %zu.%s",
                           strcmp(region, primary) == 0 ? "" : " without the primary", sure, needed,
                           endings[outcome]));
}

/* --- The results of all members --- */

static const struct peer_call *find_call(const struct group_survey *survey, const char *region) {
    for (size_t i = 0; i < survey->n_calls; i++) {
        if (strcmp(survey->calls[i]->region, region) == 0) {
            return survey->calls[i];
        }
    }
    return NULL;
}

static bool report_is_readable(const struct report *report) {
    const struct drill_check *checks = report->checks.items;
    /* The majority needs one more row. */
    bool is_readable =
        report->reaches != NULL && report->checks.n > 0 && report->checks.n < DRILL_ROWS_MAX;

    for (size_t i = 0; is_readable && i < report->checks.n; i++) {
        is_readable = checks[i].check != NULL && checks[i].outcome != NULL;
    }
    return is_readable;
}

static struct report report_of(struct task *task, const char *region) {
    const struct drill *drill = task->work;
    const struct peer_call *call = find_call(&drill->survey, region);
    struct report report = {.reaches = NULL};

    if (strcmp(region, task->service->region) == 0 && drill->checks.n > 0) {
        return own_report(task);
    }
    return call != NULL && group_call_read(task, call, &report_shape, &report) &&
                   report_is_readable(&report)
               ? report
               : (struct report){.reaches = NULL};
}

/* A witness runs no checks, because it may ask nothing of the others. Its survey says whom it
 * reaches. */
static struct report witness_report(struct task *task, const Redoubt__GroupMember *witness) {
    const struct group_survey *survey = task->work;
    const struct member_state *state = group_survey_state(survey, witness->region);
    struct report report = {.reaches = NULL};

    if (state->group == NULL ||
        admin_list_new(task, &report.checks, &check_shape, DRILL_ROWS_MAX) != OK) {
        return report;
    }
    report.reaches = state->reaches != NULL ? state->reaches : "";
    if (counts_for_majority(survey, witness)) {
        drill_add(&report.checks, "witness", DRILL_OK,
                  "The witness has its sealed copy, and counts for a majority.");
    } else {
        drill_add(
            &report.checks, "witness", DRILL_FAILED,
            "The witness does not count for a majority: it is still copying or recovering, or "
            "cannot store some of the secrets.");
    }
    return report;
}

static void explain_missing_report(struct task *task, const char *region,
                                   struct shape_list *checks) {
    const struct group_survey *survey = task->work;
    const struct member_state *state = group_survey_state(survey, region);
    const struct peer_call *call = find_call(survey, region);
    const char *reason = "Its answer cannot be read.";

    if (state->answers && state->group == NULL) {
        drill_add(checks, "answer", DRILL_FAILED, "The region does not have the group.");
        return;
    }
    if (call == NULL) {
        reason = arena_printf(task->arena, "It does not answer %s.", task->service->region);
    } else if (group_call_outcome(task, call) != OK) {
        reason = arena_strdup(task->arena, task->err->message);
        *task->err = (struct err){.code = OK};
    }
    drill_add(
        checks, "answer", DRILL_UNKNOWN,
        arena_printf(task->arena, "The region was not checked. %s", reason != NULL ? reason : ""));
}

/* An outcome that a later release has added counts as unknown. */
static const char *state_of(const struct shape_list *checks) {
    const char *state = "ready";

    for (size_t i = 0; i < checks->n; i++) {
        const char *outcome = ((const struct drill_check *)checks->items)[i].outcome;

        if (strcmp(outcome, outcome_words[DRILL_FAILED]) == 0) {
            return "not-ready";
        }
        state = strcmp(outcome, outcome_words[DRILL_OK]) == 0 ? state : "unknown";
    }
    return state;
}

static enum errc describe_member(struct task *task, size_t index, struct member *ret) {
    const struct work *work = task->work;
    const Redoubt__GroupConfig *config = work->drill.survey.newest->config;
    const struct report *report = &work->reports[index];
    const bool is_witness = index >= config->n_members;

    *ret = (struct member){.region = group_participant(config, index)->region,
                           .is_witness = {.present = is_witness, .value = true}};
    const enum errc code = admin_list_new(task, &ret->checks, &check_shape, DRILL_ROWS_MAX);
    if (code != OK) {
        return code;
    }
    if (report->reaches == NULL) {
        explain_missing_report(task, ret->region, &ret->checks);
    } else {
        ret->checks.n = report->checks.n;
        memcpy(ret->checks.items, report->checks.items, ret->checks.n * sizeof(struct drill_check));
        if (config->acks_majority && !is_witness) {
            check_majority(task, index, &ret->checks);
        }
    }
    ret->state = state_of(&ret->checks);
    return OK;
}

static enum errc members_answered(struct task *task) {
    struct work *work = task->work;
    const Redoubt__Group *group = work->drill.survey.newest;
    struct out *out = task->out;
    enum errc code = admin_list_new(task, &out->members, &member_shape, LIMIT_GROUP_MEMBERS);

    out->group = group->config->name;
    out->primary = group->epoch->region;
    out->is_ready = op_bool(true);
    for (size_t i = 0; i < group->config->n_members; i++) {
        work->reports[i] = report_of(task, group->config->members[i]->region);
    }
    for (size_t i = 0; i < group->config->n_witnesses; i++) {
        work->reports[group->config->n_members + i] =
            witness_report(task, group->config->witnesses[i]);
    }
    for (size_t i = 0; code == OK && i < group_count_participants(group->config); i++) {
        struct member *member = (struct member *)out->members.items + out->members.n++;

        code = describe_member(task, i, member);
        out->is_ready.value &= code == OK && strcmp(member->state, "ready") == 0;
    }
    return code == OK ? op_done(task->context) : code;
}

static enum errc ask_members(struct task *task) {
    struct work *work = task->work;
    struct group_survey *survey = &work->drill.survey;
    const uint64_t used_ms = world_mono_ms(task->service->world) - work->began_ms + ANSWER_MS;
    const struct in in = {.group = survey->name, .caller = group_caller(task)};

    survey->n_calls = 0;
    for (size_t i = 1; i < survey->n; i++) {
        const struct member_state *state = &survey->states[i];
        const struct task_call spec = {
            .region = state->region,
            .op = &op_admin_test_group_member,
            .in = &in,
            .timeout_ms = used_ms < LIMIT_ADMIN_MS ? LIMIT_ADMIN_MS - (unsigned)used_ms : 1};

        if (state->group != NULL &&
            group_find_member(survey->newest->config, state->region) != NULL) {
            survey->calls[survey->n_calls++] = task_call_new(task, &spec);
        }
    }
    return task_call_all(task, survey->calls, survey->n_calls, members_answered);
}

static enum errc group_surveyed(struct task *task) {
    const struct group_survey *survey = task->work;

    return survey->states[0].group != NULL &&
                   group_find_member(survey->newest->config, task->service->region) != NULL
               ? check_own_region(task, ask_members)
               : ask_members(task);
}

static enum errc test_group(struct task *task) {
    return begin_survey(task, group_surveyed);
}

static enum errc check_test(struct task *task) {
    return group_authorize(task, ((const struct in *)task->in)->group, "");
}

const struct op op_admin_test_failover_group = {
    ADMIN_OP(READ, "TestFailoverGroup", "POST /v1/groups/test", FOR_ADMINISTRATORS),
    .summary = "Let each member of a failover group check whether it could take over. The members "
               "probe the rotation functions and databases of the group's secrets",
    .in = &group_shape,
    .out = &out_shape,
    .admin.check = check_test,
    .admin.run = test_group,
};
