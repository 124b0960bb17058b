/* Checks the limits that hold for a failover group's message as soon as it is decoded. */
#include "replication/wire.h"

#include "base/limits.h"
#include "storage/groups/groups.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct wire_memory memory;
static struct buf encoded;

static int set_up(void **state) {
    wire_memory_init(&memory, LIMIT_PEER_DECODE);
    buf_init(&encoded, LIMIT_PEER_BODY);
    return 0;
}

static int tear_down(void **state) {
    buf_fini(&encoded);
    return 0;
}

/* Returns the code with which the message is decoded, if the report has this much padding. */
static enum errc decode_padded(bool is_request, bool is_discovery, size_t padding) {
    static uint8_t zeros[WIRE_REPORT_MAX];
    Redoubt__GroupEpoch epoch = REDOUBT__GROUP_EPOCH__INIT;
    Redoubt__GroupReport report = REDOUBT__GROUP_REPORT__INIT, *reports = &report;
    Redoubt__WireBatch batch = REDOUBT__WIRE_BATCH__INIT, *request = NULL;
    Redoubt__WireVerdicts verdicts = REDOUBT__WIRE_VERDICTS__INIT, *response = NULL;

    FIELD_SET(&epoch, proof, ((ProtobufCBinaryData){padding, zeros}));
    report.declined = &epoch;
    batch.group = &report;
    verdicts.group = is_discovery ? NULL : &report;
    verdicts.groups = &reports;
    verdicts.n_groups = is_discovery ? 1 : 0;
    buf_reset(&encoded);
    assert_true(wire_append(&encoded, is_request ? &batch.base : &verdicts.base));
    const enum errc code = is_request
                               ? wire_read_batch(&memory, encoded.data, encoded.len, &request)
                               : wire_read_verdicts(&memory, encoded.data, encoded.len, &response);

    redoubt__wire_batch__free_unpacked(request, &memory.allocator);
    redoubt__wire_verdicts__free_unpacked(response, &memory.allocator);
    return code;
}

/* Three reports of 50 MB once made the group's record too large to store, which ended the node. */
static void an_oversized_report_is_refused_on_every_path(void **state) {
    for (int path = 0; path < 3; path++) {
        assert_int_equal(decode_padded(path == 0, path == 1, WIRE_REPORT_MAX - 16), OK);
        assert_int_equal(decode_padded(path == 0, path == 1, WIRE_REPORT_MAX), ERR_MALFORMED);
    }
}

static void a_time_before_1970_counts_as_unknown(void **state) {
    Redoubt__GroupPage page = REDOUBT__GROUP_PAGE__INIT;
    Redoubt__WireBatch batch = REDOUBT__WIRE_BATCH__INIT, *read = NULL;

    FIELD_SET(&page, complete_ms, INT64_MIN);
    batch.page = &page;
    assert_true(wire_append(&encoded, &batch.base));
    assert_int_equal(wire_read_batch(&memory, encoded.data, encoded.len, &read), OK);
    assert_int_equal(read->page->complete_ms, 0);
    redoubt__wire_batch__free_unpacked(read, &memory.allocator);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_oversized_report_is_refused_on_every_path, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_time_before_1970_counts_as_unknown, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
