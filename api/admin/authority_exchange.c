/* The operations with which `redoubt rekey` replaces the authority (cluster/REGION.md, "Replacing
 * the authority"). A thief can sign with the former authority, so a certificate proves nothing here
 * unless the lists of known nodes had it before. */
#include "api/admin/admin.h"
#include "api/admin/node_survey.h"
#include "api/machine_lag.h"
#include "api/peer/known_node_lists.h"
#include "api/rekey_order.h"
#include "base/folder.h"
#include "base/log.h"
#include "base/node_id.h"
#include "crypto/key_file.h"
#include "crypto/tls/tls_hosts.h"
#include "replication/groups/witness_seal.h"
#include "storage/incident.h"

#include <inttypes.h>

#define EXCHANGE_IN(X) IN_TEXT(X, document, F_UNTOLD, REKEY_MESSAGE_TEXT) IN_HOW(X, F_NONE)
#define KEY_IN(X)      IN_TEXT(X, proof, F_REQ | F_UNTOLD, TLS_PROOF_TEXT)
#define IN(X)          EXCHANGE_IN(X) KEY_IN(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(exchange, EXCHANGE_IN)
OP_IN_SUBSET(request, KEY_IN)

#define SURVEY_OUT(X)                                                                              \
    OUT_MEMBER(X, STR, nodes) OUT_MEMBER(X, STR, missing) OUT_MEMBER(X, STR, lagging_machines)
#define KEY_OUT(X) X(STR, key, "key", F_UNTOLD, 0, SHAPE_NO_MAX, NULL)
#define OUT(X)     SURVEY_OUT(X) KEY_OUT(X)
DECLARE_SHAPE_STRUCT(out, OUT)
OP_OUT_SUBSET(survey, SURVEY_OUT)
OP_OUT_SUBSET(key, KEY_OUT)

static void record_caller(struct task *task) {
    if (task->via != VIA_SOCKET) {
        task->record.identity = arena_printf(
            task->arena, "{\"type\":\"Node\",\"principalId\":\"%016" PRIx64 "\",\"region\":\"%s\"}",
            task->peer_node, task->peer_region);
    }
}

/* --- ListKnownNodes --- */

/* A restored region's list has its former members until the leader's job has run. */
static void report_list(struct task *task, const Redoubt__KnownNodes *list) {
    struct known_report *report = task->out;
    const bool is_own = strcmp(list->region, task->service->region) == 0;
    const struct node_status *status = task_status(task);

    report->digest = is_own ? list->digest : report->digest;
    for (size_t i = 0; i < list->n_nodes; i++) {
        const Redoubt__KnownNode *known = list->nodes[i];
        struct known_node *node = &report->nodes[report->n++];

        *node = (struct known_node){.id = known->id,
                                    .since_ms = known->since_ms,
                                    .is_removed =
                                        known->is_removed ||
                                        (is_own && node_status_member(status, known->id) == NULL)};
        (void)snprintf(node->region, sizeof(node->region), "%s", list->region);
        (void)snprintf(node->address, sizeof(node->address), "%s", known->address);
        node->certificate = known->certificate;
    }
}

static enum errc list_known_nodes(struct task *task) {
    struct peer_names peers = {.n = 0};
    Redoubt__KnownNodes *lists[LIMIT_PEERS + 1] = {NULL};
    struct known_report *report = task->out;
    enum errc code = OK;
    size_t n = 0;

    if (task->via == VIA_SOCKET) {
        peer_names_read(task->service, &peers);
    }
    for (size_t i = 0; code == OK && i <= peers.n; i++) {
        code = view_known_nodes(task->view, i == 0 ? task->service->region : peers.all[i - 1],
                                &lists[i]);
        code = lists[i] != NULL && !op_keep(task->arena, lists[i]) ? ERR_NO_MEMORY : code;
        n += code == OK && lists[i] != NULL ? lists[i]->n_nodes : 0;
    }
    report->nodes = arena_alloc(task->arena, (n + 1) * sizeof(*report->nodes));
    code = code == OK && report->nodes == NULL ? ERR_NO_MEMORY : code;
    for (size_t i = 0; code == OK && i <= peers.n; i++) {
        if (lists[i] != NULL) {
            report_list(task, lists[i]);
        }
    }
    return code;
}

