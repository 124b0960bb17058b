#include "server/node/join.h"

#include "api/protocol/admin_wire.h"
#include "api/status/node_report.h"
#include "base/bytes.h"
#include "base/crashpoint.h"
#include "base/folder.h"
#include "base/node_id.h"
#include "base/text_file.h"
#include "base/wipe.h"
#include "base/world.h"
#include "cluster/raft/bootstrap.h"
#include "cluster/raft/transport/member.h"
#include "crypto/key_file.h"
#include "model/json_guard.h"
#include "server/config/members_file.h"
#include "storage/checkpoint/checkpoint.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

enum {
    DAMAGED_MAX = 1000,
    REASON = 512,
    HTTP_NOT_LEADER = 421,
    CALL_MS = LIMIT_ADMIN_MS + 10 * 1000,
    TOKEN_FILE = 4096, /* bytes; enough for one line in any encoding */
};

static bool is_there(const char *path) {
    return access(path, F_OK) == 0;
}

enum errc join_token_read(const char *path, char out[JOIN_TOKEN_TEXT + 1], struct err *err) {
    struct secret line = {NULL, 0};
    enum errc code = text_line_read(path, TOKEN_FILE, &line, err);

    if (code != OK) {
        return code;
    }
    if (line.len == JOIN_TOKEN_TEXT &&
        strspn((const char *)line.data, "0123456789abcdef") == JOIN_TOKEN_TEXT) {
        memcpy(out, line.data, JOIN_TOKEN_TEXT + 1);
    } else {
        code = err_set(err, ERR_INVALID_PARAMETER,
                       "%s does not hold a join token, which has %d hexadecimal digits",
                       strcmp(path, "-") == 0 ? "standard input" : path, JOIN_TOKEN_TEXT);
    }
    secret_fini(&line);
    return code;
}

/* --- calls to a member --- */

enum errc join_refusal(const struct join_call *call, struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    const enum errc code = call->status >= 500   ? ERR_UNAVAILABLE
                           : call->status == 403 ? ERR_ACCESS_DENIED
                                                 : ERR_INVALID_REQUEST;
    const char *reason = json_text_parse(call->answer.data, call->answer.len, &response, NULL) == OK
                             ? json_string_value(json_object_get(response, "reason"))
                             : NULL;

    return reason != NULL ? err_set(err, code, "%s: %.*s", call->address, REASON, reason)
                          : err_set(err, code, "%s: HTTP status %d", call->address, call->status);
}

enum errc join_post(struct join_call *call, const json_t *request, json_t **ret, struct err *err) {
    struct buf body;
    enum errc code;

    buf_init(&body, LIMIT_ADMIN_BODY);
    call->method = "POST";
    call->body = &body;
    code = json_text_write(&body, request, JSON_COMPACT) ? join_call_run(call, err)
                                                         : err_default(err, ERR_NO_MEMORY);
    if (code == OK && call->status != 200) {
        code = join_refusal(call, err);
    } else if (code == OK && ret != NULL &&
               json_text_parse(call->answer.data, call->answer.len, ret, NULL) != OK) {
        code = err_set(err, ERR_MALFORMED, "the response of %s is not JSON", call->address);
    }
    call->body = NULL;
    buf_fini(&body);
    buf_fini(&call->answer);
    return code;
}

static enum errc ask_member(const struct config *config, const char *address, const char *path,
                            bool with_certificate, const json_t *request, json_t **ret,
                            struct err *err) {
    struct join_call call = {.address = address,
                             .region = config->region,
                             .ca_path = config->peer_ca,
                             .cert_path = with_certificate ? config->peer_cert : NULL,
                             .key_path = with_certificate ? config->peer_key : NULL,
                             .path = path,
                             .timeout_ms = CALL_MS};

    return join_post(&call, request, ret, err);
}

/* --- certificates --- */

