/* Gathers the state of the whole deployment (api/status/overview.h). The node that receives the
 * request queries its leader and all other regions in parallel, and each leader queries its nodes.
 * A region or node that does not answer in time is reported with what the others know about it.
 * If a witness still reaches such a region, that witness is asked to relay the region's report. */
#include "api/status/overview.h"

#include "api/admin/admin.h"
#include "api/admin/witnesses.h"
#include "api/status/overview_checks.h"
#include "api/status/telemetry.h"
#include "base/metrics.h"
#include "base/shifted_world.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* REGION_MS exceeds NODE_MS, because a region's leader must first wait for its nodes. */
enum { NODE_MS = 1000, REGION_MS = 2500, RELAY_MS = REGION_MS + 1000, POLL_MS = 10 };

/* The value of `how` with which a node queries its own leader. Other regions never send it. */
#define FOR_OWN_REGION "own"

/* A leader sets `history_until_ms`, so that all its nodes report the same period. A region sets
 * `relay` to ask a witness for the report of another region. */
#define IN_HISTORY(X)                                                                              \
    X(INT, history_seconds, "history_seconds", F_NONE, 1, HISTORY_SECONDS_MAX, NULL)
#define IN_UNTIL(X)   X(INT, history_until_ms, "history_until_ms", F_NONE, 0, INT64_MAX / 2, NULL)
#define IN_RELAY(X)   IN_TEXT(X, relay, F_NONE, LIMIT_REGION_NAME)
#define IN_POLLING(X) OP_PLAIN(X, BOOL, polling, "polling")
#define IN(X)         IN_HOW(X, F_NONE) IN_HISTORY(X) IN_POLLING(X) IN_UNTIL(X) IN_RELAY(X)
#define STATUS_IN(X)  IN_HOW(X, F_NONE) IN_HISTORY(X) IN_POLLING(X)
#define REGION_IN(X)  IN_HOW(X, F_LOCAL) IN_HISTORY(X) IN_POLLING(X)
#define RELAY_IN(X)   IN_RELAY(X) IN_HISTORY(X) IN_POLLING(X)
#define NODE_IN(X)    IN_HISTORY(X) IN_UNTIL(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(status, STATUS_IN)
OP_IN_SUBSET(region, REGION_IN)
OP_IN_SUBSET(relay, RELAY_IN)
OP_IN_SUBSET(node, NODE_IN)

struct gathering {
    struct task *task;
    const struct node_status *status; /* a snapshot from when the calls were made */
    struct peer_call *calls[OVERVIEW_REGIONS + OVERVIEW_NODES];
    size_t n;
    struct overview_refresh refresh; /* used only on the leader */
    task_fn *reply;                  /* runs once all calls and `refresh` have completed */
    struct overview_region *region;  /* the answer of ReadRegionStatus, or NULL */
    struct overview *overview;       /* the answer of ReadStatus, or NULL */
    struct witnesses *witnesses;
    int64_t history_until_ms;
};

static void gathering_fini(void *arg) {
    const struct gathering *gathering = arg;

    if (gathering->region != NULL) {
        overview_region_fini(gathering->region);
    }
    if (gathering->overview != NULL) {
        overview_fini(gathering->overview);
    }
}

static struct gathering *gathering_new(struct task *task, task_fn *reply) {
    struct gathering *gathering = task_work_new(task, sizeof(*gathering), gathering_fini);

    if (gathering != NULL) {
        gathering->task = task;
        gathering->status = task_status(task);
        gathering->reply = reply;
        gathering->history_until_ms = history_settled_ms(world_real_ms(task->service->world));
    }
    return gathering;
}

static bool is_leader(const struct gathering *gathering) {
    return gathering->status->leader == gathering->status->id;
}

/* Adds a call to `region`, or to `node` of this region if `region` is NULL. */
static void ask(struct gathering *gathering, const char *region, uint64_t node,
                const struct op *op) {
    const struct in *request = gathering->task->in;
    const struct in in = {.how = region == NULL ? FOR_OWN_REGION : NULL,
                          .history_seconds = request->history_seconds,
                          .polling = request->polling,
                          .history_until_ms = op_int(gathering->history_until_ms)};
    const struct task_call spec = {.region = region,
                                   .node = node,
                                   .op = op,
                                   .in = &in,
                                   .may_be_to_witness = true,
                                   .timeout_ms =
                                       op == &op_admin_read_node_status ? NODE_MS : REGION_MS};

    CHECK(gathering->n < ARRAY_LEN(gathering->calls));
    gathering->calls[gathering->n++] = task_call_new(gathering->task, &spec);
}

