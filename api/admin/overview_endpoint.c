#include "api/admin/overview_endpoint.h"

#include "api/admin/backup_endpoint.h"
#include "api/admin/replication_endpoint.h"
#include "api/admin/witnesses.h"
#include "api/status/overview_checks.h"
#include "api/status/telemetry.h"
#include "base/metrics.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Each level waits longer than the one that it asks. */
enum { NODE_MS = 1000, REGION_MS = 2500, POLL_MS = 10, ANSWER = 16 * 1024 * 1024 };

/* The calls to other nodes and regions. */
struct gathering {
    struct peer_call *calls[OVERVIEW_REGIONS + OVERVIEW_NODES]; /* owned */
    uint64_t nodes[OVERVIEW_REGIONS + OVERVIEW_NODES];          /* 0: it was asked of a region, */
    char regions[OVERVIEW_REGIONS + OVERVIEW_NODES][LIMIT_REGION_NAME + 1]; /* of this one */
    size_t n;
    bool lacks_call;                 /* a node or a region could not be asked, for lack of memory */
    struct overview_refresh refresh; /* at the leader */
    admin_fn *reply;                 /* runs when the calls are back and the refresh is over */
    struct overview_region own;
    struct overview overview;
    struct witnesses *witnesses; /* owned: the questions about regions that did not answer */
};

static void gathering_free(void *arg) {
    struct gathering *gathering = arg;

    for (size_t i = 0; i < gathering->n; i++) {
        peer_call_free(gathering->calls[i]);
    }
    overview_region_fini(&gathering->own);
    overview_fini(&gathering->overview);
    witnesses_free(gathering->witnesses);
    free(gathering);
}

/* NULL, and answered, without memory. */
static struct gathering *gathering_of(struct admin_request *admin) {
    if (admin->work == NULL) {
        admin->work = calloc(1, sizeof(struct gathering));
        admin->work_free = gathering_free;
    }
    if (admin->work == NULL) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
    }
    return admin->work;
}

/* A word of `how`: the answer is for a node's own status, and not for another region. */
#define FOR_OWN_REGION "own"

/* `inner` is a path of this API, for a node. */
static void ask(struct gathering *gathering, const char *region, uint64_t node, const char *inner) {
    static const char own_region[] = "{\"how\":\"" FOR_OWN_REGION "\"}";
    const size_t at = gathering->n;
    const struct region_question question = {
        .path = node != 0 ? ADMIN_FORWARD_PATH : OVERVIEW_REGION_PATH,
        .node = node,
        .timeout_ms = node != 0 && strcmp(inner, OVERVIEW_NODE_PATH) == 0 ? NODE_MS : REGION_MS};
    struct buf body;

    if (at == ARRAY_LEN(gathering->calls)) {
        gathering->lacks_call = true;
        return;
    }
    buf_init(&body, LIMIT_HTTP_HEAD);
    if (node != 0) {
        buf_printf(&body, "GET %s HTTP/1.1\r\nHost: node\r\nContent-Length: %zu\r\n\r\n%s", inner,
                   strlen(own_region), own_region);
    }
    (void)snprintf(gathering->regions[at], sizeof(gathering->regions[at]), "%s", region);
    gathering->nodes[at] = node;
    gathering->calls[at] = admin_call_new(gathering->regions[at], &question, &body);
    gathering->n += gathering->calls[at] != NULL ? 1 : 0;
    gathering->lacks_call = gathering->lacks_call || gathering->calls[at] == NULL;
}

static void await_refresh(struct admin_request *admin) {
    struct gathering *gathering = admin->work;

    if (gathering->lacks_call) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
    } else if (admin->seen->leader != admin->seen->id ||
               overview_refresh_is_over(admin->service, &gathering->refresh)) {
        gathering->reply(admin);
    } else {
        admin->back = await_refresh;
        waiter_pause(&admin->waiter, POLL_MS);
    }
}

/* Sends the calls. A leader refreshes its own checks meanwhile. */
static void gather(struct admin_request *admin, struct gathering *gathering, admin_fn *reply) {
    gathering->reply = reply;
    if (admin->seen->leader == admin->seen->id) {
        overview_refresh_begin(admin->service, &gathering->refresh);
    }
    admin_ask_all(admin, gathering->calls, gathering->n, await_refresh);
}

/* The answer by `table` into *ret, which is zero before. False: there is none of use. */
static bool take(const struct peer_call *call, const struct json_struct *table, void *ret) {
    return call->code == OK && call->status == 200 &&
           json_struct_read(table, call->response.data, call->response.len, ret, NULL) == OK;
}