/* A peer must not learn from a stale follower that a removed node is a member. */
static enum errc check_listing(struct task *task) {
    task->site = task->via == VIA_SOCKET ? RUNS_HERE : RUNS_AT_LEADER;
    return OK;
}

const struct op op_admin_list_known_nodes = {
    ADMIN_OP(READ, "ListKnownNodes", "POST /v1/nodes/known", VIA_SOCKET | FOR_PEERS),
    .summary = "List the region's members with their certificates, and its removed nodes. At the "
               "socket, the list covers the peers too",
    .in = &op_nothing_shape,
    .admin.report = &known_report_json,
    .admin.check = check_listing,
    .admin.run = list_known_nodes,
};

/* --- ExchangeAuthority --- */

struct work {
    struct rekey_message message;
    struct node_survey survey;
    const char *objection;
};

static void work_fini(void *work) {
    rekey_message_fini(&((struct work *)work)->message);
}

static bool is_listed(const char *list, const char *entry) {
    return tls_hosts_have(list, entry, strlen(entry));
}

/* A region that shares its identities with this one, or holds the authority's key, can do anything
 * here already. A node of this region has proven that it has the root key. */
static const char *check_signer(struct task *task, const struct rekey_message *message) {
    const struct service *service = task->service;
    const struct rekey_order *order = &message->order;
    AUTO(known_nodes_release) Redoubt__KnownNodes *list = NULL;
    const Redoubt__KnownNode *signer = view_known_nodes(task->view, order->region, &list) == OK
                                           ? known_nodes_find(list, order->node)
                                           : NULL;

    if (signer == NULL || !tls_proof_is_valid(signer->certificate, REKEY_ORDER_LABEL, message->text,
                                              message->node_proof)) {
        return REKEY_UNKNOWN_SIGNER;
    }
    if (task->via != VIA_PEER) {
        return "";
    }
    const struct public_endpoint *endpoint = admin_public_endpoint(task);

    return strcmp(order->region, task->peer_region) == 0 &&
                   (service->is_witness || service_shares_identities(service, order->region) ||
                    (endpoint != NULL &&
                     tls_proof_is_valid(endpoint->own_authorities, REKEY_ORDER_LABEL, message->text,
                                        message->former_proof)))
               ? ""
               : "it has identities of its own, and takes a new authority only from a node that "
                 "has the key of the former one";
}

/* Returns the reason why this node cannot follow a new order, or "". */
static const char *find_objection(struct task *task, const struct rekey_message *message) {
    const struct rekey_order *order = &message->order;
    const struct rekey_progress progress = rekey_board_read(task->service->rekey);
    const char *refusal = task->via != VIA_SOCKET ? check_signer(task, message) : "";
    struct peer_names peers;
    char certificate[TLS_WORD + 1];

    rekey_board_read_certificate(task->service->rekey, certificate);
    if (refusal[0] != '\0' || progress.obstacle[0] != '\0') {
        return refusal[0] != '\0' ? refusal : arena_strdup(task->arena, progress.obstacle);
    }
    if (certificate[0] == '\0' || strstr(order->pins, certificate) == NULL) {
        return REKEY_NOT_ON_RECORD;
    }
    peer_names_read(task->service, &peers);
    for (size_t i = 0; i < peers.n; i++) {
        if (!is_listed(order->regions, peers.all[i]) && !is_listed(order->stolen, peers.all[i])) {
            return arena_printf(task->arena,
                                "its peer %s is not a peer of %s, and would be cut off",
                                peers.all[i], order->region);
        }
    }
    return "";
}

static enum errc store(struct task *task, const struct rekey_message *message) {
    const char *document = ((const struct in *)task->in)->document;
    char path[PATH_MAX];
    enum errc code = folder_path(path, task->service->data, REKEY_ORDER_FILE, NULL, task->err);

