/* Moves the home of the identities (replication/PROTOCOL.md, "A move by command").
 *
 * The task surveys the regions, chooses the source, tells the source and then the other regions,
 * and waits until the new home has taken over. Once the source knows of the move, the regions
 * finish it without the task. */
#include "api/admin/groups/group_admission.h"
#include "api/admin/groups/group_moves.h"
#include "model/json_text.h"
#include "model/secret_id.h"
#include "replication/identities/directory_news.h"
#include "replication/identities/directory_survey.h"
#include "storage/groups/group_role.h"
#include "storage/groups/groups.h"

#include <stdio.h>

enum {
    FORCED_SURVEY_MS = 700, /* a forced move does without slower regions, except the new home */
    SURVEY_MS = LIMIT_PEER_CONNECT_MS,
    TELL_MS = LIMIT_ELECTION_WAIT_MS + LIMIT_PEER_CONNECT_MS,
    POLL_MS = 25,
    TAKEOVER_MS = 20 * 1000,
    ABANDON_MS = 5 * 1000, /* a forced move waits so long for an earlier move, then replaces it */
    SURVEYS_MAX = 5,       /* each unfinished or concurrent move costs another survey */
    ASK_MAX = 1024,
};

#define MOVE_IN(X) IN_REGION(X, F_REQ) IN_HOW(X, F_NONE)
#define FOLLOW_IN(X)                                                                               \
    IN_TEXT(X, home, F_REQ, LIMIT_REGION_NAME)                                                     \
    IN_TEXT(X, source, F_REQ, LIMIT_REGION_NAME)                                                   \
    IN_TEXT(X, principal, F_NONE, LIMIT_REGION_NAME)                                               \
    IN_TEXT(X, caller, F_NONE, GROUP_CALLER_MAX)                                                   \
    OP_PLAIN(X, INT, epoch, "epoch") OP_PLAIN(X, BOOL, only_at_home, "only_at_home")
#define IN(X) MOVE_IN(X) FOLLOW_IN(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(move, MOVE_IN)
OP_IN_SUBSET(follow, FOLLOW_IN)

#define MOVED_OUT(X)                                                                               \
    OUT_MEMBER(X, STR, home)                                                                       \
    OUT_MEMBER(X, STR, former_home)                                                                \
    OUT_MEMBER(X, INT, epoch)                                                                      \
    OUT_MEMBER(X, BOOL, is_moved)                                                                  \
    OUT_MEMBER(X, BOOL, can_move)                                                                  \
    OUT_MEMBER(X, STR, obstacle)                                                                   \
    OUT_MEMBER(X, STR, source)                                                                     \
    OUT_MEMBER(X, BOOL, may_lose_changes)                                                          \
    OUT_MEMBER(X, STR, missing)                                                                    \
    OUT_MEMBER(X, STR, unreachable)                                                                \
    OUT_MEMBER(X, STR, left_behind)
#define FOLLOWED_OUT(X) OUT_MEMBER(X, BOOL, is_followed)
#define OUT(X)          MOVED_OUT(X) FOLLOWED_OUT(X)
DECLARE_SHAPE_STRUCT(out, OUT)
OP_OUT_SUBSET(moved, MOVED_OUT)
OP_OUT_SUBSET(followed, FOLLOWED_OUT)

/* --- Following a move in this region --- */

static Redoubt__Directory *read_head(struct task *task) {
    Redoubt__Directory *head = NULL;

    return directory_head(task->view, task->service->region, &head) == OK &&
                   op_keep(task->arena, head)
               ? head
               : NULL;
}

/* `then` calls is_followed_here(). A refusal is no error, because the region may have heard of the
 * same move from another region, or will hear of it later. */
static enum errc follow_here(struct task *task, const Redoubt__DirectoryMove *move,
                             bool only_at_home, task_fn *then) {
    const Redoubt__Directory *head = read_head(task);
    struct proposal **slot = arena_alloc(task->arena, sizeof(struct proposal *));

    if (head == NULL || slot == NULL) {
        return ERR_NO_MEMORY;
    }
    if (!directory_may_follow(head, task->service->region, task->service->identity_home)) {
        return then(task);
    }
    *slot = directory_follow_new(move, task->service->identity_home, only_at_home);
    return *slot != NULL && arena_at_end(task->arena, proposal_release, *slot)
               ? task_submit_all(task, slot, 1, then)
               : ERR_NO_MEMORY;
}

