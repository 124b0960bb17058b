/* The shipper, turn by turn, against a node and a peer that the test plays: what is sent when, what
 * is tried again after which failure, and that nothing stays behind. The clock is the test's; the
 * state, the batches and the other region are real. */
#include "replication/anti_entropy.h"
#include "replication/watermarks.h"
#include "tests/unit/replication/shipper_fakes.h"
#include "tests/unit/support/job_rig.h"

/* ---- The test's hand ---- */

static void shipper_begin(size_t n_told) {
    static const char *const told[] = {WEST};
    static char client; /* never looked into */
    const struct shipper_options options = {.region = EAST,
                                            .engine = fake.east.m.engines[0],
                                            .keyring = fake.east.keyring,
                                            .node = &the_node_ptr,
                                            .client = (struct peer_client *)(void *)&client,
                                            .world = &fake_world,
                                            .regions = n_told > 0 ? peer_names(told, n_told) : NULL,
                                            .scheduler = rig.scheduler = scheduler_new()};
    static struct anti_entropy_options comparisons;

    fake.shipper = shipper_new(&options);
    assert_non_null(fake.shipper);
    comparisons = (struct anti_entropy_options){fake.shipper, fake.compare_interval_ms};
    rig.bindings[JOB_COMPARISONS] = (struct job_binding){anti_entropy_job, &comparisons};
    rig.bindings[JOB_WATERMARKS] = (struct job_binding){watermarks_job, NULL};
    rig_start((struct job_host){EAST, &fake_world, options.engine, &the_node, options.keyring,
                                options.client, options.regions, false, false, NULL, NULL});
}

static int setup(void **state) {
    memset(&fake, 0, sizeof(fake));
    fake.now_ms = 1000;
    fake.is_leader = true;
    region_init(&fake.east, EAST);
    region_init(&fake.west, WEST);
    shipper_begin(0);
    return 0;
}

static unsigned tick(void) {
    unsigned wait_ms = 0;

    fake.tick(fake.tick_arg, &wait_ms);
    const uint64_t jobs_ms = rig.host.regions != NULL ? rig_run() : BELL_FOREVER;

    return jobs_ms < wait_ms ? (unsigned)jobs_ms : wait_ms;
}

enum reply { REPLY_TRULY, REPLY_UNREACHABLE, REPLY_REFUSED, REPLY_BUSY };

/* The first call that is under way comes back. */
static void reply(enum reply how) {
    struct peer_call *call = fake.calls[0];

    assert_true(fake.n_calls > 0);
    fake.n_calls--;
    memmove(&fake.calls[0], &fake.calls[1], fake.n_calls * sizeof(fake.calls[0]));
    call->code = how == REPLY_UNREACHABLE ? ERR_REGION_UNREACHABLE : OK;
    call->status = how == REPLY_REFUSED ? 400 : how == REPLY_BUSY ? 503 : 200;
    if (how == REPLY_TRULY && strcmp(call->path, COMPARE_PATH) == 0) {
        buf_fini(&call->response);
        assert_int_equal(
            region_answer(&fake.west, &fake.east, call->body.data, call->body.len, &call->response),
            OK);
    } else if (how == REPLY_TRULY) {
        assert_int_equal(
            region_receive(&fake.west, EAST, call->body.data, call->body.len, &call->response), OK);
    }
    call->done_cb(call);
    fake.is_woken = true;
}

/* Time goes on for `ms`; every call is answered like this. */
static void run(uint64_t ms, enum reply how) {
    uint64_t end_ms = fake.now_ms + ms;

    while (fake.now_ms < end_ms) {
        unsigned wait_ms;
        fake.is_woken = false;
        wait_ms = tick();
        if (fake.n_calls > 0) {
            reply(how);
        }
        fake.now_ms += fake.is_woken || wait_ms == 0 ? 1 : wait_ms;
    }
}

static void shipper_end(void) {
    scheduler_stop(rig.scheduler);
    while (fake.n_calls > 0) {
        reply(REPLY_UNREACHABLE);
    }
    rig_stop();
    fake.tick(fake.tick_arg, NULL);
    shipper_free(fake.shipper);
}

static int teardown(void **state) {
    shipper_end();
    region_fini(&fake.east);
    region_fini(&fake.west);
    return 0;
}

