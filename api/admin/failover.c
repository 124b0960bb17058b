/* Promotes the replicas of a lost region, and reconciles the regions when it has come back
 * (docs/promotion.md). Every answer is a page of replication/failover_report.h. */
#include "api/admin/admin.h"
#include "api/admin/overwrite_guard.h"
#include "api/admin/witnesses.h"
#include "api/service_event.h"
#include "base/log.h"
#include "replication/failover_pages.h"
#include "state/commands/promotion.h"
#include "state/commands/state.h"
#include "storage/groups/group_role.h"
#include "storage/successors.h"

#include <stdio.h>
#include <string.h>

enum {
    PROBE_MS = 5000, /* longer than an election in a healthy region */
    PROBES = 3,      /* if a node hangs, the next probe tries another */
    WINDOW_DAYS = 30,
};

#define LIST_IN(X)    IN_REGION(X, F_REQ) IN_AFTER(X)
#define PROMOTE_IN(X) LIST_IN(X) IN_FORCE(X)
#define SEND_IN(X)    IN_REGION(X, F_REQ) IN_SECRETS(X) IN_FORCE(X)
#define IN_SPARES(X)  OP_PLAIN(X, BOOL, spares_kept, "spares_kept")
#define RETURN_IN(X)  SEND_IN(X) IN_SPARES(X)
#define IN(X)         PROMOTE_IN(X) IN_SECRETS(X) IN_SPARES(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(list, LIST_IN)
OP_IN_SUBSET(promote, PROMOTE_IN)
OP_IN_SUBSET(page, IN_AFTER)
OP_IN_SUBSET(named, IN_SECRETS)
OP_IN_SUBSET(send, SEND_IN)
OP_IN_SUBSET(returned, RETURN_IN)

#define FAILOVER_OP(class, name, route, shape)                                                     \
    ADMIN_OP(class, name, route, FOR_ADMINISTRATORS), .in = &shape##_shape,                        \
                                                      .admin.report = &failover_page_json

static enum errc check_region(struct task *task) {
    return admin_check_other_region(task, ((const struct in *)task->in)->region);
}

/* A promotion would give a group's name a second writer, and a member needs no return. */
static bool is_left_to_group(const Redoubt__Groups *groups, enum failover_list list,
                             const char *region, const struct failover_ref *ref) {
    const Redoubt__Group *group = groups_find_secret(groups, ref->account, ref->name);

    return group != NULL && !group->is_leaving &&
           (list == FAILOVER_REPLICAS ||
            (list == FAILOVER_PROMOTED && group_find_member(group->config, region) != NULL));
}

static void name_groups(const Redoubt__Groups *groups, enum failover_list list, const char *region,
                        char ret[FAILOVER_GROUPS_TEXT]) {
    size_t len = 0;

    for (size_t i = 0; groups != NULL && i < groups->n_items && len < FAILOVER_GROUPS_TEXT; i++) {
        const Redoubt__Group *group = groups->items[i];
        const bool is_concerned = list == FAILOVER_REPLICAS
                                      ? strcmp(group->promised->region, region) == 0
                                      : group_find_member(group->config, region) != NULL;

        if (is_concerned && !group->is_leaving) {
            len += (size_t)snprintf(ret + len, FAILOVER_GROUPS_TEXT - len, "%s%s",
                                    len > 0 ? ", " : "", group->config->name);
        }
    }
}

static enum errc load_page(struct task *task, enum failover_list list, const char *region) {
    const struct in *in = task->in;
    struct failover_page *page = task->out;
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    enum errc code = failover_page_load(task->view, list, region, in->after, page);
    size_t n = 0;

    code = code == OK ? view_groups(task->view, &groups) : code;
    if (code != OK) {
        return code == ERR_MALFORMED ? admin_bad_cursor(task) : code;
    }
    for (size_t i = 0; i < page->n; i++) {
        if (!is_left_to_group(groups, list, region, &page->rows[i].ref)) {
            memmove(&page->rows[n++], &page->rows[i], sizeof(page->rows[i]));
        }
    }
    page->n_grouped = page->n - n;
    page->n = n;
    name_groups(groups, list, region, page->groups);
    return OK;
}

struct refs {
    Redoubt__SecretRef items[LIMIT_BATCH_ITEMS];
    Redoubt__SecretRef *pointers[LIMIT_BATCH_ITEMS];
};