/* Wakes the directory follower, and returns true if this region follows `move`. */
static bool is_followed_here(struct task *task, const Redoubt__DirectoryMove *move) {
    const Redoubt__DirectoryMove *own = directory_move(read_head(task));

    ship_board_decide(task->service->board);
    peer_client_wake(task->service->peers);
    return own != NULL && own->epoch == move->epoch && strcmp(own->home, move->home) == 0;
}

static bool is_member(const struct service *service, const char *region) {
    return directory_is_shared_with(service->regions, service->region, region);
}

static enum errc reply_followed(struct task *task) {
    ((struct out *)task->out)->is_followed = op_bool(is_followed_here(task, task->work));
    return OK;
}

static enum errc follow_identity_home(struct task *task) {
    const struct in *in = task->in;
    Redoubt__DirectoryMove *move = task_work_new(task, sizeof(*move), NULL);
    const enum errc code = move != NULL ? task_require_level(task, LEVEL_OF_HOME_MOVES,
                                                             "A move of the identities' home")
                                        : ERR_NO_MEMORY;

    if (code != OK) {
        return code;
    }
    if (!is_member(task->service, in->home) ||
        (strcmp(in->home, task->service->region) == 0 && !is_member(task->service, in->source))) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "%s does not share identities with all regions of this move. Make these "
                       "regions peers of each other with `redoubt region add`.",
                       task->service->region);
    }
    *move = directory_move_of(in->home, (uint64_t)in->epoch.value, in->source);
    return follow_here(task, move, in->only_at_home.value, reply_followed);
}

static enum errc check_follow(struct task *task) {
    struct in *in = task->in;

    in->principal = task->via == VIA_PEER ? task->peer_region : in->principal;
    if (!region_name_is_valid(in->principal) || task->service->identity_home == NULL) {
        task->record.is_skipped = true;
        return err_set(task->err, ERR_ACCESS_DENIED,
                       "%s does not share identities, because [identity] home is not set.",
                       task->service->region);
    }
    /* Release 0.3.0 does not name the administrator. */
    return in->caller[0] != '\0' ? group_admit_caller(task) : group_admit_peer(task);
}

const struct op op_admin_follow_identity_home = {
    ADMIN_OP(WRITE, "FollowIdentityHome", "POST /v1/identities/follow", FOR_PEERS),
    .summary = "Follow a move of the identities' home that a trusted peer has ordered",
    .in = &follow_shape,
    .out = &followed_shape,
    .admin.check = check_follow,
    .admin.run = follow_identity_home,
};

/* --- The survey --- */

struct work {
    struct peer_call *calls[LIMIT_PEERS];
    size_t n_calls;
    struct directory_site sites[LIMIT_PEERS + 1]; /* the first is this region */
    size_t n_sites;
    unsigned surveys;
    Redoubt__DirectoryMove move;
    bool only_at_home;
    bool has_repeated;        /* an inconsistent survey has been repeated */
    bool may_abandon;         /* `move` is an earlier move, and this one is forced */
    uint64_t abandoned_epoch; /* the earlier move that did not finish in time */
    uint64_t until_ms;
    struct identity_move in_group;
};

static bool asks(const struct task *task, const char *word) {
    return admin_how_has(((const struct in *)task->in)->how, word);
}

static struct peer_call *query_new(struct task *task, const char *region, unsigned timeout_ms) {
    struct buf body;
    const struct task_call spec = {
        .region = region, .path = DIRECTORY_PATH, .body = &body, .timeout_ms = timeout_ms};

    buf_init(&body, ASK_MAX);
    directory_ask_write_news(&body, region, NULL, LEVEL_OF_HOME_MOVES);
    return task_call_new(task, &spec);
}

static bool read_site(struct task *task, const struct peer_call *call, struct directory_site *ret) {
    struct directory_answer answer = {.page = NULL};
    const bool is_read =
        call->code == OK && call->status == 200 &&
        directory_answer_read(&answer, call->region, call->response.data, call->response.len) == OK;

    if (is_read) {
        *ret = directory_site_of_page(answer.page);
        ret->name = call->region;
        ret->home = arena_strdup(task->arena, ret->home);
        if (ret->move.home != NULL) {
            ret->move.home = arena_strdup(task->arena, ret->move.home);
            ret->move.source = arena_strdup(task->arena, ret->move.source);
        }
    }
    directory_answer_fini(&answer);
    return is_read && !task->arena->failed;
}