static void create_untold(const char *name, const char *text) {
    expect_ok(region_create(
        &fake.east,
        &(struct call){
            .name = name, .suffix = "AAAAAA", .token = "t1", .text = text, .targets = {WEST}}));
}

static void create(const char *name, const char *text) {
    create_untold(name, text);
    shipper_dirty(fake.shipper, WEST);
}

static void put_untold(const char *name, const char *token) {
    expect_ok(region_put(
        &fake.east,
        &(struct call){.name = name, .suffix = "AAAAAA", .token = token, .text = token}));
}

static void put(const char *name, const char *token) {
    put_untold(name, token);
    shipper_dirty(fake.shipper, WEST);
}

static void expect_status(const char *name, int status) {
    assert_int_equal(region_link_status(&fake.east, name, WEST), status);
}

/* ---- The tests ---- */

static void test_ships_once_and_rests(void **state) {
    create("a", "x");
    create("b", "y");
    (void)tick();
    assert_int_equal(fake.n_calls, 1); /* both in one batch */
    (void)tick();
    assert_int_equal(fake.n_calls, 1); /* what is under way is not sent twice */
    reply(REPLY_TRULY);
    run(20000, REPLY_TRULY);
    expect_status("a", LINK_IN_SYNC);
    expect_status("b", LINK_IN_SYNC);
    assert_int_equal(fake.n_called, 1);
}

static void test_a_write_under_way_is_shipped_after(void **state) {
    create("a", "x");
    (void)tick();
    put("a", "t2");
    (void)tick();
    assert_int_equal(fake.n_calls, 1);
    reply(REPLY_TRULY);
    run(100, REPLY_TRULY);
    expect_status("a", LINK_IN_SYNC);
    assert_int_equal(fake.n_called, 2);
}

static void test_an_outage_backs_off_and_ends(void **state) {
    size_t n;

    create("a", "x");
    run(20000, REPLY_UNREACHABLE);
    expect_status("a", LINK_IN_PROGRESS);
    assert_in_range(fake.n_called, 8, 30);
    n = fake.n_called;
    run(LIMIT_SHIP_BACKOFF_MS_MAX + 100, REPLY_TRULY);
    expect_status("a", LINK_IN_SYNC);
    assert_int_equal(fake.n_called, n + 1);
    put("a", "t2"); /* nothing of the outage is left */
    (void)tick();
    assert_int_equal(fake.n_calls, 1);
}

static void test_a_refusal_is_not_insisted_on(void **state) {
    create("a", "x");
    run(60000, REPLY_REFUSED);
    assert_in_range(fake.n_called, 3, 7);
    run(15000, REPLY_TRULY);
    expect_status("a", LINK_IN_SYNC);
}

static void test_an_overloaded_peer_is_spared(void **state) {
    create("a", "x");
    run(20000, REPLY_BUSY);
    assert_in_range(fake.n_called, 8, 30);
}

/* The peer answers each time, but this group cannot record it: the same must not be shipped again
 * and again as fast as the peer can answer. */
static void expect_local_back_off(enum node_mode mode) {
    size_t n;

    create("a", "x");
    fake.mode = mode;
    run(20000, REPLY_TRULY);
    assert_in_range(fake.n_called, 8, 30);
    expect_status("a", LINK_IN_PROGRESS);
    fake.mode = NODE_APPLIES;
    run(LIMIT_SHIP_BACKOFF_MS_MAX + 100, REPLY_TRULY);
    expect_status("a", LINK_IN_SYNC);
    n = fake.n_called;
    put("a", "t2");
    (void)tick();
    assert_int_equal(fake.n_called, n + 1);
}

static void test_a_group_that_cannot_commit(void **state) {
    expect_local_back_off(NODE_FORGETS);
}

static void test_a_group_that_refuses(void **state) {
    expect_local_back_off(NODE_REFUSES);
}

static void test_leadership_goes_and_comes(void **state) {
    create("a", "x");
    (void)tick();
    fake.is_leader = false;
    (void)tick();
    reply(REPLY_TRULY); /* the answer is nobody's any more */
    run(5000, REPLY_TRULY);
    expect_status("a", LINK_IN_PROGRESS);
    assert_int_equal(fake.n_called, 1);
    fake.is_leader = true;
    run(100, REPLY_TRULY); /* without a word from the state machine */
    expect_status("a", LINK_IN_SYNC);
    assert_int_equal(fake.n_called, 2);
}