enum errc join_fetch_ca(const char *address, const char *region, const char *fingerprint,
                        const char *path, struct err *err) {
    struct join_call call = {.address = address,
                             .region = region,
                             .method = "GET",
                             .path = "/v1/ca",
                             .timeout_ms = CALL_MS};
    enum errc code = join_call_run(&call, err);

    if (code == OK && call.status != 200) {
        code = err_set(err, ERR_UNAVAILABLE,
                       "%s is not the peer listener of a Redoubt node (HTTP status %d)", address,
                       call.status);
    }
    if (code == OK) {
        code = tls_authority_keep(call.answer.data, call.answer.len, fingerprint, path, err);
    }
    buf_fini(&call.answer);
    return code;
}

/* Downloads the CA certificate if the node has none. An existing one must match `ca_sha256`. */
static enum errc ensure_ca(const struct config *config, const struct join_options *options,
                           struct err *err) {
    char fingerprint[65];
    enum errc code;

    if (!is_there(config->peer_ca)) {
        return join_fetch_ca(options->address, config->region, options->ca_sha256, config->peer_ca,
                             err);
    }
    code = tls_fingerprint(config->peer_ca, fingerprint, err);
    if (code == OK && strcasecmp(fingerprint, options->ca_sha256) != 0) {
        code = err_set(err, ERR_ACCESS_DENIED,
                       "%s is not the expected CA certificate: its fingerprint is %s",
                       config->peer_ca, fingerprint);
    }
    return code;
}

static enum errc check_certificate(const struct local_node *node, const char *path,
                                   struct err *err) {
    struct tls_name name;
    enum errc code = tls_cert_name(path, &name, err);

    if (code == OK && (strcmp(name.region, node->config->region) != 0 || name.node != node->id)) {
        code = err_set(err, ERR_INVALID_PARAMETER,
                       "%s is not the certificate of node %016" PRIx64 " of region %s. Move the "
                       "file away, or create the right certificate: redoubt region cert --node",
                       path, node->id, node->config->region);
    }
    return code;
}

/* A new key and certificate are kept at "PATH.joining" until the region has accepted the node. */
static enum errc waiting_path(const char *path, char out[PATH_MAX], struct err *err) {
    return snprintf(out, PATH_MAX, "%s.joining", path) < PATH_MAX
               ? OK
               : err_set(err, ERR_IO, "the path %s is too long", path);
}

static enum errc add_signing_request(const struct config *config, json_t *request,
                                     struct err *err) {
    char key[PATH_MAX];
    struct buf pem;
    enum errc code = waiting_path(config->peer_key, key, err);

    if (code != OK) {
        return code;
    }
    (void)unlink(key); /* A failed attempt may have left a key. */
    buf_init(&pem, LIMIT_ADMIN_BODY);
    code = tls_request_create(key, &pem, err);
    if (code == OK &&
        (pem.failed || json_object_set_new(request, "request",
                                           json_stringn((const char *)pem.data, pem.len)) != 0)) {
        code = err_default(err, ERR_NO_MEMORY);
    }
    buf_fini(&pem);
    return code;
}

static enum errc rename_file(const char *from, const char *to, struct err *err) {
    return rename(from, to) == 0 ? OK
                                 : err_set(err, ERR_IO, "cannot write %s: %s", to, strerror(errno));
}

static enum errc keep_certificate(const struct local_node *node, const json_t *response,
                                  struct err *err) {
    const struct config *config = node->config;
    const char *pem = json_string_value(json_object_get(response, "certificate"));
    char key[PATH_MAX], waiting[PATH_MAX];
    enum errc code = waiting_path(config->peer_key, key, err);

    if (pem == NULL) {
        return err_set(err, ERR_MALFORMED, "the region sent no certificate for this node");
    }
    code = code == OK ? waiting_path(config->peer_cert, waiting, err) : code;
    code = code == OK ? key_file_replace(waiting, KEY_FILE_PRIVATE, pem, strlen(pem), err) : code;
    code = code == OK ? check_certificate(node, waiting, err) : code;
    if (code == OK) {
        CRASHPOINT(JOIN_CERTIFICATE_WAITING);
        code = rename_file(key, config->peer_key, err);
    }
    if (code == OK) {
        CRASHPOINT(JOIN_KEY_RENAMED);
        code = rename_file(waiting, config->peer_cert, err);
    }
    if (code == OK) {
        CRASHPOINT(JOIN_CERTIFICATE_RENAMED);
        code = folder_sync_of(config->peer_cert, err);
    }
    return code;
}

