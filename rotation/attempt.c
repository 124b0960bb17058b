#include "rotation/attempt.h"

#include "base/limits.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/shell.h"
#include "cluster/raft/decide.h"
#include "model/secret_id.h"
#include "rotation/group_rules.h"
#include "rotation/majority.h"
#include "rotation/managed.h"
#include "rotation/rotation_quotas.h"
#include "rotation/step.h"
#include "rotation/token.h"
#include "state/commands/rotation.h"
#include "state/commands/secret_ops.h"
#include "storage/groups/group_functions.h"
#include "storage/rotation.h"
#include "storage/view.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>

enum {
    /* How long an attempt waits for a second region to confirm the new version. The wait occupies a
     * worker, so it is short while all other members are silent. */
    SECOND_REGION_WAIT_MS = 5000,
    SECOND_REGION_SILENT_WAIT_MS = 250,
    SECOND_REGION_POLL_MS = 10,
};

/* What an attempt remembers. */
struct run {
    const struct rotation_attempt *attempt;
    const struct rotation_tools *tools;
    Redoubt__Secret *secret; /* as it was last read; owned */
    /* The secret's failover group and that group's log, read together with `secret`. Both are
     * owned. */
    struct group_lookup lookup;
    Redoubt__GroupLog *log;
    char arn[LIMIT_SECRET_ID + 1];
    char token[LIMIT_TOKEN + 1];
    char master[ARN_MAX + 1]; /* see managed.h; "": none was read */
    bool is_test;
    bool is_value_safe; /* a second region has confirmed the new value during this attempt */
    bool has_caught_up; /* managed_catch_up has made the new version current */
    uint64_t began_us;
};

/* ---- The state ---- */

static bool is_cancelled(const struct run *run) {
    return atomic_load(run->attempt->is_cancelled) || !node_is_current_leader(run->tools->node);
}

static void forget_secret(struct run *run) {
    redoubt__secret__free_unpacked(run->secret, NULL);
    run->secret = NULL;
    group_lookup_fini(&run->lookup);
    group_log_release(&run->log);
    run->log = NULL;
}

static enum errc read_records(struct run *run, const struct view *view) {
    const struct rotation_attempt *attempt = run->attempt;
    enum errc code = view_group_of(view, attempt->account, attempt->name, &run->lookup);

    if (code == OK && run->lookup.group != NULL) {
        code = view_group_log(view, run->lookup.group->id, &run->log);
        code = code == OK && run->log == NULL ? ERR_CORRUPT : code;
    }
    return code == OK ? view_secret(view, attempt->account, attempt->name, &run->secret) : code;
}

/* False: there is no such secret (any more), or it cannot be read. */
static bool read_secret(struct run *run) {
    struct view *view = view_new(run->tools->engine);
    enum errc code;

    forget_secret(run);
    code = view == NULL ? ERR_NO_MEMORY : read_records(run, view);
    view_free(view);
    if (code != OK) {
        LOG_ERROR("rotation.read", F_STR("error", errc_sentence(code)));
    }
    return run->secret != NULL;
}

/* By the state as it is now. A secret that was scheduled for deletion rests, and so does one whose
 * rotation is paused. A group's secret is rotated only while this region is the primary. */
static bool is_under_way(struct run *run) {
    int64_t due_ms;

    return read_secret(run) && group_lets_step(&run->lookup) &&
           rotation_due(run->secret, &due_ms) && !rotation_is_paused(run->secret) &&
           rotation_run(run->secret) != NULL &&
           strcmp(rotation_run(run->secret)->token, run->token) == 0;
}

static bool is_current(const struct run *run) {
    const Redoubt__Version *version = version_find(run->secret, run->token);

    return version != NULL && version_carries(version, STAGE_CURRENT);
}

static void take_run(struct run *run) {
    const Redoubt__RotationRun *present = rotation_run(run->secret);

    (void)snprintf(run->token, sizeof(run->token), "%s", present->token);
    memcpy(run->attempt->token, run->token, sizeof(run->token));
    atomic_store(run->attempt->has_begun, true);
    run->is_test = present->is_test;
}

/* ---- Commands ---- */

/* Returns owned, with the command's result; NULL: nothing was decided, as far as is known. */
static struct proposal *decide(const struct run *run, enum command_type type,
                               const ProtobufCMessage *command) {
    struct proposal *proposal = proposal_new(type, command);
    const uint64_t began_ms = world_mono_ms(run->tools->world);

    if (proposal != NULL && node_decide(run->tools->node, proposal) == OK) {
        *run->attempt->commit_ms = world_mono_ms(run->tools->world) - began_ms;
        return proposal;
    }
    proposal_free(proposal);
    return NULL;
}

