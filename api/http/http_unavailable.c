/* Sends the error ServiceUnavailable as JSON or XML, whichever the request's protocol uses. An SDK
 * retries only an error that it can parse. */
#include "api/http/http_server.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

/* A request of the Query protocol has a form as its body, or its action in the URL. */
static bool expects_xml(const struct http_request *request) {
    static const char form[] = "application/x-www-form-urlencoded";
    size_t len = 0;
    const char *type = http_header(request, "Content-Type", &len);

    if (type != NULL) {
        return len >= strlen(form) && strncasecmp(type, form, strlen(form)) == 0;
    }
    return memmem(request->target, request->target_len, "Action=", strlen("Action=")) != NULL;
}

void exchange_reply_unavailable(struct exchange *exchange, int status, const char *message) {
    const bool is_xml = expects_xml(exchange_request(exchange));
    size_t unused;
    char body[512];
    const int len = snprintf(body, sizeof(body),
                             is_xml ? "<ErrorResponse><Error><Type>Receiver</Type><Code>"
                                      "ServiceUnavailable</Code><Message>%s</Message></Error>"
                                      "</ErrorResponse>"
                                    : "{\"__type\":\"ServiceUnavailable\",\"message\":\"%s\"}",
                             message);
    const bool has_target =
        http_header(exchange_request(exchange), "X-Amz-Target", &unused) != NULL;

    CHECK(len > 0 && (size_t)len < sizeof(body));
    exchange_reply(exchange, &(struct http_response){
                                 .status = status,
                                 .content_type = is_xml       ? "text/xml"
                                                 : has_target ? "application/x-amz-json-1.1"
                                                              : "application/json",
                                 .headers = "x-amzn-ErrorType: ServiceUnavailable\r\n",
                                 .body = (const uint8_t *)body,
                                 .body_len = (size_t)len});
}
