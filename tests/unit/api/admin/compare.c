/* Comparisons at the listeners, over the fakes of the administrator's listener and one of the
 * comparison itself: who may ask for what, in how many turns, what is proposed, and what is said.
 */
#include "tests/unit/api/admin/admin_fakes.h"
#include "tests/unit/support/open_keyring.h"
#include "tests/unit/support/peer_names.h"

#include <stdio.h>

#include "api/listeners/admin_listener.h"
#include "api/listeners/peer_listener.h"
#include "replication/compare_report.h"

#define ACCOUNT_TEXT "123456789012"

enum { TURNS = 3 };

static const char *const peers[] = {"eu-west-1"};
static struct service service;
static struct exchange exchange;

/* --- the comparison that is played --- */

static struct {
    unsigned turns; /* until something is ready */
    enum errc code; /* of all of it */
    struct name_place after;
    bool has_salt;
    char other[LIMIT_REGION_NAME + 1];
    size_t n;    /* differences that are found */
    bool is_cut; /* the answer ends before the range does */
    bool removes_orphans;
    unsigned listings; /* not freed */
} play;

const char *difference_name(enum difference_kind kind) {
    static const char *const names[] = {"missing", "older",  "differs",
                                        "newer",   "orphan", "damaged"};

    return names[kind];
}
bool compare_range_init(struct compare_range *ret, const struct name_place *after,
                        const uint8_t salt[COMPARE_SALT]) {
    memset(ret, 0, sizeof(*ret));
    buf_init(&ret->body, 64);
    play.after = after != NULL ? *after : (struct name_place){.name = ""};
    play.has_salt = salt != NULL && salt[0] == 0xab && salt[COMPARE_SALT - 1] == 0xab;
    return true;
}
void compare_range_fini(struct compare_range *range) {
    buf_fini(&range->body);
}
enum errc compare_ask(const struct compare_eyes *eyes, struct compare_range *range,
                      struct err *err) {
    assert_string_equal(eyes->region, "us-east-1");
    (void)snprintf(play.other, sizeof(play.other), "%s", eyes->other);
    range->is_ready = ++play.turns % TURNS == 0;
    range->n = range->is_cut ? 4 : 5;
    range->unsettled = (struct compare_unsettled){.waiting = range->is_cut ? 1 : 2, .failed = 3};
    buf_append_str(&range->body, range->is_ready ? "question" : "");
    return play.code == OK ? OK : err_set(err, play.code, "the store is damaged");
}
bool compare_range_cut(struct compare_range *range, const struct name_place *next) {
    assert_string_equal(next->name, "m \"x\"");
    range->is_cut = play.is_cut;
    range->is_ready = !play.is_cut;
    return play.is_cut;
}
enum errc compare_judge(const struct compare_eyes *eyes, const struct compare_range *range,
                        const uint8_t *data, size_t len, struct differences *ret, struct err *err) {
    assert_int_equal(len, strlen("answer"));
    assert_memory_equal(data, "answer", len);
    *ret = (struct differences){.items = calloc(play.n + 1, sizeof(*ret->items)),
                                .n = play.n,
                                .next = {ACCOUNT_TEXT, "m \"x\""}};
    for (size_t i = 0; i < play.n; i++) {
        ret->items[i] = (struct difference){.kind = DIFFERENCE_OLDER,
                                            .place = {ACCOUNT_TEXT, "db"},
                                            .suffix = "AbCdEf",
                                            .revision = 4,
                                            .replica_revision = 2};
    }
    return play.code == OK ? OK : play.code;
}
void compare_renewal(const struct differences *differences, const char *to, int64_t now_ms,
                     bool removes_orphans, struct renewal *ret) {
    memset(ret, 0, sizeof(*ret));
    redoubt__links_renew__init(&ret->command);
    ret->command.n_items = differences->n;
    play.removes_orphans = removes_orphans;
}

struct compare_listing {
    int unused;
};
enum errc compare_listing_new(const struct compare_eyes *eyes, const uint8_t *data, size_t len,
                              struct compare_listing **ret, struct err *err) {
    (void)snprintf(play.other, sizeof(play.other), "%s", eyes->other);
    if (play.code == OK) {
        *ret = calloc(1, sizeof(**ret));
        play.listings++;
    }
    return play.code;
}
void compare_listing_free(struct compare_listing *listing) {
    play.listings -= listing != NULL ? 1 : 0;
    free(listing);
}
enum errc compare_listing_go_on(struct compare_listing *listing, const struct compare_eyes *eyes,
                                bool *ret_is_done, struct err *err) {
    *ret_is_done = ++play.turns == TURNS;
    return play.code;
}
void compare_listing_write(struct compare_listing *listing, const char *region, struct buf *out) {
    buf_append_str(out, "listing");
}