/* --- joining --- */

/* Marks the store as waiting for the leader's data, and saves the member list for a rebuild. */
static enum errc record_membership(const struct config *config, struct engine *engine,
                                   const json_t *response, struct err *err) {
    static struct admin_status status;
    char *text = json_guard_dump(response, JSON_COMPACT);
    enum errc code = text != NULL ? json_struct_read(&admin_status_json, (const uint8_t *)text,
                                                     strlen(text), &status, NULL)
                                  : ERR_NO_MEMORY;

    wipe_free(text);
    if (code != OK || strcmp(status.region, config->region) != 0) {
        return err_set(err, ERR_MALFORMED, "the member's response does not describe region %s",
                       config->region);
    }
    code = node_await_join(engine, err);
    CRASHPOINT(JOIN_PLACE_TAKEN);
    return code == OK ? members_file_write(config->data, &status.status, err) : code;
}

/* Returns owned, or NULL without memory. An `id` of 0 is left out. */
static json_t *new_request(uint64_t id, const char *address, const char *token) {
    char text[NODE_ID_TEXT + 1];

    json_guard_setup();
    return json_pack("{s:s*,s:s,s:s}", "id", id != 0 ? node_id_text(id, text) : NULL, "address",
                     address, "token", token);
}

static enum errc request_join(const struct local_node *node, const struct join_options *options,
                              const char *own_address, struct engine *engine, struct err *err) {
    const struct config *config = node->config;
    const bool has_certificate = is_there(config->peer_cert);
    AUTO(json_text_release) json_t *request = new_request(node->id, own_address, options->token);
    AUTO(json_text_release) json_t *response = NULL;
    enum errc code = has_certificate ? check_certificate(node, config->peer_cert, err)
                                     : add_signing_request(config, request, err);

    if (code != OK) {
        return code;
    }
    CRASHPOINT(JOIN_REQUESTED);
    code =
        ask_member(config, options->address, "/v1/join", has_certificate, request, &response, err);
    CRASHPOINT(JOIN_ANSWERED);
    if (code == OK && !has_certificate) {
        code = keep_certificate(node, response, err);
    }
    return code == OK ? record_membership(config, engine, response, err) : code;
}

enum errc join_region(const struct local_node *node, const struct join_options *options,
                      struct err *err) {
    char own[LIMIT_ADDRESS + 1];
    struct engine *engine = NULL;
    bool has_beginning = true;
    enum errc code = local_node_address(node, options->is_learner, own, err);

    if (code == OK && strcmp(own, "self") == 0) {
        code = err_set(err, ERR_INVALID_PARAMETER,
                       "[raft] listen must be set, so that other nodes can reach this node");
    }
    code = code == OK ? local_node_open_store(node, &engine, err) : code;
    code = code == OK ? node_has_beginning(engine, &has_beginning, err) : code;
    /* An initialized store is refused, unless an earlier attempt left it waiting to join. */
    code = code == OK && has_beginning ? node_await_join(engine, err) : code;
    CRASHPOINT(JOIN_AWAITING);
    code = code == OK ? ensure_ca(node->config, options, err) : code;
    if (code == OK) {
        CRASHPOINT(JOIN_AUTHORITY);
        code = request_join(node, options, own, engine, err);
    }
    engine_close(engine);
    return code;
}

/* --- rejoining --- */

/* Tests RocksDB's lock file, because a process can have the store open without listening on the
 * admin socket. */
