/* Moves the primary of a failover group (replication/GROUPS.md, "Switchover" and "Failover").
 *
 * The task surveys the members, commits one order, and polls until the new primary takes writes.
 * Once the order is committed, the regions finish the move without the task. */
#include "api/admin/groups/group_moves.h"
#include "api/admin/groups/group_survey.h"
#include "base/iso_time.h"
#include "base/shell.h"
#include "base/text.h"
#include "model/secret_id.h"
#include "storage/groups/group_quorum.h"

#include <inttypes.h>

enum {
    WAIT_MS = 5000,    /* after this time the answer says `is_pending`, and the caller asks again */
    PROMISE_MS = 3000, /* the members that a candidate reaches promise within this time */
    STALL_MS = 10000,  /* a candidate is stalled if it has received no page for this long */
    REGIONS_TEXT = LIMIT_PEERS * (LIMIT_REGION_NAME + 1),
};

/* `unreachable` lists regions, separated by commas, that "wait" does not poll. A move always asks
 * every member, because a caller could otherwise discard the changes of a healthy primary. */
#define SWITCHOVER_IN(X) IN_GROUP(X, F_REQ) IN_REGION(X, F_REQ) IN_HOW(X, F_NONE)
#define FAILOVER_IN(X)   SWITCHOVER_IN(X) IN_TEXT(X, unreachable, F_NONE, REGIONS_TEXT)
DECLARE_SHAPE_STRUCT(in, FAILOVER_IN)
OP_IN_SUBSET(switchover, SWITCHOVER_IN)
OP_IN_SUBSET(failover, FAILOVER_IN)

/* `method` is "switchover", "failover", or "none" if the region is the primary already.
 * `note` says what a group that needs a majority has kept, or why it acknowledges no writes. */
#define OUT(X)                                                                                     \
    OUT_MEMBER(X, STR, group)                                                                      \
    OUT_MEMBER(X, STR, primary)                                                                    \
    OUT_MEMBER(X, STR, former_primary)                                                             \
    OUT_MEMBER(X, INT, epoch)                                                                      \
    OUT_MEMBER(X, STR, method)                                                                     \
    OUT_MEMBER(X, BOOL, is_moved)                                                                  \
    OUT_MEMBER(X, BOOL, is_pending)                                                                \
    OUT_MEMBER(X, BOOL, can_move)                                                                  \
    OUT_MEMBER(X, STR, obstacle)                                                                   \
    OUT_MEMBER(X, BOOL, may_lose_changes)                                                          \
    OUT_MEMBER(X, STR, missing) OUT_MEMBER(X, STR, unreachable) OUT_MEMBER(X, STR, note)
OP_OUT(OUT)

#define KEPT_ALL "A majority of the members takes part, so no acknowledged write is lost."

struct move {
    struct group_survey survey;
    bool may_fail_over;
    bool may_force; /* the target takes over without a majority if it finds none by itself */
    bool has_awaited_link;
    uint64_t until_ms;
    struct advice advice; /* the cure of the obstacle that refuses the move */
    char *unreachable[LIMIT_GROUP_MEMBERS];
    size_t n_unreachable;
    const struct in *in;
    struct out *out;
    struct identity_move *identities; /* NULL unless the move is a step of MoveIdentityHome */
};

static const struct in *in_of(const struct task *task) {
    return ((const struct move *)task->work)->in;
}

static struct out *out_of(const struct task *task) {
    return ((const struct move *)task->work)->out;
}

/* Ends a move, or its dry run, that has not failed. */
static enum errc finish(struct task *task) {
    struct identity_move *move = ((const struct move *)task->work)->identities;
    const struct out *out = out_of(task);

    if (move == NULL) {
        return OK;
    }
    const struct group_survey *survey = task->work;

    move->outcome =
        (struct identity_move_outcome){.home = out->primary,
                                       .epoch = survey->newest->epoch->began_ms,
                                       .is_at_home = texts_are_equal(out->method, "none"),
                                       .is_pending = out->is_pending.value,
                                       .obstacle = out->obstacle,
                                       .unreachable = admin_text_or_null(out->unreachable),
                                       .may_lose_changes = out->may_lose_changes.value};
    task->work = move->work;
    return move->then(task);
}

