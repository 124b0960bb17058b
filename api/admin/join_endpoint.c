#include "api/admin/join_endpoint.h"

#include "api/response.h"
#include "base/crashpoint.h"
#include "base/node_id.h"
#include "cluster/raft/transport/member.h"
#include "crypto/digest.h"
#include "crypto/tls/tls.h"
#include "model/json_text.h"
#include "storage/view.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

enum { REJOIN_SECONDS = 10 * 60, BODY_MAX = 256 * 1024, CERTIFICATE_MAX = 64 * 1024 };

/* --- GET /v1/ca --- */

void join_ca_handle(struct exchange *exchange, const struct service *service) {
    struct http_response response = {.status = 200, .content_type = "application/x-pem-file"};
    struct buf pem;

    buf_init(&pem, CERTIFICATE_MAX);
    if (tls_file_read(service->peer_ca, &pem, NULL) != OK) {
        response_send_text(exchange, 503, "the authority's certificate cannot be read");
    } else {
        response.body = pem.data;
        response.body_len = pem.len;
        exchange_reply(exchange, &response);
    }
    buf_fini(&pem);
}

/* --- the group that it belongs to now --- */

static void reply_group(struct admin_request *admin) {
    const struct node_status *status = admin_look(admin);
    struct buf more, body;

    if (status == NULL) {
        return;
    }
    CRASHPOINT(JOIN_ADDED);
    buf_init(&more, BODY_MAX);
    buf_init(&body, BODY_MAX);
    if (admin->certificate.len > 0) {
        buf_append_str(&more, ",\"certificate\":");
        json_text_string(&more, admin->certificate.data, admin->certificate.len);
    }
    buf_append_u8(&more, '\0');
    admin_status_write(&body, admin->service->region, status, (const char *)more.data);
    body.failed = body.failed || more.failed;
    LOG_INFO("admin.joined", F_NODE("node", admin->ask.id), F_STR("address", admin->ask.address));
    admin_reply(admin, &body);
    buf_fini(&more);
    buf_fini(&body);
}

/* --- POST /v1/join --- */

static void join_add(struct admin_request *admin) {
    const struct node_status *status = admin_look(admin);

    if (status == NULL) {
        return;
    }
    if (node_status_member(status, admin->ask.id) != NULL) {
        reply_group(admin);
    } else {
        admin_change(admin, NODE_ADD, admin->ask.id, admin->ask.address, reply_group);
    }
}

/* The token was good: the node gets its certificate, and then its place. */
static void join_sign(struct admin_request *admin) {
    const struct service *service = admin->service;
    const char *request = admin->ask.request;
    struct err err;
    enum errc code;

    CRASHPOINT(JOIN_TOKEN_USED);
    if (request == NULL) {
        join_add(admin);
        return;
    }
    code = tls_request_sign(service->peer_ca, service->peer_ca_key, (const uint8_t *)request,
                            strlen(request), service->region, admin->ask.id, &admin->certificate,
                            &err);
    if (code != OK) {
        admin_fail(admin, code, "The certificate cannot be made: %s", err.message);
    } else {
        join_add(admin);
    }
}

/* What the region knows of a token. */
struct token_fate {
    bool is_known;
    uint64_t used_by; /* 0: no node has used it */
    int64_t expires_ms;
};

/* Where the state cannot be read the token counts as known: the command will tell. */
static struct token_fate fate_of(const struct admin_request *admin,
                                 const uint8_t digest[DIGEST_SIZE]) {
    struct view *view = view_new(admin->service->engine);
    struct token_fate fate = {.is_known = true};
    Redoubt__JoinTokens *tokens = NULL;

    if (view != NULL && view_join_tokens(view, &tokens) == OK) {
        fate.is_known = false;
        for (size_t i = 0; tokens != NULL && i < tokens->n_tokens; i++) { /* NULL: there are none */
            const Redoubt__JoinToken *token = tokens->tokens[i];
            if (token->digest.len == DIGEST_SIZE &&
                digest_equal(token->digest.data, digest, DIGEST_SIZE)) {
                fate = (struct token_fate){true, token->has_used_by ? token->used_by : 0,
                                           token->expires_ms};
            }
        }
        redoubt__join_tokens__free_unpacked(tokens, NULL);
    }
    view_free(view);
    return fate;
}

/* A token is good for a node of its own, never for the name of another one: its certificate would
 * let the joiner vote in that one's place. A member may only ask again for what its own token gave
 * it. */
static bool is_no_other(const struct admin_request *admin, const struct node_status *status,
                        const uint8_t digest[DIGEST_SIZE]) {
    const struct node_member *member = node_status_member(status, admin->ask.id);

    return member == NULL ||
           (!member->is_voter && strcmp(member->address, admin->ask.address) == 0 &&
            fate_of(admin, digest).used_by == admin->ask.id);
}

static bool join_is_sound(struct admin_request *admin, const uint8_t digest[DIGEST_SIZE]) {
    struct member_address address;

    if (member_address_parse(admin->ask.address, &address) != OK) {
        admin_fail(admin, ERR_MALFORMED, "address: HOST:PORT,HOST:PORT");
    } else if (admin->ask.request != NULL && admin->service->peer_ca_key == NULL) {
        admin_fail(admin, ERR_INVALID_REQUEST,
                   "The leader signs no certificates ([peer] ca_key is not set there). Make the "
                   "node's certificate where the authority's key is: redoubt region cert --node "
                   "%016" PRIx64 " --region %s ...; put it where the node's configuration says, "
                   "and join again.",
                   admin->ask.id, admin->service->region);
    } else if (admin_look(admin) == NULL) {
        return false;
    } else if (!is_no_other(admin, admin->seen, digest)) {
        admin_fail(admin, ERR_RESOURCE_EXISTS,
                   "Node %016" PRIx64 " is a member already. If it has lost its data: redoubt node "
                   "rebuild, on that node.",
                   admin->ask.id);
    } else {
        return true;
    }
    return false;
}