static enum errc await_refresh(struct task *task) {
    struct gathering *gathering = task->work;

    return !is_leader(gathering) || overview_refresh_is_over(task->service, &gathering->refresh)
               ? gathering->reply(task)
               : task_pause(task, POLL_MS, await_refresh);
}

/* Sends the calls. Meanwhile, a leader refreshes its region-wide health checks. */
static enum errc gather(struct gathering *gathering) {
    const struct in *in = gathering->task->in;

    if (is_leader(gathering)) {
        overview_refresh_begin(gathering->task->service, in->polling.value, &gathering->refresh);
    }
    return task_call_all(gathering->task, gathering->calls, gathering->n, await_refresh);
}

/* --- A node --- */

static void read_certificates(const struct telemetry *telemetry, struct overview_node *ret) {
    for (unsigned i = 0; telemetry != NULL && i < TELEMETRY_CERTIFICATES; i++) {
        const int64_t ends_s = atomic_load(&telemetry->expiry[i]);
        char name[LIMIT_METRIC_LABEL + 1];
        if (ends_s != 0 && (ret->ends_s == 0 || ends_s < ret->ends_s) &&
            metrics_label_text(METRIC_BY_CERTIFICATE, i, name)) {
            ret->ends_s = ends_s;
            (void)snprintf(ret->certificate, sizeof(ret->certificate), "%.*s",
                           (int)sizeof(ret->certificate) - 1, name);
        }
    }
}

static void read_self(const struct service *service, const struct node_status *status,
                      struct overview_node *ret) {
    struct telemetry_disk disk = {.free_bytes = UINT64_MAX, .size_bytes = UINT64_MAX};

    if (service->telemetry != NULL) {
        telemetry_disk(service->telemetry->data, &disk);
    }
    *ret = (struct overview_node){.id = status->id,
                                  .answers = true,
                                  .is_voter = status->is_voter,
                                  .is_leader = status->leader == status->id,
                                  .is_sealed = status->is_sealed,
                                  .is_disk_full = status->is_disk_full,
                                  .is_outdated = status->is_outdated,
                                  .is_installing = status->is_installing,
                                  .version = REDOUBT_VERSION,
                                  .disk_free = disk.free_bytes,
                                  .disk_size = disk.size_bytes};
    if (gethostname(ret->host, sizeof(ret->host) - 1) != 0) {
        ret->host[0] = '\0';
    }
    read_certificates(service->telemetry, ret);
    overview_node_checks_read(service, status, &ret->checks);
    if (strlen(ret->checks.endpoint.node_url) < sizeof(ret->url)) {
        memcpy(ret->url, ret->checks.endpoint.node_url, sizeof(ret->url));
    }
}

/* The reply has the members of both struct overview_node and struct overview_node_samples. */
static enum errc read_node_status(struct task *task) {
    const struct in *in = task->in;
    AUTO(overview_node_samples_fini) struct overview_node_samples samples = {.n_probes = 0};
    const enum errc code = overview_node_samples_read(task->service, in->history_until_ms.value,
                                                      in->history_seconds.value, &samples);

    if (code == OK) {
        read_self(task->service, task_status(task), task->out);
        buf_append_str(task->body, "{");
        json_struct_write_members(task->body, &overview_node_json, task->out);
        buf_append_str(task->body, ",");
        json_struct_write_members(task->body, &overview_node_samples_json, &samples);
        buf_append_str(task->body, "}");
    }
    return code;
}

const struct op op_admin_read_node_status = {
    ADMIN_OP(READ, "ReadNodeStatus", "GET /v1/overview/node", VIA_NODE),
    .summary = "Report this node's disk, certificates and release",
    .in = &node_shape,
    .admin.report = &overview_node_json,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = read_node_status,
};

/* --- A region, as its leader sees it, or a node that has no leader --- */

static void ask_nodes(struct gathering *gathering) {
    const struct node_status *status = gathering->status;

    for (size_t i = 0; i < status->n_members; i++) {
        const struct node_member *member = &status->members[i];

        /* Members that miss heartbeats are asked too. If only their Raft thread is stuck, their
         * HTTP threads can still report that. */
        if (!member->is_self) {
            ask(gathering, NULL, member->id, &op_admin_read_node_status);
        }
    }
}

