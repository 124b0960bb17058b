/* What a region that is told nothing but how it stands looks like to whoever asks here, on the
 * board. What is told is in shipper_turns.c. */
#include "replication/watermarks.h"
#include "replication/ship_board.h"
#include "replication/wire.h"
#include "storage/open.h"
#include "tests/unit/support/job_rig.h"
#include "tests/unit/support/peer_names.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define WEST "us-west-2"

static struct {
    uint64_t now_ms;
    struct node_status status;
    struct peer_call *call; /* under way */
    struct engine *engine;
    struct ship_board *board;
    struct keyring *keyring;
    bool is_deposed;
} fake;

/* ---- In the place of the node, the client and the clock ---- */

enum errc node_read_barrier(const struct node *node) {
    return OK;
}

bool node_is_current_leader(const struct node *node) {
    return !fake.is_deposed;
}

bool node_is_leader(const struct node *node) {
    return !fake.is_deposed;
}

void node_status(const struct node *node, struct node_status *ret) {
    *ret = fake.status;
}

enum errc node_ask(struct node *node, struct ticket *ticket) {
    return ERR_UNAVAILABLE;
}

/* Nothing that is answered here is news. */
struct proposal *proposal_new(enum command_type type, const ProtobufCMessage *command) {
    fail_msg("a proposal");
    return NULL;
}

void proposal_free(struct proposal *proposal) {
    assert_null(proposal);
}

enum errc node_propose(struct node *node, struct proposal *proposal) {
    return ERR_UNAVAILABLE;
}

enum errc peer_client_call(struct peer_client *client, struct peer_call *call) {
    assert_false(call->send_once); /* a kept connection may break under it */
    assert_null(fake.call);
    fake.call = call;
    return OK;
}

static uint64_t mono_ms(void *ctx) {
    return fake.now_ms;
}

static int64_t wall_ms(void *ctx) {
    return 1000 * 1000 + (int64_t)fake.now_ms;
}

static const struct world world = {.wall_ms = wall_ms, .mono_ms = mono_ms};

/* ---- The tests ---- */

static int setup(void **state) {
    static const char *const names[] = {WEST};
    const struct engine_options store = {.path = "/tidings", .in_memory = true};
    struct err err;

    memset(&fake, 0, sizeof(fake));
    fake.now_ms = 1000;
    assert_int_equal(engine_open(&store, &fake.engine, &err), OK);
    fake.board = ship_board_new();
    fake.keyring = keyring_new((const uint8_t[KEYRING_KEY]){1}, "us-east-1", world_system());
    rig.bindings[JOB_WATERMARKS] = (struct job_binding){watermarks_job, fake.board};
    rig_start((struct job_host){.region = "us-east-1",
                                .world = &world,
                                .engine = fake.engine,
                                .keyring = fake.keyring,
                                .regions = peer_names(names, 1)});
    return fake.board == NULL;
}

static int teardown(void **state) {
    rig_stop();
    keyring_free(fake.keyring);
    ship_board_free(fake.board);
    engine_close(fake.engine);
    return 0;
}

/* The region is told the next time, and answers like this; 0: it does not. */
static void told(int status) {
    fake.now_ms += LIMIT_WATERMARKS_IDLE_MS;
    (void)rig_run();
    assert_non_null(fake.call);
    fake.call->code = status != 0 ? OK : ERR_REGION_UNREACHABLE;
    fake.call->status = status;
    fake.call->done_cb(fake.call);
    fake.call = NULL;
    (void)rig_run();
    if (fake.call != NULL) { /* it is back, and told at once what it has missed */
        fake.call->code = OK;
        fake.call->status = 200;
        fake.call->done_cb(fake.call);
        fake.call = NULL;
        (void)rig_run();
    }
}

static void expect_outage(enum outage outage) {
    struct ship_state seen;

    ship_board_read(fake.board, WEST, &seen);
    assert_int_equal(seen.outage, outage);
}

static void test_a_region_that_is_gone(void **state) {
    told(200);
    expect_outage(OUTAGE_NONE);
    told(0);
    expect_outage(OUTAGE_UNREACHABLE);
    told(403);
    expect_outage(OUTAGE_REFUSED);
    told(503);
    expect_outage(OUTAGE_UNREACHABLE);
    told(200);
    expect_outage(OUTAGE_NONE);
}

/* Another leader finds out for itself. */
static void test_it_ends_with_leadership(void **state) {
    told(0);
    expect_outage(OUTAGE_UNREACHABLE);
    fake.is_deposed = true;
    (void)rig_run();
    expect_outage(OUTAGE_NONE);
}

/* The shipper has something to send, and knows better. */
static void test_what_the_shipper_says_stays(void **state) {
    struct ship_state seen;

    ship_board_fail(fake.board, WEST, OUTAGE_REFUSED, "its word", 5, 60 * 1000);
    told(0);
    ship_board_read(fake.board, WEST, &seen);
    assert_int_equal(seen.outage, OUTAGE_REFUSED);
    assert_string_equal(seen.error, "its word");
}

/* The store of these tests has applied no command, so it cannot record the peer's confirmation. */
static void test_a_new_region_asks_again_soon(void **state) {
    told(200);
    fake.now_ms += LIMIT_WATERMARKS_BUSY_MS;
    (void)rig_run();
    assert_non_null(fake.call);
    fake.call->done_cb(fake.call);
}

/* ---- Where the nodes are ---- */

static void test_addresses(void **state) {
    static struct node_status status = {
        .n_members = 4,
        .members = {{.address = "a:1,a:2"},
                    {.address = "self"},
                    {.address = "[::1]:1,[::1]:2,learner"},
                    {.address = "10.0.0.3:1,c.example:2"}},
    };
    char out[LIMIT_PEER_ADDRESSES + 1];

    watermarks_addresses(&status, out);
    assert_string_equal(out, "a:2,[::1]:2,c.example:2");
    status.n_members = 0;
    watermarks_addresses(&status, out);
    assert_string_equal(out, "");
}

/* As many as have room, and none by half; a region that does not answer is told them too. */
static void test_many_long_addresses(void **state) {
    char out[LIMIT_PEER_ADDRESSES + 1];
    Redoubt__WireBatch *batch;
    struct err err;

    fake.status.n_members = LIMIT_PEERS;
    for (size_t i = 0; i < LIMIT_PEERS; i++) {
        (void)snprintf(fake.status.members[i].address, sizeof(fake.status.members[i].address),
                       "a:1,%0100zu.example:7", i);
    }
    watermarks_addresses(&fake.status, out);
    assert_true(strlen(out) > LIMIT_PEER_ADDRESSES - 120);
    assert_int_equal(peer_addresses_check("us-east-1", out, &err), OK);
    told(0);
    fake.now_ms += LIMIT_WATERMARKS_IDLE_MS;
    (void)rig_run();
    assert_non_null(fake.call);
    batch = redoubt__wire_batch__unpack(NULL, fake.call->body.len, fake.call->body.data);
    assert_non_null(batch);
    assert_string_equal(batch->addresses, out);
    redoubt__wire_batch__free_unpacked(batch, NULL);
    fake.call->done_cb(fake.call);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_region_that_is_gone, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_new_region_asks_again_soon, setup, teardown),
        cmocka_unit_test_setup_teardown(test_it_ends_with_leadership, setup, teardown),
        cmocka_unit_test_setup_teardown(test_what_the_shipper_says_stays, setup, teardown),
        cmocka_unit_test(test_addresses),
        cmocka_unit_test_setup_teardown(test_many_long_addresses, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
