#include "api/listeners/admin_listener.h"

#include "api/admin/admin.h"
#include "api/response.h"

#include <string.h>

const struct op *const admin_ops[] = {
#define X(name) &op_admin_##name,
#include "api/admin/admin_ops.def"
#undef X
    NULL};

static void refuse(struct exchange *exchange, enum errc code, const char *reason) {
    struct buf body;

    buf_init(&body, LIMIT_ADMIN_BODY);
    admin_error_write(&body, code, reason, NULL);
    response_send_bytes(exchange, admin_status_of(code), "application/json", body.data, body.len);
    buf_fini(&body);
}

static bool has_route(const struct op *op, const struct http_request *http) {
    const size_t method_len = strlen(http->method);
    const char *path = op_admin_path(op);

    return strncmp(op->admin.route, http->method, method_len) == 0 &&
           op->admin.route[method_len] == ' ' && strlen(path) == http->target_len &&
           memcmp(path, http->target, http->target_len) == 0;
}

/* Takes ownership of `forwarded`, which is NULL for a request at the socket. */
static void start(struct exchange *exchange, const struct service *service,
                  struct http_request *forwarded) {
    const struct http_request *http = forwarded != NULL ? forwarded : exchange_request(exchange);
    const enum op_via via = forwarded != NULL ? VIA_NODE : VIA_SOCKET;

    for (const struct op *const *op = admin_ops; *op != NULL; op++) {
        if (((*op)->admin.via & via) != 0 && has_route(*op, http)) {
            request_start_admin(exchange, service, *op, via, forwarded);
            return;
        }
    }
    if (forwarded != NULL) {
        http_request_fini(forwarded);
    }
    refuse(exchange, ERR_RESOURCE_NOT_FOUND, "There is no such path here.");
}

void admin_handle(struct exchange *exchange, void *service) {
    start(exchange, service, NULL);
}

void admin_forwarded_handle(struct exchange *exchange, const struct service *service) {
    const struct buf *body = &exchange_request(exchange)->body;
    struct http_request inner;

    if (body->len > LIMIT_HTTP_BODY + LIMIT_HTTP_HEAD ||
        http_request_read(body->data, body->len, &inner) != OK) {
        refuse(exchange, ERR_MALFORMED, "The body is not one HTTP request.");
    } else {
        start(exchange, service, &inner);
    }
}