/* Merges a node's own report with the state that Raft has for that member. */
static void fill_node(const struct gathering *gathering, const struct service *service,
                      const struct node_status *status, const struct node_member *member,
                      struct overview_node *ret) {
    bool has_reported = member->is_self;
    bool is_gone = false; /* the connection failed, although Raft may consider the node live */

    if (has_reported) {
        read_self(service, status, ret);
    }
    for (size_t i = 0; i < gathering->n && !has_reported; i++) {
        if (gathering->calls[i]->node == member->id) {
            const struct peer_call *call = gathering->calls[i];
            has_reported = task_call_read(call, &overview_node_json, ret);
            is_gone = call->code == ERR_REGION_UNREACHABLE && call->is_unsent;
        }
    }
    if (!has_reported) {
        *ret = (struct overview_node){.disk_free = UINT64_MAX, .disk_size = UINT64_MAX};
    }
    ret->id = member->id;
    (void)snprintf(ret->address, sizeof(ret->address), "%s", member->address);
    ret->answers = has_reported || (member->is_live && !is_gone); /* 0.1.0 sends no report */
    ret->is_voter = member->is_voter;
    ret->is_leader = member->is_leader;
    ret->is_sealed = ret->is_sealed || member->is_sealed;
    ret->is_disk_full = ret->is_disk_full || member->is_disk_full;
    ret->is_outdated = ret->is_outdated || member->is_outdated;
    ret->has_twin = member->has_twin;
    ret->is_installing = ret->is_installing || member->is_installing;
    ret->level_max = member->level_max;
}

/* Combines the link probes and the metrics history of this node with those that the region's other
 * nodes have sent. */
static enum errc fill_samples(const struct gathering *gathering, struct overview_region *ret) {
    const struct in *in = gathering->task->in;
    struct overview_node_samples own;
    const enum errc code = overview_node_samples_read(
        gathering->task->service, gathering->history_until_ms, in->history_seconds.value, &own);

    ret->probes = own.probes;
    ret->n_probes = own.n_probes;
    ret->history = own.history;
    for (size_t i = 0; code == OK && i < gathering->n; i++) {
        const struct peer_call *call = gathering->calls[i];
        AUTO(overview_node_samples_fini) struct overview_node_samples other = {.n_probes = 0};

        if (call->node != 0 && task_call_read(call, &overview_node_samples_json, &other)) {
            overview_merge_arrivals(ret, other.probes, other.n_probes);
            history_merge(&ret->history, &other.history);
        }
    }
    return code;
}

static enum errc fill_region(const struct gathering *gathering, struct overview_region *ret) {
    const struct service *service = gathering->task->service;
    const struct node_status *status = gathering->status;
    struct replication_report *report = calloc(1, sizeof(*report));
    enum errc code = report == NULL ? ERR_NO_MEMORY : replication_regions_read(service, report);

    *ret = (struct overview_region){.is_witness = service->is_witness,
                                    .answers = true,
                                    .leader = status->leader,
                                    .level = status->level};
    (void)snprintf(ret->region, sizeof(ret->region), "%s", service->region);
    for (size_t i = 0; i < status->n_members; i++) {
        fill_node(gathering, service, status, &status->members[i], &ret->nodes[ret->n_nodes++]);
    }
    if (code == OK && is_leader(gathering)) {
        ret->others = calloc(report->n_regions + 1, sizeof(*ret->others));
        code = ret->others != NULL ? OK : ERR_NO_MEMORY;
    }
    if (ret->others != NULL) {
        memcpy(ret->others, report->regions, report->n_regions * sizeof(*ret->others));
        ret->n_others = report->n_regions;
        code = overview_region_checks_read(service, ret);
    }
    free(report);
    backup_brief_read(service->backups, &ret->backup);
    ret->overdue = (uint64_t)metric_now(METRIC_ROTATIONS_OVERDUE, 0);
    return code == OK ? fill_samples(gathering, ret) : code;
}

static enum errc reply_region(struct task *task) {
    struct gathering *gathering = task->work;
    const enum errc code = fill_region(gathering, gathering->region);

    if (!admin_how_has(((const struct in *)task->in)->how, FOR_OWN_REGION)) {
        gathering->region->checks.locked_names[0] = '\0'; /* hide secret names from other regions */
    }
    return code;
}

static enum errc read_region_status(struct task *task) {
    struct gathering *gathering = gathering_new(task, reply_region);

    if (gathering == NULL) {
        return ERR_NO_MEMORY;
    }
    gathering->region = task->out;
    ask_nodes(gathering);
    return gather(gathering);
}

