/* The records of ended sessions: no merge revives a session, lists stay within their limits, and
 * regions converge. */
#include "tests/unit/state/commands/commands.h"

#include "storage/directory.h"
#include "storage/sign_outs.h"

#define ROLE "AROAEXAMPLE"

enum { LATE_MS = 1000 * 1000 * 1000 };

static void add(ProtobufCBinaryData *list, const ProtobufCBinaryData *more) {
    ProtobufCBinaryData merged;

    assert_true(sign_outs_merge(list, more, &merged));
    assert_true(sign_outs_are_valid(ROLE, &merged));
    free(list->data);
    *list = merged;
}

/* Returns the records of `n` sessions, one for each time from `first` on. People take turns. */
static ProtobufCBinaryData records(uint64_t first, size_t n, uint64_t people) {
    ProtobufCBinaryData list = {.len = n * SIGN_OUT_BYTES, .data = malloc(n * SIGN_OUT_BYTES)};

    for (uint64_t i = 0, at = first; i < n; i++, at++) {
        sign_out_pack(&(struct sign_out){1 + at % people, at, (int64_t)at, LATE_MS},
                      list.data + i * SIGN_OUT_BYTES);
    }
    return list;
}

static void add_records(ProtobufCBinaryData *list, uint64_t first, size_t n, uint64_t people) {
    ProtobufCBinaryData more = records(first, n, people);

    add(list, &more);
    free(more.data);
}

static void test_full_lists_end_more_and_converge(void **state) {
    static const uint64_t crowds[] = {1, 3, 40, 1500, 5000};
    enum { EACH = 3000, STRANGER = 1000000 };

    for (size_t i = 0; i < ARRAY_LEN(crowds); i++) {
        const uint64_t people = crowds[i];
        ProtobufCBinaryData a = {.len = 0};
        ProtobufCBinaryData b = {.len = 0};

        for (uint64_t first = 1; first <= EACH; first += 500) {
            add_records(&a, first, 500, people);
            add_records(&b, 2 * EACH + 2 - 500 - first, 500, people);
        }
        add(&a, &b);
        add(&b, &a);
        add(&a, &b);
        assert_int_equal(a.len, b.len);
        assert_memory_equal(a.data, b.data, a.len);
        sign_outs_expire(&a, LATE_MS - 1);
        for (uint64_t at = 1; at <= 2 * EACH; at++) {
            assert_true(sign_outs_end(&a, 1 + at % people, at, (int64_t)at));
        }
        assert_false(sign_outs_end(&a, 1, STRANGER, 2 * EACH + 1));
        assert_int_equal(sign_outs_end(&a, STRANGER, STRANGER, 1),
                         people > SIGN_OUTS_OF_IDENTITY_MAX);
        free(a.data);
        free(b.data);
    }
}

static unsigned apply(struct machine *m, enum command_type type, const ProtobufCMessage *message) {
    Redoubt__Result *result = machine_apply(m, type, message);
    const unsigned code = result->code;

    redoubt__result__free_unpacked(result, NULL);
    return code;
}

static unsigned merge(struct machine *m, const char *identity, ProtobufCBinaryData list) {
    Redoubt__SignOutsMerge command = REDOUBT__SIGN_OUTS_MERGE__INIT;
    Redoubt__SignOuts row = REDOUBT__SIGN_OUTS__INIT;
    Redoubt__SignOuts *rows[] = {&row};

    row.identity = (char *)(uintptr_t)identity;
    row.has_records = true;
    row.records = list;
    command.rows = rows;
    command.n_rows = 1;
    const unsigned code = apply(m, COMMAND_SIGN_OUTS_MERGE, &command.base);

    free(list.data);
    return code;
}

static unsigned use_code(struct machine *m, uint64_t id) {
    Redoubt__LoginCodeUse command = REDOUBT__LOGIN_CODE_USE__INIT;

    command.identity = (char *)(uintptr_t)ROLE;
    command.has_record = true;
    command.record = records(id, 1, 1);
    const unsigned code = apply(m, COMMAND_LOGIN_CODE_USE, &command.base);

    free(command.record.data);
    return code;
}

static Redoubt__Directory head_of(struct machine *m) {
    Redoubt__Directory copy = REDOUBT__DIRECTORY__INIT;
    Redoubt__Directory *head = NULL;

    assert_int_equal(view_directory(txn_view(m->txns[0]), &head), OK);
    if (head != NULL) {
        copy.sign_outs = head->sign_outs;
        copy.has_sign_outs_due_ms = head->has_sign_outs_due_ms;
    }
    redoubt__directory__free_unpacked(head, NULL);
    return copy;
}

static void test_codes_are_used_once_and_records_expire(void **state) {
    Redoubt__SignOutsMerge expiry = REDOUBT__SIGN_OUTS_MERGE__INIT;
    struct machine machine;
    struct machine *m = &machine;

    machine_init(m, EAST);
    assert_int_equal(use_code(m, 1), OK);
    assert_int_equal(use_code(m, 1), ERR_OUTDATED);
    for (uint64_t id = 2; id <= SIGN_OUTS_OF_PERSON_MAX + 1; id++) {
        assert_int_equal(use_code(m, id), id <= SIGN_OUTS_OF_PERSON_MAX ? OK : ERR_OUTDATED);
    }
    assert_int_equal(head_of(m).sign_outs, 0); /* other regions do not need the codes */
    assert_int_equal(merge(m, ROLE, records(1, 2, 1)), OK);
    assert_int_not_equal(merge(m, "", records(1, 2, 1)), OK);
    expiry.has_expired_ms = true;
    for (expiry.expired_ms = LATE_MS - 1; expiry.expired_ms <= LATE_MS; expiry.expired_ms++) {
        assert_int_equal(apply(m, COMMAND_SIGN_OUTS_MERGE, &expiry.base), OK);
        assert_int_equal(head_of(m).sign_outs != 0, expiry.expired_ms < LATE_MS);
        assert_int_equal(head_of(m).has_sign_outs_due_ms, expiry.expired_ms < LATE_MS);
    }
    assert_int_equal(use_code(m, 1), OK);
    machine_fini(m);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_full_lists_end_more_and_converge),
        cmocka_unit_test(test_codes_are_used_once_and_records_expire),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
