#include "api/unserved.h"

#include "api/protocol/aws_service.h"
#include "api/protocol/query.h"
#include "api/protocol/wire.h"

#include <stdio.h>
#include <string.h>

enum { NAME_MAX_SERVICE = 40, STATUS = 400 };

/* The wire protocols of AWS services. */
enum protocol {
    PROTOCOL_JSON,      /* has X-Amz-Target and application/x-amz-json-1.0 or -1.1 */
    PROTOCOL_CBOR,      /* smithy-protocol: rpc-v2-cbor */
    PROTOCOL_QUERY,     /* has an Action parameter, and replies in XML */
    PROTOCOL_EC2,       /* Query with EC2's own error format */
    PROTOCOL_REST_JSON, /* a path names the operation */
    PROTOCOL_REST_XML,
    PROTOCOL_S3, /* REST-XML with S3's own error format */
};

static bool header_is(const struct http_request *http, const char *name, const char *begin) {
    size_t len;
    const char *value = http_header(http, name, &len);

    return value != NULL && len >= strlen(begin) && strncmp(value, begin, strlen(begin)) == 0;
}

static bool has_action(const struct sigv4_request *view) {
    const struct query_text query = {.text = view->query, .len = view->query_len};
    char out[2];

    return query_get(&query, "Action", out, sizeof(out)) != QUERY_ABSENT;
}

static enum protocol protocol_of(const struct http_request *http, const struct sigv4_request *view,
                                 const char *service) {
    static const char *const rest_xml[] = {"cloudfront", "route53"};
    size_t len;

    if (header_is(http, "smithy-protocol", "rpc-v2-cbor")) {
        return PROTOCOL_CBOR;
    }
    if (http_header(http, "X-Amz-Target", &len) != NULL) {
        return PROTOCOL_JSON;
    }
    if (header_is(http, "Content-Type", "application/x-www-form-urlencoded") || has_action(view)) {
        return strcmp(service, "ec2") == 0 ? PROTOCOL_EC2 : PROTOCOL_QUERY;
    }
    if (strcmp(service, "s3") == 0) {
        return PROTOCOL_S3;
    }
    for (size_t i = 0; i < ARRAY_LEN(rest_xml); i++) {
        if (strcmp(service, rest_xml[i]) == 0) {
            return PROTOCOL_REST_XML;
        }
    }
    return PROTOCOL_REST_JSON;
}

/* Accepts only letters, digits and hyphens, so that no response format has to escape the name. */
static bool is_other_service(const char *name) {
    size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-");

    for (int id = 0; id < AWS_SERVICES; id++) {
        if (strcmp(name, aws_services[id].name) == 0) {
            return false;
        }
    }
    return name[0] != '\0' && name[len] == '\0' && len <= NAME_MAX_SERVICE;
}

static void write_sentence(char *out, size_t size, const char *service) {
    int len = snprintf(out, size, "This server does not have the service %s, only", service);

    for (int id = 0; id < AWS_REDOUBT; id++) { /* AWS's services come before AWS_REDOUBT */
        len += snprintf(out + len, size - (size_t)len, "%s %s",
                        id == 0                 ? ""
                        : id == AWS_REDOUBT - 1 ? " and"
                                                : ",",
                        aws_services[id].name);
    }
    len += snprintf(out + len, size - (size_t)len, ".");
    CHECK(len > 0 && (size_t)len < size);
}

/* Writes a CBOR text string, which must be shorter than 256 bytes (RFC 8949, 3.1). */
static void cbor_text(struct buf *out, const char *text) {
    enum { TEXT_OF_ONE_BYTE_LENGTH = 0x78 };

    buf_append_u8(out, TEXT_OF_ONE_BYTE_LENGTH);
    buf_append_u8(out, (uint8_t)strlen(text));
    buf_append_str(out, text);
}

static const char *write_body(struct buf *out, enum protocol protocol, const char *name,
                              const char *sentence, const char *id) {
    enum { CBOR_MAP_OF_TWO = 0xA2 };

    switch (protocol) {
    case PROTOCOL_CBOR:
        buf_append_u8(out, CBOR_MAP_OF_TWO);
        cbor_text(out, "__type");
        cbor_text(out, name);
        cbor_text(out, "message");
        cbor_text(out, sentence);
        return "application/cbor";
    case PROTOCOL_JSON:
    case PROTOCOL_REST_JSON:
        buf_printf(out, "{\"__type\":\"%s\",\"message\":\"%s\"}", name, sentence);
        return protocol == PROTOCOL_JSON ? "application/x-amz-json-1.1" : "application/json";
    case PROTOCOL_EC2:
        buf_printf(out,
                   "<Response><Errors><Error><Code>%s</Code><Message>%s</Message></Error></Errors>"
                   "<RequestID>%s</RequestID></Response>",
                   name, sentence, id);
        break;
    case PROTOCOL_S3:
        buf_printf(out,
                   "<Error><Code>%s</Code><Message>%s</Message><RequestId>%s</RequestId></Error>",
                   name, sentence, id);
        break;
    case PROTOCOL_QUERY:
    case PROTOCOL_REST_XML:
        buf_printf(out,
                   "<ErrorResponse><Error><Type>Sender</Type><Code>%s</Code><Message>%s</Message>"
                   "</Error><RequestId>%s</RequestId></ErrorResponse>",
                   name, sentence, id);
        break;
    }
    return "text/xml";
}

bool unserved_answer(const struct http_request *http, const char *request_id, struct buf *body,
                     char headers[UNSERVED_HEADERS], struct http_response *ret) {
    struct sigv4_request view;
    struct sigv4_claim claim;
    char sentence[256];
    const char *name = "UnknownOperationException";
    enum protocol protocol;
    int len;

    wire_signed(http, &view);
    if (sigv4_parse(&view, &claim, NULL) != OK || !is_other_service(claim.service)) {
        return false;
    }
    protocol = protocol_of(http, &view, claim.service);
    if (protocol != PROTOCOL_JSON && protocol != PROTOCOL_CBOR && protocol != PROTOCOL_REST_JSON) {
        name = "InvalidAction";
    }
    write_sentence(sentence, sizeof(sentence), claim.service);
    len = snprintf(headers, UNSERVED_HEADERS, "x-amzn-RequestId: %s\r\nx-amzn-ErrorType: %s\r\n%s",
                   request_id, name,
                   protocol == PROTOCOL_CBOR ? "smithy-protocol: rpc-v2-cbor\r\n" : "");
    CHECK(len > 0 && len < UNSERVED_HEADERS);
    *ret = (struct http_response){.status = STATUS,
                                  .content_type =
                                      write_body(body, protocol, name, sentence, request_id),
                                  .headers = headers};
    ret->body = body->data;
    ret->body_len = body->len;
    return true;
}
