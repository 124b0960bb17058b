/* The operation by which `redoubt dev --test` watches and steers the replication of its nodes
 * (server/dev/test/wait.h and holds.h). Other nodes answer only the questions for pending work, so
 * that tests of real servers can wait for it too (tests/process/background.py). */
#include "api/admin/admin.h"
#include "api/status/pending_work.h"
#include "net/test_controls.h"
#include "replication/directory_page.h"
#include "replication/held_changes.h"
#include "replication/shipper.h"
#include "state/commands/link_message.h"
#include "state/commands/state.h"
#include "storage/directory.h"
#include "storage/groups/group_quorum.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { REGIONS_TEXT = TEST_HOLDS_REGIONS * (LIMIT_REGION_NAME + 1) };

/* `how` has a question for the leader ("sync", "rotations", "primary", "ready" or "step"), and
 * options. "resume" ends the retry delays, and "identities" starts a query for the directory. */
#define WORDS "sync rotations primary ready step resume identities ignore-faults"
#define IN(X)                                                                                      \
    IN_HOW(X, F_NONE)                                                                              \
    IN_TEXT(X, secret, F_NONE, LIMIT_NAME)                                                         \
    IN_REGION(X, F_NONE)                                                                           \
    IN_TEXT(X, group, F_NONE, LIMIT_NAME)                                                          \
    IN_TEXT(X, regions, F_NONE, REGIONS_TEXT)                                                      \
    IN_TEXT(X, stopped, F_NONE, REGIONS_TEXT)                                                      \
    IN_TEXT(X, ignored, F_NONE, REGIONS_TEXT)                                                      \
    IN_TEXT(X, mark, F_NONE, PENDING_MARK)
OP_IN(IN)

#define OUT(X)                                                                                     \
    OUT_MEMBER(X, BOOL, leads)                                                                     \
    OUT_MEMBER(X, STR, leader)                                                                     \
    OUT_MEMBER(X, INT, pending)                                                                    \
    OUT_MEMBER(X, STR, reason)                                                                     \
    OUT_MEMBER(X, STR, region)                                                                     \
    OUT_MEMBER(X, STR, mark)                                                                       \
    OUT_MEMBER(X, BOOL, exists)                                                                    \
    OUT_MEMBER(X, BOOL, blocked)                                                                   \
    OUT_MEMBER(X, STR, home)                                                                       \
    OUT_MEMBER(X, INT, epoch)                                                                      \
    OUT_MEMBER(X, INT, revision)                                                                   \
    OUT_MEMBER(X, INT, deactivations)                                                              \
    OUT_MEMBER(X, BOOL, witness)                                                                   \
    OUT_MEMBER(X, INT, groups)                                                                     \
    OUT_MEMBER(X, STR, group)
OP_OUT(OUT)

/* ---- wait ---- */

static enum errc describe_identities(struct task *task) {
    struct out *out = task->out;
    AUTO(directory_release) Redoubt__Directory *head = NULL;
    Redoubt__DirectoryPlace reached;
    const enum errc code = directory_head(task->view, task->service->region, &head);

    /* The reply has no home while the region cannot tell how new its identities are. */
    if (task->service->is_witness) {
        out->witness = op_bool(true);
    } else if (head != NULL && !directory_is_moving(head) &&
               !directory_awaits_setting(head, task->service->region,
                                         task->service->identity_home) &&
               directory_reached(head, task->service->region, &reached)) {
        out->home = arena_strdup(task->arena, head->home);
        out->epoch = op_int((int64_t)reached.epoch);
        out->revision = op_int((int64_t)reached.revision);
        out->deactivations = op_int((int64_t)((head->deactivations ^ head->sign_outs) >> 1));
    }
    return code;
}

static enum errc report_pending(struct task *task) {
    const struct in *in = task->in;
    struct out *out = task->out;
    const struct pending_query query = {.name = in->secret,
                                        .region = in->region,
                                        .stopped = in->stopped,
                                        .ignored = in->ignored,
                                        .mark = in->mark,
                                        .ignores_faults = admin_how_has(in->how, "ignore-faults"),
                                        .now_ms = world_wall_ms(task->service->world)};
    struct pending_work *work = arena_alloc(task->arena, sizeof(*work));

