/* ListEndpoints collects the URLs at which clients reach the nodes of all regions that share the
 * identities. Each node knows only its own URL, so the first node asks the other nodes of its
 * region, and one node of every other region, which asks the nodes of that region.
 * ListMachineEndpoints gives an enrolled machine the same list. */
#include "api/admin/admin.h"
#include "api/rolesanywhere/machine_trust.h"
#include "base/node_id.h"
#include "replication/identities/directory_news.h"

enum { NODE_MS = 2000, REGION_MS = 2 * NODE_MS, LIST_MAX = 64 * 1024 };

/* "endpoints" has entries of the form REGION=URL, and "missing" names the nodes and regions that
 * did not answer. Commas separate the entries of both lists. */
#define OUT(X) OUT_MEMBER(X, STR, endpoints) OUT_MEMBER(X, STR, missing)
OP_OUT(OUT)

struct survey {
    struct peer_call *calls[2 * LIMIT_PEERS];
    size_t n;
};

static void add_entries(struct buf *list, const char *entries) {
    if (entries[0] != '\0') {
        buf_printf(list, "%s%s", list->len > 0 ? "," : "", entries);
    }
}

static void add_response(const struct peer_call *call, char *room, struct buf *endpoints,
                         struct buf *missing) {
    char id[NODE_ID_TEXT + 1];

    if (call->code != OK || call->status != 200 ||
        !admin_text_read(&call->response, "endpoints", room, LIST_MAX)) {
        add_entries(missing, call->region);
        if (call->node != 0) {
            buf_printf(missing, " node %s", node_id_text(call->node, id));
        }
        return;
    }
    add_entries(endpoints, room);
    if (admin_text_read(&call->response, "missing", room, LIST_MAX)) {
        add_entries(missing, room);
    }
}

static enum errc collect(struct task *task) {
    const struct survey *survey = task->work;
    const char *url = task->service->api_url;
    char *room = arena_alloc(task->arena, LIST_MAX);
    struct out *out = task->out;
    struct buf endpoints, missing;

    if (room == NULL) {
        return ERR_NO_MEMORY;
    }
    buf_init(&endpoints, LIST_MAX);
    buf_init(&missing, LIST_MAX);
    if (url != NULL) {
        buf_printf(&endpoints, "%s=%s", task->service->region, url);
    }
    for (size_t i = 0; i < survey->n; i++) {
        add_response(survey->calls[i], room, &endpoints, &missing);
    }
    out->endpoints = task_keep_text(task, &endpoints);
    out->missing = task_keep_text(task, &missing);
    return out->endpoints != NULL && out->missing != NULL ? OK : ERR_NO_MEMORY;
}

static void add_call(struct task *task, const char *region, uint64_t node) {
    struct survey *survey = task->work;
    const struct task_call spec = {.region = region,
                                   .node = node,
                                   .op = &op_admin_list_endpoints,
                                   .timeout_ms = region != NULL ? REGION_MS : NODE_MS};

    if (survey->n < ARRAY_LEN(survey->calls)) {
        survey->calls[survey->n++] = task_call_new(task, &spec);
    }
}

static void add_regions(struct task *task) {
    const struct service *service = task->service;
    char after[LIMIT_REGION_NAME + 1] = "";
    char next[LIMIT_REGION_NAME + 1];

    for (peer_regions_next(service->regions, after, next); next[0] != '\0';
         peer_regions_next(service->regions, after, next)) {
        if (directory_is_shared_with(service->regions, service->region, next)) {
            add_call(task, next, 0);
        }
        memcpy(after, next, sizeof(after));
    }
}

static enum errc list_endpoints(struct task *task) {
    const bool shares = task->service->identity_home != NULL;
    struct survey *survey = task_work_new(task, sizeof(*survey), NULL);
    const struct node_status *status = task_status(task);

    if (survey == NULL) {
        return ERR_NO_MEMORY;
    }
    if (task->via == VIA_PEER && !shares) {
        *(struct out *)task->out = (struct out){.endpoints = "", .missing = ""};
        return OK;
    }
    for (size_t i = 0; task->via != VIA_NODE && i < status->n_members; i++) {
        if (!status->members[i].is_self) {
            add_call(task, NULL, status->members[i].id);
        }
    }
    if (shares && (task->via & (VIA_NODE | VIA_PEER)) == 0) {
        add_regions(task);
    }
    return survey->n > 0 ? task_call_all(task, survey->calls, survey->n, collect) : collect(task);
}

const struct op op_admin_list_endpoints = {
    ADMIN_OP(READ, "ListEndpoints", "POST /v1/endpoints", FOR_ADMINISTRATORS | VIA_PEER),
    .summary = "List the API's URLs of all nodes, in the regions that share the identities",
    .in = &op_nothing_shape,
    .out = &out_shape,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = list_endpoints,
};

/* --- ListMachineEndpoints --- */

#define IN(X) X(STR, arn, "machineArn", F_REQ, 1, MACHINE_ARN_MAX, &sts_text_rule)
OP_IN(IN)

static enum errc admit_machine(struct op_context *context, const void *in, void *out) {
    Redoubt__DirectoryEntry *entry = NULL;

    return machine_authenticate(context, NULL, ((const struct in *)in)->arn, &entry);
}

/* This task is not an administrative operation, so it also works while those are switched off. */
const struct op op_rolesanywhere_list_machine_endpoints = {
    OP_NAMED(rolesanywhere, "ListMachineEndpoints"),
    .summary = "List the URLs of all nodes for an enrolled machine (not in AWS)",
    .rest.route = "POST /machines/endpoints",
    .class = OP_READ,
    .is_unsigned = true,
    .is_free = true,
    .errors = ERRS_NONE,
    .in = &in_shape,
    .out = &out_shape,
    .read = admit_machine,
    .admin.route = "POST /machines/endpoints",
    .admin.site = RUNS_HERE,
    .admin.run = list_endpoints,
};
