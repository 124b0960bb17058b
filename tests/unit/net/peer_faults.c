/* The peer client on links that are failed on purpose: what reaches the other side, what the caller
 * is told, and when. */
#include "base/limits.h"
#include "base/world.h"
#include "net/link_faults.h"
#include "net/peer_client.h"
#include "tests/unit/support/peer_server.h"
#include "tests/unit/support/timing.h"

#include <signal.h>

enum {
    SHORT_MS = 300,
    LONG_MS = 20 * 1000,
    SLOW_MS = 150, /* the server's time for /wait */
};

static bool answer(struct server *server, SSL *ssl, const struct request *request) {
    if (strcmp(request->path, "/wait") == 0) {
        (void)usleep(SLOW_MS * 1000);
    }
    return send_head(ssl, 200, "", request->body.len) &&
           send_all(ssl, request->body.data, request->body.len);
}

/* ---- A client, its faults and the other region ---- */

struct rig {
    struct link_faults *faults;
    struct server *server;
    struct peer_client *client;
};

static void set(struct rig *rig, struct link_fault to, struct link_fault from) {
    const struct link link = {.region = "us-west-2", .to = to, .from = from};
    struct err err;

    assert_int_equal(link_faults_set(rig->faults, &link, 1, &err), OK);
    peer_client_wake(rig->client);
}

static const struct link_fault healthy;
static const struct link_fault cut = {.is_cut = true};

static struct rig untold_rig(void) {
    char address[32];
    const struct peer peer = {.region = "us-west-2", .address = address};
    struct rig rig = {
        .faults = link_faults_new(world_system()),
        .server = server_start(paths[WEST], paths[WEST_KEY], TLS1_3_VERSION, 0, answer, NULL)};
    const struct peer_client_options options = {
        .tls = {.ca_path = paths[CA], .cert_path = paths[EAST], .key_path = paths[EAST_KEY]},
        .peers = &peer,
        .n_peers = 1,
        .faults = rig.faults,
    };
    struct err err;

    assert_non_null(rig.faults);
    (void)snprintf(address, sizeof(address), "127.0.0.1:%u", rig.server->port);
    assert_int_equal(peer_client_new(&options, &rig.client, &err), OK);
    assert_int_equal(peer_client_start(rig.client, &err), OK);
    return rig;
}

static struct rig rig_new(void) {
    struct rig rig = untold_rig();

    set(&rig, healthy, healthy);
    return rig;
}

static void rig_free(struct rig *rig) {
    peer_client_stop(rig->client);
    server_stop(rig->server);
    link_faults_free(rig->faults);
}

/* ---- Calls ---- */

struct asked {
    struct peer_call *call;
    atomic_bool is_done;
    uint64_t begin_ms, end_ms;
};

static void done(struct peer_call *call) {
    struct asked *asked = call->arg;

    asked->end_ms = world_mono_ms(world_system());
    assert_false(atomic_exchange(&asked->is_done, true));
}

static void begin(struct rig *rig, struct asked *asked, const char *path, unsigned timeout_ms) {
    asked->call = peer_call_new();
    assert_non_null(asked->call);
    atomic_store(&asked->is_done, false);
    asked->begin_ms = world_mono_ms(world_system());
    asked->call->region = "us-west-2";
    asked->call->path = path;
    asked->call->content_type = "application/x-test";
    asked->call->timeout_ms = timeout_ms;
    asked->call->done_cb = done;
    asked->call->arg = asked;
    buf_append_str(&asked->call->body, "hello");
    assert_int_equal(peer_client_call(rig->client, asked->call), OK);
}