static Redoubt__SecretRef ref_of(const struct run *run) {
    Redoubt__SecretRef ref = REDOUBT__SECRET_REF__INIT;

    ref.account = (char *)(uintptr_t)run->attempt->account;
    ref.name = run->secret->name;
    ref.suffix = run->secret->suffix;
    return ref;
}

static void tell(const struct run *run, struct rotation_event *told) {
    told->is_test = run->is_test;
    told->account = run->attempt->account;
    told->arn = run->arn;
    told->token = run->token;
    told->master = run->master[0] != '\0' ? run->master : NULL;
    told->time_ms = region_clock_date_ms(run->tools->clock);
    run->tools->told_cb(run->tools->told_arg, told);
}

/* ---- The beginning ---- */

/* False: it has not begun. */
static bool begin(struct run *run) {
    struct rotation_event told = {.news = ROTATION_NEWS_STARTED};
    Redoubt__RotationBegin command = REDOUBT__ROTATION_BEGIN__INIT;
    Redoubt__SecretRef ref = ref_of(run);
    Redoubt__Quotas quotas;
    char token[UUID_TEXT];
    struct proposal *proposal;
    bool has_begun;

    world_uuid(run->tools->world, token);
    rotation_quotas(run->tools->quotas, run->tools->clock, &quotas);
    command.ref = &ref;
    command.token = token;
    command.has_now_ms = true;
    command.now_ms = run->attempt->now_ms;
    command.has_retry_ms = true;
    command.retry_ms = run->attempt->now_ms + run->tools->retry_ms;
    command.quotas = &quotas;
    proposal = decide(run, COMMAND_ROTATION_BEGIN, &command.base);
    if (proposal == NULL) {
        return false;
    }
    if (proposal->result->code != OK && proposal->result->code != ERR_NOT_PRIMARY) {
        LOG_WARN("rotation.refused", F_STR("secret", run->arn),
                 F_STR("reason", proposal->result->message));
    }
    has_begun = proposal->result->code == OK && proposal->result->version_id != NULL;
    proposal_free(proposal);
    if (!has_begun || !read_secret(run) || rotation_run(run->secret) == NULL) {
        return false;
    }
    take_run(run);
    if (rotation_run(run->secret)->began_ms == run->attempt->now_ms) {
        tell(run, &told); /* else a request was faster, and tells it itself */
    }
    return true;
}

/* ---- The end ---- */

/* An attempt is over; `told` says how. Its `reason` is NULL where all went well. False: nothing was
 * decided. */
static bool end(const struct run *run, struct rotation_event *told) {
    const struct rotation_tools *tools = run->tools;
    Redoubt__RotationEnd command = REDOUBT__ROTATION_END__INIT;
    Redoubt__SecretRef ref = ref_of(run);
    int64_t now_ms = region_clock_date_ms(tools->clock);
    struct proposal *proposal;
    bool did_something;

    command.ref = &ref;
    command.token = (char *)(uintptr_t)run->token;
    command.has_now_ms = true;
    command.now_ms = now_ms;
    command.failure = (char *)(uintptr_t)told->reason;
    if (told->reason != NULL) {
        command.has_retry_ms = true;
        command.retry_ms = rotation_retry(run->secret, tools->retry_ms, now_ms);
    }
    proposal = decide(run, COMMAND_ROTATION_END, &command.base);
    if (proposal == NULL) {
        return false;
    }
    did_something = proposal->result->code == OK && proposal->result->name != NULL;
    proposal_free(proposal);
    if (did_something) {
        metric_observe_us(METRIC_ROTATION_SECONDS, metric_clock_us() - run->began_us);
        tell(run, told);
    }
    return did_something;
}

static bool succeed(const struct run *run) {
    struct rotation_event told = {.news = ROTATION_NEWS_SUCCEEDED};

    return end(run, &told);
}

/* `why` is cut where it is too long. */
static bool fail(const struct run *run, enum rotation_step step, const char *why) {
    char reason[LIMIT_ROTATION_REASON + 1];
    struct rotation_event told = {.news = ROTATION_NEWS_FAILED,
                                  .function = run->secret->rotation->function_arn,
                                  .step = step,
                                  .reason = reason};

    (void)snprintf(reason, sizeof(reason), "%s: %s", rotation_step_name(step), why);
    LOG_WARN("rotation.failed", F_STR("secret", run->arn), F_STR("reason", reason));
    return end(run, &told);
}

/* ---- The steps ---- */