static void tell(const char *name) {
    struct outbox_key key = {.account = ACCOUNT, .suffix = "AAAAAA"};

    (void)snprintf(key.name, sizeof(key.name), "%s", name);
    shipper_due(fake.shipper, WEST, &key);
}

/* Entries that are told go without a scan, each once, and again when they changed meanwhile. */
static void test_entries_that_are_told(void **state) {
    (void)tick(); /* a leader looks at everything once */
    create_untold("a", "x");
    create_untold("b", "x"); /* of which nobody tells */
    tell("a");
    tell("a");
    (void)tick();
    assert_int_equal(fake.n_calls, 1);
    put_untold("a", "t2");
    tell("a");
    (void)tick();
    assert_int_equal(fake.n_calls, 1);
    reply(REPLY_TRULY);
    run(10, REPLY_TRULY);
    expect_status("a", LINK_IN_SYNC);
    assert_int_equal(fake.n_called, 2);
    expect_status("b", LINK_IN_PROGRESS);
    run(LIMIT_SHIP_SWEEP_MS, REPLY_TRULY); /* nothing depends on being told */
    expect_status("b", LINK_IN_SYNC);
}

/* Other work wakes the shipper between two sweeps: the next one is not put off. */
static void test_sweeps_come_on_time(void **state) {
    (void)tick();
    create_untold("a", "x");
    fake.now_ms += LIMIT_SHIP_SWEEP_MS - 100;
    assert_in_range(tick(), 1, 100);
    fake.now_ms += 100;
    (void)tick();
    assert_int_equal(fake.n_calls, 1);
}

/* More than are remembered, and those of a region that is away: a scan finds them. */
static void test_too_many_are_told(void **state) {
    enum { SECRETS = 600 };
    char name[32];

    for (int turn = 0; turn < 2; turn++) {
        run(10, turn == 0 ? REPLY_TRULY : REPLY_UNREACHABLE);
        for (int i = 0; i < SECRETS; i++) {
            (void)snprintf(name, sizeof(name), "s%d-%03d", turn, i);
            create_untold(name, "x");
            tell(name);
        }
        run(200, turn == 0 ? REPLY_TRULY : REPLY_UNREACHABLE);
        run(turn == 0 ? 10 : LIMIT_SHIP_BACKOFF_MS_MAX, REPLY_TRULY);
        for (int i = 0; i < SECRETS; i++) {
            (void)snprintf(name, sizeof(name), "s%d-%03d", turn, i);
            expect_status(name, LINK_IN_SYNC);
        }
    }
}

/* What is written while a backlog goes does not wait for its end. */
static void test_what_is_new_passes_a_backlog(void **state) {
    enum { SECRETS = 3000 };
    char name[16];

    for (int i = 0; i < SECRETS; i++) {
        (void)snprintf(name, sizeof(name), "s%04d", i);
        create_untold(name, "x");
    }
    shipper_dirty(fake.shipper, WEST);
    (void)tick();
    create_untold("z", "x");
    tell("z");
    reply(REPLY_TRULY);
    (void)tick();
    (void)tick();
    while (fake.n_calls > 0) {
        reply(REPLY_TRULY);
    }
    (void)tick();
    expect_status("z", LINK_IN_SYNC);
    expect_status("s2999", LINK_IN_PROGRESS);
    run(1000, REPLY_TRULY);
    expect_status("s2999", LINK_IN_SYNC);
}

/* A backlog goes in several batches side by side, of large values fewer; every entry once. */
static void test_a_backlog(void **state) {
    enum { SECRETS = 170, TEXT = 60000, A_BATCH = LIMIT_BATCH_BYTES / TEXT };
    char *text = malloc(TEXT + 1);
    char name[16];

    memset(text, 'x', TEXT);
    text[TEXT] = '\0';
    for (int i = 0; i < SECRETS; i++) {
        (void)snprintf(name, sizeof(name), "s%03d", i);
        create(name, text);
    }
    free(text);
    (void)tick();
    assert_in_range(fake.n_calls, 2, LIMIT_BATCHES_IN_FLIGHT / 2);
    for (size_t i = 0; i < fake.n_calls; i++) {
        assert_in_range(fake.calls[i]->body.len, LIMIT_BATCH_BYTES / 2, LIMIT_BATCH_BYTES);
    }
    reply(REPLY_UNREACHABLE); /* the first is lost, the others are not */
    run(10000, REPLY_TRULY);
    for (int i = 0; i < SECRETS; i++) {
        (void)snprintf(name, sizeof(name), "s%03d", i);
        expect_status(name, LINK_IN_SYNC);
    }
    assert_in_range(fake.n_called, SECRETS / A_BATCH, SECRETS / A_BATCH + 3);
}