static const char *handover_target(const struct member_state *state) {
    return state->group != NULL && state->group->handover != NULL
               ? state->group->handover->epoch->region
               : "";
}

static bool takes_writes(const struct group_survey *survey, const char *region) {
    const struct member_state *state = group_survey_state(survey, region);

    return group_survey_is_led_by(survey, region) &&
           group_role(state->group, region, NULL) == GROUP_PRIMARY;
}

/* --- Candidates that need a majority --- */

static bool needs_majority(const struct group_survey *survey) {
    return survey->newest->config->acks_majority;
}

static bool is_candidate(const struct group_survey *survey, const struct member_state *state) {
    return state->group != NULL && group_is_sought_by(state->group, state->region) &&
           group_epoch_compare(state->group->promised, group_survey_promised(survey)) == 0;
}

/* Returns true if the members that have promised the candidate's epoch let it take over. */
static bool has_promises(const struct member_state *candidate) {
    const Redoubt__Group *group = candidate->group;
    struct group_votes votes = {.voters = group_count_voters(group->config)};

    group_votes_add(&votes, (struct group_voter){0});
    for (size_t i = 0; i < candidate->log->n_peers; i++) {
        const Redoubt__GroupPeer *peer = candidate->log->peers[i];

        if (group_peer_is_voter(group, peer) &&
            group_epoch_compare(peer->promised, group->promised) == 0) {
            group_votes_add(&votes, (struct group_voter){.is_recovering = peer->is_recovering});
        }
    }
    return group_is_recovering(group, candidate->log) ? votes.answering >= votes.voters
                                                      : group_votes_suffice(&votes, false);
}

/* Returns true for a candidate that gets no further. Such a candidate waits without a time limit.
 * A page that fails is sent again and again, so it is no sign of progress. */
static bool is_stalled(const struct group_survey *survey, const struct member_state *state) {
    if (!needs_majority(survey) || !is_candidate(survey, state) || state->log->is_forced) {
        return false;
    }
    const int64_t since_ms =
        state->log->failed > 0 ? state->group->promised->began_ms : state->log->waiting_ms;

    return group_has_waited(since_ms, state->now_ms, STALL_MS);
}

static const char *stall_reason(struct task *task, const struct member_state *candidate) {
    if (candidate->log->failed > 0) {
        return arena_printf(task->arena, "%s cannot store %" PRIu64 " of the secrets.",
                            candidate->region, candidate->log->failed);
    }
    return arena_printf(task->arena, "%s gets no answer from a majority of the members.",
                        candidate->region);
}

/* A move of the identities gets its advice from the command line, which knows the options. */
static enum errc advise_data_loss(struct task *task, const char *group, const char *target) {
    return ((const struct move *)task->work)->identities != NULL
               ? task->err->code
               : err_advise(task->err, ADVICE_MAY_LOSE_CHANGES, task->service->region,
                            "failover --to %s --group %s --accept-data-loss", target, group);
}

static enum errc refuse_stalled(struct task *task, const struct member_state *candidate) {
    const char *group = candidate->group->config->name;
    const char *reason = stall_reason(task, candidate);

    if (reason != NULL && config_is_of_identities(candidate->group->config)) {
        return err_set(task->err, ERR_UNAVAILABLE,
                       "The identities have no home. %s It takes over when that is corrected. "
                       "Otherwise force the move.",
                       reason);
    }
    if (reason == NULL) {
        return ERR_NO_MEMORY;
    }
    (void)err_set(task->err, ERR_INVALID_REQUEST,
                  "The group %s has not moved, and takes no writes. %s It takes over by "
                  "itself when that is corrected. You can also fail over to another member.",
                  group, reason);
    return advise_data_loss(task, group, candidate->region);
}

static task_fn await_move;

static enum errc order_failover(struct task *task, bool is_forced) {
    struct move *move = task->work;
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;