static struct managed_context managed_context_of(struct run *run) {
    const struct rotation_tools *tools = run->tools;

    return (struct managed_context){.engine = tools->engine,
                                    .node = tools->node,
                                    .keyring = tools->keyring,
                                    .world = tools->world,
                                    .quotas = tools->quotas,
                                    .region = tools->region,
                                    .account = run->attempt->account,
                                    .name = run->secret->name,
                                    .suffix = run->secret->suffix,
                                    .token = run->token,
                                    .function = run->secret->rotation->function_arn,
                                    .networks = tools->networks != NULL ? *tools->networks : NULL,
                                    .clock = tools->clock,
                                    .ca = tools->database_ca,
                                    .is_cancelled = run->attempt->is_cancelled,
                                    .master = run->master};
}

static enum errc call_managed(struct run *run, enum rotation_step step, struct err *err) {
    const struct managed_context context = managed_context_of(run);

    return managed_step(&context, step, err);
}

static enum errc call_function(const struct run *run, enum rotation_step step, struct err *err) {
    char rotation_proof[UUID_TEXT], mapped[FUNCTION_ARN_ROOM];
    const struct function_event event = {
        .step = step, .arn = run->arn, .token = run->token, .rotation_token = rotation_proof};
    struct function_call call = {.name = {.arn = run->secret->rotation->function_arn,
                                          .region = run->tools->region,
                                          .account = run->attempt->account},
                                 .is_cancelled = run->attempt->is_cancelled};
    struct buf text;
    enum errc code = rotation_token(run->tools->keyring, run->arn, run->token, rotation_proof);

    if (code != OK) {
        return err_default(err, code);
    }
    if (run->lookup.group != NULL) {
        call.name.arn =
            group_function_in(run->lookup.group->config, call.name.arn, run->tools->region, mapped);
    }
    buf_init(&text, LIMIT_ROTATION_EVENT);
    function_event_write(&text, &event);
    wipe(rotation_proof, sizeof(rotation_proof));
    call.event = text.data;
    call.len = text.len;
    code = text.failed ? err_default(err, ERR_NO_MEMORY)
                       : functions_call(run->tools->functions, &call, err);
    buf_fini(&text);
    return code;
}

/* Ends an attempt that no second region supports. A lost primary may have set the password already.
 * A built-in rotation can ask the database about that. A function cannot be asked, because its
 * testSecret may do nothing, and finishSecret would then publish a password that was never set. */
static enum errc lack_second_region(struct run *run, struct err *err) {
    const Redoubt__GroupConfig *config = run->lookup.group->config;

    if (managed_is(run->secret->rotation->function_arn)) {
        const struct managed_context context = managed_context_of(run);
        run->has_caught_up = managed_catch_up(&context);
    }
    return err_set(err, ERR_UNAVAILABLE,
                   "not called, because no %s has confirmed the AWSPENDING version. Run: redoubt "
                   "failover-group show %s",
                   config->acks_majority ? "majority of the members" : "second region",
                   SHELL(config->name));
}

static bool needs_majority(const struct run *run) {
    return !run->is_test && run->lookup.group != NULL && run->lookup.group->config->acks_majority;
}

/* Returns true if a majority has the secret as it was last read, and still accepts this region as
 * the primary. An earlier confirmation is not enough, because the region may have been cut off and
 * replaced since. */
static bool majority_confirms(const struct run *run) {
    const struct rotation_tools *tools = run->tools;
    const struct rotation_majority majority = {.engine = tools->engine,
                                               .node = tools->node,
                                               .world = tools->world,
                                               .is_cancelled = run->attempt->is_cancelled};
    const int64_t now_ms = region_clock_date_ms(tools->clock);

    return rotation_majority_confirm(&majority, run->lookup.group, run->secret->name, now_ms,
                                     group_majority_is_silent(run->lookup.group, run->log, now_ms)
                                         ? SECOND_REGION_SILENT_WAIT_MS
                                         : SECOND_REGION_WAIT_MS);
}

static enum errc await_majority(struct run *run, struct err *err) {
    if (majority_confirms(run)) {
        return OK;
    }
    return is_cancelled(run) || !is_under_way(run) || run->lookup.group == NULL
               ? err_set(err, ERR_UNAVAILABLE, "not called, because the attempt was interrupted")
               : lack_second_region(run, err);
}

/* Waits until a second member of the secret's failover group has the new version, so that the loss
 * of this region cannot take the only copy of a password that is in use. Also fails if the attempt
 * has to end for another reason, which run_steps then finds. */
