#include "api/peer/known_node_lists.h"

#include "api/rekey_order.h"
#include "api/response.h"
#include "base/bytes.h"
#include "base/log.h"
#include "cluster/raft/transport/member.h"
#include "crypto/tls/tls_hosts.h"
#include "replication/inbound.h"
#include "storage/groups/groups.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    TICK_MS = 1000,
    ASK_MS = 10 * 1000, /* between two requests for a known member's certificate */
    CALL_MS = 1000,
};

#define SELF struct known_node
static const struct json_member node_members[] = {
    {"region", MEMBER_TEXT, NEEDED(region)},
    {"id", MEMBER_ID, NEEDED(id)},
    {"address", MEMBER_TEXT, AT(address)},
    {"certificate", MEMBER_LONG, AT(certificate), .max = KNOWN_CERTIFICATE_MAX},
    {"since_ms", MEMBER_POSITIVE, AT(since_ms)},
    {"removed", MEMBER_FLAG, AT(is_removed)},
};
static const struct json_struct node_json = JSON_STRUCT(node_members);
#undef SELF

#define SELF struct known_report
static const struct json_member report_members[] = {
    {"digest", MEMBER_ID, AT(digest)},
    {"nodes", MEMBER_ITEMS, AT(nodes), COUNT(n), .of = &node_json, .max = 8 * KNOWN_NODES_MAX},
};
const struct json_struct known_report_json = JSON_STRUCT(report_members);
#undef SELF

void known_report_fini(struct known_report *report) {
    for (size_t i = 0; report->nodes != NULL && i < report->n; i++) {
        wipe_free(report->nodes[i].certificate);
    }
    free(report->nodes);
    *report = (struct known_report){.nodes = NULL};
}

/* The next state of a list. Its texts are borrowed. */
struct draft {
    Redoubt__KnownNodes list;
    Redoubt__KnownNode rows[KNOWN_NODES_MAX], *nodes[KNOWN_NODES_MAX];
};

static void draft_init(struct draft *draft, const char *region) {
    redoubt__known_nodes__init(&draft->list);
    draft->list.region = op_lend(region);
    draft->list.nodes = draft->nodes;
}

static void draft_add(struct draft *draft, uint64_t id, const char *address,
                      const char *certificate, int64_t since_ms, bool is_removed) {
    if (draft->list.n_nodes == KNOWN_NODES_MAX || known_nodes_find(&draft->list, id) != NULL) {
        return;
    }
    Redoubt__KnownNode *node = &draft->rows[draft->list.n_nodes];

    redoubt__known_node__init(node);
    FIELD_SET(node, id, id);
    node->address = op_lend(address);
    node->certificate = op_lend(is_removed ? "" : certificate);
    FIELD_SET(node, since_ms, since_ms);
    FIELD_SET(node, is_removed, is_removed);
    draft->nodes[draft->list.n_nodes++] = node;
}

/* A former node that the draft lacks has been removed. The latest removals come first, so a full
 * list forgets the oldest. A restored region has forgotten some, which its peers keep in this way.
 */
static void draft_add_removed(struct draft *draft, const Redoubt__KnownNodes *former) {
    for (size_t i = 0; former != NULL && i < former->n_nodes; i++) {
        draft_add(draft, former->nodes[i]->id, former->nodes[i]->address, "", 0, true);
    }
}

static void draft_propose(struct job *job, const struct draft *draft) {
    struct proposal *proposal = proposal_new(COMMAND_KNOWN_NODES_SET, &draft->list.base);

    if (job_propose(job, proposal) == OK) {
        LOG_DEBUG("peers.known_nodes", F_STR("region", draft->list.region));
    }
    proposal_free(proposal);
}

/* Returns false if the store cannot be read, or if the region's level has no such lists. */
static bool read_list(const struct service *service, const char *region,
                      Redoubt__KnownNodes **ret) {
    struct view *view = view_new(service->engine);
    unsigned level = 0;
    const bool is_read = view != NULL && view_level(view, &level) == OK &&
                         level >= LEVEL_OF_REKEYING && view_known_nodes(view, region, ret) == OK;

    view_free(view);
    return is_read;
}

