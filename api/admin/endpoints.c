/* ListEndpoints reports the public URLs, the clients' authorities, and the URLs of the nodes in all
 * regions that share the identities. ListMachineEndpoints gives a machine the same answer. */
#include "api/admin/admin.h"
#include "api/admin/node_survey.h"
#include "api/rolesanywhere/machine_trust.h"
#include "api/serving/verdict.h"

#define IN_MACHINE(X) X(STR, arn, "machineArn", F_REQ, 1, MACHINE_ARN_MAX, &sts_text_rule)
#define LIST_IN(X)    IN_HOW(X, F_NONE)
#define IN(X)         IN_MACHINE(X) LIST_IN(X)
OP_IN(IN)
OP_IN_SUBSET(list, LIST_IN)

/* "endpoints" has entries of the form REGION=URL. docs/reference/endpoint.md describes the rest. */
#define LIST_OUT(X)                                                                                \
    OUT_MEMBER(X, STR, endpoints)                                                                  \
    OUT_MEMBER(X, STR, missing)                                                                    \
    OUT_MEMBER(X, STR, public_urls)                                                                \
    OUT_MEMBER(X, STR, moves)                                                                      \
    X(STR, authorities, "authorities", F_UNTOLD, 0, SHAPE_NO_MAX, NULL)                            \
    OUT_MEMBER(X, STR, stored_authorities) OUT_MEMBER(X, STR, digest) OUT_MEMBER(X, BOOL, applying)
#define OUT(X)                                                                                     \
    LIST_OUT(X)                                                                                    \
    OUT_MEMBER(X, STR, reported_endpoints)                                                         \
    OUT_MEMBER(X, STR, reported_authorities) OUT_MEMBER(X, STR, reported_digest)
OP_OUT(OUT)
OP_OUT_SUBSET(listed, LIST_OUT)

static enum errc collect(struct task *task) {
    struct out *out = task->out;
    struct public_report report;

    endpoint_board_read_report(task->service->endpoint, &report);
    const char *own =
        report.node_url[0] != '\0'
            ? arena_printf(task->arena, "%s=%s", task->service->region, report.node_url)
            : "";

    return own != NULL ? node_survey_join(task, task->work, "endpoints", own, &out->endpoints,
                                          &out->missing)
                       : ERR_NO_MEMORY;
}

static const char *unless_empty(const char *text) {
    return text[0] != '\0' ? text : NULL;
}

/* The main thread rebuilds `endpoint` from the stored settings at intervals. Returns true if those
 * settings have changed since the last rebuild, or cannot be read. */
static bool lags_store(const struct task *task, const struct public_endpoint *endpoint) {
    char hash[ENDPOINT_DIGEST + 1];

    return public_settings_hash(task->view, hash) != OK || strcmp(hash, endpoint->stored_hash) != 0;
}

static enum errc add_public(struct task *task) {
    const struct public_endpoint *endpoint = admin_public_endpoint(task);
    struct out *out = task->out;

    if (endpoint == NULL) {
        return ERR_NO_MEMORY;
    }
    const bool lags = lags_store(task, endpoint);

    if (lags && endpoint->stored_hash[0] != '\0') {
        out->applying = op_bool(true);
        task->service->endpoint->wants_scan = true;
    }
    out->public_urls = unless_empty(endpoint->current_urls);
    /* A machine would follow outdated settings too, and trust a removed authority again. */
    if (((const struct in *)task->in)->arn != NULL &&
        (lags || serving_has_old_settings(task->service))) {
        return OK;
    }
    out->moves = unless_empty(endpoint->moves);
    out->authorities = unless_empty(endpoint->authorities);
    out->stored_authorities = unless_empty(endpoint->stored_ids);
    /* The board has no digest until the node knows the stored settings. */
    out->digest = task->service->endpoint != NULL && task->service->endpoint->digest != 0
                      ? endpoint->digest
                      : NULL;
    return OK;
}

static enum errc list_endpoints(struct task *task) {
    const char *how = ((const struct in *)task->in)->how;
    const bool is_asked_by_node = (task->via & FOR_PEERS) != 0;
    struct node_survey *survey = task_work_new(task, sizeof(*survey), NULL);
    enum errc code =
        survey != NULL ? admin_check_how(task, how != NULL ? how : "", "here") : ERR_NO_MEMORY;

    if (task->via == VIA_PEER && task->service->identity_home == NULL) {
        *(struct out *)task->out = (struct out){.endpoints = "", .missing = ""};
        return OK;
    }
    code = code == OK && !is_asked_by_node ? add_public(task) : code;
    if (code != OK) {
        return code;
    }
    return how != NULL && admin_how_has(how, "here")
               ? collect(task)
               : node_survey_ask(task, survey, task->via, &op_admin_list_endpoints, NULL, collect);
}

const struct op op_admin_list_endpoints = {
    ADMIN_OP(READ, "ListEndpoints", "POST /v1/endpoints", FOR_ADMINISTRATORS | VIA_PEER),
    .summary = "List the public URLs, the clients' authorities, and the API's URLs of all nodes in "
               "the regions that share the identities. If `how` is `here`, no other node is asked",
    .in = &list_shape,
    .out = &listed_shape,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = list_endpoints,
};

/* --- ListMachineEndpoints --- */

static enum errc admit_machine(struct op_context *context, const void *in, void *out) {
    Redoubt__DirectoryEntry *entry = NULL;

    return machine_authenticate(context, NULL, ((const struct in *)in)->arn, &entry);
}

/* The machine's last report is in the answer, so that the machine repeats only a lost one. */
static enum errc list_for_machine(struct task *task) {
    Redoubt__DirectoryEntry *entry = NULL;
    struct out *out = task->out;
    const enum errc code =
        machine_entry_read(task->context, NULL, ((const struct in *)task->in)->arn, &entry);

    if (code == OK && entry != NULL) {
        out->reported_endpoints = entry->machine->endpoints;
        out->reported_authorities = entry->machine->authorities;
        out->reported_digest = entry->machine->endpoint_digest;
    }
    return code == OK ? list_endpoints(task) : code;
}

/* This task is not an administrative operation, so it also works while those are switched off. */
const struct op op_rolesanywhere_list_machine_endpoints = {
    OP_NAMED(rolesanywhere, "ListMachineEndpoints"),
    .summary = "List the URLs and the authorities for an enrolled machine (not in AWS)",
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
    .admin.run = list_for_machine,
};