    FIELD_SET(&order, kind, REDOUBT__GROUP_ORDER_KIND__GROUP_FAILOVER);
    FIELD_SET(&order, id, move->survey.newest->id);
    order.above = group_survey_promised(&move->survey);
    order.skipped = move->unreachable;
    order.n_skipped = move->n_unreachable;
    order.has_is_forced = order.is_forced = is_forced;
    return group_order_send(task, in_of(task)->region, &order, await_move);
}

/* --- Waiting for the new primary --- */

static task_fn poll_members;

/* Returns true if a member that could still bring about the move may be working on it. */
static bool is_under_way(const struct group_survey *survey, const char *target) {
    const struct member_state *primary = group_survey_state(survey, survey->newest->epoch->region);

    return strcmp(group_survey_promised(survey)->region, target) == 0 || !primary->answers ||
           strcmp(handover_target(primary), target) == 0;
}

/* Warns of missing changes if the new primary has stopped waiting for a member. This can happen
 * even if that member answered this command's earlier query. */
static void note_missed(struct task *task, const Redoubt__GroupLog *log) {
    struct out *out = out_of(task);

    if (needs_majority(task->work) && !log->is_forced) {
        out->may_lose_changes = op_bool(false);
        out->missing = NULL;
        out->note = KEPT_ALL;
    } else if (log->n_missed > 0 && out->missing == NULL) {
        out->may_lose_changes = op_bool(true);
        out->missing = arena_printf(task->arena,
                                    "%s%s did not answer the new primary in time, so changes may "
                                    "be missing. They become conflicts.",
                                    log->missed[0], log->n_missed > 1 ? " and others" : "");
    }
}

static enum errc members_polled(struct task *task) {
    const char *target = in_of(task)->region;
    struct move *move = task->work;
    const struct group_survey *survey = &move->survey;
    const struct member_state *state = group_survey_state(survey, target);
    struct out *out = out_of(task);

    out->primary = survey->newest->epoch->region;
    out->epoch = op_int((int64_t)survey->newest->epoch->number);
    if (takes_writes(survey, target)) {
        out->is_moved = op_bool(true);
        note_missed(task, state->log);
        return finish(task);
    }
    if (move->may_force && is_candidate(survey, state) && !has_promises(state) &&
        group_has_waited(state->log->waiting_ms, state->now_ms, PROMISE_MS)) {
        move->may_force = false;
        return order_failover(task, true);
    }
    if (is_stalled(survey, state)) {
        return refuse_stalled(task, state);
    }
    /* Only the target knows of a failover at first, but the primary knows of every switchover. */
    if ((state->answers || !move->may_fail_over) && !is_under_way(survey, target)) {
        const char *failure = group_survey_handover_failure(survey);

        return err_set(task->err, ERR_INVALID_REQUEST,
                       "The group %s has not moved to %s. %s See: redoubt failover-group show %s",
                       survey->name, target,
                       failure != NULL ? failure : "Another command has overtaken this one.",
                       SHELL(survey->name));
    }
    if (world_mono_ms(task->service->world) >= move->until_ms) {
        out->is_pending = op_bool(true);
        return finish(task);
    }
    return task_pause(task, GROUP_POLL_MS, poll_members);
}

static enum errc poll_members(struct task *task) {
    return group_survey_run(task, members_polled);
}

static enum errc await_move(struct task *task) {
    struct move *move = task->work;

    move->until_ms = world_mono_ms(task->service->world) + WAIT_MS;
    move->survey.skipped = out_of(task)->unreachable;
    return poll_members(task);
}

/* --- Choosing the method --- */

static const char *target_obstacle(struct task *task, const struct member_state *target) {
    const struct in *in = in_of(task);
    const struct group_survey *survey = task->work;

    if (survey->newest->config->is_deleted) {
        return "The group has been deleted.";
    }
    if (group_find_witness(survey->newest->config, in->region) != NULL) {
        return arena_printf(task->arena, "%s is a witness, which cannot read the secrets.",
                            in->region);
    }
    if (group_find_member(survey->newest->config, in->region) == NULL) {
        return arena_printf(task->arena, "%s is not a member of the group.", in->region);
    }
    if (!target->answers) {
        return arena_printf(task->arena, "%s does not answer. Try again, or choose another member.",
                            in->region);
    }
    if (target->group == NULL || !target->group->has_copy || target->group->is_leaving) {
        return arena_printf(task->arena,
                            "%s has no complete copy of the group. Wait for its first copy, or "
                            "choose another member.",
                            in->region);
    }
    return NULL;
}

