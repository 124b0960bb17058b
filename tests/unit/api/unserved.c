/* What clients of services that are not here are told, in each form that AWS's clients read. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/unserved.h"

#include <stdio.h>
#include <string.h>

#define SENTENCE(service)                                                                          \
    "This server does not have the service " service                                               \
    ", only secretsmanager, sts, iam, kms, ssm, rolesanywhere and signin."
#define JSON(service)                                                                              \
    "{\"__type\":\"UnknownOperationException\",\"message\":\"" SENTENCE(service) "\"}"
#define FORM "Content-Type: application/x-www-form-urlencoded; charset=utf-8\r\n"

/* The answer's body as text; NULL: there is none. */
static const char *answer(const char *line, const char *service, const char *more,
                          const char **ret_type, char out[1024]) {
    char text[2048];
    char headers[UNSERVED_HEADERS];
    struct http_parser *parser = http_parser_new(1 << 16);
    struct http_request request;
    struct http_response response;
    struct buf body;
    size_t used;
    bool is_answered;

    (void)snprintf(text, sizeof(text),
                   "%s HTTP/1.1\r\nHost: localhost\r\nX-Amz-Date: 20260115T123045Z\r\n%s"
                   "Authorization: AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20260115/us-east-1/%s/"
                   "aws4_request, SignedHeaders=host;x-amz-date, Signature="
                   "e6d2d9d6bfa2d3443a10d4c06f150a40a439985f767e33c70a2326b5e2223684\r\n\r\n",
                   line, more, service);
    assert_non_null(parser);
    assert_int_equal(http_parser_feed(parser, (const uint8_t *)text, strlen(text), &used),
                     HTTP_REQUEST_DONE);
    http_parser_take(parser, &request);
    http_parser_free(parser);
    buf_init(&body, 1024);
    is_answered = unserved_answer(&request, "id", &body, headers, &response);
    http_request_fini(&request);
    if (is_answered) {
        assert_int_equal(response.status, 400);
        assert_non_null(strstr(headers, "x-amzn-RequestId: id\r\nx-amzn-ErrorType: "));
        assert_true(response.body_len < 1024);
        memcpy(out, response.body, response.body_len);
        out[response.body_len] = '\0';
        *ret_type = response.content_type;
    }
    buf_fini(&body);
    return is_answered ? out : NULL;
}

static void test_in_the_clients_form(void **state) {
    static const struct {
        const char *line, *service, *more, *type, *body;
    } rows[] = {
        {"POST /", "logs", "X-Amz-Target: Logs_20140328.DescribeLogGroups\r\n",
         "application/x-amz-json-1.1", JSON("logs")},
        {"GET /2015-03-31/functions", "lambda", "", "application/json", JSON("lambda")},
        {"POST /", "sqs", FORM, "text/xml",
         "<ErrorResponse><Error><Type>Sender</Type><Code>InvalidAction</Code><Message>" SENTENCE(
             "sqs") "</Message></Error><RequestId>id</RequestId></ErrorResponse>"},
        {"GET /?Action=DescribeRegions&Version=2016-11-15", "ec2", "", "text/xml",
         "<Response><Errors><Error><Code>InvalidAction</Code><Message>" SENTENCE(
             "ec2") "</Message></Error></Errors><RequestID>id</RequestID></Response>"},
        {"GET /bucket?list-type=2", "s3", "", "text/xml",
         "<Error><Code>InvalidAction</Code><Message>" SENTENCE(
             "s3") "</Message><RequestId>id</RequestId></Error>"},
        {"POST /service/GraniteServiceVersion20100801/operation/ListMetrics", "monitoring",
         "smithy-protocol: rpc-v2-cbor\r\n", "application/cbor",
         "\xA2\x78\x06__type\x78\x19UnknownOperationException\x78\x07message\x78\x74" SENTENCE(
             "monitoring")},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        char out[1024];
        const char *type = NULL;
        const char *body = answer(rows[i].line, rows[i].service, rows[i].more, &type, out);
        assert_non_null(body);
        assert_string_equal(body, rows[i].body);
        assert_string_equal(type, rows[i].type);
    }
}

static void test_nothing_else(void **state) {
    static const char *const services[] = {"secretsmanager", "sts", "iam", "kms", "a<b", "SSM"};
    const char *type;
    char out[1024];

    for (size_t i = 0; i < ARRAY_LEN(services); i++) {
        assert_null(answer("POST /", services[i], "X-Amz-Target: X.Y\r\n", &type, out));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_in_the_clients_form),
        cmocka_unit_test(test_nothing_else),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