static bool store_is_open(const char *store) {
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    char path[PATH_MAX + 8];
    bool is_open;
    int fd;

    (void)snprintf(path, sizeof(path), "%s/LOCK", store);
    fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    is_open = fcntl(fd, F_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    (void)close(fd);
    return is_open;
}

/* The old store is renamed and not deleted, so that an operator can still examine it. */
static enum errc move_store(const struct local_node *node, void (*moved_cb)(const char *path),
                            struct err *err) {
    char store[PATH_MAX], target[PATH_MAX + 32];
    enum errc code = local_node_store_path(node, store, err);

    if (code != OK || !is_there(store)) {
        return code;
    }
    if (store_is_open(store)) {
        return err_set(err, ERR_INVALID_REQUEST, "a process has %s open: stop it first", store);
    }
    for (int i = 1; i <= DAMAGED_MAX; i++) {
        (void)snprintf(target, sizeof(target), "%s.damaged-%d", store, i);
        if (is_there(target)) {
            continue;
        }
        if (rename(store, target) != 0) {
            return err_set(err, ERR_IO, "cannot move %s: %s", store, strerror(errno));
        }
        moved_cb(target);
        return folder_sync_of(store, err);
    }
    return err_set(err, ERR_IO, "cannot move %s: delete some of the old stores %s.damaged-*", store,
                   store);
}

/* The peer listeners at which a node can rejoin. */
struct contacts {
    char addresses[LIMIT_PEERS][LIMIT_ADDRESS + 1];
    size_t n;
    bool was_learner; /* A node that joined as a learner also rejoins as a learner. */
};

static enum errc find_contacts(const struct local_node *node, const char *address,
                               struct contacts *ret, struct err *err) {
    struct members_file known;
    const enum errc code = members_file_read(node->config->data, &known, err);

    for (size_t i = 0; code == OK && i < known.n; i++) {
        struct member_address member;
        if (member_address_parse(known.members[i].address, &member) != OK) {
            continue;
        }
        if (known.members[i].id == node->id) {
            ret->was_learner = member.is_learner;
        } else {
            memcpy(ret->addresses[ret->n++], member.peer, sizeof(member.peer));
        }
    }
    if (address != NULL) {
        (void)snprintf(ret->addresses[0], sizeof(ret->addresses[0]), "%s", address);
        ret->n = 1;
    }
    if (code == OK && ret->n == 0) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "this node knows no other member of its region: name one with --address");
    }
    return code;
}

/* Loads the token for a rejoin from `path`, or creates it. To rejoin a node, the leader removes the
 * node and then adds it again. If the leader fails between these steps, the node is no longer a
 * member and needs this token to join. The file is kept until the rejoin succeeds. */
static enum errc rejoin_token(const char *path, char out[JOIN_TOKEN_TEXT + 1], struct err *err) {
    uint8_t raw[JOIN_TOKEN_TEXT / 2];

    if (is_there(path) && join_token_read(path, out, err) == OK) {
        return OK;
    }
    world_random(world_system(), raw, sizeof(raw));
    hex_encode(raw, sizeof(raw), out);
    wipe(raw, sizeof(raw));
    return key_file_replace(path, KEY_FILE_PRIVATE, out, JOIN_TOKEN_TEXT, err);
}

/* Tries /v1/rejoin, which authenticates a current member by its certificate. If access is denied,
 * the node may have been removed already, so it tries /v1/join with `token`. */
static enum errc rejoin_at(const struct local_node *node, const char *address, const char *own,
                           const char *token, json_t **ret, struct err *err) {
    AUTO(json_text_release) json_t *as_member = new_request(0, own, token);
    AUTO(json_text_release) json_t *as_new = new_request(node->id, own, token);
    struct err refusal;
    enum errc code = ask_member(node->config, address, "/v1/rejoin", true, as_member, ret, err);

    if (code != ERR_ACCESS_DENIED) {
        return code;
    }
    code = ask_member(node->config, address, "/v1/join", true, as_new, ret, &refusal);
    return code == OK ? OK
                      : err_set(err, code,
                                "this node is no longer a member of region %s, and its saved join "
                                "token was not accepted (%s). Run `redoubt node join` with a new "
                                "token, or set [raft] join_by_certificate on the members",
                                node->config->region, refusal.message);
}