/* Returns why a takeover would find no majority, or NULL if it would find one or needs none. */
static const char *majority_obstacle(struct task *task) {
    const struct group_votes votes = group_survey_votes(task->work, NULL);

    if (!needs_majority(task->work) || group_votes_suffice(&votes, false)) {
        return NULL;
    }
    return arena_printf(task->arena,
                        "A majority is %" PRIu64 " of the %" PRIu64 " members, and %" PRIu64
                        " %s available.%s",
                        group_votes_needed(&votes), votes.voters, votes.counting,
                        votes.counting == 1 ? "is" : "are",
                        votes.counting < votes.answering
                            ? " A region counts a few seconds after a restart. After a restore, or "
                              "with --no-trust-restarts, all members must answer it first."
                            : "");
}

/* Returns why `target` cannot take over although other members are a majority, or NULL. */
static const char *candidate_obstacle(struct task *task, const struct member_state *target) {
    const struct group_survey *survey = task->work;
    const struct group_votes votes = group_survey_votes(survey, NULL);

    if (target->log->failed > 0) {
        return arena_printf(task->arena,
                            "%s cannot store %" PRIu64 " of the secrets. Correct the failures that "
                            "`redoubt failover-group show %s` lists.",
                            target->region, target->log->failed, SHELL(survey->name));
    }
    return needs_majority(survey) && group_is_recovering(target->group, target->log) &&
                   votes.answering < votes.voters
               ? arena_printf(
                     task->arena,
                     "%s has restarted, and can take over only when all members have answered it.",
                     target->region)
               : NULL;
}

static const char *writes_note(struct task *task) {
    return arena_printf(task->arena,
                        "Writes need a majority. To go on without one: redoubt failover-group "
                        "update %s --acks 1",
                        SHELL(((const struct group_survey *)task->work)->name));
}

static const char *handover_obstacle(struct task *task, const struct member_state *target) {
    struct move *move = task->work;
    const char *region = move->survey.newest->epoch->region;
    const struct member_state *primary = group_survey_state(&move->survey, region);
    const char *other = handover_target(primary);

    if (!group_survey_is_led_by(&move->survey, region)) {
        if (!move->may_fail_over && move->identities == NULL) {
            advice_set(&move->advice, ADVICE_PRIMARY_SILENT, task->service->region,
                       "failover --group %s --to %s", move->survey.name, target->region);
        }
        return arena_printf(task->arena,
                            "The primary %s %s. If that lasts, use `redoubt failover`.", region,
                            primary->answers ? "waits for the other members, or is being replaced"
                                             : "does not answer");
    }
    if (other[0] != '\0' && strcmp(other, target->region) != 0) {
        return arena_printf(task->arena,
                            "A switchover to %s is under way. Wait for its end, or use `redoubt "
                            "failover` if that region is lost.",
                            other);
    }
    const char *obstacle = majority_obstacle(task);

    obstacle = obstacle != NULL ? obstacle : candidate_obstacle(task, target);
    if (obstacle != NULL) {
        return obstacle;
    }
    /* A real switchover waits for the connection, which may just have come back. */
    const bool waits = !move->may_fail_over && !admin_how_has(in_of(task)->how, "dry-run");
    return !waits && group_survey_is_cut_off(primary, target->region)
               ? arena_printf(task->arena,
                              "The primary %s does not reach %s. Repair that connection, or resume "
                              "it if it is paused.",
                              region, target->region)
               : NULL;
}