static Redoubt__SecretRef **refs_of(struct failover_page *page, struct refs *refs) {
    for (size_t i = 0; i < page->n; i++) {
        redoubt__secret_ref__init(&refs->items[i]);
        refs->items[i].account = page->rows[i].ref.account;
        refs->items[i].name = page->rows[i].ref.name;
        refs->items[i].suffix = page->rows[i].ref.suffix;
        refs->pointers[i] = &refs->items[i];
    }
    return refs->pointers;
}

/* --- The replicas of a lost region --- */

/* The state of the check whether a region is really lost, which precedes the first page of results.
 * If this region's own probe fails, the other peers (the witnesses) are asked to probe too. */
struct inquiry {
    unsigned probes;
    struct witnesses *witnesses; /* NULL if none were asked */
    struct testimony testimony;
    task_fn *then;
};

static enum errc inquiry_done(struct task *task) {
    const struct in *in = task->in;
    struct inquiry *inquiry = task->work;

    witnesses_read(inquiry->witnesses, in->region, &inquiry->testimony);
    return task_read(task, inquiry->then);
}

static enum errc region_probed(struct task *task) {
    const struct in *in = task->in;
    struct inquiry *inquiry = task->work;

    if (probe_has_hung(task->call) && ++inquiry->probes < PROBES) {
        return probe_region(task, in->region, PROBE_MS, region_probed);
    }
    if (probe_was_not_made(task->call)) {
        return err_set(task->err, task->call->code,
                       "This node is too busy to check whether region %s is alive. Try again.",
                       in->region);
    }
    return probe_says_alive(task->call)
               ? inquiry_done(task)
               : witnesses_ask(task, in->region, &inquiry->witnesses, inquiry_done);
}

static enum errc inquire(struct task *task, task_fn *then) {
    const struct in *in = task->in;
    struct inquiry *inquiry = task_work_new(task, sizeof(*inquiry), NULL);

    if (inquiry == NULL) {
        return ERR_NO_MEMORY;
    }
    inquiry->then = then;
    return in->after[0] == '\0' && !in->force.value
               ? probe_region(task, in->region, PROBE_MS, region_probed)
               : inquiry_done(task);
}

/* Lists the replicas that are outdated because their secrets cannot be read from AWS. The operator
 * will probably fix the cause and repeat the command, so make the next poll retry them early. */
static void load_unreadable(const struct service *service, const char *region,
                            struct ship_unreadable *ret) {
    ship_board_read_unreadable(service->board, region, ret);
    if (ret->n_named > ret->n_outdated) {
        ret->n_named = ret->n_outdated;
    }
    if (ret->n_outdated > 0) {
        ship_board_decide(service->board);
    }
}

static enum errc load_replicas(struct task *task) {
    const struct in *in = task->in;
    const struct testimony *testimony = &((const struct inquiry *)task->work)->testimony;
    struct failover_page *page = task->out;
    const enum errc code = load_page(task, FAILOVER_REPLICAS, in->region);

    if (code != OK || in->after[0] != '\0') {
        return code;
    }
    page->answers = probe_says_alive(task->call);
    page->is_aws = peer_regions_have_cloud(task->service->regions, in->region);
    page->unknown_witnesses = testimony->n_unknown;
    (void)snprintf(page->reached_by, sizeof(page->reached_by), "%s", testimony->reached_by);
    (void)snprintf(page->unknown_witness, sizeof(page->unknown_witness), "%s", testimony->unknown);
    load_unreadable(task->service, in->region, &page->unreadable);
    return failover_heard_load(task->view, in->region, page);
}

static enum errc list_lost_secrets(struct task *task) {
    return inquire(task, load_replicas);
}

const struct op op_admin_list_lost_secrets = {
    FAILOVER_OP(READ, "ListLostSecrets", "POST /v1/lost/list", list),
    .summary = "List the replicas in this region whose primary is in a lost region",
    .admin.check = check_region,
    .admin.run = list_lost_secrets,
};

static enum errc reply_promoted(struct task *task) {
    const struct in *in = task->in;
    struct failover_page *page = task->out;
    size_t n = 0;

    service_event_rotations(&task->record.events, task->service, task->result);
    for (size_t i = 0; i < page->n && i < task->result->n_verdicts; i++) {
        if (task->result->verdicts[i]->verdict == REDOUBT__VERDICT__VERDICT_APPLIED) {
            memmove(&page->rows[n++], &page->rows[i], sizeof(page->rows[i]));
        }
    }
    page->n = n;
    LOG_INFO("region.promoted", F_STR("from", in->region), F_U64("secrets", n));
    return OK;
}

