/* What the administrator's listener says and does about other regions: the commands that it
 * proposes, its refusals, and what ties regions together, counted a page at a time. */
#include "tests/unit/api/admin/admin_rig.h"

#include "model/json_text.h"

#define WEST "eu-west-1"

static int reset(void **state) {
    memset(&fake_state, 0, sizeof(fake_state));
    return setup(state);
}

static void test_the_list(void **state) {
    ask("GET", "/v1/regions", "");
    expect(200, "{\"region\":\"us-east-1\",\"regions\":[{\"name\":\"" WEST
                "\",\"addresses\":\"127.0.0.1:1\","
                "\"added\":false,\"paused\":false,\"removed\":false}]}");
}

static void change(const char *path, const char *body, enum command_type type) {
    assert_int_equal(reset(NULL), 0);
    fake.status.level = 4;
    ask("POST", path, body);
    leader_is(OK, SELF);
    assert_int_equal(fake.type, type);
    committed(OK, OK, NULL);
    assert_int_equal(exchange.status, 200);
}

static void test_what_is_proposed(void **state) {
    change("/v1/regions/add", "{\"region\":\"ap-south-1\",\"addresses\":\"a:1,b:1\"}",
           COMMAND_PEER_SET);
    change("/v1/regions/pause", "{\"region\":\"" WEST "\"}", COMMAND_PEER_SET);
    change("/v1/regions/resume", "{\"region\":\"" WEST "\"}", COMMAND_PEER_SET);
    change("/v1/regions/remove", "{\"region\":\"" WEST "\"}", COMMAND_PEER_REMOVE);
}