static const char *join(struct task *task, const char *names, const char *name) {
    return names == NULL ? name : arena_printf(task->arena, "%s, %s", names, name);
}

static enum errc read_sites(struct task *task) {
    struct work *work = task->work;
    struct out *out = task->out;
    const Redoubt__Directory *head = read_head(task);

    if (head == NULL) {
        return ERR_NO_MEMORY;
    }
    work->sites[0] = directory_site_of_head(head, task->service->region,
                                            task->service->identity_home, task_status(task)->level);
    work->n_sites = 1;
    out->unreachable = out->left_behind = NULL;
    for (size_t i = 0; i < work->n_calls; i++) {
        const struct peer_call *call = work->calls[i];
        struct directory_site *site = &work->sites[work->n_sites];

        if (read_site(task, call, site)) {
            work->n_sites++;
            if (site->level < LEVEL_OF_HOME_MOVES) {
                out->left_behind = join(task, out->left_behind, site->name);
            }
        } else if (call->code != OK || call->status != 403) { /* 403: it shares no identities */
            out->unreachable = join(task, out->unreachable, call->region);
        }
    }
    return op_done(task->context);
}

/* The regions answer at different times. Returns true if a region has copied from a new home whose
 * own answer predates its takeover. */
static bool is_inconsistent(const struct work *work) {
    const struct directory_survey found = directory_survey_of(work->sites, work->n_sites);

    for (size_t i = 0; i < work->n_sites; i++) {
        const struct directory_site *home = directory_survey_find(&found, work->sites[i].home);

        if (home != NULL && home->epoch < work->sites[i].epoch) {
            return true;
        }
    }
    return false;
}

/* --- The decision --- */

static enum errc check_levels(struct task *task, const struct directory_survey *found) {
    const struct in *in = task->in;
    const struct out *out = task->out;
    const struct directory_site *target = directory_survey_find(found, in->region);
    const struct directory_site *home = directory_survey_find(found, found->top->home);

    if (out->left_behind != NULL && (!asks(task, "force") || target->level < LEVEL_OF_HOME_MOVES ||
                                     (home != NULL && home->level < LEVEL_OF_HOME_MOVES))) {
        return err_set(task->err, ERR_LEVEL,
                       "These regions are below level %d and cannot follow the move: %s. Upgrade "
                       "their nodes, then run `redoubt node raise-level` in each.",
                       LEVEL_OF_HOME_MOVES, out->left_behind);
    }
    return OK;
}

/* Reports what a FORCED or RECOVER plan loses, and refuses the plan unless the caller forces it. */
static enum errc require_force(struct task *task, const struct directory_plan *plan) {
    struct out *out = task->out;
    const bool is_recovery = plan->kind == DIRECTORY_PLAN_RECOVER;

    out->may_lose_changes = op_bool(true);
    out->missing = arena_printf(
        task->arena,
        is_recovery ? "The copy in %s replaces the identities in the new store of %s. "
                      "Changes that this copy lacks are lost."
                    : "Changes of identities that %s had not copied from %s are lost. "
                      "Deactivations of access keys take effect when their region returns.",
        plan->move.source, out->former_home);
    if (asks(task, "force")) {
        return OK;
    }
    if (is_recovery) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "%s has a new store, and %s has the identities of the former store. Force "
                       "the move to keep the former identities and discard the new ones.",
                       out->former_home, plan->move.source);
    }
    return err_set(task->err, ERR_UNAVAILABLE,
                   "%s does not answer as the home of the identities, so its last changes "
                   "cannot be copied. Try again, or force the move.",
                   out->former_home);
}

static enum errc accept_new_move(struct task *task, const struct directory_survey *found,
                                 const struct directory_plan *plan) {
    const enum errc code = check_levels(task, found);

    if (code != OK) {
        return code;
    }
    if (plan->kind == DIRECTORY_PLAN_NO_COPY) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "No region that answers has a complete copy of the identities. Start a "
                       "region that has one, and try again.");
    }
    ((struct work *)task->work)->move = plan->move;
    return plan->kind == DIRECTORY_PLAN_HANDOVER ? OK : require_force(task, plan);
}