/* --- driving it --- */

static int setup(void **state) {
    memset(&fake, 0, sizeof(fake));
    memset(&play, 0, sizeof(play));
    memset(&exchange, 0, sizeof(exchange));
    exchange.peer_region = "";
    service = (struct service){.region = "us-east-1",
                               .world = &world,
                               .regions = peer_names(peers, 1),
                               .keyring = open_keyring()};
    fake.status = (struct node_status){.role = "leader", .id = SELF, .leader = SELF, .level = 4};
    return 0;
}

static int teardown(void **state) {
    assert_int_equal(exchange.replies, 1);
    assert_true(fake.posted == NULL && fake.ticket == NULL && fake.proposal == NULL &&
                fake.call == NULL);
    assert_int_equal(fake.views, 0);
    assert_int_equal(play.listings, 0);
    assert_false(fake.timer_runs || fake.again_runs);
    return 0;
}

static void load(const char *path, const char *body) {
    char text[2048];

    (void)snprintf(text, sizeof(text),
                   "POST %s HTTP/1.1\r\nHost: h\r\nContent-Length: %zu\r\n\r\n%s", path,
                   strlen(body), body);
    assert_int_equal(http_request_read((const uint8_t *)text, strlen(text), &exchange.request), OK);
}

static void ask(const char *path, const char *body) {
    load(path, body);
    admin_handle(&exchange, &service);
}

static void knock(const char *region, const char *path, const char *body) {
    load(path, body);
    exchange.peer_region = region;
    peer_handle(&exchange, &service);
}

static void run_posted(void) {
    struct worker_task *task = fake.posted;

    assert_non_null(task);
    fake.posted = NULL;
    task->run(task);
}

static void we_lead(void) {
    struct ticket *ticket = fake.ticket;

    assert_non_null(ticket);
    fake.ticket = NULL;
    ticket->leader = SELF;
    ticket->is_self = true;
    ticket->done_cb(ticket);
    run_posted();
}

/* Turn after turn, until the other region is asked. */
static void gather(void) {
    we_lead();
    for (int i = 1; i < TURNS; i++) {
        assert_null(fake.call);
        run_posted();
    }
    assert_non_null(fake.call);
    assert_string_equal(fake.call->region, "eu-west-1");
    assert_string_equal(fake.call->path, "/v1/compare");
    assert_int_equal(fake.call->body.len, strlen("question"));
}

static void answered(enum errc code, int status, const char *body) {
    struct peer_call *call = fake.call;

    assert_non_null(call);
    fake.call = NULL;
    call->code = code;
    call->status = status;
    buf_init(&call->response, 4096);
    buf_append_str(&call->response, body);
    call->done_cb(call);
    run_posted();
}

static void committed(void) {
    struct proposal *proposal = fake.proposal;

    assert_non_null(proposal);
    fake.proposal = NULL;
    proposal->result = malloc(sizeof(*proposal->result));
    redoubt__result__init(proposal->result);
    proposal->done_cb(proposal);
    run_posted();
}

static void expect(int status, const char *part) {
    assert_int_equal(exchange.replies, 1);
    if (exchange.status != status || strstr(exchange.body, part) == NULL) {
        fail_msg("expected %d with %s, got %d: %s", status, part, exchange.status, exchange.body);
    }
}

/* --- the administrator's listener --- */

static void test_a_piece(void **state) {
    struct compare_page page;

    play.n = 2;
    ask("/v1/regions/compare", "{\"region\":\"eu-west-1\",\"after\":\"" ACCOUNT_TEXT "/a/b\"}");
    gather();
    assert_string_equal(play.other, "eu-west-1");
    assert_string_equal(play.after.account, ACCOUNT_TEXT);
    assert_string_equal(play.after.name, "a/b");
    assert_false(play.has_salt);
    answered(OK, 200, "answer");
    expect(200, "\"kind\":\"older\"");
    assert_int_equal(
        compare_page_read((const uint8_t *)exchange.body, strlen(exchange.body), &page), OK);
    assert_string_equal(page.from, "us-east-1");
    assert_string_equal(page.to, "eu-west-1");
    assert_true(page.links == 5 && page.renewed == 0 && page.n == 2 && !page.is_done);
    assert_true(page.has_unsettled && page.unsettled.waiting == 2 && page.unsettled.failed == 3);
    assert_int_equal(page.items[1].kind, DIFFERENCE_OLDER);
    assert_string_equal(page.items[1].place.name, "db");
    assert_true(page.items[1].revision == 4 && page.items[1].replica_revision == 2);
    assert_string_equal(page.next.name, "m \"x\"");
    compare_page_fini(&page);
}

