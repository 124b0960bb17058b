/* Tells who has read a secret, or who has written its versions, according to the audit trail of
 * this region. The node that receives the request asks the other nodes too, and merges their
 * summaries (audit/secret_use.h). */
#include "api/access/secret_audit_access.h"
#include "api/admin/admin.h"
#include "api/secretsmanager/list_page.h"
#include "audit/search.h"
#include "audit/use_scan.h"

#include <stdio.h>

/* A node reads the default 512 MiB in a fraction of this time. A scan that takes longer ends early,
 * and its summary says from which time on it is complete. */
enum { SCAN_MS = 5000, NODE_MS = SCAN_MS + 3000 };

#define IN(X)                                                                                      \
    IN_SECRET(X, F_REQ)                                                                            \
    IN_TEXT(X, since, F_NONE, 23) IN_TEXT(X, user, F_NONE, USE_CALLER - 1) IN_HOW(X, F_NONE)
OP_IN(IN)

struct survey {
    struct use_scan *scan; /* owned; it reads this node's trail */
    uint64_t until_ms;
    struct list_turns turns;
    struct peer_call *calls[LIMIT_PEERS];
    uint64_t called[LIMIT_PEERS];
    size_t n_calls;
};

static void survey_fini(void *arg) {
    struct survey *survey = arg;

    list_turns_end(&survey->turns);
    use_scan_free(survey->scan);
}

static void add_missing_node(struct secret_use *use, uint64_t id, const char *why) {
    struct use_node *node = &use->nodes[use->n_nodes++];

    *node = (struct use_node){.node = id};
    (void)snprintf(node->missing, sizeof(node->missing), "%s", why);
}

static enum errc merge_answers(struct task *task) {
    const struct survey *survey = task->work;
    struct secret_use *part = arena_alloc(task->arena, sizeof(*part));

    for (size_t i = 0; part != NULL && i < survey->n_calls; i++) {
        const struct peer_call *call = survey->calls[i];

        if (task_call_read(call, &secret_use_json, part) && part->n_nodes == 1) {
            secret_use_merge(task->out, part);
            continue;
        }
        add_missing_node(task->out, survey->called[i],
                         call->code != OK      ? "it does not answer"
                         : call->status == 404 ? "it runs an older release"
                         : call->status != 200 ? "it has refused the search"
                                               : "its answer cannot be read");
    }
    return op_done(task->context);
}

/* A member that seems to be down is asked too, because it may have started a moment ago. */
static enum errc ask_other_nodes(struct task *task) {
    const struct node_status *status = task_status(task);
    struct survey *survey = task->work;

    if (task->via == VIA_NODE) {
        return OK;
    }
    for (size_t i = 0; i < status->n_members && survey->n_calls < LIMIT_PEERS; i++) {
        const struct task_call spec = {.node = status->members[i].id,
                                       .op = &op_admin_audit_secret_use,
                                       .in = task->in,
                                       .timeout_ms = NODE_MS};

        if (!status->members[i].is_self) {
            survey->called[survey->n_calls] = spec.node;
            survey->calls[survey->n_calls++] = task_call_new(task, &spec);
        }
    }
    return task_call_all(task, survey->calls, survey->n_calls, merge_answers);
}

static enum errc scan_turn(struct task *task) {
    struct survey *survey = task->work;
    const bool is_late = world_mono_ms(task->service->world) >= survey->until_ms;
    const struct secret_use *own =
        use_scan_turn(survey->scan, list_turns_us(&survey->turns), is_late);

    if (own == NULL) {
        list_turns_share(&survey->turns);
        return task_pause(task, 0, scan_turn);
    }
    list_turns_end(&survey->turns);
    secret_use_merge(task->out, own);
    return ask_other_nodes(task);
}

static enum errc audit_secret_use(struct task *task) {
    const struct in *in = task->in;
    struct survey *survey = task_work_new(task, sizeof(*survey), survey_fini);
    struct secret_id id;
    enum errc code = secret_audit_parse(in->secret, &id, task->err);

    code = code == OK ? admin_check_how(task, in->how, "writes") : code;
    if (code == OK && in->since[0] != '\0' && !search_time_is_valid(in->since)) {
        code = err_set(task->err, ERR_INVALID_PARAMETER,
                       "\"since\" must be a time in UTC such as 2026-01-31T12:30:00Z, or its "
                       "beginning.");
    }
    if (code != OK || survey == NULL) {
        return code != OK ? code : ERR_NO_MEMORY;
    }
    const struct use_scan_options options = {
        .path = task->service->audit_file,
        .files = task->service->audit_files,
        .node = task_status(task)->id,
        .arn_end = arena_printf(task->arena, ":%s:secret:%s-%s", id.account, id.name, id.suffix),
        .since = in->since,
        .caller = in->user,
        .wants_writes = admin_how_has(in->how, "writes")};

    if (options.path == NULL) {
        add_missing_node(task->out, options.node,
                         "it does not write its audit trail to a file ([audit] to_file)");
        return ask_other_nodes(task);
    }
    survey->until_ms = world_mono_ms(task->service->world) + SCAN_MS;
    survey->scan = options.arn_end != NULL ? use_scan_new(&options) : NULL;
    return survey->scan != NULL ? scan_turn(task) : ERR_NO_MEMORY;
}

const struct op op_admin_audit_secret_use = {
    ADMIN_OP(READ, "AuditSecretUse", "POST /v1/audit/secret", FOR_ADMINISTRATORS),
    .summary = "Summarize from the region's audit trail who has read the secret with the ARN "
               "`secret`, or with `how` set to `writes`, who has written its versions "
               "([audit.md](reference/audit.md#one-secret))",
    .in = &in_shape,
    .admin.report = &secret_use_json,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = audit_secret_use,
};