/* Sets work->move, whose `home` stays NULL if nothing has to be done. An error is an obstacle. */
static enum errc decide(struct task *task) {
    const struct in *in = task->in;
    struct work *work = task->work;
    struct out *out = task->out;
    const struct directory_survey found = directory_survey_of(work->sites, work->n_sites);
    const struct directory_plan plan =
        directory_survey_plan(&found, in->region, work->abandoned_epoch);

    work->move = directory_move_of(NULL, 0, NULL);
    work->only_at_home = plan.kind == DIRECTORY_PLAN_HANDOVER;
    work->may_abandon = plan.kind == DIRECTORY_PLAN_RESUME && asks(task, "force");
    out->home = found.is_unfinished ? found.last->home : found.top->home;
    out->former_home = out->is_moved.value ? out->former_home : out->home;
    out->epoch = op_int((int64_t)found.top->epoch);
    switch (plan.kind) {
    case DIRECTORY_PLAN_NO_TARGET:
        return err_set(task->err, ERR_UNAVAILABLE,
                       "%s does not answer, or does not share its identities. Choose another "
                       "region, or try again.",
                       in->region);
    case DIRECTORY_PLAN_AT_HOME:
        return OK;
    case DIRECTORY_PLAN_RESUME:
        work->move = plan.move;
        out->former_home = plan.move.source;
        return OK;
    case DIRECTORY_PLAN_RIVAL:
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "%s has identities of its own, which the move would replace. Set "
                       "[identity] home to the same region everywhere first.",
                       directory_survey_find_rival(&found)->name);
    case DIRECTORY_PLAN_HANDOVER:
    case DIRECTORY_PLAN_FORCED:
    case DIRECTORY_PLAN_NO_COPY:
    case DIRECTORY_PLAN_RECOVER:
        break;
    }
    return accept_new_move(task, &found, &plan);
}

/* --- A move within the group of the identities --- */

static enum errc group_moved(struct task *task) {
    struct work *work = task->work;
    const struct identity_move_outcome *outcome = &work->in_group.outcome;
    struct out *out = task->out;

    if (outcome->is_pending) {
        return world_mono_ms(task->service->world) < work->until_ms
                   ? group_move_identities(task, &work->in_group, "wait", group_moved)
                   : err_set(task->err, ERR_OUTCOME_UNKNOWN,
                             "%s has not taken over the identities from %s yet. The move goes on "
                             "when these regions reach each other. If they "
                             "cannot, force another move.",
                             work->in_group.region, out->former_home);
    }
    out->is_moved = op_bool(true);
    out->home = outcome->home;
    out->epoch = op_int(outcome->epoch);
    return OK;
}

static enum errc group_move_planned(struct task *task) {
    struct work *work = task->work;
    const struct identity_move_outcome *outcome = &work->in_group.outcome;
    const char *region = work->in_group.region;
    struct out *out = task->out;
    enum errc code = OK;

    out->home = out->former_home = outcome->home;
    out->epoch = op_int(outcome->epoch);
    out->unreachable = outcome->unreachable;
    out->source =
        outcome->is_at_home ? NULL
        : outcome->unreachable != NULL && admin_how_has(outcome->unreachable, outcome->home)
            ? region
            : outcome->home;
    if (outcome->obstacle != NULL) {
        code = err_set(task->err, ERR_INVALID_REQUEST, "%s", outcome->obstacle);
    } else if (outcome->may_lose_changes) {
        code = require_force(
            task, &(struct directory_plan){.kind = DIRECTORY_PLAN_FORCED,
                                           .move = directory_move_of(region, 0, region)});
    }
    out->can_move = op_bool(code == OK);
    if (asks(task, "dry-run")) {
        out->obstacle = code != OK ? arena_strdup(task->arena, task->err->message) : NULL;
        return OK;
    }
    work->until_ms = world_mono_ms(task->service->world) + TAKEOVER_MS;
    return code != OK || outcome->is_at_home
               ? code
               : group_move_identities(task, &work->in_group,
                                       asks(task, "force") ? "accept-data-loss" : "", group_moved);
}

static enum errc move_in_group(struct task *task) {
    struct work *work = task->work;

    work->in_group = (struct identity_move){.region = ((const struct in *)task->in)->region,
                                            .may_fail_over = true};
    return group_move_identities(task, &work->in_group, "dry-run", group_move_planned);
}