/* Clients may name regions that nobody knows, and what is due there waits for ever. It must not
 * keep a new leader from the peers that there are. */
static void test_made_up_regions_do_not_crowd_out_a_peer(void **state) {
    enum { SECRETS = 6 };
    char regions[SECRETS * LIMIT_REPLICAS][16];
    struct call call = {.suffix = "AAAAAA", .token = "t1"};

    for (size_t i = 0; i < ARRAY_LEN(regions); i++) {
        (void)snprintf(regions[i], sizeof(regions[i]), "aa-%zu", i); /* sorts before WEST */
    }
    for (size_t i = 0; i < SECRETS; i++) {
        char name[16];
        (void)snprintf(name, sizeof(name), "m%zu", i);
        call.name = name;
        for (size_t k = 0; k < LIMIT_REPLICAS; k++) {
            call.targets[k] = regions[i * LIMIT_REPLICAS + k];
        }
        expect_ok(region_create(&fake.east, &call));
        expect_ok(do_remove(&fake.east.m, &call));
    }
    create("a", "x");
    shipper_end(); /* a leader that knows the outbox alone */
    shipper_begin(0);
    run(100, REPLY_TRULY);
    expect_status("a", LINK_IN_SYNC);
}

static void test_a_paused_region(void **state) {
    create("a", "x");
    (void)tick();
    fake.is_paused = true;
    put("a", "t2");
    reply(REPLY_TRULY); /* what was on its way has arrived */
    run(20000, REPLY_TRULY);
    assert_int_equal(fake.n_called, 1);
    expect_status("a", LINK_IN_PROGRESS);
    fake.is_leader = false; /* and for the next leader */
    (void)tick();
    fake.is_leader = true;
    run(20000, REPLY_TRULY);
    assert_int_equal(fake.n_called, 1);
    fake.is_paused = false;
    shipper_dirty(fake.shipper, NULL); /* as the node says when a command has changed it */
    (void)tick();
    assert_int_equal(fake.n_called, 2);
    run(100, REPLY_TRULY);
    expect_status("a", LINK_IN_SYNC);
}

/* Links fail while nobody knows the region, removals wait; both go on when it is added again, also
 * where one has to wait for the other. */
static void test_a_region_that_comes_back(void **state) {
    const struct call link = {.name = "b", .targets = {WEST}};

    create("a", "x");
    create("b", "x");
    run(100, REPLY_TRULY);
    fake.is_removed = true;
    put("a", "t2");
    expect_ok(do_remove(&fake.east.m, &link));
    expect_ok(do_delete(&fake.east.m, &(struct call){.name = "b", .force = true}));
    expect_ok(region_create(
        &fake.east,
        &(struct call){
            .name = "b", .suffix = "BBBBBB", .token = "t1", .text = "new", .targets = {WEST}}));
    run(20000, REPLY_TRULY);
    expect_status("a", LINK_FAILED);
    expect_status("b", LINK_FAILED);
    assert_int_equal(fake.n_called, 1);
    fake.is_removed = false;
    shipper_dirty(fake.shipper, NULL);
    run(2 * LIMIT_SHIP_SWEEP_MS, REPLY_TRULY);
    expect_status("a", LINK_IN_SYNC);
    expect_status("b", LINK_IN_SYNC);
}

/* Nobody knew it when the batch was made, and everybody does when that is recorded. */
static void test_a_region_that_comes_back_meanwhile(void **state) {
    create("a", "x");
    fake.is_removed = true;
    fake.mode = NODE_TAKES_TIME;
    (void)tick();
    assert_non_null(fake.late);
    fake.is_removed = false;
    shipper_dirty(fake.shipper, NULL);
    (void)tick();
    fake.mode = NODE_APPLIES;
    assert_int_equal(node_propose(&the_node, fake.late), OK);
    run(2 * LIMIT_SHIP_SWEEP_MS, REPLY_TRULY);
    expect_status("a", LINK_IN_SYNC);
}

