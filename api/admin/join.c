/* Creates join tokens, and lets nodes join the region or come back without their data. */
#include "api/admin/admin.h"
#include "api/rekey_order.h"
#include "api/status/node_report.h"
#include "base/crashpoint.h"
#include "base/node_id.h"
#include "base/shell.h"
#include "base/wipe.h"
#include "cluster/raft/transport/member.h"
#include "crypto/digest.h"
#include "crypto/tls/tls.h"
#include "model/json_text.h"
#include "storage/incident.h"

#include <inttypes.h>
#include <string.h>

enum {
    TOKEN_SECONDS = 60 * 60,
    REJOIN_SECONDS = 10 * 60,
    REQUEST_MAX = 8192, /* a certificate signing request has about 500 bytes */
    CERTIFICATE_MAX = 64 * 1024,
};

#define TOKEN_IN(X) X(INT, lifetime, "lifetime", F_NONE, 1, LIMIT_JOIN_TOKEN_S, NULL)
#define NODE_IN(X, id_flags)                                                                       \
    IN_ID(X, id, id_flags)                                                                         \
    IN_TEXT(X, address, F_NONE, LIMIT_ADDRESS)                                                     \
    IN_TEXT(X, token, F_UNTOLD, ADMIN_TOKEN_TEXT)                                                  \
    IN_TEXT(X, request, F_UNTOLD, REQUEST_MAX)
#define JOIN_IN(X)   NODE_IN(X, F_REQ)
#define REJOIN_IN(X) NODE_IN(X, F_NONE)
#define IN(X)        TOKEN_IN(X) JOIN_IN(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(token, TOKEN_IN)
OP_IN_SUBSET(join, JOIN_IN)
OP_IN_SUBSET(rejoin, REJOIN_IN)

#define OUT(X)                                                                                     \
    OUT_MEMBER(X, STR, token) OUT_MEMBER(X, STR, ca_sha256) OUT_MEMBER(X, INT, expires_ms)
OP_OUT(OUT)

/* --- Tokens. The region stores only their digests. --- */

static enum errc set_token(struct task *task, const char *token, int64_t seconds, task_fn *then) {
    Redoubt__JoinTokenSet command = REDOUBT__JOIN_TOKEN_SET__INIT;
    uint8_t digest[DIGEST_SIZE];

    digest_sha256(token, strlen(token), digest);
    command.has_digest = command.has_now_ms = command.has_expires_ms = true;
    command.digest = (ProtobufCBinaryData){.len = sizeof(digest), .data = digest};
    command.now_ms = task->context->now_ms;
    command.expires_ms = command.now_ms + seconds * 1000;
    return task_propose(task, COMMAND_JOIN_TOKEN_SET, &command.base, then);
}

static enum errc use_token(struct task *task, task_fn *then) {
    const struct in *in = task->in;
    Redoubt__JoinTokenUse command = REDOUBT__JOIN_TOKEN_USE__INIT;
    uint8_t digest[DIGEST_SIZE];

    digest_sha256(in->token, strlen(in->token), digest);
    command.has_digest = command.has_now_ms = command.has_node = true;
    command.digest = (ProtobufCBinaryData){.len = sizeof(digest), .data = digest};
    command.now_ms = task->context->now_ms;
    command.node = admin_id(in->id);
    command.address = op_lend(in->address);
    return task_propose(task, COMMAND_JOIN_TOKEN_USE, &command.base, then);
}

/* Sets *ret to the stored record of the request's token, or to NULL if the token is unknown. */
static enum errc find_token(struct task *task, const Redoubt__JoinToken **ret) {
    const struct in *in = task->in;
    Redoubt__JoinTokens *tokens = NULL;
    uint8_t digest[DIGEST_SIZE];
    const enum errc code = view_join_tokens(task->view, &tokens);

    *ret = NULL;
    if (code != OK || tokens == NULL) {
        return code;
    }
    if (!op_keep(task->arena, tokens)) {
        return ERR_NO_MEMORY;
    }
    digest_sha256(in->token, strlen(in->token), digest);
    for (size_t i = 0; i < tokens->n_tokens; i++) {
        const ProtobufCBinaryData *stored = &tokens->tokens[i]->digest;

        if (stored->len == DIGEST_SIZE && digest_equal(stored->data, digest, DIGEST_SIZE)) {
            *ret = tokens->tokens[i];
        }
    }
    return OK;
}

/* A new node would miss the exchange of the authority. */
static enum errc check_no_exchange(struct task *task) {
    const struct rekey_progress progress = rekey_board_read(task->service->rekey);

    return rekey_is_open(&progress)
               ? err_set(task->err, ERR_INVALID_REQUEST,
                         "No node can join while the authority is being replaced. Finish that "
                         "first, as `redoubt status` says.")
               : OK;
}

/* With a stolen access key and root key, a thief could join and copy all new keys. */
static enum errc check_no_theft(struct task *task) {
    struct incident incident = {.is_there = false};
    const enum errc code = task->signer != NULL ? view_incident(task->view, &incident) : OK;