/* How long it took. */
static uint64_t end(struct asked *asked, enum errc code, bool is_unsent) {
    while (!atomic_load(&asked->is_done)) {
        (void)usleep(500);
    }
    if (asked->call->code != code || asked->call->is_unsent != is_unsent) {
        fail_msg("%d, %s: %s", asked->call->code, asked->call->is_unsent ? "unsent" : "sent",
                 asked->call->error);
    }
    if (code == OK) {
        assert_int_equal(asked->call->response.len, 5);
    } else {
        assert_int_equal(asked->call->response.len, 0);
        assert_non_null(strstr(asked->call->error, "injected fault"));
    }
    peer_call_free(asked->call);
    return asked->end_ms - asked->begin_ms;
}

static uint64_t ask(struct rig *rig, unsigned timeout_ms, enum errc code, bool is_unsent) {
    struct asked asked;

    begin(rig, &asked, "/echo", timeout_ms);
    return end(&asked, code, is_unsent);
}

static int delivered(const struct rig *rig) {
    return atomic_load(&rig->server->n_requests);
}

/* ---- Tests ---- */

static void test_a_cut_link_takes_no_connection(void **state) {
    struct rig rig = rig_new();
    uint64_t took_ms;

    set(&rig, cut, cut);
    assert_true(ask(&rig, SHORT_MS, ERR_REGION_UNREACHABLE, true) >= SHORT_MS);
    took_ms = ask(&rig, LONG_MS, ERR_REGION_UNREACHABLE, true);
    assert_duration(took_ms, LIMIT_PEER_CONNECT_MS, LONG_MS / 2);
    assert_int_equal(atomic_load(&rig.server->n_connections), 0);
    set(&rig, healthy, healthy);
    (void)ask(&rig, LONG_MS, OK, false);
    rig_free(&rig);
}

/* The connection is silent then, and who wrote into it cannot know what became of that. */
static void test_a_cut_under_a_kept_connection(void **state) {
    struct rig rig = rig_new();

    (void)ask(&rig, LONG_MS, OK, false);
    set(&rig, cut, cut);
    assert_true(ask(&rig, SHORT_MS, ERR_REGION_UNREACHABLE, false) >= SHORT_MS);
    (void)ask(&rig, SHORT_MS, ERR_REGION_UNREACHABLE, true); /* that connection is given up */
    assert_int_equal(delivered(&rig), 1);
    rig_free(&rig);
}

static void test_one_way_cuts(void **state) {
    struct rig rig = rig_new();

    set(&rig, healthy, cut); /* it arrives, and nobody here hears of it */
    (void)ask(&rig, SHORT_MS, ERR_REGION_UNREACHABLE, false);
    assert_int_equal(delivered(&rig), 1);
    set(&rig, cut, healthy);
    (void)ask(&rig, SHORT_MS, ERR_REGION_UNREACHABLE, false);
    assert_int_equal(delivered(&rig), 1);
    rig_free(&rig);
}

static void test_what_is_under_way_is_lost_too(void **state) {
    struct rig rig = rig_new();
    struct asked asked;

    begin(&rig, &asked, "/wait", 2 * SHORT_MS);
    while (delivered(&rig) == 0) {
        (void)usleep(500);
    }
    set(&rig, cut, cut);
    assert_true(end(&asked, ERR_REGION_UNREACHABLE, false) >= 2 * SHORT_MS);
    /* On its way still: it does not arrive any more. */
    set(&rig, (struct link_fault){.delay_ms = SLOW_MS}, healthy);
    begin(&rig, &asked, "/echo", SHORT_MS);
    set(&rig, cut, healthy);
    (void)end(&asked, ERR_REGION_UNREACHABLE, false);
    assert_int_equal(delivered(&rig), 1);
    rig_free(&rig);
}

static void test_healing_ends_the_waiting(void **state) {
    struct rig rig = rig_new();
    struct asked asked;

    (void)ask(&rig, LONG_MS, OK, false);
    set(&rig, cut, cut);
    begin(&rig, &asked, "/echo", LONG_MS);
    (void)usleep(SLOW_MS * 1000);
    assert_false(atomic_load(&asked.is_done));
    set(&rig, healthy, healthy);
    assert_true(end(&asked, ERR_REGION_UNREACHABLE, false) < LONG_MS / 2);
    rig_free(&rig);
}

