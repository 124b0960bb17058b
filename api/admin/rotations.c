/* Lists rotations, and starts a rotation at once. */
#include "api/admin/admin.h"
#include "api/secretsmanager/op_support.h"
#include "api/service_event.h"
#include "api/status/rotation_read.h"
#include "base/mailbox.h"
#include "model/levels.h"
#include "model/secret_id.h"
#include "rotation/managed.h"
#include "state/commands/rotation.h"
#include "storage/groups/group_functions.h"
#include "storage/rotation.h"

#include <stdio.h>
#include <string.h>

#define IN(X)     IN_SECRET(X, F_NONE) IN_ACCOUNT(X) IN_AFTER(X) IN_HOW(X, F_NONE)
#define RUN_IN(X) IN_SECRET(X, F_REQ) IN_ACCOUNT(X) IN_HOW(X, F_NONE)
OP_IN(IN)
OP_IN_SUBSET(run, RUN_IN)

#define OUT(X) OUT_MEMBER(X, STR, arn) OUT_MEMBER(X, STR, token)
OP_OUT(OUT)

static enum errc list_rotations(struct task *task) {
    struct in *in = task->in;
    struct rotation_page *page = task->out;
    const struct rotation_query query = {.account = in->account,
                                         .after = in->after,
                                         .only_failing = admin_how_has(in->how, "failing"),
                                         .now_ms = task->context->now_ms};
    Redoubt__Secret *secret = NULL;
    enum errc code = admin_check_how(task, in->how, "failing");

    (void)snprintf(page->region, sizeof(page->region), "%s", task->service->region);
    if (code == OK && in->secret[0] == '\0') {
        code = rotation_read_page(task->view, &query, page);
        return code == ERR_MALFORMED ? admin_bad_cursor(task) : code;
    }
    code = code == OK ? admin_find_secret(task, in->secret, &in->account, &secret) : code;
    if (code == OK) {
        code = rotation_read_secret(task->view, in->account, secret, query.now_ms, page);
    }
    return code;
}

const struct op op_admin_list_rotations = {
    ADMIN_OP(READ, "ListRotations", "POST /v1/rotation/status", FOR_ADMINISTRATORS),
    .summary = "List the secrets that have rotation, ordered by their next rotation. If `how` is "
               "`failing`, only failed, late and paused rotations are listed",
    .in = &in_shape,
    .admin.report = &rotation_page_json,
    .admin.site = RUNS_HERE,
    .admin.run = list_rotations,
};

/* Starting a rotation can also end an earlier one, which gets its own audit event. */
static enum errc reply_started(struct task *task) {
    const struct in *in = task->in;
    const Redoubt__Result *result = task->result;
    char *arn = arena_alloc(task->arena, ARN_MAX);
    struct rotation_event event = {
        .account = in->account, .arn = arn, .time_ms = task->context->now_ms};

    scheduler_wake(task->service->scheduler, JOB_ROTATIONS, NULL);
    if (arn == NULL) {
        return ERR_NO_MEMORY;
    }
    secret_arn(arn, ARN_MAX, task->service->region, in->account, result->name, result->suffix);
    *(struct out *)task->out = (struct out){arn, result->version_id};
    task->record.account = in->account;
    shape_encode(&out_shape, task->out, &task->record.results);
    buf_append_u8(&task->record.results, '\n');
    if (result->ended_rotation != NULL) {
        struct rotation_event ended = event;

        rotation_event_end(result->ended_rotation, &ended);
        service_event_rotation(&task->record.events, task->service, &ended);
    }
    if (!admin_how_has(in->how, "retry")) {
        event.news = ROTATION_NEWS_STARTED;
        event.token = result->version_id;
        service_event_rotation(&task->record.events, task->service, &event);
    }
    return OK;
}

static enum errc propose(struct task *task, const Redoubt__Secret *secret) {
    const struct in *in = task->in;
    Redoubt__RotationSet set = REDOUBT__ROTATION_SET__INIT;
    Redoubt__SecretRef ref = REDOUBT__SECRET_REF__INIT;
    Redoubt__Quotas quotas;
    char token[UUID_TEXT];