    return incident.is_there && incident.safe_ms == 0
               ? err_set(task->err, ERR_ACCESS_DENIED,
                         "A thief may have the caller's access key. Until `redoubt rekey secrets` "
                         "has run, create join tokens on a node.")
               : code;
}

static enum errc create_token(struct task *task) {
    const struct in *in = task->in;
    const int64_t seconds = in->lifetime.present ? in->lifetime.value : TOKEN_SECONDS;
    char *token = arena_alloc(task->arena, ADMIN_TOKEN_TEXT + 1);
    char *fingerprint = arena_alloc(task->arena, 2 * DIGEST_SIZE + 1);
    uint8_t bytes[ADMIN_TOKEN_TEXT / 2];

    if (token == NULL || fingerprint == NULL) {
        return ERR_NO_MEMORY;
    }
    enum errc code = check_no_exchange(task);

    code = code == OK ? check_no_theft(task) : code;
    if (code != OK) {
        return code;
    }
    if (tls_fingerprint(task->service->peer_ca, fingerprint, task->err) != OK) {
        return task->err->code = ERR_IO;
    }
    world_random(task->service->world, bytes, sizeof(bytes));
    hex_encode(bytes, sizeof(bytes), token);
    wipe(bytes, sizeof(bytes));
    *(struct out *)task->out =
        (struct out){token, fingerprint, op_int(task->context->now_ms + seconds * 1000)};
    return set_token(task, token, seconds, task_done);
}

const struct op op_admin_create_join_token = {
    ADMIN_OP(WRITE, "CreateJoinToken", "POST /v1/tokens", FOR_ADMINISTRATORS),
    .summary = "Create a token with which a new node can join the region",
    .in = &token_shape,
    .out = &out_shape,
    .equals_root = true,
    .admin.run = create_token,
};

/* --- Joining --- */

static enum errc name_node(struct task *task) {
    const struct in *in = task->in;

    task->record.identity = arena_printf(
        task->arena, "{\"type\":\"Node\",\"principalId\":\"%016" PRIx64 "\"}", admin_id(in->id));
    return op_done(task->context);
}

static enum errc check_address(struct task *task) {
    const struct in *in = task->in;
    struct member_address address;

    return member_address_parse(in->address, &address) == OK
               ? OK
               : err_set(task->err, ERR_MALFORMED,
                         "\"address\" must be the node's Raft and peer listeners: "
                         "HOST:PORT,HOST:PORT");
}

/* The answer is the region's status. task->work is the node's new certificate, if it gets one. */
static enum errc reply_joined(struct task *task) {
    const struct in *in = task->in;
    const char *certificate = task->work;

    CRASHPOINT(JOIN_ADDED);
    LOG_INFO("admin.joined", F_NODE("node", admin_id(in->id)), F_STR("address", in->address));
    admin_status_fill(task->out, task->service, task_status(task));
    buf_append_u8(task->body, '{');
    json_struct_write_members(task->body, &admin_status_json, task->out);
    if (certificate != NULL) {
        json_text_behind(task->body, ",\"certificate\":", certificate, strlen(certificate));
    }
    buf_append_u8(task->body, '}');
    return OK;
}

static enum errc add_node(struct task *task) {
    const struct in *in = task->in;

    return task_change(task, NODE_ADD, admin_id(in->id), in->address, reply_joined);
}

static enum errc sign_certificate(struct task *task) {
    const struct service *service = task->service;
    const struct in *in = task->in;
    const struct tls_order order = {.ca_cert_path = service->peer_ca,
                                    .ca_key_path = service->peer_ca_key,
                                    .region = service->region,
                                    .node = admin_id(in->id),
                                    .generation = service->generation};
    struct buf pem;
    struct err cause;

    if (order.ca_key_path == NULL) { /* a reload has just removed the setting */
        return ERR_UNAVAILABLE;
    }
    buf_init(&pem, CERTIFICATE_MAX);
    const enum errc code =
        tls_request_sign(&order, (const uint8_t *)in->request, strlen(in->request), &pem, &cause);
    task->work = code == OK ? arena_strndup(task->arena, (const char *)pem.data, pem.len) : NULL;
    buf_fini(&pem);
    return code == OK ? op_done(task->context)
                      : err_set(task->err, code, "Cannot issue the certificate: %s", cause.message);
}

static enum errc admit_node(struct task *task) {
    const struct in *in = task->in;

    CRASHPOINT(JOIN_TOKEN_USED);
    const enum errc code = in->request[0] != '\0' ? sign_certificate(task) : OK;
    if (code != OK) {
        return code;
    }
    return node_status_member(task_status(task), admin_id(in->id)) != NULL ? reply_joined(task)
                                                                           : add_node(task);
}

/* Refuses the id of an existing member, because a second certificate for that id could vote in the
 * member's name. The exception is a learner that retries its own join with the same token. */
