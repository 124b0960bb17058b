#include "net/signed_call.h"

#include "base/world.h"
#include "net/member_headers.h"

#include <stdio.h>

enum { HEADER = 192 };

enum errc signed_call(const struct signed_call *call, const struct sigv4_signer *signer,
                      struct http_answer *ret, struct err *err) {
    const bool is_form = call->target == NULL;
    char target[HEADER], same_as[HEADER];
    struct sigv4_lines lines;
    struct http_url url;
    enum errc code = http_url_read(call->endpoint, &url, err);

    if (code != OK) {
        return code;
    }
    (void)snprintf(target, sizeof(target), "X-Amz-Target: %s", is_form ? "" : call->target);
    (void)snprintf(same_as, sizeof(same_as), MEMBER_SAME_HEADER ": %s",
                   call->same_as != NULL ? call->same_as : "");
    const struct sigv4_call signing = {.method = "POST",
                                       .host = url.host,
                                       .path = url.path[0] != '\0' ? url.path : "/",
                                       .query = "",
                                       .more = {{"x-amz-target", is_form ? NULL : call->target}},
                                       .body = call->body,
                                       .len = call->len,
                                       .region = call->region,
                                       .service = call->service,
                                       .now_ms = world_wall_ms(world_system())};
    if (!sigv4_call_sign(signer, &signing, &lines)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    const char *const optional[] = {is_form ? NULL : target,
                                    lines.token[0] != '\0' ? lines.token : NULL,
                                    call->wants_json ? "Accept: application/json" : NULL,
                                    call->needs_current ? MEMBER_HEADER ": current" : NULL,
                                    call->wants_position ? MEMBER_POSITION_HEADER ": ?" : NULL,
                                    call->same_as != NULL ? same_as : NULL};
    const char *headers[3 + ARRAY_LEN(optional) + 1] = {
        is_form ? "Content-Type: application/x-www-form-urlencoded"
                : "Content-Type: application/x-amz-json-1.1",
        lines.date, lines.authorization};

    for (size_t i = 0, n = 3; i < ARRAY_LEN(optional); i++) {
        headers[n] = optional[i];
        n += optional[i] != NULL ? 1 : 0;
    }
    const struct http_call http = {.url = call->endpoint,
                                   .headers = headers,
                                   .asked = {[SIGNED_CALL_BEHIND] = MEMBER_BEHIND_HEADER,
                                             [SIGNED_CALL_POSITION] = MEMBER_POSITION_HEADER,
                                             [SIGNED_CALL_SAME] = MEMBER_SAME_HEADER},
                                   .body = call->body,
                                   .len = call->len,
                                   .networks = HTTP_ANY_NETWORK,
                                   .ca = call->ca,
                                   .timeout_ms = call->timeout_ms,
                                   .is_cancelled = call->is_cancelled,
                                   .connections = call->connections,
                                   .is_direct = call->is_direct,
                                   .is_long_poll = call->is_long_poll};
    code = http_call(&http, ret, err);
    wipe(&lines, sizeof(lines));
    return code;
}