/* One that failed for another reason is left alone. */
static void test_other_failures_stay(void **state) {
    size_t n;

    expect_ok(region_create(
        &fake.west, &(struct call){.name = "a", .suffix = "CCCCCC", .token = "t1", .text = "w"}));
    create("a", "x");
    run(100, REPLY_TRULY);
    expect_status("a", LINK_FAILED);
    n = fake.n_called;
    shipper_dirty(fake.shipper, NULL);
    run(20000, REPLY_TRULY);
    assert_int_equal(fake.n_called, n);
    expect_status("a", LINK_FAILED);
}

/* ---- How much of a region another one has ---- */

static int setup_told(void **state) {
    (void)setup(state);
    shipper_end();
    shipper_begin(1);
    return 0;
}

/* What WEST knows: complete as of a moment between these two of the test's clock. */
static void expect_watermark(uint64_t after_ms, uint64_t until_ms, uint64_t waiting) {
    Redoubt__Watermark *watermark = NULL;

    assert_int_equal(view_watermark(machine_view(&fake.west.m), EAST, &watermark), OK);
    assert_non_null(watermark);
    assert_in_range(watermark->complete_ms - KIT_NOW, after_ms, until_ms);
    assert_int_equal(watermark->waiting, waiting);
    redoubt__watermark__free_unpacked(watermark, NULL);
}

static void test_a_region_at_rest_is_complete(void **state) {
    run(100, REPLY_TRULY);
    assert_int_equal(fake.n_called, 1);
    expect_watermark(1000, 1000, 0);
    run(60000, REPLY_TRULY);
    assert_in_range(fake.n_called, 6, 8);
    expect_watermark(50000, fake.now_ms, 0);
}

static void test_what_waits_is_told(void **state) {
    struct peer_call *batch;
    uint64_t changed_ms;

    run(100, REPLY_TRULY);
    changed_ms = fake.now_ms;
    fake.east.m.now_ms = KIT_NOW + (int64_t)changed_ms;
    create("a", "x");
    (void)tick();
    assert_int_equal(fake.n_calls, 1); /* the batch, which takes its time */
    fake.now_ms += 2000;
    (void)tick();
    assert_int_equal(fake.n_calls, 2);
    batch = fake.calls[0];
    fake.calls[0] = fake.calls[1];
    fake.calls[1] = batch;
    reply(REPLY_TRULY);
    expect_watermark(changed_ms - 1, changed_ms - 1, 1);
    run(3000, REPLY_TRULY);
    expect_watermark(changed_ms + 2000, fake.now_ms, 0);
    expect_status("a", LINK_IN_SYNC);
}

/* The region is new: nothing of what failed without it is there yet. */
static void test_links_of_a_new_region_are_missing(void **state) {
    Redoubt__Watermark *watermark = NULL;

    fake.is_removed = true;
    create("a", "x");
    (void)tick();
    expect_status("a", LINK_FAILED);
    fake.is_removed = false;
    run(5000, REPLY_TRULY); /* nobody has told the shipper: they are not sent yet */
    assert_int_equal(view_watermark(machine_view(&fake.west.m), EAST, &watermark), OK);
    assert_null(watermark);
    shipper_dirty(fake.shipper, NULL);
    run(LIMIT_WATERMARKS_IDLE_MS + 1000, REPLY_TRULY);
    expect_status("a", LINK_IN_SYNC);
    expect_watermark(5000, fake.now_ms, 0);
}

/* A promoted secret is replicated back to where it came from: its link waits behind the notice, and
 * has no entry of its own. */
static void test_what_waits_behind_a_notice(void **state) {
    const struct call primary = {
        .name = "a", .suffix = "AAAAAA", .token = "t1", .text = "x", .targets = {EAST}};
    const struct call back = {.name = "a", .targets = {WEST}, .force = true};
    struct peer_call *notice;

    expect_ok(region_create(&fake.west, &primary));
    (void)region_exchange(&fake.west, &fake.east);
    run(100, REPLY_TRULY);
    expect_watermark(1000, 1000, 0);
    expect_ok(do_promote(&fake.east.m, &(struct call){.name = "a"}));
    expect_ok(do_add(&fake.east.m, &back));
    shipper_dirty(fake.shipper, WEST);
    (void)tick();
    fake.now_ms += 2000;
    (void)tick();
    assert_int_equal(fake.n_calls, 2);
    notice = fake.calls[0];
    fake.calls[0] = fake.calls[1];
    fake.calls[1] = notice;
    reply(REPLY_TRULY);
    expect_watermark(1000, 1100, 1);
    run(20000, REPLY_TRULY);
    expect_watermark(10000, fake.now_ms, 0);
    expect_status("a", LINK_IN_SYNC);
}