/* A paused link looks like a broken one, but the primary's changes are only waiting. */
static const char *pause_obstacle(struct task *task, const struct member_state *target) {
    const struct group_survey *survey = task->work;
    const struct member_state *primary = group_survey_state(survey, survey->newest->epoch->region);
    const bool is_outbound =
        primary->paused != NULL && admin_how_has(primary->paused, target->region);
    const bool is_inbound =
        target->paused != NULL && admin_how_has(target->paused, primary->region);

    if (primary->group == NULL || (!is_outbound && !is_inbound)) {
        return NULL;
    }
    const char *from = is_outbound ? primary->region : target->region;
    const char *to = is_outbound ? target->region : primary->region;

    advice_set(&((struct move *)task->work)->advice, ADVICE_REPLICATION_PAUSED, from,
               "region resume %s", to);
    return arena_printf(task->arena,
                        "The primary %s answers, but replication from %s to %s is paused. Run "
                        "`redoubt region resume %s` in %s first.",
                        primary->region, from, to, SHELL(to), from);
}

/* Returns the primary's time up to which a member that answers has every change, or 0. */
static int64_t best_complete_ms(const struct group_survey *survey) {
    int64_t best = 0;

    for (size_t i = 0; i < survey->n; i++) {
        const struct member_state *state = &survey->states[i];

        if (state->group != NULL && state->log->pending == 0 && state->log->complete_ms > best &&
            group_epoch_compare(state->group->epoch, survey->newest->epoch) == 0) {
            best = state->log->complete_ms;
        }
    }
    return best;
}

/* Returns a message that describes the changes that a failover to `target` may lose. The message is
 * empty if the failover cannot lose any. */
static const char *describe_loss(struct task *task, const struct member_state *target) {
    const struct move *move = task->work;
    const struct out *out = out_of(task);
    const struct member_state *primary = group_survey_state(&move->survey, out->primary);
    const int64_t complete_ms = best_complete_ms(&move->survey);
    const bool is_lost = primary->group == NULL || group_survey_is_cut_off(primary, target->region);
    char time[ISO_TIME];
    struct buf text;

    buf_init(&text, ERR_MESSAGE_MAX);
    if (is_lost && complete_ms > 0) {
        iso_time(complete_ms, time);
        buf_printf(&text, "Changes that %s accepted after %s may be missing.", out->primary, time);
    } else if (is_lost) {
        buf_printf(&text, "The latest changes of %s may be missing.", out->primary);
    } else if (move->n_unreachable > 0) {
        buf_printf(&text, "Changes that only %s has may be missing.", out->unreachable);
    }
    if (target->log->failed > 0 || (text.len > 0 && target->log->pending > 0)) {
        const bool has_name = target->own->n_names > 0 && target->own->names[0]->name != NULL;

        buf_printf(&text, "%s%s lacks the latest state of %" PRIu64 " of the secrets%s%s.",
                   text.len > 0 ? " " : "", target->region, target->log->pending,
                   has_name ? ", such as " : "", has_name ? target->own->names[0]->name : "");
    }
    return task_keep_text(task, &text);
}

static enum errc refuse_move(struct task *task, const char *obstacle) {
    const struct in *in = in_of(task);
    struct out *out = out_of(task);

    out->can_move = op_bool(false);
    out->obstacle = obstacle;
    if (admin_how_has(in->how, "dry-run")) {
        return finish(task);
    }
    (void)err_set(task->err, ERR_INVALID_REQUEST, "The group %s cannot move to %s. %s", in->group,
                  in->region, obstacle);
    task->err->advice = ((const struct move *)task->work)->advice; /* the obstacle has it as text */
    return ERR_INVALID_REQUEST;
}

static task_fn move_surveyed;

static enum errc survey_again(struct task *task) {
    return group_survey_run(task, move_surveyed);
}

static enum errc fail_over(struct task *task, const struct member_state *target) {
    const struct in *in = in_of(task);
    struct move *move = task->work;
    struct out *out = out_of(task);
    const char *missing = describe_loss(task, target);