uint64_t known_nodes_digest(const struct service *service, const char *region) {
    AUTO(known_nodes_release) Redoubt__KnownNodes *list = NULL;

    return read_list(service, region, &list) && list != NULL ? list->digest : 0;
}

/* --- the region's own list --- */

void own_certificate_handle(struct exchange *exchange, const struct service *service) {
    char certificate[TLS_WORD + 1];

    rekey_board_read_certificate(service->rekey, certificate);
    response_send_raw(exchange, (const uint8_t *)certificate, strlen(certificate));
}

struct round {
    struct node_status status;
    struct member_address addresses[LIMIT_PEERS];
    char certificates[LIMIT_PEERS][TLS_WORD + 1]; /* "" if the member has not answered */
    struct draft draft;
};

static void ask_members(struct job *job, const struct service *service, struct round *round,
                        const Redoubt__KnownNodes *former, bool asks_all) {
    struct peer_call *calls[LIMIT_PEERS] = {NULL};
    const size_t n = round->status.n_members;

    for (size_t i = 0; i < n; i++) {
        const struct node_member *member = &round->status.members[i];
        const Redoubt__KnownNode *known = known_nodes_find(former, member->id);

        round->certificates[i][0] = '\0';
        if (member->is_self) {
            rekey_board_read_certificate(service->rekey, round->certificates[i]);
        } else if (member->is_live &&
                   (asks_all || known == NULL || known->certificate[0] == '\0')) {
            calls[i] = peer_call_to(service->region, OWN_CERTIFICATE_PATH, "text/plain");
        }
        if (calls[i] != NULL) {
            calls[i]->node = member->id;
            calls[i]->timeout_ms = CALL_MS;
        }
    }
    (void)job_call(job, calls, n);
    for (size_t i = 0; i < n; i++) {
        if (peer_call_has_succeeded(calls[i]) && calls[i]->response.len > 0) {
            (void)snprintf(round->certificates[i], TLS_WORD + 1, "%.*s",
                           (int)calls[i]->response.len, (const char *)calls[i]->response.data);
        }
        peer_call_free(calls[i]);
    }
}

static uint64_t digest_of(const Redoubt__KnownNodes *list) {
    uint64_t digest = FNV1A_START;

    for (size_t i = 0; i < list->n_nodes; i++) {
        const Redoubt__KnownNode *node = list->nodes[i];

        digest = fnv1a(digest, &node->id, sizeof(node->id));
        digest = fnv1a(digest, node->is_removed ? "-" : "+", 1);
        digest = fnv1a(digest, node->address, strlen(node->address) + 1);
        digest = fnv1a(digest, node->certificate, strlen(node->certificate) + 1);
    }
    return digest;
}

static void update_own(struct job *job, const struct service *service, struct round *round,
                       bool asks_all) {
    AUTO(known_nodes_release) Redoubt__KnownNodes *former = NULL;

    if (!node_is_current_leader(service->node) || !read_list(service, service->region, &former)) {
        return;
    }
    node_status(service->node, &round->status);
    ask_members(job, service, round, former, asks_all);
    draft_init(&round->draft, service->region);
    for (size_t i = 0; i < round->status.n_members; i++) {
        const struct node_member *member = &round->status.members[i];
        const Redoubt__KnownNode *known = known_nodes_find(former, member->id);
        const char *kept = known != NULL ? known->certificate : "", *shown = round->certificates[i];
        const bool is_new =
            shown[0] != '\0' && strcmp(shown, kept) != 0 &&
            tls_word_is_of_node(shown, service->peer_ca, service->region, member->id);
        const bool has_address = member_address_parse(member->address, &round->addresses[i]) == OK;

        draft_add(&round->draft, member->id, has_address ? round->addresses[i].peer : "",
                  is_new ? shown : kept,
                  is_new          ? world_wall_ms(service->world)
                  : known != NULL ? known->since_ms
                                  : 0,
                  false);
    }
    draft_add_removed(&round->draft, former);
    FIELD_SET(&round->draft.list, digest, digest_of(&round->draft.list));
    if (former == NULL || former->digest != round->draft.list.digest) {
        draft_propose(job, &round->draft);
    }
}

