#include "api/listeners/login_page.h"

#include "api/signin/login_grant.h"

#include <string.h>

#define PATH "/v1/authorize"
#define GUARD                                                                                      \
    "Cache-Control: no-store\r\nReferrer-Policy: no-referrer\r\n"                                  \
    "X-Content-Type-Options: nosniff\r\n"

enum { HEADERS_MAX = 3 * LOGIN_QUERY_MAX + 256 };

/* The query goes into the fragment, so the browser does not send it again. */
static void write_headers(struct buf *out, const char *query, size_t len) {
    buf_append_str(out, GUARD "Location: /console/#authorize=");
    for (size_t i = 0; i < len; i++) {
        if (query[i] != '\0' && strchr(LOGIN_PLAIN_CHARACTERS, query[i]) != NULL) {
            buf_append_u8(out, (uint8_t)query[i]);
        } else {
            buf_printf(out, "%%%02X", (uint8_t)query[i]);
        }
    }
    buf_append(out, "\r\n", sizeof("\r\n"));
}

static void refuse(struct exchange *exchange, int status, const char *text) {
    exchange_reply(exchange, &(struct http_response){.status = status,
                                                     .content_type = "text/plain; charset=utf-8",
                                                     .headers = GUARD,
                                                     .body = (const uint8_t *)text,
                                                     .body_len = strlen(text)});
}

bool login_page_handle(struct exchange *exchange) {
    const struct http_request *http = exchange_request(exchange);
    struct login_request request;
    struct buf headers;

    if (http->path_len != strlen(PATH) || memcmp(http->target, PATH, strlen(PATH)) != 0 ||
        strcmp(http->method, "GET") != 0) {
        return false;
    }
    const size_t skipped = http->target_len > http->path_len ? http->path_len + 1 : http->path_len;
    const char *query = http->target + skipped;
    const size_t len = http->target_len - skipped;
    struct err err = {.code = OK};

    if (login_request_parse(query, len, login_host_of(http), &request, &err) != OK) {
        refuse(exchange, 400, err.message);
        return true;
    }
    buf_init(&headers, HEADERS_MAX);
    write_headers(&headers, query, len);
    if (headers.failed) {
        refuse(exchange, 503, errc_sentence(ERR_BUSY));
    } else {
        exchange_reply(exchange, &(struct http_response){.status = 302,
                                                         .headers = (const char *)headers.data});
    }
    buf_fini(&headers);
    return true;
}