    if (missing == NULL) {
        return ERR_NO_MEMORY;
    }
    out->method = "failover";
    out->missing = admin_text_or_null(missing);
    out->may_lose_changes = op_bool(out->missing != NULL);
    if (admin_how_has(in->how, "dry-run")) {
        return finish(task);
    }
    if (out->missing != NULL && !admin_how_has(in->how, "accept-data-loss")) {
        /* The connection may just have come back, and then a switchover loses nothing. */
        if (!move->has_awaited_link && group_survey_is_led_by(&move->survey, out->primary)) {
            move->has_awaited_link = true;
            move->n_unreachable = 0;
            return task_pause(task, LIMIT_GROUP_HEARTBEAT_MS + GROUP_PROBE_MS, survey_again);
        }
        (void)err_set(task->err, ERR_INVALID_REQUEST,
                      "The group %s was not moved to %s. %s Such changes are kept as conflicts "
                      "when their region returns.",
                      in->group, in->region, missing);
        return advise_data_loss(task, in->group, in->region);
    }
    return order_failover(task, false);
}

/* Returns a member that counts and stores every secret, or NULL. */
static const char *find_complete_member(const struct group_survey *survey) {
    for (size_t i = 0; i < survey->n; i++) {
        const struct member_state *state = &survey->states[i];

        if (state->group != NULL && state->group->has_copy && !state->group->is_leaving &&
            state->log->failed == 0 && !group_is_recovering(state->group, state->log) &&
            group_find_witness(survey->newest->config, state->region) == NULL) {
            return state->region;
        }
    }
    return NULL;
}

static enum errc fail_over_without_majority(struct task *task, const struct member_state *target,
                                            const char *obstacle) {
    const struct in *in = in_of(task);
    struct move *move = task->work;
    struct out *out = out_of(task);
    const struct group_votes votes = group_survey_votes(&move->survey, NULL);
    const bool has_stalled = is_stalled(&move->survey, target);
    /* A stalled candidate may not reach the members that this region reaches. */
    const bool has_all = group_votes_cover_writes(&votes) && target->log->failed == 0 &&
                         (votes.answering == 1 || !has_stalled);
    const char *loss = has_all ? "Only writes that were never acknowledged may be missing."
                               : describe_loss(task, target);

    out->may_lose_changes = op_bool(true);
    out->missing = loss == NULL ? NULL
                                : arena_printf(task->arena, "%s %s", obstacle,
                                               loss[0] != '\0' ? loss : "Changes may be missing.");
    out->note = writes_note(task);
    if (out->missing == NULL || admin_how_has(in->how, "dry-run")) {
        return out->missing != NULL ? finish(task) : ERR_NO_MEMORY;
    }
    if (!admin_how_has(in->how, "accept-data-loss")) {
        (void)err_set(task->err, ERR_INVALID_REQUEST, "The group %s was not moved to %s. %s",
                      in->group, in->region, out->missing);
        return advise_data_loss(task, in->group, in->region);
    }
    /* Another region than this one may reach more members, so it first tries for a majority. */
    move->may_force = !has_stalled && strcmp(in->region, task->service->region) != 0;
    return order_failover(task, !move->may_force);
}

static enum errc fail_over_majority_group(struct task *task, const struct member_state *target) {
    const struct in *in = in_of(task);
    struct out *out = out_of(task);
    const char *complete = find_complete_member(task->work);
    const char *own = candidate_obstacle(task, target);
    const char *obstacle = majority_obstacle(task);

    out->method = "failover";
    if (obstacle == NULL && own != NULL && complete != NULL) {
        obstacle = arena_printf(task->arena, "%s %s can take over without a loss.", own, complete);
        return obstacle != NULL ? refuse_move(task, obstacle) : ERR_NO_MEMORY;
    }
    if (obstacle == NULL && is_stalled(task->work, target)) {
        obstacle = stall_reason(task, target);
    }
    if (obstacle != NULL || task->arena->failed) {
        return obstacle != NULL ? fail_over_without_majority(task, target, obstacle)
                                : ERR_NO_MEMORY;
    }
    out->note = KEPT_ALL;
    return admin_how_has(in->how, "dry-run") ? finish(task) : order_failover(task, false);
}

static enum errc switch_over(struct task *task) {
    const struct in *in = in_of(task);
    const struct group_survey *survey = task->work;
    struct out *out = out_of(task);
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;