static enum errc check_lost(struct task *task) {
    const struct in *in = task->in;
    const struct failover_page *page = task->out;
    const struct testimony *testimony = &((const struct inquiry *)task->work)->testimony;

    if (page->answers) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "Region %s answers, so it is not lost. After a promotion both regions would "
                       "take writes. To promote anyway, use --force.",
                       in->region);
    }
    if (page->n > 0 && page->reached_by[0] != '\0') {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "Region %s is not lost: %s still reaches it. Repair its connection to %s. "
                       "After a promotion both regions would take writes. To promote anyway, use "
                       "--force.",
                       in->region, page->reached_by, task->service->region);
    }
    if (page->n > 0 && (probe_is_unsure(task, page->heard_ms) || testimony->unsure[0] != '\0')) {
        return err_set(task->err, ERR_UNAVAILABLE,
                       "Region %s may not be lost: its last message arrived less than %d s ago. "
                       "The node that answered cannot accept writes, but the other nodes may still "
                       "work. Try again in a moment.",
                       in->region, PROBE_SILENT_MS / 1000);
    }
    return OK;
}

static enum errc promote_page(struct task *task) {
    const struct in *in = task->in;
    struct failover_page *page = task->out;
    Redoubt__SecretsPromote command = REDOUBT__SECRETS_PROMOTE__INIT;
    struct refs refs;
    enum errc code = load_replicas(task);

    code = code == OK ? check_lost(task) : code;
    if (code != OK || page->n == 0) {
        return code;
    }
    command.from_region = op_lend(in->region);
    command.refs = refs_of(page, &refs);
    command.n_refs = page->n;
    command.has_now_ms = true;
    command.now_ms = task->context->now_ms;
    return task_propose(task, COMMAND_SECRETS_PROMOTE, &command.base, reply_promoted);
}

static enum errc promote_region(struct task *task) {
    return inquire(task, promote_page);
}

const struct op op_admin_promote_region = {
    FAILOVER_OP(WRITE, "PromoteRegion", "POST /v1/lost/promote", promote),
    .summary = "Make the replicas of a lost region standalone secrets, a page at a time",
    .effects = EFFECTS(ON_ANY("StopReplicationToReplica", NULL)),
    .admin.event = "PromoteLostSecrets",
    .admin.check = check_region,
    .admin.run = promote_region,
};

/* --- Secrets that a request names --- */

/* Adds a row to the reply for each secret that the request names. If a secret is not in the
 * category `list`, the message `otherwise` is stored in the row's `reason`. Later steps skip rows
 * that have a `reason`. */
static enum errc load_named(struct task *task, enum failover_list list, const char *region,
                            const char *otherwise) {
    const struct in *in = task->in;
    struct failover_page *page = task->out;
    enum errc code = failover_refs_read(in->secrets, page);

    if (code != OK) {
        return err_set(task->err, code,
                       "\"secrets\" must have 1 to %d lines of the form ACCOUNT:NAME-SUFFIX.",
                       LIMIT_BATCH_ITEMS);
    }
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    code = view_groups(task->view, &groups);
    for (size_t i = 0; code == OK && i < page->n; i++) {
        bool is_listed = false;

        code = failover_row_find(task->view, list, region, &page->rows[i], &is_listed);
        if (!is_listed) {
            (void)snprintf(page->rows[i].reason, FAILOVER_TEXT, "%s", otherwise);
        } else if (is_left_to_group(groups, list, region, &page->rows[i].ref)) {
            (void)snprintf(
                page->rows[i].reason, FAILOVER_TEXT, "%s",
                "The secret belongs to a failover group, which sends it to that region.");
        }
    }
    return code;
}

static enum errc take_outcomes(struct task *task) {
    struct failover_page *page = task->out;

    for (size_t i = 0, k = 0; i < page->n; i++) {
        char *reason = page->rows[i].reason;
        const struct proposal *proposal = reason[0] == '\0' ? task->proposals[k++] : NULL;

        if (proposal != NULL && (proposal->code != OK || proposal->result->code != OK)) {
            (void)snprintf(reason, FAILOVER_TEXT, "%s",
                           proposal->code != OK ? errc_sentence(proposal->code)
                                                : admin_refusal_text(proposal->result));
        }
    }
    return OK;
}

/* Returns a proposal for one row, which the caller owns, or NULL if memory runs out. */
typedef struct proposal *propose_fn(const struct task *task, size_t row, Redoubt__SecretRef *ref);

