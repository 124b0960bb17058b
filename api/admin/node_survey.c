#include "api/admin/node_survey.h"

#include "base/node_id.h"
#include "crypto/tls/tls_hosts.h"
#include "replication/identities/directory_news.h"

#include <stdlib.h>

enum { NODE_MS = 2000, REGION_MS = 2 * NODE_MS, LIST_MAX = 128 * 1024 };

static void add_call(struct task *task, struct node_survey *survey, struct task_call spec) {
    spec.timeout_ms = spec.region != NULL ? REGION_MS : NODE_MS;
    if (survey->n < ARRAY_LEN(survey->calls)) {
        survey->calls[survey->n++] = task_call_new(task, &spec);
    }
}

static bool is_excepted(const struct node_survey *survey, const char *name) {
    return survey->except != NULL && tls_hosts_have(survey->except, name, strlen(name));
}

static void add_name(void *arg, const struct peer_region *region) {
    struct peer_names *names = arg;

    if (peer_region_can_be_called(region) && !peer_region_is_cloud(region) &&
        names->n < LIMIT_PEERS) {
        memcpy(names->all[names->n++], region->name, sizeof(region->name));
    }
}

static int by_name(const void *a, const void *b) {
    return strcmp(a, b);
}

void peer_names_read(const struct service *service, struct peer_names *ret) {
    ret->n = 0;
    if (service->regions != NULL) {
        peer_regions_each(service->regions, add_name, ret);
    }
    qsort(ret->all, ret->n, sizeof(ret->all[0]), by_name);
}

enum errc node_survey_ask(struct task *task, struct node_survey *survey, unsigned via,
                          const struct op *op, const void *in, task_fn *then) {
    const struct service *service = task->service;
    const struct node_status *status = task_status(task);
    struct peer_names peers = {.n = 0};
    char id[NODE_ID_TEXT + 1];

    for (size_t i = 0; via != VIA_NODE && i < status->n_members; i++) {
        if (!status->members[i].is_self &&
            !is_excepted(survey, node_id_text(status->members[i].id, id))) {
            add_call(task, survey,
                     (struct task_call){.node = status->members[i].id, .op = op, .in = in});
        }
    }
    if ((via & (VIA_NODE | VIA_PEER)) == 0) {
        peer_names_read(service, &peers);
    }
    for (size_t i = 0; i < peers.n; i++) {
        const char *name = peers.all[i];

        if (!is_excepted(survey, name) &&
            (survey->asks_all_peers ||
             (service->identity_home != NULL &&
              directory_is_shared_with(service->regions, service->region, name)))) {
            add_call(task, survey,
                     (struct task_call){.region = name,
                                        .op = op,
                                        .in = in,
                                        .may_be_to_witness = survey->asks_all_peers});
        }
    }
    return survey->n > 0 ? task_call_all(task, survey->calls, survey->n, then) : then(task);
}

static void add_entries(struct buf *list, const char *entries) {
    if (entries[0] != '\0') {
        buf_printf(list, "%s%s", list->len > 0 ? "," : "", entries);
    }
}

enum errc node_survey_join(struct task *task, const struct node_survey *survey, const char *member,
                           const char *own, const char **ret, const char **ret_missing) {
    char *room = arena_alloc(task->arena, LIST_MAX);
    struct buf answers, missing;

    if (room == NULL) {
        return ERR_NO_MEMORY;
    }
    buf_init(&answers, LIST_MAX);
    buf_init(&missing, LIST_MAX);
    add_entries(&answers, own);
    for (size_t i = 0; i < survey->n; i++) {
        const struct peer_call *call = survey->calls[i];
        char id[NODE_ID_TEXT + 1];

        if (call->code != OK || call->status != 200 ||
            !admin_text_read(&call->response, member, room, LIST_MAX)) {
            add_entries(&missing, call->region);
            if (call->node != 0) {
                buf_printf(&missing, " node %s", node_id_text(call->node, id));
            }
            continue;
        }
        add_entries(&answers, room);
        if (admin_text_read(&call->response, "missing", room, LIST_MAX)) {
            add_entries(&missing, room);
        }
    }
    *ret = task_keep_text(task, &answers);
    *ret_missing = task_keep_text(task, &missing);
    return *ret != NULL && *ret_missing != NULL ? OK : ERR_NO_MEMORY;
}

const struct public_endpoint *admin_public_endpoint(struct task *task) {
    struct public_endpoint *endpoint = arena_alloc(task->arena, sizeof(*endpoint));

    if (endpoint != NULL) {
        endpoint_board_read(task->service->endpoint, endpoint);
    }
    return endpoint;
}
