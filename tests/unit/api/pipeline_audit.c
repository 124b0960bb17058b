/* The pipeline and the audit trail: no answer before the record, one record a call, and what the
 * client is told when nothing takes it. The trail is a fake. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/api/pipeline_rig.h"
#include "tests/unit/support/trail_fake.h"

#define UNRECORDED                                                                                 \
    UNAVAILABLE                                                                                    \
    "The audit trail cannot be written at the moment, and requests are not served without "        \
    "an audit record. Try again.\"}"

static void test_before_the_answer(void **state) {
    ask("GetSecretValue");
    assert_int_equal(exchange.replies, 0);
    trail_answers(OK);
    assert_int_equal(exchange.replies, 0); /* on the worker's thread alone */
    run_posted();
    answered(200, NULL, "{\"Name\":\"db\"}");
    has("\"userIdentity\":{\"type\":\"Root\",\"principalId\":\"123456789012\","
        "\"arn\":\"arn:aws:iam::123456789012:root\",\"accountId\":\"123456789012\","
        "\"accessKeyId\":\"AKIDEXAMPLE\"}");
    has("\"eventTime\":\"2026-01-15T12:30:45Z\",\"eventSource\":\"secretsmanager.amazonaws.com\","
        "\"eventName\":\"GetSecretValue\",\"awsRegion\":\"us-east-1\","
        "\"sourceIPAddress\":\"192.0.2.7\"");
    has("\"requestID\":\"00000000-0000-4000-8000-000000000000\"");
    has("\"readOnly\":true");
    has("\"tlsDetails\":{\"clientProvidedHostHeader\":\"localhost:7400\"}");
    has("\"requestParameters\":{\"secretId\":\"db\"},\"responseElements\":null}\n");
    assert_int_equal(audit.submitted, 1);
}

static void test_write(void **state) {
    ask("PutSecretValue");
    commit(OK, OK, NULL);
    assert_int_equal(exchange.replies, 0);
    trail_answers(OK);
    run_posted();
    answered(200, NULL, "{\"Name\":\"written\"}");
    has("\"readOnly\":false");
    has("\"responseElements\":{\"name\":\"written\"}");
}

static void test_error(void **state) {
    fake.read_code = ERR_RESOURCE_NOT_FOUND;
    ask("GetSecretValue");
    trail_answers(OK);
    run_posted();
    answered(400, "ResourceNotFoundException",
             "{\"__type\":\"ResourceNotFoundException\",\"Message\":\"read says no\"}");
    has("\"errorCode\":\"ResourceNotFoundException\",\"errorMessage\":\"read says no\"");
}

/* Nothing of it is believed but which key it names. */
static void test_bad_signature(void **state) {
    char *text = signed_text("GetSecretValue", "us-east-1", "", "{\"SecretId\":\"db\"}");

    *strstr(text, "\"db\"") = ' '; /* the body is not what was signed */
    handle_text(text);
    free(text);
    trail_answers(OK);
    run_posted();
    assert_int_equal(exchange.status, 400);
    has("\"userIdentity\":{\"type\":\"Unknown\",\"accessKeyId\":\"AKIDEXAMPLE\"}");
    has("\"errorCode\":\"InvalidSignatureException\"");
    has("\"requestParameters\":null");
    assert_null(strstr(audit.events, "recipientAccountId"));
}

/* A User-Agent that wants to be a record of its own, and does not end. */
static void test_injection(void **state) {
    char extra[2048] = "User-Agent: \"}{\"eventName\":\"";

    memset(extra + strlen(extra), 'x', 1500);
    (void)snprintf(extra + strlen(extra), 8, "\r\n");
    handle("GetSecretValue", "us-east-1", extra, "{\"SecretId\":\"db\"}");
    trail_answers(OK);
    run_posted();
    has("\"userAgent\":\"\\\"}{\\\"eventName\\\":\\\"xxx");
    assert_true(strlen(audit.events) < 1500);
    assert_ptr_equal(strchr(audit.events, '\n'), audit.events + strlen(audit.events) - 1);
}