static enum errc await_second_region(struct run *run, struct err *err) {
    const struct rotation_tools *tools = run->tools;
    const uint64_t began_ms = world_mono_ms(tools->world);

    for (int poll_ms = 1; run->lookup.group != NULL && !run->is_value_safe;) {
        const enum second_region state =
            group_second_region(run->lookup.group, run->log, tools->region, run->secret, run->token,
                                region_clock_date_ms(tools->clock));
        const uint64_t wait_ms =
            state == SECOND_REGION_SILENT ? SECOND_REGION_SILENT_WAIT_MS : SECOND_REGION_WAIT_MS;
        if (state == SECOND_REGION_HAS_IT) {
            const Redoubt__Version *version = version_find(run->secret, run->token);
            run->is_value_safe = version != NULL && version->has_kind;
            break;
        }
        if (world_mono_ms(tools->world) - began_ms >= wait_ms) {
            return lack_second_region(run, err);
        }
        (void)poll(NULL, 0, poll_ms); /* a nearby region answers within a millisecond or two */
        poll_ms += poll_ms < SECOND_REGION_POLL_MS ? 1 : 0;
        if (is_cancelled(run) || !is_under_way(run)) {
            return err_set(err, ERR_UNAVAILABLE, "not called, because the attempt was interrupted");
        }
    }
    return OK;
}

/* The secret is as it was read before the step. The steps after setSecret wait for a second region
 * only if the function has stored the value later than in createSecret. A majority is asked before
 * each step. */
static enum errc call_step(struct run *run, enum rotation_step step, struct err *err) {
    const enum errc code = step == ROTATION_CREATE || run->is_test ? OK
                           : needs_majority(run)                   ? await_majority(run, err)
                                                                   : await_second_region(run, err);

    if (code != OK) {
        return code;
    }
    LOG_DEBUG("rotation.step", F_STR("secret", run->arn), F_STR("step", rotation_step_name(step)));
    return managed_is(run->secret->rotation->function_arn) ? call_managed(run, step, err)
                                                           : call_function(run, step, err);
}

/* Every step is called, also when the version is AWSCURRENT before finishSecret: createSecret does
 * that to a secret without a value, and without setSecret the new password reaches no database. */
static bool run_steps(struct run *run) {
    const enum rotation_step last = run->is_test ? ROTATION_TEST : ROTATION_FINISH;
    struct err err;

    for (enum rotation_step step = run->is_test ? ROTATION_TEST : ROTATION_CREATE; step <= last;
         step++) {
        const bool was_current = is_current(run);
        enum errc code = call_step(run, step, &err);
        if (is_cancelled(run)) {
            return false; /* whatever came of it: another leader goes on, or this node later */
        }
        if (!is_under_way(run)) {
            return true; /* who ended it has told so */
        }
        if (run->has_caught_up) {
            break;
        }
        if (code != OK && step == ROTATION_FINISH && !was_current && is_current(run)) {
            break; /* it did its work, and only its answer was lost */
        }
        if (code != OK) {
            return fail(run, step, err.message);
        }
    }
    if (!run->is_test && !is_current(run)) {
        return fail(run, ROTATION_FINISH,
                    "the rotation function did not move AWSCURRENT to the new version");
    }
    if (needs_majority(run) && !majority_confirms(run)) {
        return !is_cancelled(run) && fail(run, ROTATION_FINISH,
                                          "no majority of the failover group's members has "
                                          "confirmed the new AWSCURRENT version");
    }
    return succeed(run);
}

bool rotation_attempt(const struct rotation_attempt *attempt) {
    struct run run = {.attempt = attempt, .tools = attempt->tools, .began_us = metric_clock_us()};
    int64_t due_ms;
    bool is_settled = false;

    if (is_cancelled(&run) || keyring_is_sealed(attempt->tools->keyring)) {
        return false;
    }
    if (read_secret(&run) && group_lets_begin(&run.lookup) && rotation_due(run.secret, &due_ms) &&
        due_ms <= attempt->now_ms && !rotation_is_paused(run.secret)) {
        secret_arn(run.arn, sizeof(run.arn), attempt->tools->region, attempt->account,
                   run.secret->name, run.secret->suffix);
        if (rotation_run(run.secret) != NULL) {
            take_run(&run);
            is_settled = run_steps(&run);
        } else {
            /* begin() reads the secret again. Check the new record too, because another region's
             * promotion or failover may have stopped the rotation since the check above. */
            is_settled = begin(&run) && !rotation_is_paused(run.secret) &&
                         group_lets_step(&run.lookup) && run_steps(&run);
        }
    }
    forget_secret(&run);
    return is_settled;
}