/* Proposes a command for each row of the reply, except rows already rejected with a `reason`. */
static enum errc propose_each(struct task *task, propose_fn *propose) {
    struct failover_page *page = task->out;
    struct proposal **proposals = arena_alloc(task->arena, page->n * sizeof(struct proposal *));
    struct refs refs;
    size_t n = 0;

    (void)refs_of(page, &refs);
    for (size_t i = 0; proposals != NULL && i < page->n; i++) {
        if (page->rows[i].reason[0] == '\0') {
            proposals[n] = propose(task, i, &refs.items[i]);
            if (proposals[n] == NULL ||
                !arena_at_end(task->arena, proposal_release, proposals[n++])) {
                return ERR_NO_MEMORY;
            }
        }
    }
    return proposals != NULL ? task_submit_all(task, proposals, n, take_outcomes) : ERR_NO_MEMORY;
}

/* --- Primaries in this region that another region has promoted --- */

static bool has_several_peers(const struct service *service) {
    char first[LIMIT_REGION_NAME + 1];
    char second[LIMIT_REGION_NAME + 1];

    peer_regions_next(service->regions, "", first);
    peer_regions_next(service->regions, first, second);
    return second[0] != '\0';
}

static enum errc list_stale_secrets(struct task *task) {
    struct failover_page *page = task->out;

    page->may_omit_regions =
        task_status(task)->level < LEVEL_OF_SUCCESSORS && has_several_peers(task->service);
    return load_page(task, FAILOVER_STALE, "");
}

const struct op op_admin_list_stale_secrets = {
    FAILOVER_OP(READ, "ListStaleSecrets", "POST /v1/stale/list", page),
    .summary = "List the secrets in this region that another region has promoted",
    .admin.run = list_stale_secrets,
};

static enum errc load_stale(struct task *task) {
    return load_named(task, FAILOVER_STALE, "",
                      "No other region has promoted its replica of this secret, or the conflict is "
                      "resolved already.");
}

static enum errc keep_stale_secrets(struct task *task) {
    struct failover_page *page = task->out;
    Redoubt__SecretsKeep command = REDOUBT__SECRETS_KEEP__INIT;
    struct refs refs;
    const enum errc code = load_stale(task);

    command.refs = refs_of(page, &refs);
    command.n_refs = page->n;
    command.has_now_ms = true;
    command.now_ms = task->context->now_ms;
    return code == OK ? task_propose(task, COMMAND_SECRETS_KEEP, &command.base, task_done) : code;
}

const struct op op_admin_keep_stale_secrets = {
    FAILOVER_OP(WRITE, "KeepStaleSecrets", "POST /v1/stale/keep", named),
    .summary =
        "Keep the named secrets as independent secrets, although their replicas were promoted",
    .admin.run = keep_stale_secrets,
};

static struct proposal *propose_deletion(const struct task *task, size_t row,
                                         Redoubt__SecretRef *ref) {
    const struct failover_page *page = task->out;
    Redoubt__SecretDelete command = REDOUBT__SECRET_DELETE__INIT;

    command.ref = ref;
    command.has_now_ms = command.has_deletion_ms = true;
    command.now_ms = task->context->now_ms;
    command.deletion_ms = command.now_ms + (int64_t)WINDOW_DAYS * OP_DAY_MS;
    command.has_gives = command.gives = page->rows[row].is_given;
    return proposal_new(COMMAND_SECRET_DELETE, &command.base);
}

/* AWS and an isolated region cannot force their replicas on this region, so the deletion gives them
 * the name. An isolated region must not get it ahead of another region that has promoted too. */
static enum errc give_name(const struct task *task, struct failover_row *row) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    struct peer_regions *regions = task->service->regions;
    const enum errc code = peer_regions_is_isolated(regions, row->region)
                               ? view_secret(task->view, row->ref.account, row->ref.name, &secret)
                               : OK;

    row->is_given = peer_regions_have_cloud(regions, row->region) ||
                    (secret != NULL && successors_count(secret) == 1);
    return code;
}

static enum errc delete_stale_secrets(struct task *task) {
    struct failover_page *page = task->out;
    enum errc code = load_stale(task);

    ship_board_decide(task->service->board);
    for (size_t i = 0; code == OK && i < page->n; i++) {
        struct failover_row *row = &page->rows[i];

        code = row->reason[0] == '\0' ? give_name(task, row) : OK;
        if (code == OK && row->is_given) {
            code = task_require_level(task, LEVEL_OF_GIFTS, "Giving the name to a replica");
        }
    }
    return code == OK ? propose_each(task, propose_deletion) : code;
}