/* Returns true if the move is a switchover or a failover of the group of the identities. A move to
 * a region outside that group ends the group instead. Such a move is possible if the home answers,
 * or by force if no member answers. */
static bool is_move_in_group(const struct task *task) {
    const struct work *work = task->work;
    const struct directory_survey found = directory_survey_of(work->sites, work->n_sites);
    const struct directory_site *target =
        directory_survey_find(&found, ((const struct in *)task->in)->region);
    bool has_member = false;

    for (size_t i = 0; i < work->n_sites; i++) {
        has_member = has_member || work->sites[i].is_grouped;
    }
    return has_member && target != NULL &&
           (target->is_grouped ||
            directory_survey_plan(&found, target->name, 0).kind != DIRECTORY_PLAN_HANDOVER);
}

/* --- The move --- */

static task_fn survey, await_takeover;

static enum errc take_position(struct task *task, const char *home, uint64_t epoch) {
    struct work *work = task->work;
    struct out *out = task->out;

    if (epoch < work->move.epoch) {
        if (world_mono_ms(task->service->world) < work->until_ms) {
            return task_pause(task, POLL_MS, await_takeover);
        }
        if (work->may_abandon) {
            work->abandoned_epoch = work->move.epoch;
            return survey(task);
        }
        return err_set(task->err, ERR_OUTCOME_UNKNOWN,
                       "%s has not taken over the identities from %s yet. The move goes on "
                       "when these regions reach each other. If they cannot, force another move.",
                       work->move.home, work->move.source);
    }
    out->is_moved = op_bool(true);
    if (strcmp(home, ((const struct in *)task->in)->region) != 0) {
        return survey(task);
    }
    out->home = home;
    out->epoch = op_int((int64_t)epoch);
    return OK;
}

static enum errc target_answered(struct task *task) {
    struct directory_site site = {.home = ""};

    return read_site(task, task->call, &site) ? take_position(task, site.home, site.epoch)
                                              : take_position(task, "", 0);
}

static enum errc await_takeover(struct task *task) {
    const struct work *work = task->work;

    if (strcmp(work->move.home, task->service->region) != 0) {
        task->call = query_new(task, work->move.home, SURVEY_MS);
        return task_call_all(task, &task->call, 1, target_answered);
    }
    const Redoubt__Directory *head = read_head(task);
    return head != NULL ? take_position(task, head->home, head->epoch) : ERR_NO_MEMORY;
}

static struct peer_call *order_new(struct task *task, const char *region, bool is_source) {
    const struct work *work = task->work;
    const struct in in = {.home = work->move.home,
                          .source = work->move.source,
                          .caller = group_caller(task),
                          .epoch = op_int((int64_t)work->move.epoch),
                          .only_at_home = op_bool(is_source && work->only_at_home)};
    const struct task_call spec = {.region = region,
                                   .op = &op_admin_follow_identity_home,
                                   .in = &in,
                                   .timeout_ms = is_source ? TELL_MS : SURVEY_MS};

    return task_call_new(task, &spec);
}

/* These calls only save time. A region that misses its call hears of the move within a second. */
static enum errc tell_others(struct task *task) {
    struct work *work = task->work;

    (void)is_followed_here(task, &work->move);
    work->until_ms =
        world_mono_ms(task->service->world) + (work->may_abandon ? ABANDON_MS : TAKEOVER_MS);
    work->n_calls = 0;
    for (size_t i = 1; i < work->n_sites; i++) {
        const struct directory_site *site = &work->sites[i];

        if (site->level >= LEVEL_OF_HOME_MOVES && strcmp(site->name, work->move.source) != 0) {
            work->calls[work->n_calls++] = order_new(task, site->name, false);
        }
    }
    return task_call_all(task, work->calls, work->n_calls, await_takeover);
}

static enum errc own_source_told(struct task *task) {
    const struct work *work = task->work;

    return is_followed_here(task, &work->move) ? tell_others(task) : task_read(task, survey);
}

static enum errc source_told(struct task *task) {
    const struct work *work = task->work;
    const struct peer_call *call = task->call;
    AUTO(json_text_release) json_t *reply = NULL;

