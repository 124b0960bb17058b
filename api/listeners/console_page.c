#include "api/listeners/console_page.h"

#include "api/access/web_identity.h"
#include "api/admin/admin.h"
#include "api/listeners/login_page.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#define PREFIX     "/console"
#define ABOUT_PATH PREFIX "/about.json"

/* Forbids other origins, inline code and frames. */
#define GUARD                                                                                      \
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "           \
    "img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; "                    \
    "frame-ancestors 'none'\r\n"                                                                   \
    "X-Content-Type-Options: nosniff\r\n"                                                          \
    "X-Frame-Options: DENY\r\n"                                                                    \
    "Referrer-Policy: no-referrer\r\n"                                                             \
    "Cross-Origin-Opener-Policy: same-origin\r\n"                                                  \
    "Cross-Origin-Resource-Policy: same-origin\r\n"

enum { HEADERS = 1024, ABOUT = 256 * 1024 };

static bool header_has(const struct http_request *request, const char *name, const char *word) {
    size_t len;
    const char *text = http_header(request, name, &len);

    return text != NULL && memmem(text, len, word, strlen(word)) != NULL;
}

static void send_file(struct exchange *exchange, const struct console_file *file) {
    const struct http_request *request = exchange_request(exchange);
    const bool is_zipped = header_has(request, "Accept-Encoding", "gzip");
    const bool is_known = header_has(request, "If-None-Match", file->etag);
    char headers[HEADERS];

    (void)snprintf(headers, sizeof(headers),
                   GUARD "ETag: %s\r\nCache-Control: no-cache\r\nVary: Accept-Encoding\r\n%s",
                   file->etag, is_zipped && !is_known ? "Content-Encoding: gzip\r\n" : "");
    exchange_reply(exchange, &(struct http_response){.status = is_known ? 304 : 200,
                                                     .content_type = is_known ? NULL : file->type,
                                                     .headers = headers,
                                                     .body = is_known    ? NULL
                                                             : is_zipped ? file->gzip
                                                                         : file->plain,
                                                     .body_len = is_known    ? 0
                                                                 : is_zipped ? file->gzip_len
                                                                             : file->plain_len});
}

static void send_text(struct exchange *exchange, int status, const char *headers,
                      const char *text) {
    exchange_reply(exchange, &(struct http_response){.status = status,
                                                     .content_type = "text/plain; charset=utf-8",
                                                     .headers = headers,
                                                     .body = (const uint8_t *)text,
                                                     .body_len = strlen(text)});
}

/* Returns the operation that an unsigned POST request to the console calls, or NULL. */
static const struct op *find_sign_in(const struct http_request *request) {
    static const struct op *const ops[] = {&op_admin_console_login, &op_admin_start_console_sign_in,
                                           &op_admin_finish_console_sign_in,
                                           &op_admin_choose_console_role};

    for (size_t i = 0; strcmp(request->method, "POST") == 0 && i < ARRAY_LEN(ops); i++) {
        const char *path = op_admin_path(ops[i]);
        if (strlen(path) == request->path_len &&
            memcmp(path, request->target, request->path_len) == 0) {
            return ops[i];
        }
    }
    return NULL;
}

/* Requiring JSON prevents cross-site requests: a browser first sends a CORS preflight request for
 * that content type, and this server refuses the preflight. */
static void sign_in(struct exchange *exchange, const struct service *service, const struct op *op) {
    static const char json[] = "application/json";
    const struct http_request *request = exchange_request(exchange);
    size_t len;
    const char *type = http_header(request, "Content-Type", &len);

    if (type == NULL || len < strlen(json) || strncasecmp(type, json, strlen(json)) != 0) {
        send_text(exchange, 415, GUARD, "application/json is expected\n");
        return;
    }
    request_start_admin(exchange, service, op, VIA_PEER, NULL);
}

/* The sign-in page needs the region and the identity providers. */
static void send_about(struct exchange *exchange, const struct service *service) {
    struct buf body;

    buf_init(&body, ABOUT);
    buf_printf(&body, "{\"region\":\"%s\",\"providers\":[", service->region);
    web_providers_write(service->web_providers, &body);
    buf_append_str(&body, "]}");
    exchange_reply(exchange, &(struct http_response){.status = body.failed ? 503 : 200,
                                                     .content_type = "application/json",
                                                     .headers = GUARD "Cache-Control: no-store\r\n",
                                                     .body = body.failed ? NULL : body.data,
                                                     .body_len = body.failed ? 0 : body.len});
    buf_fini(&body);
}

static void send_page(struct exchange *exchange, const char *path, size_t len) {
    for (size_t i = 0; i < console_files_len; i++) {
        if (strlen(console_files[i].path) == len && memcmp(console_files[i].path, path, len) == 0) {
            send_file(exchange, &console_files[i]);
            return;
        }
    }
    send_text(exchange, 404, GUARD,
              console_files_len > 0 ? "There is no such page.\n"
                                    : "This build has no console, because it was built without "
                                      "npm. Use the command line instead: redoubt status\n");
}

static bool console_handle(struct exchange *exchange, const struct service *service) {
    const struct http_request *request = exchange_request(exchange);
    const size_t prefix = sizeof(PREFIX) - 1;
    const bool is_get = strcmp(request->method, "GET") == 0;

    if (request->path_len < prefix || memcmp(request->target, PREFIX, prefix) != 0 ||
        (request->path_len > prefix && request->target[prefix] != '/')) {
        return false;
    }
    const struct op *op = find_sign_in(request);
    if (op != NULL) {
        sign_in(exchange, service, op);
    } else if (!is_get) {
        send_text(exchange, 405, GUARD "Allow: GET\r\n", "GET is expected\n");
    } else if (request->path_len == sizeof(ABOUT_PATH) - 1 &&
               memcmp(request->target, ABOUT_PATH, request->path_len) == 0) {
        send_about(exchange, service);
    } else if (request->path_len == prefix) {
        send_text(exchange, 308, "Location: /console/\r\n", "");
    } else {
        send_page(exchange, request->target + prefix + 1, request->path_len - prefix - 1);
    }
    return true;
}

void api_listener_handle(struct exchange *exchange, void *service) {
    if (!console_handle(exchange, service) && !login_page_handle(exchange)) {
        api_handle(exchange, service);
    }
}