    if (work == NULL) {
        return ERR_NO_MEMORY;
    }
    enum errc code = admin_how_has(in->how, "sync")
                         ? pending_replication(task->service, task->view, &query, work)
                         : pending_rotations(task->service, task->view, &query, work);

    code = code == OK ? describe_identities(task) : code;
    out->pending = op_int((int64_t)work->n);
    out->reason = work->first;
    out->region = work->region;
    out->mark = work->mark;
    out->exists = op_bool(work->has_secret);
    /* Otherwise each step of an exchange of keys could wait a second for its turn. */
    if (work->has_keys) {
        scheduler_wake(task->service->scheduler, JOB_KEY_EXCHANGE, NULL);
    }
    if (work->has_key_uses) {
        scheduler_wake(task->service->scheduler, JOB_PEER_KEY_USES, NULL);
    }
    return code;
}

/* Returns why this primary could not acknowledge a write now, or NULL if it could. */
static const char *why_not_writable(const struct task *task, const Redoubt__Group *group,
                                    const Redoubt__GroupLog *log) {
    const struct in *in = task->in;
    size_t n_members = 0;

    if (group_role(group, task->service->region, NULL) != GROUP_PRIMARY) {
        return "has not finished a change of the primary";
    }
    if (!group->config->acks_majority) {
        return NULL;
    }
    for (size_t i = 0; i < log->n_peers; i++) {
        const Redoubt__GroupPeer *peer = log->peers[i];
        n_members += !admin_how_has(in->ignored, peer->region) && group_peer_agrees(group, peer) &&
                     group_peer_acknowledges(group, peer);
    }
    return log->receipts != NULL && n_members >= log->receipts->needed
               ? NULL
               : "reaches no majority of the members";
}

/* `region` is the primary as this region knows it, and `reason` is absent if that is this region
 * and it takes writes. */
static enum errc report_primary(struct task *task) {
    const struct in *in = task->in;
    struct out *out = task->out;
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    enum errc code = view_groups(task->view, &groups);
    const Redoubt__Group *group = in->group[0] != '\0' ? groups_find_name(groups, in->group)
                                  : groups != NULL     ? groups->items[0]
                                                       : NULL;

    out->groups = op_int(groups != NULL ? (int64_t)groups->n_items : 0);
    if (code != OK || group == NULL) {
        return code;
    }
    code = view_group_log(task->view, group->id, &log);
    if (code != OK || log == NULL) {
        return code != OK ? code : ERR_CORRUPT;
    }
    out->group = arena_strdup(task->arena, group->config->name);
    out->region = arena_strdup(task->arena, group->promised->region);
    out->epoch = op_int(group->promised->began_ms);
    out->reason = why_not_writable(task, group, log);
    return op_done(task->context);
}

/* ---- step ---- */

static uint32_t region_bits(const struct task *task, const char *list) {
    const struct test_holds *table = &task->service->test->holds;
    uint32_t bits = 0;

    for (size_t i = 0; i < TEST_HOLDS_REGIONS && table->names[i][0] != '\0'; i++) {
        bits |= (uint32_t)admin_how_has(list, table->names[i]) << i;
    }
    return bits;
}

/* Returns the regions that a step cannot reach, because of a fault or of `redoubt region pause`. */
static uint32_t blocked_bits(const struct task *task) {
    const struct test_holds *table = &task->service->test->holds;
    uint32_t bits = region_bits(task, ((const struct in *)task->in)->ignored);

    for (size_t i = 0; i < TEST_HOLDS_REGIONS && table->names[i][0] != '\0'; i++) {
        bits |= (uint32_t)peer_regions_is_paused(task->service->regions, table->names[i]) << i;
    }
    return bits;
}

static enum errc find_group(struct task *task, const char *name) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const enum errc code = view_groups(task->view, &groups);

    for (size_t i = 0; groups != NULL && i < groups->n_items; i++) {
        const Redoubt__GroupConfig *config = groups->items[i]->config;
        if (strncmp(name, config->prefix, strlen(config->prefix)) == 0) {
            ((struct out *)task->out)->group = arena_strdup(task->arena, config->name);
        }
    }
    return code;
}

