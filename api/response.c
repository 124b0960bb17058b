#include "api/response.h"

#include "api/http/http_response.h"
#include "base/format.h"
#include "base/limits.h"
#include "base/shifted_world.h"
#include "net/member_headers.h"

#include <inttypes.h>
#include <string.h>

enum { HEADERS_MAX = 768 };

/* Responses carry values and credentials, and a presigned GET is cacheable by default. */
#define NO_STORE    "Cache-Control: no-store\r\n"

/* Current SDKs make all their attempts within 0.15 s, unless this header names a delay in
 * milliseconds. The shipped HAProxy needs up to 1.2 s to drop a node. */
#define RETRY_AFTER "x-amz-retry-after: 1500\r\n"

static size_t write_age(char *out, size_t size, const char *name, uint64_t ms) {
    return ms == UINT64_MAX ? format_text(out, size, "%s: unknown\r\n", name)
                            : format_text(out, size, "%s: %" PRIu64 "\r\n", name, ms);
}

static void headers_write(char out[HEADERS_MAX], const struct response *response) {
    size_t len =
        format_text(out, HEADERS_MAX, "x-amzn-RequestId: %s\r\n" NO_STORE, response->request_id);

    if (response->error_type != NULL) {
        len += format_text(out + len, HEADERS_MAX - len, "x-amzn-ErrorType: %s\r\n",
                           response->error_type);
    }
    if (response->region != NULL) {
        len +=
            format_text(out + len, HEADERS_MAX - len, "x-redoubt-region: %s\r\n", response->region);
    }
    if (response->group_outcome != NULL) {
        len += format_text(out + len, HEADERS_MAX - len, RESPONSE_GROUP_HEADER ": %s\r\n",
                           response->group_outcome);
    }
    if (response->is_behind) {
        len += write_age(out + len, HEADERS_MAX - len, MEMBER_BEHIND_HEADER, response->behind_ms);
    }
    if (response->delays_retry) {
        len += format_text(out + len, HEADERS_MAX - len, RETRY_AFTER);
    }
    if (response->position != NULL) {
        len += format_text(out + len, HEADERS_MAX - len, MEMBER_POSITION_HEADER ": %s\r\n",
                           response->position);
    }
    if (response->same_as != NULL) {
        len += format_text(out + len, HEADERS_MAX - len, MEMBER_SAME_HEADER ": %s\r\n",
                           response->same_as);
    }
    if (response->is_stale) {
        len +=
            format_text(out + len, HEADERS_MAX - len,
                        "x-redoubt-consistency: stale\r\nx-redoubt-applied-index: %" PRIu64 "\r\n",
                        response->applied);
        len += write_age(out + len, HEADERS_MAX - len, "x-redoubt-age-ms", response->age_ms);
    } else if (response->consistency != NULL) {
        len += format_text(out + len, HEADERS_MAX - len, "x-redoubt-consistency: %s\r\n",
                           response->consistency);
    }
    CHECK(len < HEADERS_MAX); /* a UUID, a name of err.def, regions, a position and numbers */
}

static void http_form(const struct response *response, const char *headers,
                      struct http_response *ret) {
    *ret = (struct http_response){.status = response->status,
                                  .content_type = response->is_xml ? "text/xml"
                                                  : response->is_plain_json
                                                      ? "application/json"
                                                      : "application/x-amz-json-1.1",
                                  .headers = headers,
                                  .body = response->body,
                                  .body_len = response->body_len};
}

void response_write(struct buf *out, int64_t now_ms, const struct response *response) {
    char headers[HEADERS_MAX];
    char date[HTTP_DATE_LINE];
    struct http_response form;

    headers_write(headers, response);
    http_date_line(now_ms / 1000, date);
    http_form(response, headers, &form);
    http_response_head(out, &form, date, false);
    buf_append(out, response->body, response->body_len);
}

const char *response_header(const struct buf *response, const char *name, size_t *ret_len) {
    const char *at = (const char *)response->data;
    const size_t name_len = strlen(name);
    size_t left = response->len;

    while (left > 0) {
        const char *end = memmem(at, left, "\r\n", 2);

        if (end == NULL || end == at) {
            break;
        }
        const size_t len = (size_t)(end - at);
        if (len >= name_len + 2 && memcmp(at, name, name_len) == 0 && at[name_len] == ':') {
            *ret_len = len - name_len - 2;
            return at + name_len + 2;
        }
        at += len + 2;
        left -= len + 2;
    }
    return NULL;
}

void response_replace_header(struct buf *response, const char *name, const char *line) {
    size_t len = 0;
    const char *value = response_header(response, name, &len);

    if (value == NULL) {
        return;
    }
    const size_t value_at = (size_t)(value - (const char *)response->data);
    const size_t start = value_at - strlen(name) - 2;
    const size_t end = value_at + len + 2;
    const size_t line_len = strlen(line);

    CHECK(line_len <= end - start);
    memcpy(response->data + start, line, line_len);
    memmove(response->data + start + line_len, response->data + end, response->len - end);
    response->len -= end - start - line_len;
}

void response_send_bytes(struct exchange *exchange, int status, const char *content_type,
                         const void *data, size_t len) {
    const struct http_response answer = {.status = status,
                                         .content_type = content_type,
                                         .headers = NO_STORE,
                                         .body = data,
                                         .body_len = len};

    exchange_reply(exchange, &answer);
}

void response_send_terse(struct exchange *exchange, int status, const void *data, size_t len) {
    const struct http_response answer = {
        .status = status, .body = data, .body_len = len, .is_terse = true};

    exchange_reply(exchange, &answer);
}

void response_send_raw(struct exchange *exchange, const uint8_t *data, size_t len) {
    response_send_terse(exchange, 200, data, len);
}

void response_send_no_memory(struct exchange *exchange) {
    exchange_reply_unavailable(exchange, 503, "The node is out of memory. Try again.");
}

static void send_raw(struct exchange *exchange, const struct world *world,
                     const struct response *response) {
    struct buf raw;

    buf_init(&raw, LIMIT_PEER_BODY);
    response_write(&raw, world_real_ms(world), response);
    if (raw.failed) {
        response_send_no_memory(exchange);
    } else {
        response_send_raw(exchange, raw.data, raw.len);
    }
    buf_fini(&raw);
}

void response_send(struct exchange *exchange, bool raw, const struct world *world,
                   const struct response *response) {
    char headers[HEADERS_MAX];
    struct http_response form;

    if (raw) {
        send_raw(exchange, world, response);
        return;
    }
    headers_write(headers, response);
    http_form(response, headers, &form);
    exchange_reply(exchange, &form);
}

void response_send_text(struct exchange *exchange, int status, const char *text) {
    response_send_bytes(exchange, status, "text/plain", text, strlen(text));
}