    if (call->code == OK && call->status >= 400 && call->status < 500) {
        return admin_error_read(call->status, &call->response, task->err);
    }
    if (call->code != OK || call->status != 200 ||
        json_text_parse(call->response.data, call->response.len, &reply, NULL) != OK) {
        return err_set(task->err, ERR_OUTCOME_UNKNOWN,
                       "%s has not confirmed the move of the identities' home. Run the command "
                       "again.",
                       work->move.source);
    }
    if (!json_is_true(json_object_get(reply, "is_followed"))) {
        return survey(task);
    }
    task->is_committed = true;
    return follow_here(task, &work->move, false, tell_others);
}

/* The source is told first and alone. If it is the home, it accepts only one of two concurrent
 * moves, so no region ever hears of the other. */
static enum errc surveyed(struct task *task) {
    struct work *work = task->work;
    struct out *out = task->out;
    enum errc code = read_sites(task);

    if (code != OK) {
        return code;
    }
    if (is_move_in_group(task)) {
        return move_in_group(task);
    }
    if (!work->has_repeated && is_inconsistent(work)) {
        work->has_repeated = true;
        return survey(task);
    }
    code = decide(task);
    out->can_move = op_bool(code == OK);
    out->source = work->move.source;
    if (asks(task, "dry-run")) {
        out->obstacle = code != OK ? arena_strdup(task->arena, task->err->message) : NULL;
        return OK;
    }
    if (code != OK || work->move.home == NULL) {
        return code;
    }
    if (strcmp(work->move.source, task->service->region) == 0) {
        return follow_here(task, &work->move, work->only_at_home, own_source_told);
    }
    task->call = order_new(task, work->move.source, true);
    return task_call_all(task, &task->call, 1, source_told);
}

static enum errc survey(struct task *task) {
    const struct in *in = task->in;
    struct work *work = task->work;
    char after[LIMIT_REGION_NAME + 1] = "";
    char next[LIMIT_REGION_NAME + 1];

    if (++work->surveys > SURVEYS_MAX) {
        return err_set(task->err, ERR_UNAVAILABLE,
                       "The home of the identities keeps changing, probably because of another "
                       "command. Try again.");
    }
    for (work->n_calls = 0; work->n_calls < ARRAY_LEN(work->calls);
         memcpy(after, next, sizeof(next))) {
        peer_regions_next(task->service->regions, after, next);
        if (next[0] == '\0') {
            break;
        }
        if (is_member(task->service, next)) {
            const bool is_optional = asks(task, "force") && strcmp(next, in->region) != 0;

            work->calls[work->n_calls++] =
                query_new(task, next, is_optional ? FORCED_SURVEY_MS : SURVEY_MS);
        }
    }
    return task_call_all(task, work->calls, work->n_calls, surveyed);
}

static enum errc move_identity_home(struct task *task) {
    const struct in *in = task->in;
    struct out *out = task->out;
    const enum errc code =
        task_require_level(task, LEVEL_OF_HOME_MOVES, "A move of the identities' home");

    task->record.is_skipped = asks(task, "dry-run");
    out->is_moved = out->may_lose_changes = op_bool(false);
    if (code != OK) {
        return code;
    }
    if (task->service->identity_home == NULL || !is_member(task->service, in->region)) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "%s does not share identities with %s. Both need [identity] home, and "
                       "neither may be isolated.",
                       task->service->region, in->region);
    }
    if (task_work_new(task, sizeof(struct work), NULL) == NULL) {
        return ERR_NO_MEMORY;
    }
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const bool is_in_group = view_identity_group(task->view, &groups) == OK && groups != NULL &&
                             !groups->items[0]->is_leaving &&
                             group_find_member(groups->items[0]->config, in->region) != NULL;

    return is_in_group ? move_in_group(task) : survey(task);
}

static enum errc check_move(struct task *task) {
    const struct in *in = task->in;

    if (!region_name_is_valid(in->region)) {
        return err_set(task->err, ERR_INVALID_PARAMETER,
                       "\"region\" must be the name of the new home, such as us-east-1.");
    }
    const enum errc code = group_authorize_everywhere(task);

    return code == OK ? admin_check_how(task, in->how, "dry-run force") : code;
}

const struct op op_admin_move_identity_home = {
    ADMIN_OP(WRITE, "MoveIdentityHome", "POST /v1/identities/move", FOR_ADMINISTRATORS),
    .summary = "Make `region` the home of the identities. `how` may have `dry-run`, and `force` to "
               "move without the present home",
    .in = &move_shape,
    .out = &moved_shape,
    .admin.check = check_move,
    .admin.run = move_identity_home,
};