static enum errc rejoin(const struct local_node *node, const struct contacts *contacts,
                        json_t **ret, struct err *err) {
    char own[LIMIT_ADDRESS + 1], token_path[PATH_MAX], token[JOIN_TOKEN_TEXT + 1];
    enum errc code = local_node_address(node, contacts->was_learner, own, err);

    code = code == OK ? folder_path(token_path, node->config->data, "rejoin", NULL, err) : code;
    code = code == OK ? rejoin_token(token_path, token, err) : code;
    for (size_t i = 0, n = code == OK ? contacts->n : 0; i < n; i++) {
        code = rejoin_at(node, contacts->addresses[i], own, token, ret, err);
        if (code != ERR_UNAVAILABLE && code != ERR_OUTCOME_UNKNOWN) {
            break;
        }
    }
    if (code == OK) {
        (void)unlink(token_path);
    }
    wipe(token, sizeof(token));
    return code;
}

/* Returns false unless the member completes a linearizable read, or refuses it for another reason
 * than the lack of a leader. A node that was removed is refused, and counts for no majority. */
static bool has_leader(const struct config *config, const char *address, struct err *err) {
    static const char read[] =
        "POST /v1/groups/list HTTP/1.1\r\nHost: node\r\nContent-Length: 2\r\n\r\n{}";
    AUTO(buf_fini) struct buf body;
    struct join_call call = {.address = address,
                             .region = config->region,
                             .ca_path = config->peer_ca,
                             .cert_path = config->peer_cert,
                             .key_path = config->peer_key,
                             .method = "POST",
                             .path = ADMIN_FORWARD_PATH,
                             .body = &body,
                             .timeout_ms = CALL_MS};

    buf_init(&body, sizeof(read));
    buf_append_str(&body, read);
    const bool has_answered = join_call_run(&call, err) == OK;

    if (has_answered) {
        (void)join_refusal(&call, err);
    }
    buf_fini(&call.answer);
    return has_answered && call.status < 500 && call.status != HTTP_NOT_LEADER;
}

enum errc join_check_majority(const struct local_node *node, const char *address, struct err *err) {
    struct contacts contacts = {.n = 0};
    char store[PATH_MAX];
    struct err why;
    enum errc code = check_certificate(node, node->config->peer_cert, err);

    code = code == OK ? find_contacts(node, address, &contacts, err) : code;
    code = code == OK ? local_node_store_path(node, store, err) : code;
    if (code != OK || !is_there(store)) {
        return code;
    }
    for (size_t i = 0; i < contacts.n; i++) {
        if (has_leader(node->config, contacts.addresses[i], &why)) {
            return OK;
        }
    }
    return err_set(
        err, ERR_UNAVAILABLE,
        "nothing was changed, because the other nodes of %s have no leader (%.300s). The "
        "region may need this node's store for a majority. Start this node again if it can "
        "run, and bring the missing nodes back first",
        node->config->region, why.message);
}

/* The old store is moved before the request is sent: once the region treats this node as empty, the
 * node must never start with its old data. */
enum errc join_again(const struct local_node *node, const char *address,
                     void (*moved_cb)(const char *path), struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    struct contacts contacts = {.n = 0};
    struct engine *engine = NULL;
    enum errc code = check_certificate(node, node->config->peer_cert, err);

    code = code == OK ? find_contacts(node, address, &contacts, err) : code;
    code = code == OK ? store_forget_fetched(node->config->data, err) : code;
    code = code == OK ? move_store(node, moved_cb, err) : code;
    if (code == OK) {
        CRASHPOINT(REBUILD_MOVED);
        code = rejoin(node, &contacts, &response, err);
    }
    CRASHPOINT(REBUILD_REJOINED);
    code = code == OK ? local_node_open_store(node, &engine, err) : code;
    code = code == OK ? record_membership(node->config, engine, response, err) : code;
    engine_close(engine);
    return code;
}

enum errc join_as_learner(const struct local_node *node, struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    struct contacts contacts = {.n = 0};
    const enum errc code = find_contacts(node, NULL, &contacts, err);

    return code == OK ? rejoin(node, &contacts, &response, err) : code;
}
