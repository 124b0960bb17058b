#include "server/dev/test/node_query.h"

#include "api/protocol/admin_wire.h"
#include "base/local_socket.h"
#include "base/wipe.h"
#include "base/world.h"
#include "crypto/sigv4/sigv4_client.h"
#include "model/json_guard.h"
#include "server/command/client.h"
#include "server/command/members.h"
#include "server/command/socket_client.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum { CONNECT_MS = 20, RESPONSE_MS = LIMIT_ADMIN_MS + 1000 };

struct node_query {
    const struct dev_node *node;
    pid_t pid;
    int fd;
    uint64_t deadline_ms;
    struct buf request, response;
    size_t n_sent;
    bool is_for_api;
};

static bool can_respond(const struct node_query *query) {
    return query->pid != 0 && query->node->pid == query->pid && query->node->fault == DEV_NO_FAULT;
}

static enum errc connect_to_node(struct node_query *query, struct err *err) {
    char data[DEV_PATH], path[DEV_PATH];
    struct err why;

    dev_path(data, query->node->folder, "data");
    if (!can_respond(query) || !admin_client_path(data, path, sizeof(path)) ||
        local_socket_connect(path, CONNECT_MS, &query->fd, &why) != OK) {
        return err_set(err, ERR_UNAVAILABLE, "%s is not running.", query->node->name);
    }
    return OK;
}

static struct node_query *query_new(const struct dev_node *node, struct err *err) {
    struct node_query *query = calloc(1, sizeof(*query));

    if (query == NULL) {
        (void)err_default(err, ERR_NO_MEMORY);
        return NULL;
    }
    *query = (struct node_query){
        .node = node, .pid = node->pid, .fd = -1, .deadline_ms = dev_now_ms() + RESPONSE_MS};
    buf_init(&query->request, LIMIT_HTTP_BODY + LIMIT_HTTP_HEAD);
    buf_init(&query->response, ADMIN_ANSWER_MAX);
    return query;
}

struct node_query *node_query_begin(const struct dev_node *node, const char *operation,
                                    const json_t *request, struct err *err) {
    struct node_query *query = query_new(node, err);

    if (query == NULL || server_write_local(&query->request, operation, request, err) != OK ||
        connect_to_node(query, err) != OK) {
        node_query_free(query);
        return NULL;
    }
    return query;
}