const struct op op_admin_read_region_status = {
    ADMIN_OP(READ, "ReadRegionStatus", "GET /v1/overview/region", FOR_PEERS),
    .summary = "Report the state of this region and its nodes",
    .in = &region_shape,
    .admin.report = &overview_region_json,
    .admin.site = RUNS_AT_LEADER_IF_ANY,
    .admin.skips_barrier = true,
    .admin.run = read_region_status,
};

/* --- Another region, on behalf of a peer that does not reach it --- */

/* The caller gets the report only if the reporting region lists the caller as its peer. A removed
 * region therefore learns nothing that it would be refused directly. */
static enum errc reply_relayed(struct task *task) {
    const struct gathering *gathering = task->work;

    if (task_call_read(gathering->calls[0], &overview_region_json, gathering->region) &&
        overview_find_replication(gathering->region, task->peer_region) != NULL) {
        return OK;
    }
    task->record.is_quiet = true;
    return err_set(task->err, ERR_UNAVAILABLE, "%s did not report a state that %s may read.",
                   gathering->calls[0]->region, task->peer_region);
}

static enum errc relay_region_status(struct task *task) {
    const char *region = ((const struct in *)task->in)->relay;
    struct gathering *gathering = gathering_new(task, NULL);

    if (gathering == NULL) {
        return ERR_NO_MEMORY;
    }
    if (!peer_regions_know(task->service->regions, region) ||
        peer_regions_have_cloud(task->service->regions, region)) {
        return err_set(task->err, ERR_RESOURCE_NOT_FOUND,
                       "\"relay\" must name a Redoubt region that is a peer of %s.",
                       task->service->region);
    }
    gathering->region = task->out;
    ask(gathering, region, 0, &op_admin_read_region_status);
    return task_call_all(task, gathering->calls, gathering->n, reply_relayed);
}

const struct op op_admin_relay_region_status = {
    ADMIN_OP(READ, "RelayRegionStatus", "POST /v1/overview/relay", VIA_PEER),
    .summary = "Fetch the state of a region for a peer that does not reach it",
    .in = &relay_shape,
    .admin.report = &overview_region_json,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = relay_region_status,
};

/* --- All regions --- */

/* An AWS peer is not queried: its state is derived from the replication links. */
static void ask_peer(void *arg, const struct peer_region *region) {
    struct gathering *gathering = arg;

    if (peer_region_can_be_called(region) && !peer_region_is_cloud(region) &&
        gathering->n < OVERVIEW_REGIONS) {
        ask(gathering, region->name, 0, &op_admin_read_region_status);
    }
}

static int by_name(const void *a, const void *b) {
    return strcmp(((const struct overview_region *)a)->region,
                  ((const struct overview_region *)b)->region);
}

static void fill_asked(const struct peer_call *call, struct overview_region *ret) {
    const char *name = call->region;

    if (!task_call_read(call, &overview_region_json, ret) || strcmp(ret->region, name) != 0) {
        overview_region_fini(ret);
        *ret = (struct overview_region){.answers = false};
        if (call->code == OK) {
            ret->is_running = true;
            (void)snprintf(ret->why, sizeof(ret->why), "%s (HTTP status %d)",
                           call->status == 404   ? "its release reports no state"
                           : call->status == 403 ? "it does not accept this region as a peer"
                                                 : "it could not report its state",
                           call->status);
        } else {
            (void)snprintf(ret->why, sizeof(ret->why), "%s",
                           call->error[0] != '\0' ? call->error : errc_sentence(call->code));
        }
        (void)snprintf(ret->region, sizeof(ret->region), "%s", name);
    }
}

static bool awaits_relay(const struct overview_region *region) {
    return region->reached_by[0] != '\0' && !region->is_running;
}

static enum errc find_problems(struct task *task) {
    const struct gathering *gathering = task->work;
    struct overview *overview = task->out;
    size_t n_calls = 0;

    overview->relayed = calloc(gathering->n + 1, sizeof(*overview->relayed));
    if (overview->relayed == NULL) {
        return ERR_NO_MEMORY;
    }
    for (size_t i = 0; i < overview->n_regions; i++) {
        struct overview_region *region = &overview->regions[i];
        struct overview_region *relayed = &overview->relayed[overview->n_relayed];

        if (task->signer != NULL) { /* the ReadStatus permission does not cover secret names */
            region->checks.locked_names[0] = '\0';
        }
        if (!awaits_relay(region)) {
            continue;
        }
        if (task_call_read(gathering->calls[n_calls++], &overview_region_json, relayed) &&
            strcmp(relayed->region, region->region) == 0) {
            overview->n_relayed++;
        } else {
            overview_region_fini(relayed);
            *relayed = (struct overview_region){.answers = false};
        }
    }
    const enum errc code = overview_conclude_links(overview);
    return code == OK ? overview_judge(overview) : code;
}

