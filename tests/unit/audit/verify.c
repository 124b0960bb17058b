/* A trail that was tampered with: every way to change, remove, move or cut off a record is found,
 * and told by its number; what a trail tells of itself is not taken for one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "audit/notice.h"
#include "audit/verify.h"
#include "base/bytes.h"
#include "tests/unit/storage/scratch.h"

#include <string.h>

enum { RECORDS = 12, EVERY = 3, LINE = 1024 };

static char folder[SCRATCH_PATH];
static struct signer *signer;
static uint8_t public_key[SIGNER_PUBLIC];
/* Written three at a time, so that every third is signed. */
static char lines[RECORDS][LINE];
static struct chain end;
static char found[4096];
static struct verify verify;

static void write_lines(const struct signer *by, const char *third) {
    struct buf out;

    end = (struct chain){.node = 7};
    for (size_t i = 0; i < RECORDS; i++) {
        char event[512];
        (void)snprintf(event, sizeof(event), "{\"eventName\":\"E%zu\"}", i + 1);
        buf_init(&out, LINE);
        chain_append(&end, i == 2 ? third : event, strlen(i == 2 ? third : event),
                     (i + 1) % EVERY == 0 ? by : NULL, &out);
        assert_false(out.failed);
        memcpy(lines[i], out.data, out.len - 1);
        lines[i][out.len - 1] = '\0';
        buf_fini(&out);
    }
}

static int setup(void **state) {
    char path[SCRATCH_PATH + 8];
    struct err err;

    scratch_make(folder);
    (void)snprintf(path, sizeof(path), "%s/key", folder);
    assert_int_equal(signer_create(path, &err), OK);
    assert_int_equal(signer_create(path, &err), ERR_RESOURCE_EXISTS);
    assert_int_equal(signer_open(path, &signer, &err), OK);
    signer_public(signer, public_key);
    return 0;
}

static int teardown(void **state) {
    signer_free(signer);
    scratch_remove(folder);
    return 0;
}

static void on_finding(void *arg, const char *text) {
    (void)snprintf(found + strlen(found), sizeof(found) - strlen(found), "%s;", text);
}

static void begin(void) {
    found[0] = '\0';
    verify = (struct verify){.public_key = public_key, .sink = "file", .finding_cb = on_finding};
    write_lines(signer, "{\"eventName\":\"E3\"}");
}

static void give(size_t i) {
    const struct audit_line line = {
        .file = "f", .number = i + 1, .text = lines[i], .len = strlen(lines[i])};

    assert_true(verify_line(&verify, &line));
}

static void give_from(size_t first, size_t last) {
    for (size_t i = first; i <= last; i++) {
        give(i - 1);
    }
}

static void expect(const char *expected) {
    verify_end(&verify);
    assert_string_equal(found, expected);
}

static void test_sound(void **state) {
    begin();
    verify.head = &end;
    give_from(1, RECORDS);
    expect("");
    assert_int_equal(verify.signatures, RECORDS / EVERY);
    assert_int_equal(verify.records, RECORDS);
    /* Files that were put aside long ago are gone: a trail may begin anywhere. */
    begin();
    give_from(5, RECORDS);
    expect("");
}

static void test_changed(void **state) {
    for (size_t i = 1; i <= RECORDS; i++) {
        char text[64];
        begin();
        *strstr(lines[i - 1], "eventName") = 'E';
        give_from(1, RECORDS);
        verify_end(&verify);
        (void)snprintf(text, sizeof(text), "record %zu was changed", i);
        assert_non_null(strstr(found, text));
    }
}

/* Whoever has no key can make a chain, but no signature. */
static void test_forged(void **state) {
    struct signer *other = NULL;
    char path[SCRATCH_PATH + 8];
    struct err err;

    (void)snprintf(path, sizeof(path), "%s/other", folder);
    assert_int_equal(signer_create(path, &err), OK);
    assert_int_equal(signer_open(path, &other, &err), OK);
    begin();
    write_lines(other, "{\"eventName\":\"Nothing\"}");
    give_from(1, 3);
    expect("f:3: record 3 was changed, or signed by another key;");
    begin();
    write_lines(NULL, "{\"eventName\":\"Nothing\"}");
    give_from(1, RECORDS);
    expect("the end is cut off: record 12 was not the last one;");
    signer_free(other);
}

static void test_missing(void **state) {
    begin();
    give_from(1, 4);
    give_from(6, RECORDS);
    expect("record 5 is missing;");
    begin();
    give_from(1, 4);
    give_from(9, RECORDS);
    expect("records 5 to 8 are missing;");
}

static void test_moved(void **state) {
    begin();
    give_from(1, 4);
    give(5);
    give(4);
    give_from(7, RECORDS);
    expect("f:5: record 5 is out of order: it follows record 6;");
    /* A record in the place of another: its own is empty. */
    begin();
    give_from(1, 9);
    give(1);
    give_from(10, RECORDS);
    expect("");
}