    world_uuid(task->service->world, token);
    command_quotas(task->context->quotas, &quotas);
    quotas.versions_kept = (uint32_t)quotas_most.versions_kept; /* leave pruning to the leader */
    ref.account = op_lend(in->account);
    ref.name = secret->name;
    ref.suffix = secret->suffix;
    set.ref = &ref;
    set.token = token;
    set.has_immediately = set.immediately = set.has_now_ms = true;
    set.has_retries = set.retries = admin_how_has(in->how, "retry");
    set.now_ms = task->context->now_ms;
    set.quotas = &quotas;
    return task_propose(task, COMMAND_ROTATION_SET, &set.base, reply_started);
}

static enum errc check_primary(struct task *task, const char *account, const char *name) {
    struct group_lookup lookup;
    enum errc code = view_group_of(task->view, account, name, &lookup);

    if (code == OK && lookup.role == GROUP_FOLLOWER) {
        code = err_set(task->err, ERR_INVALID_REQUEST,
                       "%s belongs to failover group %s, and only its primary region rotates it. "
                       "Run this command in %s.",
                       name, lookup.group->config->name, lookup.group->promised->region);
    }
    group_lookup_fini(&lookup);
    return code;
}

static enum errc check_retry(struct task *task) {
    const struct in *in = task->in;
    unsigned level = 0;
    enum errc code = admin_check_how(task, in->how, "retry");

    code = code == OK ? view_level(task->view, &level) : code;
    if (code == OK && admin_how_has(in->how, "retry") && level < LEVEL_OF_ROTATION_RETRIES) {
        (void)err_set(task->err, ERR_INVALID_REQUEST, "A retry needs level %d.",
                      LEVEL_OF_ROTATION_RETRIES);
        return task_advise_level(task, task->service->region);
    }
    return code;
}

/* Like RotateSecret, this first checks that the rotation function can still be called. After that
 * probe, run_rotation starts over, because the secret may have changed meanwhile. */
static enum errc run_rotation(struct task *task) {
    struct in *in = task->in;
    Redoubt__Secret *secret = NULL;
    char mapped[FUNCTION_ARN_ROOM];
    enum errc code = check_retry(task);

    code = code == OK ? admin_find_secret(task, in->secret, &in->account, &secret) : code;
    code = code == OK ? check_primary(task, in->account, secret->name) : code;
    if (code != OK) {
        return code;
    }
    const char *function = secret->rotation != NULL ? secret->rotation->function_arn : NULL;
    const char *abandoned = rotation_abandoned_version(secret);
    if (secret->type != NULL) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "%s is a managed external secret, which only an AWS partner can rotate.",
                       secret->name);
    }
    code = rotation_check_paused(task->view, secret, task->err);
    if (code != OK) {
        return code;
    }
    if (function != NULL && abandoned != NULL) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "Version %s still carries AWSPENDING, although no rotation is under way.",
                       abandoned);
    }
    if (function == NULL || managed_is(function)) {
        return propose(task, secret);
    }
    code = group_function_map(task->view, in->account, secret->name, &function, mapped);
    if (code != OK) {
        return code;
    }
    if (task->probe.name.arn == NULL || strcmp(task->probe.name.arn, function) != 0) {
        return task_probe(task, in->account, function, run_rotation);
    }
    return task->probe.code == OK
               ? propose(task, secret)
               : err_set(task->err, ERR_ACCESS_DENIED, "%s", OP_SENTENCE_NO_FUNCTION);
}

const struct op op_admin_run_rotation = {
    ADMIN_OP(WRITE, "RunRotation", "POST /v1/rotation/run", FOR_ADMINISTRATORS),
    .summary =
        "Rotate a secret now. If `how` is `retry`, make the next attempt of a failing rotation now",
    .in = &run_shape,
    .out = &out_shape,
    .effects = EFFECTS(ON_NAMED("RotateSecret", "secret")),
    .admin.event = "RotateSecret",
    .admin.run = run_rotation,
};