    if (code == OK) {
        code = key_file_replace(path, KEY_FILE_PUBLIC, document, strlen(document), task->err);
    }
    if (code != OK) {
        return code;
    }
    task->service->rekey->has_news = true;
    task->record.is_skipped = false;
    task->record.parameters =
        arena_printf(task->arena, "{\"stage\":\"%s\",\"startedMs\":%" PRId64 "}",
                     rekey_stage_text(message->stage), message->order.started_ms);
    LOG_WARN("rekey.stage", F_STR("stage", rekey_stage_text(message->stage)),
             F_STR("stolen", message->order.stolen), F_STR("from_region", message->order.region),
             F_NODE("from_node", message->order.node));
    return OK;
}

/* The new authority signs each stage, so a known order needs no further check. */
static enum errc follow(struct task *task, struct work *work) {
    const struct rekey_message *message = &work->message;
    AUTO(rekey_message_fini) struct rekey_message stored;
    const bool has_order = rekey_message_load(task->service->data, &stored);
    const bool is_known = has_order && strcmp(stored.text, message->text) == 0;

    if (!is_known) {
        work->objection = has_order && stored.order.started_ms >= message->order.started_ms
                              ? "it follows a later order"
                              : find_objection(task, message);
    }
    if (work->objection == NULL) {
        return ERR_NO_MEMORY;
    }
    return work->objection[0] == '\0' && (!is_known || message->stage > stored.stage) &&
                   !admin_how_has(((const struct in *)task->in)->how, "dry-run")
               ? store(task, message)
               : OK;
}

/* A survey without an order reaches only the nodes that share the identities. */
static const char *describe_node(struct task *task, const struct work *work) {
    const struct service *service = task->service;
    const struct credentials *credentials = service->credentials;
    const struct rekey_progress progress = rekey_board_read(service->rekey);
    const bool reports_keys = work->message.text == NULL;
    struct witness_keys keys = {.id = 0};
    uint64_t mark = 0;
    struct buf text;

    buf_init(&text, LIMIT_ADMIN_BODY);
    buf_printf(&text, "{\"region\":\"%s\",\"node\":\"%016" PRIx64 "\",\"objection\":\"%s\"",
               service->region, task_status(task)->id, work->objection);
    buf_printf(&text, ",\"witness_key\":\"%016" PRIx64 "\",\"credentials\":\"",
               reports_keys && witness_keys_read(task->view, &keys) == OK ? keys.id : 0);
    for (size_t i = 0; reports_keys && credentials != NULL && i < INCIDENT_CREDENTIALS &&
                       credentials_mark(credentials, i, &mark);
         i++) {
        buf_printf(&text, "%s%016" PRIx64, i > 0 ? "," : "", mark);
    }
    buf_append_str(&text, "\",\"progress\":");
    json_struct_write(&text, &rekey_progress_json, &progress);
    buf_append_u8(&text, '}');
    return task_keep_text(task, &text);
}

static enum errc collect(struct task *task) {
    const struct public_endpoint *endpoint = admin_public_endpoint(task);
    const struct work *work = task->work;
    const char *own = describe_node(task, work);
    struct machine_tally tally = {.n = 0};
    struct out *out = task->out;
    enum errc code = own != NULL && endpoint != NULL ? OK : ERR_NO_MEMORY;

    if (code == OK && task->via == VIA_SOCKET) {
        code =
            machines_count(task->view, task->context->now_ms, machine_is_lagging, endpoint, &tally);
    }
    if (tally.n > 0) {
        out->lagging_machines =
            arena_strdup(task->arena, machine_tally_text(&tally, (char[MACHINE_TALLY_TEXT]){""}));
    }
    return code == OK
               ? node_survey_join(task, &work->survey, "nodes", own, &out->nodes, &out->missing)
               : code;
}

static enum errc exchange_authority(struct task *task) {
    const struct in *in = task->in;
    struct work *work = task_work_new(task, sizeof(*work), work_fini);
    struct rekey_board *board = task->service->rekey;
    enum errc code = OK;