/* --- a node --- */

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
    read_certificates(service->telemetry, ret);
    overview_node_checks_read(service, status, &ret->checks);
}

void overview_node_read(struct admin_request *admin) {
    const struct node_status *status = admin_look(admin);
    struct overview_node node;

    if (status != NULL) {
        read_self(admin->service, status, &node);
        admin_reply_json(admin, &overview_node_json, &node);
    }
}

/* --- a region, at its leader, or at a node that knows of none --- */

static void ask_nodes(struct admin_request *admin, struct gathering *gathering,
                      const struct node_status *status) {
    for (size_t i = 0; i < status->n_members; i++) {
        const struct node_member *member = &status->members[i];
        /* Without a leader, running nodes may not hear from each other. */
        if (!member->is_self && (member->is_live || status->leader == 0)) {
            ask(gathering, admin->service->region, member->id, OVERVIEW_NODE_PATH);
        }
    }
}

/* Merges the node's own answer with what the group knows of it. */
static void fill_node(const struct gathering *gathering, const struct service *service,
                      const struct node_status *status, const struct node_member *member,
                      struct overview_node *ret) {
    bool is_told = member->is_self;
    bool is_gone = false; /* no connection could be made, which the group may not know yet */

    if (is_told) {
        read_self(service, status, ret);
    }
    for (size_t i = 0; i < gathering->n && !is_told; i++) {
        if (gathering->nodes[i] == member->id) {
            const struct peer_call *call = gathering->calls[i];
            is_told = take(call, &overview_node_json, ret);
            is_gone = call->code == ERR_REGION_UNREACHABLE && call->is_unsent;
        }
    }
    if (!is_told) {
        *ret = (struct overview_node){.disk_free = UINT64_MAX, .disk_size = UINT64_MAX};
    }
    ret->id = member->id;
    (void)snprintf(ret->address, sizeof(ret->address), "%s", member->address);
    ret->answers = is_told || (member->is_live && !is_gone); /* 0.1.0 reports nothing */
    ret->is_voter = member->is_voter;
    ret->is_leader = member->is_leader;
    ret->is_sealed = ret->is_sealed || member->is_sealed;
    ret->is_disk_full = ret->is_disk_full || member->is_disk_full;
    ret->is_outdated = ret->is_outdated || member->is_outdated;
    ret->has_twin = member->has_twin;
    ret->is_installing = ret->is_installing || member->is_installing;
    ret->level_max = member->level_max;
}

static enum errc fill_region(struct admin_request *admin, struct gathering *gathering,
                             struct overview_region *ret) {
    const struct service *service = admin->service;
    const struct node_status *status = admin->seen;
    struct replication_report *report = calloc(1, sizeof(*report));
    enum errc code = report == NULL ? ERR_NO_MEMORY : replication_regions_read(service, report);

    *ret =
        (struct overview_region){.answers = true, .leader = status->leader, .level = status->level};
    (void)snprintf(ret->region, sizeof(ret->region), "%s", service->region);
    for (size_t i = 0; i < status->n_members; i++) {
        fill_node(gathering, service, status, &status->members[i], &ret->nodes[ret->n_nodes++]);
    }
    if (code == OK && status->leader == status->id) {
        ret->others = calloc(report->n_regions + 1, sizeof(*ret->others));
        code = ret->others != NULL ? OK : ERR_NO_MEMORY;
    }
    if (ret->others != NULL) {
        memcpy(ret->others, report->regions, report->n_regions * sizeof(*ret->others));
        ret->n_others = report->n_regions;
        code = overview_region_checks_read(service, ret);
    }
    if (!admin->row->is_local && !admin_how_has(&admin->ask, FOR_OWN_REGION)) {
        ret->checks.locked_names[0] = '\0'; /* a peer learns no name of a secret */
    }
    free(report);
    backup_brief_read(service->backups, &ret->backup);
    ret->overdue = (uint64_t)metric_now(METRIC_ROTATIONS_OVERDUE, 0);
    return code;
}

static void reply_region(struct admin_request *admin) {
    struct gathering *gathering = admin->work;
    enum errc code = fill_region(admin, gathering, &gathering->own);

    if (code != OK) {
        admin_fail(admin, code, "%s", errc_sentence(code));
    } else {
        admin_reply_json(admin, &overview_region_json, &gathering->own);
    }
}

static void gather_region(struct admin_request *admin) {
    const struct node_status *status = admin_look(admin);
    struct gathering *gathering = status != NULL ? gathering_of(admin) : NULL;

    if (gathering != NULL) {
        ask_nodes(admin, gathering, status);
        gather(admin, gathering, reply_region);
    }
}

