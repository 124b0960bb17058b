#include "api/admin/signed_answer.h"

#include "api/admin/admin_wire.h"
#include "api/protocol/error_body.h"
#include "api/request.h"
#include "api/request_metrics.h"
#include "api/response.h"

#include <string.h>

enum { SENTENCE = 1024, BODY = 8 * SENTENCE };

/* Words between nodes and at the socket that the API has other ones for. */
static enum errc code_of_api(enum errc code) {
    switch ((int)code) {
    case ERR_MALFORMED:
        return ERR_INVALID_PARAMETER;
    case ERR_LEVEL:
        return ERR_INVALID_REQUEST;
    default:
        return error_public(code);
    }
}

static void send(struct exchange *exchange, const struct service *service,
                 const struct signed_ask *from, enum errc code, const struct buf *body) {
    const struct response response = {.status = code == OK ? 200 : errc_http_status(code),
                                      .request_id = from->request_id,
                                      .error_type = code == OK ? NULL : errc_name(code),
                                      .body = body->data,
                                      .body_len = body->len};

    request_count_administration(code, metric_clock_us() - from->start_us);
    if (body->failed) {
        response_send_no_memory(exchange);
    } else {
        response_send(exchange, from->is_raw, service->world, &response);
    }
}

static void send_error(struct exchange *exchange, const struct service *service,
                       const struct signed_ask *from, enum errc code, const char *word,
                       const char *reason) {
    struct buf body;

    buf_init(&body, BODY);
    error_body_write(&body, code, reason);
    if (!body.failed) {
        body.len--; /* the brace */
        buf_printf(&body, ",\"error\":\"%s\"}", word);
    }
    send(exchange, service, from, code, &body);
    buf_fini(&body);
}

void signed_refuse(struct exchange *exchange, const struct service *service,
                   const struct signed_ask *from, enum errc code, const char *reason) {
    send_error(exchange, service, from, code_of_api(code), admin_error_name(code), reason);
}

void signed_answer(struct exchange *exchange, const struct service *service,
                   const struct signed_ask *from, int status, const struct buf *body) {
    char word[ADMIN_ERROR_WORD], reason[SENTENCE];

    if (status == 200) {
        send(exchange, service, from, OK, body);
        return;
    }
    if (!admin_text_read(body, "error", word, sizeof(word)) ||
        !admin_text_read(body, "reason", reason, sizeof(reason))) {
        signed_refuse(exchange, service, from, ERR_UNAVAILABLE, errc_sentence(ERR_UNAVAILABLE));
        return;
    }
    send_error(exchange, service, from, code_of_api(admin_error_code(status, word)), word, reason);
}

void signed_relay(struct exchange *exchange, const struct signed_ask *from,
                  const struct buf *response) {
    if (from->is_raw) {
        response_send_raw(exchange, response->data, response->len);
    } else {
        exchange_reply_raw(exchange, response->data, response->len);
    }
}