    out->method = "switchover";
    if (admin_how_has(in->how, "dry-run")) {
        return finish(task);
    }
    if (strcmp(handover_target(group_survey_state(survey, out->primary)), in->region) == 0) {
        return await_move(task);
    }
    FIELD_SET(&order, kind, REDOUBT__GROUP_ORDER_KIND__GROUP_SWITCHOVER);
    FIELD_SET(&order, id, survey->newest->id);
    order.region = op_lend(in->region);
    return group_order_send(task, out->primary, &order, await_move);
}

static enum errc begin_reply(struct task *task) {
    struct move *move = task->work;
    const Redoubt__Group *group = move->survey.newest;
    struct out *out = out_of(task);
    struct buf names;

    buf_init(&names, REGIONS_TEXT);
    for (size_t i = 0; i < group_count_participants(group->config); i++) {
        char *region = group_participant(group->config, i)->region;

        if (!group_survey_state(&move->survey, region)->answers) {
            buf_printf(&names, "%s%s", names.len > 0 ? "," : "", region);
            move->unreachable[move->n_unreachable++] = region;
        }
    }
    *out = (struct out){.group = move->survey.name,
                        .primary = group->epoch->region,
                        .former_primary = group->epoch->region,
                        .epoch = op_int((int64_t)group->epoch->number),
                        .is_moved = op_bool(false),
                        .is_pending = op_bool(false),
                        .can_move = op_bool(true),
                        .may_lose_changes = op_bool(false),
                        .unreachable = task_keep_text(task, &names)};
    task->record.account = admin_text_or_null(group->config->account);
    return out->unreachable != NULL ? OK : ERR_NO_MEMORY;
}

/* A switchover is in no hurry, so a slow primary gets a second chance. So does a slow member before
 * the command does without a majority. */
static bool wants_patience(struct task *task) {
    const struct move *move = task->work;
    const struct group_survey *survey = &move->survey;

    return survey->timeout_ms < GROUP_PATIENT_MS &&
           ((!move->may_fail_over &&
             !group_survey_state(survey, survey->newest->epoch->region)->answers) ||
            (majority_obstacle(task) != NULL && !admin_how_has(in_of(task)->how, "wait")));
}

/* Returns true if an earlier order has taken effect, and only the target's last steps remain. */
static bool is_finishing(struct task *task, const struct member_state *target) {
    const struct group_survey *survey = task->work;

    if (group_survey_is_led_by(survey, target->region)) {
        return target->group->handover == NULL;
    }
    return needs_majority(survey) && is_candidate(survey, target) &&
           majority_obstacle(task) == NULL && !is_stalled(survey, target);
}

static enum errc move_surveyed(struct task *task) {
    const struct in *in = in_of(task);
    struct move *move = task->work;
    const struct member_state *target = group_survey_state(&move->survey, in->region);
    struct out *out = out_of(task);

    if (wants_patience(task)) {
        move->survey.timeout_ms = GROUP_PATIENT_MS;
        move->survey.skipped = NULL;
        return group_survey_run(task, move_surveyed);
    }
    const enum errc code = begin_reply(task);
    if (code != OK || admin_how_has(in->how, "wait")) {
        return code != OK ? code : await_move(task);
    }
    const char *obstacle = target_obstacle(task, target);
    if (obstacle != NULL || task->arena->failed) {
        return obstacle != NULL ? refuse_move(task, obstacle) : ERR_NO_MEMORY;
    }
    if (takes_writes(&move->survey, in->region) && target->group->handover == NULL) {
        const struct group_votes votes = group_survey_votes(&move->survey, target);

        out->method = "none";
        out->note = needs_majority(&move->survey) && !group_votes_suffice(&votes, true)
                        ? writes_note(task)
                        : NULL;
        return finish(task);
    }
    if (is_finishing(task, target)) {
        out->method = target->log->cause == REDOUBT__GROUP_CAUSE__GROUP_CAUSE_SWITCHOVER
                          ? "switchover"
                          : "failover";
        return admin_how_has(in->how, "dry-run") ? finish(task) : await_move(task);
    }
    obstacle = handover_obstacle(task, target);
    if (obstacle == NULL) {
        return task->arena->failed ? ERR_NO_MEMORY : switch_over(task);
    }
    if (!move->may_fail_over) {
        return refuse_move(task, obstacle);
    }
    obstacle = pause_obstacle(task, target);
    if (obstacle != NULL || task->arena->failed) {
        return obstacle != NULL ? refuse_move(task, obstacle) : ERR_NO_MEMORY;
    }
    return needs_majority(&move->survey) ? fail_over_majority_group(task, target)
                                         : fail_over(task, target);
}