/* Asks for the report of each silent region that a witness has found alive. */
static enum errc ask_for_relays(struct task *task) {
    const struct in *request = task->in;
    struct gathering *gathering = task->work;
    struct overview *overview = task->out;

    gathering->n = 0;
    for (size_t i = 0; i < overview->n_regions; i++) {
        struct overview_region *region = &overview->regions[i];
        const struct in in = {.history_seconds = request->history_seconds,
                              .polling = request->polling,
                              .relay = region->region};
        const struct task_call spec = {.region = region->reached_by,
                                       .op = &op_admin_relay_region_status,
                                       .in = &in,
                                       .timeout_ms = RELAY_MS};
        struct testimony testimony;

        witnesses_read(gathering->witnesses, region->region, &testimony);
        (void)snprintf(region->reached_by, sizeof(region->reached_by), "%s", testimony.reached_by);
        if (awaits_relay(region)) {
            gathering->calls[gathering->n++] = task_call_new(task, &spec);
        }
    }
    return task_call_all(task, gathering->calls, gathering->n, find_problems);
}

static enum errc merge_regions(struct task *task) {
    struct gathering *gathering = task->work;
    struct overview *overview = task->out;
    bool has_leader_reported = false;

    overview->regions = calloc(OVERVIEW_REGIONS + 1, sizeof(*overview->regions));
    if (overview->regions == NULL) {
        return ERR_NO_MEMORY;
    }
    for (size_t i = 0; i < gathering->n; i++) {
        const struct peer_call *call = gathering->calls[i];
        struct overview_region *region = &overview->regions[overview->n_regions];

        if (call->node != 0 && call->node != gathering->status->leader) {
            continue; /* a follower's report, which fill_region reads */
        }
        fill_asked(call, region);
        region->is_witness =
            call->node != 0 ? task->service->is_witness
                            : peer_regions_have_witness(task->service->regions, region->region);
        if (call->node != 0 && !region->answers) {
            overview_region_fini(region);
            continue; /* the leader did not report, so fill_region is used below */
        }
        has_leader_reported = has_leader_reported || call->node != 0;
        overview->n_regions++;
    }
    const enum errc code = has_leader_reported
                               ? OK
                               : fill_region(gathering, &overview->regions[overview->n_regions++]);
    qsort(overview->regions, overview->n_regions, sizeof(*overview->regions), by_name);
    (void)snprintf(overview->region, sizeof(overview->region), "%s", task->service->region);
    overview->clock_offset_ms = world_shift_ms(task->service->world);
    overview->now_ms = world_real_ms(task->service->world) + overview->clock_offset_ms;
    overview->is_dev = task->service->dev_socket != NULL;
    return code == OK
               ? witnesses_ask_about_silent(task, overview, &gathering->witnesses, ask_for_relays)
               : code;
}

static enum errc read_status(struct task *task) {
    const struct in *in = task->in;
    struct gathering *gathering = gathering_new(task, merge_regions);
    const enum errc code =
        gathering != NULL ? admin_check_how(task, in->how, "here") : ERR_NO_MEMORY;

    if (code != OK) {
        return code;
    }
    gathering->overview = task->out;
    if (!admin_how_has(in->how, "here") && !task->service->is_witness) {
        peer_regions_each(task->service->regions, ask_peer, gathering);
    }
    if (gathering->status->leader != 0 && !is_leader(gathering)) {
        ask(gathering, NULL, gathering->status->leader, &op_admin_read_region_status);
    } else {
        ask_nodes(gathering);
    }
    return gather(gathering);
}

const struct op op_admin_read_status = {
    ADMIN_OP(READ, "ReadStatus", "GET /v1/overview", FOR_ADMINISTRATORS),
    .summary =
        "Show the state of all regions and nodes, and the problems with a fix for each. "
        "If `how` is `here`, only this region is shown, without waiting for the others. "
        "`history_seconds` adds each region's recent requests, errors, latency and lag. "
        "A caller that asks every few seconds sets `polling`, and accepts older results of the "
        "checks that read all secrets",
    .in = &status_shape,
    .admin.report = &overview_json,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = read_status,
};
