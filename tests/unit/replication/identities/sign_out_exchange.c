/* A region gets all records of ended sessions from another region, however many pages they fill. */
#include "tests/unit/state/commands/commands.h"

#include "replication/identities/sign_out_exchange.h"

enum { ROWS = 20, EXPIRY_MS = 1000 };

/* Stores a full row of 64 KiB. */
static void fill_row(struct machine *m, unsigned number) {
    static uint8_t bytes[SIGN_OUTS_OF_IDENTITY_MAX * SIGN_OUT_BYTES];
    Redoubt__SignOutsMerge command = REDOUBT__SIGN_OUTS_MERGE__INIT;
    Redoubt__SignOuts row = REDOUBT__SIGN_OUTS__INIT;
    Redoubt__SignOuts *rows[] = {&row};
    char identity[32];

    (void)snprintf(identity, sizeof(identity), "AROA%u", number);
    for (size_t i = 0; i < SIGN_OUTS_OF_IDENTITY_MAX; i++) {
        sign_out_pack(&(struct sign_out){i + 1, 1, 1, EXPIRY_MS}, bytes + i * SIGN_OUT_BYTES);
    }
    row.identity = identity;
    row.has_records = true;
    row.records = (ProtobufCBinaryData){.len = sizeof(bytes), .data = bytes};
    command.rows = rows;
    command.n_rows = 1;
    command_result_free(machine_apply(m, COMMAND_SIGN_OUTS_MERGE, &command.base));
}

/* Runs one query, and returns true if its answer had news. */
static bool query_once(struct machine *from, struct machine *to, int64_t now_ms,
                       struct sign_out_cursor *cursor) {
    Redoubt__Directory *theirs = NULL;
    Redoubt__Directory *own = NULL;
    struct proposal *proposal = NULL;
    struct buf bytes;

    assert_int_equal(directory_head(txn_view(from->txns[0]), from->region, &theirs), OK);
    assert_int_equal(directory_head(txn_view(to->txns[0]), to->region, &own), OK);
    buf_init(&bytes, LIMIT_DIRECTORY_PAGE_BYTES);
    sign_out_ask_add(&bytes, own, *cursor);
    Redoubt__DirectoryAsk *ask = redoubt__directory_ask__unpack(NULL, bytes.len, bytes.data);

    buf_reset(&bytes);
    assert_int_equal(sign_out_answer_add(txn_view(from->txns[0]), theirs, ask, &bytes), OK);
    assert_false(bytes.failed);
    assert_int_equal(bytes.len == 0, own->sign_outs == theirs->sign_outs);
    Redoubt__DirectoryPage *page = redoubt__directory_page__unpack(NULL, bytes.len, bytes.data);

    assert_int_equal(sign_out_answer_take(txn_view(to->txns[0]), page, now_ms, cursor, &proposal),
                     OK);
    const bool has_news = proposal != NULL;

    if (has_news) {
        command_result_free(machine_apply_bytes(to, proposal->command.data, proposal->command.len));
        proposal_free(proposal);
    }
    redoubt__directory_page__free_unpacked(page, NULL);
    redoubt__directory_ask__free_unpacked(ask, NULL);
    redoubt__directory__free_unpacked(theirs, NULL);
    redoubt__directory__free_unpacked(own, NULL);
    buf_fini(&bytes);
    return has_news;
}

static void test_pages_lead_to_the_same_records(void **state) {
    struct sign_out_cursor cursor = {""};
    struct machine east;
    struct machine west;
    unsigned pages = 0;

    machine_init(&east, EAST);
    machine_init(&west, WEST);
    for (unsigned i = 0; i < ROWS; i++) {
        fill_row(&east, i);
    }
    assert_false(query_once(&east, &west, EXPIRY_MS, &(struct sign_out_cursor){""}));
    while (query_once(&east, &west, EXPIRY_MS - 1, &cursor)) {
        assert_true(++pages <= 3);
    }
    assert_int_equal(pages, 3);
    for (unsigned i = 0; i < 3; i++) {
        assert_false(query_once(&west, &east, EXPIRY_MS - 1, &cursor));
        assert_string_equal(cursor.after, ""); /* equal digests yield no page */
    }
    machine_fini(&east);
    machine_fini(&west);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_pages_lead_to_the_same_records)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