static enum errc write_kms_request(struct buf *out, const char *region, const char *operation,
                                   const json_t *request, struct err *err) {
    uint8_t key[] = TEST_ACCESS_KEY;
    const struct sigv4_signer signer = {
        .id = TEST_ACCESS_KEY, .key = &(struct secret){.data = key, .len = sizeof(key) - 1}};
    AUTO(buf_fini) struct buf body;
    struct sigv4_lines lines;
    char target[64];

    buf_init(&body, LIMIT_HTTP_BODY);
    (void)snprintf(target, sizeof(target), "TrentService.%s", operation);
    if (!json_text_write(&body, request, JSON_COMPACT)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    const struct sigv4_call call = {.method = "POST",
                                    .host = "localhost",
                                    .path = "/",
                                    .query = "",
                                    .more = {{"x-amz-target", target}},
                                    .body = body.data,
                                    .len = body.len,
                                    .region = region,
                                    .service = "kms",
                                    .now_ms = world_wall_ms(world_system())};
    if (!sigv4_call_sign(&signer, &call, &lines)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    buf_printf(
        out,
        "POST / HTTP/1.1\r\nHost: %s\r\nConnection: close\r\nX-Amz-Target: %s\r\n%s\r\n%s\r\n"
        "Content-Type: application/x-amz-json-1.1\r\nContent-Length: %zu\r\n\r\n",
        call.host, target, lines.date, lines.authorization, body.len);
    buf_append(out, body.data, body.len);
    return out->failed ? err_default(err, ERR_NO_MEMORY) : OK;
}

/* The nodes of --test serve plain HTTP on 127.0.0.1. */
static enum errc connect_to_api(struct node_query *query, struct err *err) {
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons((uint16_t)query->node->ports.api),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};

    query->is_for_api = true;
    query->fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (!can_respond(query) || query->fd < 0 ||
        (connect(query->fd, (const struct sockaddr *)&address, sizeof(address)) != 0 &&
         errno != EINPROGRESS)) {
        return err_set(err, ERR_UNAVAILABLE, "%s is not running.", query->node->name);
    }
    return OK;
}

struct node_query *node_query_begin_kms(const struct dev_node *node, const char *region,
                                        const char *operation, const json_t *request,
                                        struct err *err) {
    struct node_query *query = query_new(node, err);

    if (query == NULL ||
        write_kms_request(&query->request, region, operation, request, err) != OK ||
        connect_to_api(query, err) != OK) {
        node_query_free(query);
        return NULL;
    }
    return query;
}

struct pollfd node_query_watch(const struct node_query *query) {
    return (struct pollfd){.fd = query->fd,
                           .events = query->n_sent < query->request.len ? POLLOUT : POLLIN};
}

/* Sends and receives as much as is possible now. Returns true once the connection has ended. */
static bool transfer(struct node_query *query) {
    uint8_t piece[8192];
    ssize_t n;

    while (query->n_sent < query->request.len) {
        n = send(query->fd, query->request.data + query->n_sent, query->request.len - query->n_sent,
                 MSG_NOSIGNAL | MSG_DONTWAIT);
        if (n < 0 && errno == EAGAIN) {
            return false;
        }
        query->n_sent = n > 0 ? query->n_sent + (size_t)n : query->request.len;
    }
    while ((n = recv(query->fd, piece, sizeof(piece), MSG_DONTWAIT)) > 0) {
        buf_append(&query->response, piece, (size_t)n);
        wipe(piece, (size_t)n);
    }
    return n == 0 || errno != EAGAIN;
}

static enum errc read_api_error(int status, const struct buf *body, struct err *err) {
    AUTO(json_text_release) json_t *error = json_guard_load(body->data, body->len, 0, NULL);
    const bool is_temporary =
        status / 100 == 5 || member_is(error, "__type", "ThrottlingException");

    if (member_is(error, "__type", "AlreadyExistsException")) {
        return err_set(err, ERR_RESOURCE_EXISTS, "%s", member_text(error, "message"));
    }
    return err_set(err, is_temporary ? ERR_UNAVAILABLE : ERR_INVALID_PARAMETER, "%s: %s%s",
                   member_text(error, "__type"), member_text(error, "message"),
                   member_text(error, "Message"));
}

static enum errc read_response(const struct node_query *query, json_t **ret, struct err *err) {
    AUTO(buf_fini) struct buf body;
    int status = 0;

    buf_init(&body, ADMIN_ANSWER_MAX);
    if (admin_client_read(&query->response, &body, &status, err) != OK) {
        return err_set(err, ERR_UNAVAILABLE, "%s did not send a complete response.",
                       query->node->name);
    }
    if (status / 100 != 2) {
        return (query->is_for_api ? read_api_error : admin_error_read)(status, &body, err);
    }
    *ret = query->is_for_api && body.len == 0
               ? json_object()
               : json_guard_load(body.data, body.len, JSON_ALLOW_NUL, NULL);
    return *ret != NULL
               ? OK
               : err_set(err, ERR_MALFORMED, "The response of %s is not JSON.", query->node->name);
}

bool node_query_is_done(struct node_query *query, json_t **ret, struct err *err) {
    if (transfer(query)) {
        (void)read_response(query, ret, err);
        return true;
    }
    if (!can_respond(query) || dev_now_ms() > query->deadline_ms) {
        (void)err_set(err, ERR_UNAVAILABLE, "%s does not respond.", query->node->name);
        return true;
    }
    return false;
}

void node_query_free(struct node_query *query) {
    if (query == NULL) {
        return;
    }
    if (query->fd >= 0) {
        (void)close(query->fd);
    }
    buf_fini(&query->request);
    buf_fini(&query->response);
    free(query);
}