static void test_refused_at_once(void **state) {
    audit.is_idle = true;
    ask("PutSecretValue");
    answered(503, "ServiceUnavailable", UNRECORDED);
    assert_int_equal(fake.proposed, 0);
    assert_int_equal(audit.submitted, 0);
}

/* The value was read, and stays here. */
static void test_read_not_recorded(void **state) {
    ask("GetSecretValue");
    trail_answers(ERR_UNRECORDED);
    run_posted();
    answered(503, "ServiceUnavailable", UNRECORDED);
}

static void test_write_not_recorded(void **state) {
    ask("PutSecretValue");
    commit(OK, OK, NULL);
    trail_answers(ERR_UNRECORDED);
    run_posted();
    answered(503, "ServiceUnavailable", NOT_KNOWN);
}

static void test_not_taken(void **state) {
    ask("GetSecretValue");
    trail_answers(ERR_BUSY);
    run_posted();
    answered(503, "ServiceUnavailable", UNRECORDED);
}

/* The trail has the record for too long: the client is answered, the request stays until then. */
static void test_overdue(void **state) {
    ask("GetSecretValue");
    strike(false);
    answered(503, "ServiceUnavailable", UNRECORDED);
    trail_answers(OK);
    run_posted();
}

/* The deadline of a write is a call with an outcome too, and its command may come back before the
 * record does, or after the answer. */
static void test_deadline(void **state) {
    for (int order = 0; order < 2; order++) {
        (void)audit_setup(state);
        ask("PutSecretValue");
        deadline();
        assert_int_equal(exchange.replies, 0);
        has("\"errorCode\":\"ServiceUnavailable\",\"errorMessage\":\"The outcome of the request");
        if (order == 0) {
            commit(OK, OK, NULL);
            assert_int_equal(exchange.replies, 0);
        }
        trail_answers(OK);
        run_posted();
        answered(503, "ServiceUnavailable", NOT_KNOWN);
        if (order == 1) {
            finish(OK, OK, NULL);
            run_posted();
        }
        assert_int_equal(audit.submitted, 1);
        if (order == 0) {
            assert_int_equal(audit_teardown(state), 0);
        }
    }
}

/* Another region judges, and has the record; one that cannot be reached leaves it here. */
static void test_forwarded(void **state) {
    handle("GetSecretValue", "eu-west-1", "", "{\"SecretId\":\"db\"}");
    call_back(OK, false, 200, "HTTP/1.1 200 OK\r\n\r\n");
    run_posted();
    assert_int_equal(exchange.replies, 1);
    assert_int_equal(audit.submitted, 0);
    assert_int_equal(audit_teardown(state), 0);
    (void)audit_setup(state);
    handle("GetSecretValue", "eu-west-1", "", "{\"SecretId\":\"db\"}");
    call_back(ERR_REGION_UNREACHABLE, true, 0, "");
    run_posted();
    trail_answers(OK);
    run_posted();
    assert_int_equal(exchange.status, 503);
    has("\"errorCode\":\"ServiceUnavailable\"");
}

static void test_no_call(void **state) {
    handle_text("POST / HTTP/1.1\r\nHost: x\r\nX-Amz-Target: secretsmanager.Nothing\r\n\r\n");
    assert_int_equal(exchange.status, 400);
    assert_int_equal(audit.submitted, 0);
}

#define AUDIT_TEST(name) cmocka_unit_test_setup_teardown(name, audit_setup, audit_teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        AUDIT_TEST(test_before_the_answer),
        AUDIT_TEST(test_write),
        AUDIT_TEST(test_error),
        AUDIT_TEST(test_bad_signature),
        AUDIT_TEST(test_injection),
        AUDIT_TEST(test_refused_at_once),
        AUDIT_TEST(test_read_not_recorded),
        AUDIT_TEST(test_write_not_recorded),
        AUDIT_TEST(test_not_taken),
        AUDIT_TEST(test_overdue),
        AUDIT_TEST(test_deadline),
        AUDIT_TEST(test_forwarded),
        AUDIT_TEST(test_no_call),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