static enum errc check_joiner(struct task *task, const Redoubt__JoinToken *token) {
    const struct in *in = task->in;
    const uint64_t id = admin_id(in->id);
    const struct node_member *member = node_status_member(task_status(task), id);

    if (in->request[0] != '\0' && task->service->peer_ca_key == NULL) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "The leader signs no certificates, because its [peer] ca_key is not set. On "
                       "the machine that has the authority's key, run `redoubt region cert --node "
                       "%016" PRIx64 " --region %s ...`. Install the certificate on the new node, "
                       "and join again.",
                       id, SHELL(task->service->region));
    }
    if (member != NULL &&
        (member->is_voter || strcmp(member->address, in->address) != 0 || token->used_by != id)) {
        return err_set(task->err, ERR_RESOURCE_EXISTS,
                       "Node %016" PRIx64 " is a member already. If it has lost its data, run "
                       "`redoubt node rebuild` on that node.",
                       id);
    }
    return OK;
}

static enum errc join_node(struct task *task) {
    const Redoubt__JoinToken *token = NULL;
    enum errc code = find_token(task, &token);

    if (code != OK) {
        return code;
    }
    if (token == NULL) {
        return err_set(task->err, ERR_ACCESS_DENIED,
                       "The join token is unknown: it has expired, or belongs to another "
                       "region.");
    }
    task->record.is_quiet = task->record.is_skipped = false;
    code = check_address(task);
    code = code == OK ? check_no_exchange(task) : code;
    code = code == OK ? check_joiner(task, token) : code;
    return code == OK ? use_token(task, admit_node) : code;
}

/* Anybody can send made-up tokens. Until the leader has verified the token, the request must leave
 * nothing in the Raft log, the server's log or the audit trail. */
static enum errc check_join(struct task *task) {
    task->record.is_quiet = task->record.is_skipped = true;
    return name_node(task);
}

const struct op op_admin_join_node = {
    ADMIN_OP(WRITE, "JoinNode", "POST /v1/join", FOR_PEERS),
    .summary = "Add the holder of a token as a learner, and sign its certificate",
    .in = &join_shape,
    .admin.report = &admin_status_json,
    .admin.allows_sealed_sender = true, /* the token authorizes the request */
    .admin.check = check_join,
    .admin.run = join_node,
};

/* --- Rejoining --- */

static enum errc add_node_again(struct task *task) {
    CRASHPOINT(REJOIN_REMOVED);
    return add_node(task);
}

static enum errc remove_node(struct task *task) {
    const struct in *in = task->in;

    return task_change(task, NODE_REMOVE, admin_id(in->id), NULL, add_node_again);
}

static enum errc bind_token(struct task *task) {
    return use_token(task, remove_node);
}

/* A node that has lost its data has forgotten its votes and log entries, so it is removed and added
 * again as a learner. If the leader dies between these two changes, the node is no longer a member
 * and needs a token to join. The token in its request is therefore registered first. That token is
 * short-lived, and valid only for this node. */
static enum errc rejoin_node(struct task *task) {
    const struct in *in = task->in;
    const uint64_t id = admin_id(in->id);
    const Redoubt__JoinToken *token = NULL;
    enum errc code = check_address(task);

    code = code == OK ? find_token(task, &token) : code;
    if (code != OK) {
        return code;
    }
    if (node_status_member(task_status(task), id) == NULL) { /* it may have been removed */
        return task->service->joins_by_certificate
                   ? add_node(task)
                   : err_set(task->err, ERR_ACCESS_DENIED,
                             "Node %016" PRIx64
                             " is not a member of the region. Let it join with a token.",
                             id);
    }
    if (in->token[0] == '\0' ||
        (token != NULL && token->used_by == id && token->expires_ms > task->context->now_ms)) {
        return remove_node(task);
    }
    return set_token(task, in->token, REJOIN_SECONDS, bind_token);
}

/* A node may ask to rejoin even while sealed, but only for the node id in its certificate. */
static enum errc check_rejoin(struct task *task) {
    struct in *in = task->in;
    const char *own = arena_printf(task->arena, "%016" PRIx64, task->peer_node);

    if (own == NULL) {
        return ERR_NO_MEMORY;
    }
    in->id = task->via == VIA_PEER ? own : in->id;
    enum errc code = name_node(task);
    if (code == OK && admin_id(in->id) == 0) {
        code = err_set(task->err, ERR_MALFORMED, "\"id\" is required.");
    }
    return code == OK && admin_id(in->id) != task->peer_node ? task_require_unsealed_sender(task)
                                                             : code;
}

const struct op op_admin_rejoin_node = {
    ADMIN_OP(WRITE, "RejoinNode", "POST /v1/rejoin", FOR_PEERS),
    .summary = "Take back a member that has lost its data, as a learner",
    .in = &rejoin_shape,
    .admin.report = &admin_status_json,
    .admin.skips_barrier = true,
    .admin.allows_sealed_sender = true,
    .admin.check = check_rejoin,
    .admin.run = rejoin_node,
};