void overview_region_read(struct admin_request *admin) {
    const struct node_status *status = admin_look(admin);

    if (status == NULL) {
        return;
    }
    if (!admin->is_forwarded && status->leader != 0 && status->leader != status->id) {
        admin_forward(admin, status->leader, gather_region);
    } else {
        gather_region(admin);
    }
}

void overview_region_handle(struct exchange *exchange, const struct service *service) {
    struct admin_ask nothing = {.id = 0};

    admin_begin(exchange, service,
                admin_row_find("GET", OVERVIEW_REGION_PATH, strlen(OVERVIEW_REGION_PATH)), &nothing,
                false);
}

/* --- all regions --- */

/* How AWS's service is stands with the links to it. */
static void ask_peer(void *arg, const struct peer_region *region) {
    if (peer_region_is_peer(region) && !peer_region_is_cloud(region)) {
        ask(arg, region->name, 0, NULL);
    }
}

static int by_name(const void *a, const void *b) {
    return strcmp(((const struct overview_region *)a)->region,
                  ((const struct overview_region *)b)->region);
}

/* Takes the answer of another region, or of the own one's leader. */
static void fill_asked(const struct peer_call *call, const char *name,
                       struct overview_region *ret) {
    if (!take(call, &overview_region_json, ret) || strcmp(ret->region, name) != 0) {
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

static void reply_judged(struct admin_request *admin) {
    struct gathering *gathering = admin->work;
    struct overview *overview = &gathering->overview;
    struct buf body;
    enum errc code;

    witnesses_fill_overview(gathering->witnesses, overview);
    /* ReadStatus does not allow a signed caller to learn the names of secrets. */
    for (size_t i = 0; admin->from.op != NULL && i < overview->n_regions; i++) {
        overview->regions[i].checks.locked_names[0] = '\0';
    }
    code = overview_judge(overview);
    if (code != OK) {
        admin_fail(admin, code, "%s", errc_sentence(code));
        return;
    }
    buf_init(&body, ANSWER);
    json_struct_write(&body, &overview_json, overview);
    admin_reply(admin, &body);
    buf_fini(&body);
}

static void reply_overview(struct admin_request *admin) {
    struct gathering *gathering = admin->work;
    struct overview *overview = &gathering->overview;
    const char *own = admin->service->region;
    bool is_own_told = false;
    enum errc code = ERR_NO_MEMORY;

    overview->regions = calloc(OVERVIEW_REGIONS + 1, sizeof(*overview->regions));
    for (size_t i = 0; overview->regions != NULL && i < gathering->n; i++) {
        struct overview_region *region = &overview->regions[overview->n_regions];
        const bool is_own = strcmp(gathering->regions[i], own) == 0;
        if (is_own && gathering->nodes[i] != admin->seen->leader) {
            continue; /* a node, for fill_region */
        }
        fill_asked(gathering->calls[i], gathering->regions[i], region);
        if (is_own && !region->answers) {
            overview_region_fini(region);
            continue; /* what this node knows is better */
        }
        is_own_told = is_own_told || is_own;
        overview->n_regions++;
    }
    if (overview->regions != NULL) {
        code = is_own_told
                   ? OK
                   : fill_region(admin, gathering, &overview->regions[overview->n_regions++]);
        qsort(overview->regions, overview->n_regions, sizeof(*overview->regions), by_name);
    }
    (void)snprintf(overview->region, sizeof(overview->region), "%s", own);
    overview->now_ms = world_wall_ms(admin->service->world);
    overview->is_dev = admin->service->dev_socket != NULL;
    if (code != OK) {
        admin_fail(admin, code, "%s", errc_sentence(code));
        return;
    }
    gathering->witnesses = witnesses_of_overview(overview);
    witnesses_ask(admin, gathering->witnesses, reply_judged);
}

void overview_read(struct admin_request *admin) {
    const struct node_status *status = admin_look(admin);
    struct gathering *gathering = status != NULL ? gathering_of(admin) : NULL;

    if (gathering == NULL || !admin_needs_how(admin, OVERVIEW_HERE)) {
        return;
    }
    if (!admin_how_has(&admin->ask, OVERVIEW_HERE)) {
        peer_regions_each(admin->service->regions, ask_peer, gathering);
    }
    if (status->leader != 0 && status->leader != status->id) {
        ask(gathering, admin->service->region, status->leader, OVERVIEW_REGION_PATH);
    } else {
        ask_nodes(admin, gathering, status);
    }
    gather(admin, gathering, reply_overview);
}