/* What lies behind the answer's end is counted with the next piece. */
static void test_an_answer_to_a_part(void **state) {
    play.n = 1;
    play.is_cut = true;
    ask("/v1/regions/compare", "{\"region\":\"eu-west-1\",\"how\":\"heal\"}");
    gather();
    answered(OK, 200, "answer");
    for (int i = 1; i < TURNS; i++) {
        assert_null(fake.proposal);
        run_posted();
    }
    assert_int_equal(fake.type, COMMAND_LINKS_RENEW);
    committed();
    expect(200, "\"links\":4,\"renewed\":1,\"waiting\":1,\"failed\":3");
}

static void test_values_and_healing(void **state) {
    play.n = 1;
    ask("/v1/regions/compare", "{\"region\":\"eu-west-1\",\"how\":\"values heal\"}");
    gather();
    assert_true(play.has_salt);
    answered(OK, 200, "answer");
    assert_int_equal(fake.type, COMMAND_LINKS_RENEW);
    assert_false(play.removes_orphans);
    committed();
    expect(200, "\"renewed\":1");
}

static void test_orphans_go_by_their_own_word(void **state) {
    play.n = 1;
    ask("/v1/regions/compare", "{\"region\":\"eu-west-1\",\"how\":\"heal orphans\"}");
    gather();
    answered(OK, 200, "answer");
    assert_true(play.removes_orphans);
    committed();
    expect(200, "\"renewed\":1");
}

static void test_nothing_to_heal(void **state) {
    ask("/v1/regions/compare", "{\"region\":\"eu-west-1\",\"how\":\"heal\"}");
    gather();
    answered(OK, 200, "answer");
    expect(200, "\"renewed\":0");
}

static void expect_other_region(enum errc code, int status, int expected, const char *part) {
    (void)setup(NULL);
    ask("/v1/regions/compare", "{\"region\":\"eu-west-1\"}");
    gather();
    answered(code, status, "no");
    expect(expected, part);
    (void)teardown(NULL);
}

static void test_what_the_other_region_says(void **state) {
    expect_other_region(ERR_REGION_UNREACHABLE, 0, 503, "Region eu-west-1 cannot be reached");
    expect_other_region(OK, 404, 409, "runs another release");
    expect_other_region(OK, 403, 403, "does not know us-east-1 as a peer");
    expect_other_region(OK, 503, 503, "does not answer now");
}

static void expect_refused(const char *body, int status, const char *part) {
    (void)setup(NULL);
    ask("/v1/regions/compare", body);
    expect(status, part);
    (void)teardown(NULL);
}

static void test_what_is_no_question(void **state) {
    expect_refused("{}", 400, "the name of another region");
    expect_refused("{\"region\":\"us-east-1\"}", 400, "is this region itself");
    expect_refused("{\"region\":\"ap-south-1\"}", 400, "ap-south-1 is not a peer of us-east-1");
    expect_refused("{\"region\":\"eu-west-1\",\"after\":\"12/a\"}", 400, "after");
    expect_refused("{\"region\":\"eu-west-1\",\"after\":\"" ACCOUNT_TEXT "/\"}", 400, "after");
}

static void test_a_damaged_store(void **state) {
    play.code = ERR_CORRUPT;
    ask("/v1/regions/compare", "{\"region\":\"eu-west-1\"}");
    we_lead();
    expect(503, "the store is damaged");
}

/* The other direction is the other region's to find out. */
static void test_their_primaries(void **state) {
    ask("/v1/regions/compared", "{\"region\":\"eu-west-1\",\"how\":\"values\"}");
    assert_string_equal(fake.call->region, "eu-west-1");
    assert_string_equal(fake.call->path, "/v1/compare/page");
    assert_non_null(memmem(fake.call->body.data, fake.call->body.len, "\"how\":\"values\"", 14));
    answered(OK, 200, "{\"links\":3}");
    expect(200, "{\"links\":3}");
}