static void answer_ticket(enum errc code) {
    struct ticket *ticket = fake.ticket;

    assert_non_null(ticket);
    fake.ticket = NULL;
    ticket->code = code;
    ticket->done_cb(ticket);
}

/* A leader that is one no more says nothing, whatever it believes. */
static void test_only_what_is_current_is_told(void **state) {
    uint64_t asked_ms;

    fake.asks = true;
    run(5000, REPLY_TRULY);
    assert_int_equal(fake.n_called, 0);
    answer_ticket(ERR_UNAVAILABLE);
    (void)tick();
    assert_null(fake.ticket); /* not at once again */
    fake.now_ms += LIMIT_WATERMARKS_BUSY_MS;
    asked_ms = fake.now_ms;
    (void)tick();
    fake.now_ms += 700;
    answer_ticket(OK);
    run(100, REPLY_TRULY);
    assert_int_equal(fake.n_called, 1);
    expect_watermark(asked_ms, asked_ms, 0);
}

static void test_a_region_that_is_away_is_asked_first(void **state) {
    run(40000, REPLY_UNREACHABLE); /* after 1, 2, 4, 8, 10, 10 s */
    assert_in_range(fake.n_called, 6, 7);
    run(LIMIT_WATERMARKS_IDLE_MS + 1000, REPLY_TRULY);
    expect_watermark(40000, fake.now_ms, 0);
}

/* ---- Comparisons ---- */

enum { MINUTE = 60 * 1000, HOUR = 60 * MINUTE };

static void raise_level(void) {
    Redoubt__SetLevel set = REDOUBT__SET_LEVEL__INIT;

    set.has_level = true;
    set.level = command_levels.newest;
    expect_ok(machine_apply(&fake.east.m, COMMAND_SET_LEVEL, &set.base));
}

/* A shipper that compares, and a replica of "a". */
static void begin_comparing(uint64_t interval_ms) {
    shipper_end();
    fake.compare_interval_ms = interval_ms;
    shipper_begin(1);
    create("a", "x");
    run(100, REPLY_TRULY);
    expect_status("a", LINK_IN_SYNC);
}

static void lose_the_replica(void) {
    Redoubt__Secret *secret = machine_secret(&fake.west.m, "a");

    txn_delete_secret(fake.west.m.txns[0], ACCOUNT, secret);
    txn_commit(fake.west.m.txns[0], ++fake.west.m.index);
    redoubt__secret__free_unpacked(secret, NULL);
}

static bool has_replica(void) {
    Redoubt__Secret *secret = machine_secret(&fake.west.m, "a");
    bool has = secret != NULL;

    redoubt__secret__free_unpacked(secret, NULL);
    return has;
}

static void test_a_comparison_makes_good(void **state) {
    begin_comparing(HOUR);
    raise_level();
    lose_the_replica();
    run(LIMIT_COMPARE_FIRST_MS / 2, REPLY_TRULY); /* a new leader has better things to do */
    assert_int_equal(fake.n_compared, 0);
    run(LIMIT_COMPARE_FIRST_MS, REPLY_TRULY);
    assert_int_equal(fake.n_compared, 1);
    assert_true(has_replica());
    expect_status("a", LINK_IN_SYNC);
    run(HOUR - 2 * MINUTE, REPLY_TRULY);
    assert_int_equal(fake.n_compared, 1);
    lose_the_replica();
    run(3 * MINUTE, REPLY_TRULY);
    assert_int_equal(fake.n_compared, 2);
    assert_true(has_replica());
    expect_opens(&fake.west, "a", "AAAAAA", "t1", "x");
}

static void test_a_long_comparison_takes_its_time(void **state) {
    enum { SECRETS = 5 * LIMIT_COMPARE_LINKS };
    char name[16];

    begin_comparing(1000); /* far less than it takes */
    for (int i = 0; i < SECRETS; i++) {
        (void)snprintf(name, sizeof(name), "s%04d", i);
        create(name, "x");
    }
    run(3000, REPLY_TRULY);
    fake.n_compared = 0;
    run(30000, REPLY_TRULY);
    assert_in_range(fake.n_compared, 60, 30000 / LIMIT_COMPARE_PAUSE_MS);
}