static void token_digest(const struct admin_request *admin, uint8_t out[DIGEST_SIZE]) {
    digest_sha256(admin->ask.token, strlen(admin->ask.token), out);
}

static void use_token(struct admin_request *admin, admin_fn *then) {
    Redoubt__JoinTokenUse command = REDOUBT__JOIN_TOKEN_USE__INIT;
    uint8_t digest[DIGEST_SIZE];

    token_digest(admin, digest);
    command.has_digest = true;
    command.digest = (ProtobufCBinaryData){.len = sizeof(digest), .data = digest};
    command.has_now_ms = true;
    command.now_ms = world_wall_ms(admin->service->world);
    command.has_node = true;
    command.node = admin->ask.id;
    command.address = admin->ask.address;
    admin_propose(admin, COMMAND_JOIN_TOKEN_USE, &command.base, then);
}

/* Anybody can ask, and invent a token, as often as they like: until the leader has found the token,
 * that leaves nothing behind, neither in Raft's log nor in the server's, nor in the audit trail. */
static void mark_stranger(struct admin_request *admin, bool is_so) {
    admin->is_strangers = is_so;
    admin->event.is_nothing = is_so;
}

static void join_begin(struct admin_request *admin) {
    uint8_t digest[DIGEST_SIZE];

    buf_reset(&admin->certificate);
    token_digest(admin, digest);
    mark_stranger(admin, !fate_of(admin, digest).is_known);
    if (admin->is_strangers) {
        admin_fail(admin, ERR_ACCESS_DENIED,
                   "The join token is not known here: it has expired, or belongs to another "
                   "region.");
    } else if (join_is_sound(admin, digest)) {
        use_token(admin, join_sign);
    }
}

void join_run(struct admin_request *admin) {
    mark_stranger(admin, true);
    admin_read(admin, join_begin);
}

void join_check(struct admin_request *admin) {
    mark_stranger(admin, true);
    if (admin->ask.id == 0) {
        admin_fail(admin, ERR_MALFORMED, "\"id\" is required: the node's id");
    } else {
        admin_lead(admin);
    }
}

void join_handle(struct exchange *exchange, const struct service *service) {
    admin_take(exchange, service, admin_row_find("POST", JOIN_PATH, strlen(JOIN_PATH)),
               &exchange_request(exchange)->body, 0, false);
}

/* --- POST /v1/rejoin --- */

static void rejoin_add(struct admin_request *admin) {
    CRASHPOINT(REJOIN_REMOVED);
    admin_change(admin, NODE_ADD, admin->ask.id, admin->ask.address, reply_group);
}

static void rejoin_remove(struct admin_request *admin) {
    admin_change(admin, NODE_REMOVE, admin->ask.id, NULL, rejoin_add);
}

static void rejoin_bind(struct admin_request *admin) {
    use_token(admin, rejoin_remove);
}

/* Between leaving and coming back it is no member, and nobody would know it any more if this leader
 * died there. So the token that it brings is made good first, for this node alone and for a short
 * time: with it, it may join. */
static void rejoin_permit(struct admin_request *admin) {
    Redoubt__JoinTokenSet command = REDOUBT__JOIN_TOKEN_SET__INIT;
    uint8_t digest[DIGEST_SIZE];
    struct token_fate fate;

    token_digest(admin, digest);
    fate = fate_of(admin, digest);
    if (admin->ask.token[0] == '\0' ||
        (fate.used_by == admin->ask.id && fate.expires_ms > world_wall_ms(admin->service->world))) {
        rejoin_remove(admin);
        return;
    }
    command.has_digest = true;
    command.digest = (ProtobufCBinaryData){.len = sizeof(digest), .data = digest};
    command.has_now_ms = true;
    command.now_ms = world_wall_ms(admin->service->world);
    command.has_expires_ms = true;
    command.expires_ms = command.now_ms + REJOIN_SECONDS * 1000;
    admin_propose(admin, COMMAND_JOIN_TOKEN_SET, &command.base, rejoin_bind);
}

/* What it promised as a voter went with its data: it must not count as one before it has caught up,
 * so it leaves and comes back. Who is no member has no place to come back to: a removed node keeps
 * its certificate. Where the settings say that a certificate is enough, it gets a place. */
void rejoin_run(struct admin_request *admin) {
    const struct node_status *status = admin_look(admin);
    struct member_address address;

    if (status == NULL) {
        return;
    }
    if (member_address_parse(admin->ask.address, &address) != OK) {
        admin_fail(admin, ERR_MALFORMED, "address: HOST:PORT,HOST:PORT");
    } else if (node_status_member(status, admin->ask.id) != NULL) {
        rejoin_permit(admin);
    } else if (admin->service->joins_by_certificate) {
        admin_change(admin, NODE_ADD, admin->ask.id, admin->ask.address, reply_group);
    } else {
        admin_fail(admin, ERR_ACCESS_DENIED,
                   "Node %016" PRIx64 " is no member of the region. Let it join, with a token.",
                   admin->ask.id);
    }
}

void rejoin_handle(struct exchange *exchange, const struct service *service) {
    admin_take(exchange, service, admin_row_find("POST", REJOIN_PATH, strlen(REJOIN_PATH)),
               &exchange_request(exchange)->body, exchange_peer_node(exchange), false);
}