static const char *refusal_text(struct task *task, struct held_step *step) {
    const struct in *in = task->in;
    Redoubt__Link link = REDOUBT__LINK__INIT;
    char message[LINK_MESSAGE + 1];

    if (step->refusal == REDOUBT__VERDICT__VERDICT_PROMOTED) {
        return "The replica was promoted.";
    }
    link.region = step->region;
    link.failure = step->refusal;
    link.kms_key_id = op_lend("that the replica needs");
    link_failure_message(in->secret, &link, message);
    return arena_strdup(task->arena, message);
}

/* A request without `mark` begins a step. The mark has the Raft term, because another leader knows
 * nothing about the step. */
static enum errc report_step(struct task *task) {
    const struct in *in = task->in;
    struct out *out = task->out;
    struct held_changes *held = shipper_held_changes(task->service->shipper);
    const char *term = arena_printf(task->arena, "%" PRIu64 "/", task_status(task)->term);
    struct held_step step;

    if (term == NULL) {
        return ERR_NO_MEMORY;
    }
    if (in->mark[0] == '\0') {
        held_changes_step(held, in->secret, region_bits(task, in->regions), blocked_bits(task),
                          &step);
        shipper_resume(task->service->shipper);
    } else if (strncmp(in->mark, term, strlen(term)) == 0) {
        held_changes_progress(held, strtoull(in->mark + strlen(term), NULL, 10), &step);
    } else {
        return OK;
    }
    out->mark = arena_printf(task->arena, "%s%" PRIu64, term, step.number);
    out->pending = op_int((int64_t)step.n_waiting);
    out->blocked = op_bool(step.is_blocked);
    out->region = arena_strdup(task->arena, step.region);
    out->reason = step.refusal != 0 ? refusal_text(task, &step) : NULL;
    return find_group(task, in->secret);
}

/* ---- The operation ---- */

static enum errc report_as_leader(struct task *task) {
    const struct in *in = task->in;
    enum errc code = OK;

    ((struct out *)task->out)->leads = op_bool(true);
    if (admin_how_has(in->how, "sync") || admin_how_has(in->how, "rotations")) {
        code = report_pending(task);
    } else if (admin_how_has(in->how, "primary")) {
        code = report_primary(task);
    } else if (admin_how_has(in->how, "step")) {
        code = report_step(task);
    }
    return code == OK ? op_done(task->context) : code;
}

static bool has_question(const char *how) {
    static const char *const questions[] = {"sync", "rotations", "primary", "ready", "step"};

    for (size_t i = 0; i < ARRAY_LEN(questions); i++) {
        if (admin_how_has(how, questions[i])) {
            return true;
        }
    }
    return false;
}

static enum errc control_replication(struct task *task) {
    const struct service *service = task->service;
    const struct in *in = task->in;
    struct out *out = task->out;

    if (service->test == NULL && strcmp(in->how, "sync") != 0 &&
        strcmp(in->how, "rotations") != 0) {
        return err_set(task->err, ERR_ACCESS_DENIED, "This node is not run by redoubt dev --test.");
    }
    const enum errc code = admin_check_how(task, in->how, WORDS);
    const struct node_status *status = task_status(task);

    if (code != OK) {
        return code;
    }
    if (admin_how_has(in->how, "resume")) {
        shipper_resume(service->shipper);
        (void)scheduler_hurry(service->scheduler, JOB_KEY_EXCHANGE);
    }
    if (admin_how_has(in->how, "identities")) {
        shipper_hurry_directory(service->shipper);
    }
    if (!status->ready || keyring_is_sealed(service->keyring)) {
        return OK;
    }
    out->leader = arena_printf(task->arena, "%" PRIx64, status->leader);
    /* The barrier shows that no other node has replaced this leader. */
    return node_is_current_leader(service->node) && has_question(in->how)
               ? task_read(task, report_as_leader)
               : OK;
}

/* This counts as a read, because it changes no stored state and needs no audit record. */
const struct op op_admin_control_replication = {
    ADMIN_OP(READ, "ControlReplication", "POST /v1/dev/replication", VIA_SOCKET),
    .summary = "Report or advance this region's replication for `redoubt dev --test`",
    .in = &in_shape,
    .out = &out_shape,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = control_replication,
};