static void test_delays_add_up(void **state) {
    struct rig rig = rig_new();

    set(&rig, (struct link_fault){.delay_ms = 70}, (struct link_fault){.delay_ms = 40});
    assert_true(ask(&rig, LONG_MS, OK, false) >= 110);
    /* What comes after the call's time does not come. */
    set(&rig, healthy, (struct link_fault){.delay_ms = 2 * SHORT_MS});
    assert_true(ask(&rig, SHORT_MS, ERR_REGION_UNREACHABLE, false) < 2 * SHORT_MS);
    assert_int_equal(delivered(&rig), 2);
    rig_free(&rig);
}

static void test_losses(void **state) {
    const struct link_fault all = {.loss = LINK_LOSS_MAX};
    struct rig rig = rig_new();
    uint64_t took_ms;

    set(&rig, all, healthy);
    took_ms = ask(&rig, LONG_MS, ERR_REGION_UNREACHABLE, false);
    assert_duration(took_ms, LINK_LOSS_NOTICED_MS, LONG_MS / 2);
    assert_int_equal(delivered(&rig), 0);
    set(&rig, healthy, all);
    (void)ask(&rig, SHORT_MS, ERR_REGION_UNREACHABLE, false);
    assert_int_equal(delivered(&rig), 1);
    rig_free(&rig);
}

/* A node that starts behind a cut link must not talk through it before it is told. */
static void test_nothing_leaves_before_the_first_table(void **state) {
    struct rig rig = untold_rig();
    struct asked asked[2];

    begin(&rig, &asked[0], "/echo", LONG_MS);
    begin(&rig, &asked[1], "/echo", LONG_MS);
    (void)usleep(SLOW_MS * 1000);
    assert_int_equal(atomic_load(&rig.server->n_connections), 0);
    set(&rig, healthy, healthy);
    assert_true(end(&asked[0], OK, false) < LINK_FIRST_TABLE_MS);
    assert_true(end(&asked[1], OK, false) < LINK_FIRST_TABLE_MS);
    rig_free(&rig);
}

static void test_held_calls_end_with_the_client(void **state) {
    struct rig rig = rig_new();
    struct asked lost, late, cancelled;

    set(&rig, healthy, cut);
    begin(&rig, &lost, "/echo", LONG_MS);
    while (delivered(&rig) == 0) {
        (void)usleep(500);
    }
    set(&rig, (struct link_fault){.delay_ms = LINK_DELAY_MS_MAX}, cut);
    begin(&rig, &late, "/echo", LONG_MS);
    begin(&rig, &cancelled, "/echo", LONG_MS);
    peer_client_cancel(rig.client, cancelled.call);
    while (!atomic_load(&cancelled.is_done)) {
        (void)usleep(500);
    }
    peer_client_close(rig.client);
    assert_true(atomic_load(&lost.is_done) && atomic_load(&late.is_done));
    assert_false(lost.call->is_unsent);
    assert_true(late.call->is_unsent && cancelled.call->is_unsent);
    peer_call_free(lost.call);
    peer_call_free(late.call);
    peer_call_free(cancelled.call);
    rig_free(&rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_cut_link_takes_no_connection),
        cmocka_unit_test(test_a_cut_under_a_kept_connection),
        cmocka_unit_test(test_one_way_cuts),
        cmocka_unit_test(test_what_is_under_way_is_lost_too),
        cmocka_unit_test(test_healing_ends_the_waiting),
        cmocka_unit_test(test_delays_add_up),
        cmocka_unit_test(test_losses),
        cmocka_unit_test(test_nothing_leaves_before_the_first_table),
        cmocka_unit_test(test_held_calls_end_with_the_client),
    };

    (void)signal(SIGPIPE, SIG_IGN); /* of the test's own server */
    return cmocka_run_group_tests(tests, make_certificates, remove_certificates);
}