static void test_cut_off(void **state) {
    const struct audit_line torn = {
        .file = "f", .number = 9, .text = lines[8], .len = 40, .is_torn = true};

    begin();
    give_from(1, 8);
    expect("the end is cut off: record 8 was not the last one;");
    /* Where a batch ends only the head tells. */
    begin();
    verify.head = &end;
    give_from(1, 9);
    expect("the end is cut off: record 9 is the last one in the trail, but 12 were written;");
    begin();
    give_from(1, 8);
    assert_true(verify_line(&verify, &torn));
    expect("f:9: the line was cut off;the end is cut off: record 8 was not the last one;");
    /* What nobody was told to be recorded may be half written. */
    begin();
    end.sequence = 6;
    verify.head = &end;
    give_from(1, 8);
    assert_true(verify_line(&verify, &torn));
    expect("");
}

static void test_no_record(void **state) {
    begin();
    (void)snprintf(lines[4], LINE, "{\"eventName\":\"GetSecretValue\"}");
    give_from(1, RECORDS);
    expect("f:5: this line is not an audit record;record 5 is missing;");
}

/* A sink that was away lacks records, and the trail says so in a record: of that sink, in that
 * range, and only if it was the trail that said it. */
static void test_told(void **state) {
    static const char form[] = "{\"eventSource\":\"%s\",\"eventName\":\"" NOTICE_RECOVERED
                               "\",\"additionalEventData\":{\"sink\":\"%s\",\"missingFrom\":%d,"
                               "\"missingTo\":%d}}";
    static const struct {
        const char *source, *sink;
        int first, last;
        const char *expected;
    } cases[] = {
        {NOTICE_SOURCE, "file", 2, 2, ""},
        {NOTICE_SOURCE, "http", 2, 2, "record 2 is missing;"},
        {NOTICE_SOURCE, "file", 3, 9, "record 2 is missing;"},
        {"secretsmanager.amazonaws.com", "file", 2, 2, "record 2 is missing;"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char event[512];
        begin();
        (void)snprintf(event, sizeof(event), form, cases[i].source, cases[i].sink, cases[i].first,
                       cases[i].last);
        write_lines(signer, event);
        give(0);
        give_from(3, RECORDS);
        expect(cases[i].expected);
    }
}

/* What a client sends cannot look like the end of a record. */
static void test_injection(void **state) {
    static const char event[] =
        "{\"userAgent\":\"\\\",\\\"chain\\\":{\\\"node\\\":\\\"0000000000000009\\\"}}\\n{\"}";
    struct chain_place place;

    begin();
    write_lines(signer, event);
    assert_true(chain_read(lines[2], strlen(lines[2]), &place));
    assert_int_equal(place.node, 7);
    assert_int_equal(place.sequence, 3);
    give_from(1, RECORDS);
    expect("");
    assert_false(chain_read(event, strlen(event), &place));
    assert_false(chain_read("", 0, &place));
}

/* What a release has written is valid for ever: copies of trails outlive the servers. */
static void test_kept(void **state) {
    static const char key[] = "9b3ed695c01c0d18c7ad39705fbe6c482dca6fbdbc45291f8111b4938f55ff91";
    static const char *const kept[] = {
        "{\"eventName\":\"E1\",\"chain\":{\"node\":\"0000000000000007\",\"sequence\":1,\""
        "previous\":\"0000000000000000000000000000000000000000000000000000000000000000\"}"
        "}",
        "{\"eventName\":\"E2\",\"chain\":{\"node\":\"0000000000000007\",\"sequence\":2,\""
        "previous\":\"3aea3e02196ddb3aaa79d9a6538a9dca9b4c94c988be607818e85a2e9d6c1c39\","
        "\"signature\":\"fadb9ddff0646c2d8c9e72781fc5a8b4e69d3b676b349a583d6a78aedd9f982d"
        "d03a63f06af223272664267e9d9d802e97cbfb54fc153eee9357f211e59b6308\"}}"};
    uint8_t kept_key[SIGNER_PUBLIC];

    begin();
    assert_true(hex_decode(key, sizeof(key) - 1, kept_key, sizeof(kept_key)));
    verify.public_key = kept_key;
    for (size_t i = 0; i < ARRAY_LEN(kept); i++) {
        (void)snprintf(lines[i], LINE, "%s", kept[i]);
        give(i);
    }
    expect("");
    assert_int_equal(verify.signatures, 1);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sound),     cmocka_unit_test(test_changed),
        cmocka_unit_test(test_forged),    cmocka_unit_test(test_missing),
        cmocka_unit_test(test_moved),     cmocka_unit_test(test_cut_off),
        cmocka_unit_test(test_no_record), cmocka_unit_test(test_told),
        cmocka_unit_test(test_injection), cmocka_unit_test(test_kept),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