const struct op op_admin_delete_stale_secrets = {
    FAILOVER_OP(WRITE, "DeleteStaleSecrets", "POST /v1/stale/delete", named),
    .summary = "Schedule the named secrets in this region for deletion",
    .effects = EFFECTS(ON_NAMED("DeleteSecret", "secrets")),
    .admin.run = delete_stale_secrets,
};

/* --- Replicating over another region's secrets --- */

/* The link must name the replica's KMS key, or the replica would switch to the default key. */
static struct proposal *propose_link(const struct task *task, size_t row, Redoubt__SecretRef *ref) {
    const struct in *in = task->in;
    Redoubt__LinksAdd command = REDOUBT__LINKS_ADD__INIT;
    Redoubt__ReplicaTarget target = REDOUBT__REPLICA_TARGET__INIT;
    Redoubt__ReplicaTarget *targets = &target;
    Redoubt__Link *link = NULL;

    if (view_link(task->view, ref->account, ref->name, in->region, &link) != OK) {
        return NULL;
    }
    target.region = op_lend(in->region);
    target.kms_key_id = link != NULL && link->kms_key_id != NULL ? link->kms_key_id
                                                                 : overwrite_guard_key(task, row);
    command.ref = ref;
    command.targets = &targets;
    command.n_targets = 1;
    command.has_force_overwrite = command.force_overwrite = command.has_now_ms = true;
    command.now_ms = task->context->now_ms;
    struct proposal *proposal = proposal_new(COMMAND_LINKS_ADD, &command.base);
    redoubt__link__free_unpacked(link, NULL);
    return proposal;
}

static enum errc link_each(struct task *task) {
    return propose_each(task, propose_link);
}

static enum errc overwrite_named(struct task *task, enum failover_list list,
                                 const char *otherwise) {
    const struct in *in = task->in;
    const struct overwrite overwrite = {in->region, in->secrets, in->force.value,
                                        in->spares_kept.value};
    const enum errc code = load_named(task, list, in->region, otherwise);

    return code == OK ? overwrite_guard(task, &overwrite, link_each) : code;
}

static enum errc list_lost_changes(struct task *task) {
    const struct in *in = task->in;
    const enum errc code = lost_changes_load(task->view, in->after, task->out);

    return code == ERR_MALFORMED ? admin_bad_cursor(task) : code;
}

const struct op op_admin_list_lost_changes = {
    FAILOVER_OP(READ, "ListLostChanges", "POST /v1/stale/changes", page),
    .summary = "List the replicas in other regions that have changes which their primaries in this "
               "region have lost, for example in a restore from a backup",
    .admin.site = RUNS_HERE,
    .admin.run = list_lost_changes,
};

static enum errc overwrite_lost_changes(struct task *task) {
    return overwrite_named(task, FAILOVER_CHANGED,
                           "The replica has no changes that are missing from its primary.");
}

const struct op op_admin_overwrite_lost_changes = {
    FAILOVER_OP(WRITE, "OverwriteLostChanges", "POST /v1/stale/send", send),
    .summary =
        "Overwrite replicas that ListLostChanges reports with their primaries in this region",
    .effects = EFFECTS(ON_NAMED("ReplicateSecretToRegions", "secrets")),
    .admin.check = check_region,
    .admin.run = overwrite_lost_changes,
};

static enum errc list_promoted_secrets(struct task *task) {
    return load_page(task, FAILOVER_PROMOTED, ((const struct in *)task->in)->region);
}

const struct op op_admin_list_promoted_secrets = {
    FAILOVER_OP(READ, "ListPromotedSecrets", "POST /v1/return/list", list),
    .summary = "List the secrets in this region that were promoted from another region",
    .admin.check = check_region,
    .admin.run = list_promoted_secrets,
};

static enum errc return_secrets(struct task *task) {
    return overwrite_named(task, FAILOVER_PROMOTED,
                           "The secret was not promoted from that region.");
}

const struct op op_admin_return_secrets = {
    FAILOVER_OP(WRITE, "ReturnSecrets", "POST /v1/return/send", returned),
    .summary =
        "Replicate promoted secrets to their former region, overwriting its secrets. With `force`, "
        "this happens even if that region cannot keep a copy of the overwritten secrets. With "
        "`spares_kept`, the secrets that are independent in that region stay",
    .effects = EFFECTS(ON_NAMED("ReplicateSecretToRegions", "secrets")),
    .admin.check = check_region,
    .admin.run = return_secrets,
};