/* --- the peer listener --- */

/* Whatever it says, it is told of itself alone, and changes nothing. */
static void test_another_region_asks_for_a_piece(void **state) {
    play.n = 1;
    knock("eu-west-1", "/v1/compare/page",
          "{\"region\":\"ap-south-1\",\"how\":\"values heal orphans\"}");
    gather();
    assert_string_equal(play.other, "eu-west-1");
    assert_true(play.has_salt);
    answered(OK, 200, "answer");
    assert_null(fake.proposal);
    expect(200, "\"renewed\":0");
}

static void test_another_region_asks_about_its_replicas(void **state) {
    knock("eu-west-1", "/v1/compare", "question");
    assert_string_equal(play.other, "eu-west-1");
    run_posted();
    assert_int_equal(exchange.replies, 0);
    run_posted();
    expect(200, "listing");
}

static void test_a_question_that_takes_too_long(void **state) {
    knock("eu-west-1", "/v1/compare", "question");
    assert_true(fake.again_runs);
    fake.again_runs = false;
    fake.again.run(fake.again.arg);
    expect(503, "");
    run_posted(); /* comes to nobody */
}

static void expect_knock(const char *region, enum errc code, int status) {
    (void)setup(NULL);
    play.code = code;
    knock(region, "/v1/compare", "question");
    expect(status, "");
    (void)teardown(NULL);
}

static void test_who_may_not_ask(void **state) {
    expect_knock("", OK, 403);
    expect_knock("ap-south-1", OK, 403);
    expect_knock("us-east-1", OK, 403); /* nodes of this region neither */
    expect_knock("eu-west-1", ERR_ACCESS_DENIED, 403);
    expect_knock("eu-west-1", ERR_MALFORMED, 400);
    expect_knock("eu-west-1", ERR_LEVEL, 400);
    expect_knock("eu-west-1", ERR_SEALED, 503);
}

/* --- the words --- */

static void expect_no_page(const char *text) {
    struct compare_page page;

    assert_int_equal(compare_page_read((const uint8_t *)text, strlen(text), &page), ERR_MALFORMED);
}

static void test_what_is_no_page(void **state) {
    exchange.replies = 1;
    expect_no_page("");
    expect_no_page("[]");
    expect_no_page("{\"from\":\"a\"}");
    expect_no_page("{\"from\":\"a\",\"to\":\"b\",\"next\":\"\"}"); /* it would never end */
    expect_no_page("{\"from\":\"a\",\"to\":\"b\",\"next\":\"12/x\"}");
    expect_no_page("{\"from\":\"a\",\"to\":\"b\",\"differences\":[{\"kind\":\"odd\"}]}");
    expect_no_page("{\"from\":\"a\",\"to\":\"b\",\"differences\":[{\"kind\":\"odd\",\"account\":"
                   "\"1\",\"name\":\"n\",\"suffix\":\"s\"}]}");
}

#define PAGE(to, name)                                                                             \
    "{\"from\":\"eu-west-1\",\"to\":\"" to                                                         \
    "\",\"differences\":[{\"kind\":\"older\",\"account\":\"" ACCOUNT_TEXT "\",\"name\":\"" name    \
    "\",\"suffix\":\"AbCdEf\"}]}"

/* Another region wrote the page, and an operator's terminal shows it. */
static void test_names_are_names(void **state) {
    const char *good = PAGE("us-east-1", "db");
    struct compare_page page;

    exchange.replies = 1;
    assert_int_equal(compare_page_read((const uint8_t *)good, strlen(good), &page), OK);
    compare_page_fini(&page);
    expect_no_page(PAGE("us-east-1", "db\\u001b[2J"));
    expect_no_page(PAGE("us-east-1\\u001b[2J", "db"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_a_piece),
        TEST(test_an_answer_to_a_part),
        TEST(test_values_and_healing),
        TEST(test_orphans_go_by_their_own_word),
        TEST(test_nothing_to_heal),
        cmocka_unit_test(test_what_the_other_region_says),
        cmocka_unit_test(test_what_is_no_question),
        TEST(test_a_damaged_store),
        TEST(test_their_primaries),
        TEST(test_another_region_asks_for_a_piece),
        TEST(test_another_region_asks_about_its_replicas),
        TEST(test_a_question_that_takes_too_long),
        cmocka_unit_test(test_who_may_not_ask),
        TEST(test_what_is_no_page),
        TEST(test_names_are_names),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