static void test_no_comparison_with_a_region_that_is_away(void **state) {
    begin_comparing(10000);
    put("a", "t2");
    run(MINUTE, REPLY_UNREACHABLE);
    assert_int_equal(fake.n_compared, 0);
    run(MINUTE, REPLY_TRULY);
    assert_in_range(fake.n_compared, 3, 6);
    fake.n_compared = 0;
    run(MINUTE, REPLY_UNREACHABLE); /* nothing is due: the question finds it out */
    assert_in_range(fake.n_compared, 3, 6);
}

static void test_an_older_release_is_asked_once_a_round(void **state) {
    begin_comparing(HOUR);
    run(3 * (uint64_t)HOUR, REPLY_REFUSED);
    assert_int_equal(fake.n_compared, 3);
}

static void test_a_paused_region_is_not_compared(void **state) {
    begin_comparing(10000);
    fake.is_paused = true;
    run(MINUTE, REPLY_TRULY);
    assert_int_equal(fake.n_compared, 0);
    fake.is_paused = false;
    run(MINUTE, REPLY_TRULY);
    assert_in_range(fake.n_compared, 3, 6);
}

static void expect_cure_is_tried_again(enum node_mode mode) {
    begin_comparing(HOUR);
    raise_level();
    lose_the_replica();
    fake.mode = mode;
    run(5 * MINUTE, REPLY_TRULY);
    assert_in_range(fake.n_compared, 4, 6); /* later each time */
    assert_false(has_replica());
    fake.mode = NODE_APPLIES;
    run(5 * MINUTE, REPLY_TRULY);
    assert_true(has_replica());
}

static void test_a_cure_that_is_refused(void **state) {
    expect_cure_is_tried_again(NODE_REFUSES);
}

static void test_a_cure_that_is_lost(void **state) {
    expect_cure_is_tried_again(NODE_FORGETS);
}

static void test_a_comparison_ends_with_leadership(void **state) {
    begin_comparing(10000);
    while (fake.n_compared == 0) {
        fake.now_ms += 100;
        (void)tick();
    }
    fake.is_leader = false;
    (void)tick();
    reply(REPLY_TRULY);
    run(MINUTE, REPLY_TRULY);
    assert_int_equal(fake.n_compared, 1);
    fake.is_leader = true;
    run(MINUTE, REPLY_TRULY);
    assert_in_range(fake.n_compared, 4, 7);
    fake.n_compared = 0;
    while (fake.n_compared == 0) { /* and with the process */
        fake.now_ms += 100;
        (void)tick();
    }
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)
#define TOLD(f) cmocka_unit_test_setup_teardown(f, setup_told, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_ships_once_and_rests),
        TEST(test_a_write_under_way_is_shipped_after),
        TEST(test_an_outage_backs_off_and_ends),
        TEST(test_a_refusal_is_not_insisted_on),
        TEST(test_an_overloaded_peer_is_spared),
        TEST(test_a_group_that_cannot_commit),
        TEST(test_a_group_that_refuses),
        TEST(test_leadership_goes_and_comes),
        TEST(test_entries_that_are_told),
        TEST(test_sweeps_come_on_time),
        TEST(test_too_many_are_told),
        TEST(test_what_is_new_passes_a_backlog),
        TEST(test_a_backlog),
        TEST(test_a_paused_region),
        TEST(test_a_region_that_comes_back),
        TEST(test_a_region_that_comes_back_meanwhile),
        TEST(test_other_failures_stay),
        TEST(test_made_up_regions_do_not_crowd_out_a_peer),
        TOLD(test_a_region_at_rest_is_complete),
        TOLD(test_what_waits_is_told),
        TOLD(test_links_of_a_new_region_are_missing),
        TOLD(test_what_waits_behind_a_notice),
        TOLD(test_only_what_is_current_is_told),
        TOLD(test_a_region_that_is_away_is_asked_first),
        TEST(test_a_comparison_makes_good),
        TEST(test_a_long_comparison_takes_its_time),
        TEST(test_no_comparison_with_a_region_that_is_away),
        TEST(test_an_older_release_is_asked_once_a_round),
        TEST(test_a_paused_region_is_not_compared),
        TEST(test_a_cure_that_is_refused),
        TEST(test_a_cure_that_is_lost),
        TEST(test_a_comparison_ends_with_leadership),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