    if (work == NULL) {
        return ERR_NO_MEMORY;
    }
    work->objection = "";
    work->survey.asks_all_peers = in->document[0] != '\0';
    if (in->document[0] != '\0') {
        code = rekey_message_read(in->document, &work->message, task->err);
        work->survey.except = work->message.order.stolen;
    }
    if (code == OK && in->document[0] != '\0') {
        CHECK(pthread_mutex_lock(&board->file_lock) == 0);
        code = follow(task, work);
        CHECK(pthread_mutex_unlock(&board->file_lock) == 0);
    }
    task->record.is_skipped = task->record.is_skipped && code == OK;
    /* A node passes on only what it has accepted, because the next nodes rely on its checks. */
    return code != OK ? code
           : work->objection[0] != '\0'
               ? collect(task)
               : node_survey_ask(task, &work->survey, task->via, &op_admin_exchange_authority, in,
                                 collect);
}

static enum errc check_exchange(struct task *task) {
    record_caller(task);
    task->record.is_skipped = true;
    if (task->service->rekey == NULL || task->service->data == NULL) {
        return ERR_UNAVAILABLE;
    }
    if (task->via == VIA_PEER && ((const struct in *)task->in)->document[0] == '\0' &&
        !service_shares_identities(task->service, task->peer_region)) {
        return err_set(task->err, ERR_ACCESS_DENIED, "This region does not share its identities.");
    }
    return admin_check_how(task, ((const struct in *)task->in)->how, "dry-run");
}

const struct op op_admin_exchange_authority = {
    ADMIN_OP(WRITE, "ExchangeAuthority", "POST /v1/rekey/exchange", VIA_SOCKET | FOR_PEERS),
    .summary = "Give every node the order of `redoubt rekey` in `document`, and report how far "
               "each node is. Without `document`, only report",
    .in = &exchange_shape,
    .out = &survey_shape,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.check = check_exchange,
    .admin.run = exchange_authority,
};

/* --- FetchAuthorityKey --- */

/* Since the first stage, the listener accepts only pinned and new certificates. */
static enum errc fetch_key(struct task *task) {
    const struct in *in = task->in;
    const char *key_path = task->service->peer_ca_key;
    const struct rekey_progress progress = rekey_board_read(task->service->rekey);
    AUTO(rekey_message_fini) struct rekey_message message;
    AUTO(secret_fini) struct secret key = {NULL, 0};
    char request[REKEY_KEY_REQUEST];

    if (!rekey_message_load(task->service->data, &message) || message.stage != REKEY_RENEW ||
        progress.started_ms != message.order.started_ms || progress.stage < REKEY_TRUST ||
        key_path == NULL || !tls_words_have_key(message.order.authority, key_path)) {
        task->record.is_quiet = task->record.is_skipped = true;
        return err_set(task->err, ERR_RESOURCE_NOT_FOUND, "This node hands out no key.");
    }
    rekey_key_request(&message.order, task->peer_region, task->peer_node, request);
    if (!tls_proof_is_valid(message.order.former, REKEY_KEY_LABEL, request, in->proof)) {
        return err_set(task->err, ERR_ACCESS_DENIED,
                       "Only a node that has the former authority's key gets the new one.");
    }
    const enum errc code = key_file_read(key_path, KEY_FILE_PRIVATE, LIMIT_PEM, &key, task->err);

    if (code == OK) {
        ((struct out *)task->out)->key = arena_strdup(task->arena, (const char *)key.data);
    }
    return code == OK ? op_done(task->context) : code;
}

static enum errc check_fetch(struct task *task) {
    record_caller(task);
    return op_done(task->context);
}

const struct op op_admin_fetch_authority_key = {
    ADMIN_OP(WRITE, "FetchAuthorityKey", "POST " AUTHORITY_KEY_PATH, VIA_PEER),
    .summary = "Give the new authority's key to a node that has the former one's",
    .in = &request_shape,
    .out = &key_shape,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.check = check_fetch,
    .admin.run = fetch_key,
};