static enum errc begin_move(struct task *task, struct move *move) {
    const struct in *in = move->in;

    move->survey.name = in->group;
    move->survey.timeout_ms = GROUP_PROBE_MS;
    move->survey.awaited = in->region;
    move->survey.skipped =
        move->may_fail_over && admin_how_has(in->how, "wait") ? in->unreachable : NULL;
    return group_survey_run(task, move_surveyed);
}

static enum errc move_group(struct task *task, bool may_fail_over) {
    const struct in *in = task->in;
    struct move *move = task_work_new(task, sizeof(*move), NULL);

    if (move == NULL) {
        return ERR_NO_MEMORY;
    }
    *move = (struct move){.may_fail_over = may_fail_over, .in = in, .out = task->out};
    task->record.is_skipped = admin_how_has(in->how, "dry-run") || admin_how_has(in->how, "wait");
    return begin_move(task, move);
}

enum errc group_move_identities(struct task *task, struct identity_move *identities,
                                const char *how, task_fn *then) {
    struct {
        struct move move;
        struct in in;
        struct out out;
    } *room = arena_alloc(task->arena, sizeof(*room));

    if (room == NULL) {
        return ERR_NO_MEMORY;
    }
    room->in = (struct in){.group = IDENTITY_GROUP,
                           .region = identities->region,
                           .how = how,
                           .unreachable = identities->outcome.unreachable};
    room->move = (struct move){.survey.allows_identities = true,
                               .may_fail_over = identities->may_fail_over,
                               .in = &room->in,
                               .out = &room->out,
                               .identities = identities};
    identities->work = task->work;
    identities->then = then;
    task->work = &room->move;
    return begin_move(task, &room->move);
}

static enum errc check_move(struct task *task, const char *words) {
    const struct in *in = task->in;

    if (!region_name_is_valid(in->region)) {
        return err_set(task->err, ERR_INVALID_PARAMETER,
                       "\"region\" must name the new primary, such as us-east-1.");
    }
    const enum errc code = group_authorize(task, in->group, in->region);
    return code == OK ? admin_check_how(task, in->how, words) : code;
}

static enum errc check_switchover(struct task *task) {
    return check_move(task, "dry-run wait");
}

static enum errc run_switchover(struct task *task) {
    return move_group(task, false);
}

const struct op op_admin_switchover_group = {
    ADMIN_OP(WRITE, "SwitchoverGroup", "POST /v1/groups/switchover", FOR_ADMINISTRATORS),
    .summary = "Make `region` the primary of a failover group without losing a change. `how` may "
               "be dry-run, or wait to go on waiting for a move that `is_pending`",
    .in = &switchover_shape,
    .out = &out_shape,
    .effects = EFFECTS(ON_ANY("StopReplicationToReplica", NULL)),
    .admin.check = check_switchover,
    .admin.run = run_switchover,
};

static enum errc check_failover(struct task *task) {
    return check_move(task, "dry-run wait accept-data-loss");
}

static enum errc run_failover(struct task *task) {
    return move_group(task, true);
}

const struct op op_admin_failover_group = {
    ADMIN_OP(WRITE, "FailoverGroup", "POST /v1/groups/failover", FOR_ADMINISTRATORS),
    .summary = "Make `region` the primary of a failover group, even if the primary does not "
               "answer. `how` may be dry-run, accept-data-loss or wait",
    .in = &failover_shape,
    .out = &out_shape,
    .effects = EFFECTS(ON_ANY("StopReplicationToReplica", NULL)),
    .admin.check = check_failover,
    .admin.run = run_failover,
};