static void test_refusals(void **state) {
    static const struct {
        const char *path, *body;
        int status;
        const char *part;
    } cases[] = {
        {"add", "{\"region\":\"us-east-1\",\"addresses\":\"a:1\"}", 400, "this region itself"},
        {"add", "{\"region\":\"x\",\"addresses\":\"a:1\"}", 400, "such as us-east-1"},
        {"add", "{}", 400, "\\\"region\\\""},
        {"add", "{\"region\":\"ap-south-1\"}", 400, "\\\"addresses\\\""},
        {"add", "{\"region\":\"ap-south-1\",\"addresses\":\"a:1,\"}", 400, "host:port"},
        {"pause", "{\"region\":\"ap-south-1\"}", 404, "not a peer"},
        {"resume", "{\"region\":\"ap-south-1\"}", 404, "not a peer"},
        {"remove", "{\"region\":\"us-east-1\"}", 400, "this region itself"},
        {"ties", "{\"region\":\"" WEST "\",\"after\":\"1:1\"}", 400, "previous response"},
        {"ties", "{\"region\":\"" WEST "\",\"after\":\"123456789012:\"}", 400, "previous response"},
        {"ties", "{\"region\":\"" WEST "\",\"after\":\"123456789012:1x\"}", 400,
         "previous response"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char path[64];
        assert_int_equal(reset(NULL), 0);
        (void)snprintf(path, sizeof(path), "/v1/regions/%s", cases[i].path);
        ask("POST", path, cases[i].body);
        if (exchange.replies ==
            0) { /* the node that was asked refuses a malformed request itself */
            leader_is(OK, SELF);
        }
        expect(cases[i].status, cases[i].part);
    }
}

/* ---- Pages ---- */

enum { MANY = 5000 };

struct ties {
    uint64_t links, replicas, notices;
    char next[LIMIT_ADMIN_CURSOR + 1];
};

static struct ties ties_of_answer(void) {
    AUTO(json_text_release) json_t *answer = NULL;
    const char *next = "";
    json_int_t links, replicas, notices;

    assert_int_equal(
        json_text_parse((const uint8_t *)exchange.body, strlen(exchange.body), &answer, NULL), OK);
    assert_int_equal(json_unpack(answer, "{s:I,s:I,s:I,s:s}", "links", &links, "replicas",
                                 &replicas, "notices", &notices, "next", &next),
                     0);
    struct ties ties = {(uint64_t)links, (uint64_t)replicas, (uint64_t)notices, ""};
    (void)snprintf(ties.next, sizeof(ties.next), "%s", next);
    return ties;
}

static struct ties one_page(const char *path, const char *after) {
    char body[256];
    bool has_command = strcmp(path, "/v1/regions/remove") == 0;

    assert_int_equal(setup(NULL), 0);
    fake.status.level = 4;
    (void)snprintf(body, sizeof(body), "{\"region\":\"%s\",\"after\":\"%s\"}", WEST, after);
    ask("POST", path, body);
    leader_is(OK, SELF);
    if (has_command) {
        assert_int_equal(fake.type, COMMAND_PEER_REMOVE);
        committed(OK, OK, NULL);
    }
    assert_int_equal(exchange.status, 200);
    return ties_of_answer();
}

static void test_ties_are_counted_once(void **state) {
    struct fake_secret *secrets = calloc(MANY, sizeof(*secrets));
    struct ties sum = {.links = 0}, page = {.links = 0};
    unsigned n_pages = 0;

    assert_non_null(secrets);
    for (size_t i = 0; i < MANY; i++) {
        secrets[i] = (struct fake_secret){
            .account = i < 2500   ? "111111111111"
                       : i < 2501 ? "222222222222"
                                  : "333333333333",
            .name = i % 2 ? "odd" : "even",
            .primary = i % 5 == 0   ? WEST
                       : i % 5 == 1 ? "ap-south-1"
                                    : NULL,
        };
    }
    secrets[2].has_link = true; /* by its name: every secret "even" of this account has one */
    fake_state.secrets = secrets;
    fake_state.n = MANY;
    fake_state.n_notices = 7;
    do {
        page = one_page("/v1/regions/ties", page.next);
        sum.links += page.links;
        sum.replicas += page.replicas;
        sum.notices += page.notices;
        n_pages++;
    } while (page.next[0] != '\0');
    assert_int_equal(n_pages, 3);
    assert_int_equal(sum.replicas, MANY / 5);
    assert_int_equal(sum.links, 750); /* of 2500: even, and no replica */
    assert_int_equal(sum.notices, 7);

    /* They fail 256 a command, behind the one that removes the region. */
    n_pages = 0;
    memset(page.next, 0, sizeof(page.next));
    do {
        page = one_page("/v1/regions/remove", page.next);
        n_pages++;
    } while (page.next[0] != '\0');
    assert_int_equal(n_pages, 1 + 4);
    free(secrets);
}

/* The name was a peer's of which the state has no record, and the last secret has a link to it. */
static void test_an_aws_peer_waits_for_the_last_page(void **state) {
    struct fake_secret *secrets = calloc(MANY, sizeof(*secrets));

    assert_non_null(secrets);
    for (size_t i = 0; i < MANY; i++) {
        secrets[i] =
            (struct fake_secret){.account = "111111111111", .name = i + 1 < MANY ? "any" : "last"};
    }
    for (int has_link = 0; has_link <= 1; has_link++) {
        assert_int_equal(reset(NULL), 0);
        secrets[MANY - 1].has_link = has_link;
        fake_state.secrets = secrets;
        fake_state.n = MANY;
        fake.status.level = 7;
        ask("POST", "/v1/regions/add", "{\"region\":\"ap-south-1\",\"addresses\":\"aws:\"}");
        leader_is(OK, SELF);
        run_posted(); /* the next page */
        run_posted(); /* the next page */
        if (!has_link) {
            committed(OK, OK, NULL);
        }
        expect(has_link ? admin_status_of(ERR_INVALID_REQUEST) : 200,
               has_link ? "still replicated to a former peer" : "done");
    }
    free(secrets);
}

static void test_isolation_needs_its_level(void **state) {
    fake.status.level = LEVEL_OF_PEER_MARKS - 1;
    ask("POST", "/v1/regions/add",
        "{\"region\":\"ap-south-1\",\"addresses\":\"a:1\",\"how\":\"isolated\"}");
    leader_is(OK, SELF);
    expect(admin_status_of(ERR_LEVEL), "raise-level");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_list, reset, teardown),
        cmocka_unit_test_setup_teardown(test_what_is_proposed, reset, teardown),
        cmocka_unit_test_setup_teardown(test_refusals, reset, teardown),
        cmocka_unit_test_setup_teardown(test_ties_are_counted_once, reset, teardown),
        cmocka_unit_test_setup_teardown(test_an_aws_peer_waits_for_the_last_page, reset, teardown),
        cmocka_unit_test_setup_teardown(test_isolation_needs_its_level, reset, teardown),
    };
    return cmocka_run_group_tests(tests, setup_all, teardown_all);
}