void known_nodes_job(struct job *job, void *service) {
    struct round *round = malloc(sizeof(*round));
    uint64_t ask_ms = 0;

    while (round != NULL && job_sleep(job, TICK_MS)) {
        const bool asks_all = job_now_ms(job) >= ask_ms;

        ask_ms = asks_all ? job_now_ms(job) + ASK_MS : ask_ms;
        update_own(job, service, round, asks_all);
    }
    free(round);
}

/* --- a peer's list --- */

/* A peer may be hostile. A certificate that this node would not accept for that peer must never be
 * pinned, so it is left out. The list is then fetched again, because a new authority may be on its
 * way to this node. Returns true if the draft differs from `former`. */
static bool draft_of_report(const struct service *service, const struct known_report *report,
                            const Redoubt__KnownNodes *former, struct draft *draft) {
    for (size_t i = 0; i < report->n; i++) {
        const struct known_node *node = &report->nodes[i];
        const Redoubt__KnownNode *known = known_nodes_find(former, node->id);
        const char *kept = known != NULL ? known->certificate : "";
        const char *shown = node->certificate != NULL ? node->certificate : "";
        const bool is_trusted =
            shown[0] == '\0' || strcmp(shown, kept) == 0 ||
            tls_word_is_of_node(shown, service->peer_ca, draft->list.region, node->id);

        draft_add(draft, node->id, node->address, is_trusted ? shown : kept, node->since_ms,
                  node->is_removed);
        draft->list.digest = is_trusted ? draft->list.digest : 0;
    }
    draft_add_removed(draft, former);
    return former == NULL || former->digest != draft->list.digest ||
           digest_of(former) != digest_of(&draft->list);
}

/* Regions learn a peer's addresses from its batches, but a witness gets only sealed messages. */
static enum errc learn_addresses(struct job *job, const struct service *service,
                                 const Redoubt__KnownNodes *list) {
    char addresses[LIMIT_PEER_ADDRESSES + 1] = "";
    struct view *view = view_new(service->engine);
    struct proposal *proposal = NULL;

    for (size_t i = 0; i < list->n_nodes; i++) {
        const char *address = list->nodes[i]->address;

        if (!list->nodes[i]->is_removed && address[0] != '\0') {
            (void)tls_hosts_append(addresses, sizeof(addresses), address, strlen(address));
        }
    }
    enum errc code = view != NULL
                         ? inbound_learn_addresses(view, list->region, addresses, &proposal)
                         : ERR_NO_MEMORY;

    view_free(view);
    code = code == OK && proposal != NULL ? job_propose(job, proposal) : code;
    proposal_free(proposal);
    return code;
}

void known_nodes_copy(struct job *job, const struct service *service, uint64_t digest) {
    AUTO(known_nodes_release) Redoubt__KnownNodes *former = NULL;

    if (digest == 0 || !read_list(service, job_peer(job), &former) ||
        (former != NULL && former->digest == digest)) {
        return;
    }
    struct peer_call *call = peer_call_to(job_peer(job), KNOWN_NODES_PATH, "application/json");
    AUTO(known_report_fini) struct known_report report = {.nodes = NULL};
    struct draft draft;

    if (call != NULL) {
        call->may_be_to_witness = call->is_probe = true;
        call->timeout_ms = 2 * CALL_MS;
        buf_append_str(&call->body, "{}");
    }
    if (job_call(job, &call, 1) && peer_call_has_succeeded(call) &&
        json_struct_read(&known_report_json, call->response.data, call->response.len, &report,
                         NULL) == OK &&
        report.n > 0) {
        draft_init(&draft, job_peer(job));
        FIELD_SET(&draft.list, digest, report.digest);
        if (draft_of_report(service, &report, former, &draft) &&
            (!service->is_witness || learn_addresses(job, service, &draft.list) == OK)) {
            draft_propose(job, &draft);
        }
    }
    peer_call_free(call);
}
