/* What is tried again, what is told, and in which words. */
#include "tests/unit/support/plain_server.h"
#include "tests/unit/support/timing.h"

#include "base/pause.h"
#include "base/world.h"
#include "transfer/vault/vault_client.h"

#define TOKEN "hvs.of-the-test"
#define GOOD  PLAIN_ANSWER("200", "", "{\"data\":{\"a\":1.10}}\n")

static struct plain_server *server;
static struct vault_place place;
static struct vault_pace pace;
static atomic_bool is_cancelled;
static struct vault_client client = {.place = &place, .pace = &pace, .is_cancelled = &is_cancelled};
static struct buf answer;
static struct raw_json data;
static struct err err;

static int setup(void **state) {
    char text[] = TOKEN;
    struct secret token = {(uint8_t *)text, strlen(text)};
    struct vault_source_options options = {.token = &token, .vault_namespace = "team"};
    char address[64];

    server = plain_start();
    (void)snprintf(address, sizeof(address), "http://127.0.0.1:%u", server->port);
    options.address = address;
    buf_init(&answer, 4096);
    client.connections = http_connections_new();
    return client.connections != NULL ? (int)vault_place_init(&place, &options, &err) : -1;
}

static int teardown(void **state) {
    plain_stop(server);
    http_connections_free(client.connections);
    vault_place_fini(&place);
    buf_fini(&answer);
    return 0;
}

/* Answers one after the other; the last one stays. */
struct script {
    const char *const *answers;
    unsigned n_asked;
};

static const char *follow(void *arg, const char *request) {
    struct script *script = arg;
    const char *const text = script->answers[script->n_asked];

    script->n_asked += script->answers[script->n_asked + 1] != NULL;
    return text;
}

/* As a Vault that has answered before, or as one that never has. */
static enum errc read_path(const char *path, bool is_known) {
    const struct vault_read read = {.path = path, .query = "version=3", .answer = &answer};

    atomic_store(&pace.answered_ms, is_known ? world_mono_ms(world_system()) : 0);
    err.message[0] = '\0';
    return vault_client_read(&client, &read, &data, &err);
}

static enum errc answer_with(const char *text, bool is_known) {
    plain_choose(server, NULL, NULL);
    plain_answer(server, text);
    return read_path("secret/data/a", is_known);
}

static void test_a_read(void **state) {
    char *request;

    plain_answer(server, GOOD);
    assert_int_equal(read_path("secret/data/a b/\xc3\xbc%?#+=@", false), OK);
    assert_int_equal(data.len, 10);
    assert_memory_equal(data.text, "{\"a\":1.10}", data.len);
    assert_int_not_equal(atomic_load(&pace.answered_ms), 0);
    request = plain_request(server, 1);
    assert_non_null(
        strstr(request, "GET /v1/secret/data/a%20b/%C3%BC%25%3F%23+=@?version=3 HTTP/1.1\r\n"));
    assert_non_null(strstr(request, "\r\nX-Vault-Token: " TOKEN "\r\n"));
    assert_non_null(strstr(request, "\r\nX-Vault-Namespace: team\r\n"));
    free(request);
}

static void test_what_passes_is_tried_again(void **state) {
    static const char *const answers[] = {PLAIN_ANSWER("412", "", ""), PLAIN_ANSWER("503", "", ""),
                                          PLAIN_ANSWER("429", "Retry-After: 1\r\n", ""), GOOD,
                                          NULL};
    struct script script = {.answers = answers};
    const uint64_t begun_ms = world_mono_ms(world_system());

    plain_choose(server, follow, &script);
    assert_int_equal(read_path("secret/data/a", true), OK);
    assert_int_equal(script.n_asked, 3);
    assert_duration(world_mono_ms(world_system()) - begun_ms, 250 + 500 + 1000, 20 * 1000);
}

static void test_trying_has_an_end(void **state) {
    const uint64_t begun_ms = world_mono_ms(world_system());

    assert_int_equal(answer_with(PLAIN_ANSWER("500", "", ""), true), ERR_INTERNAL_SERVICE);
    assert_duration(world_mono_ms(world_system()) - begun_ms, 7 * 1000, 60 * 1000);
    free(plain_request(server, LIMIT_VAULT_TRIES));
}

/* Who has typed a wrong address, or has to unseal it first, does not wait for that. */
static void test_the_first_answer_is_told_at_once(void **state) {
    assert_int_equal(
        answer_with(PLAIN_ANSWER("503", "", "{\"errors\":[\"Vault is sealed\"]}"), false),
        ERR_UNAVAILABLE);
    assert_string_equal(err.message, "secret/data/a: Vault says 503, Vault is sealed");
    free(plain_request(server, 1));
}

static void test_words(void **state) {
    static const struct {
        const char *answer, *words;
        enum errc code;
    } rows[] = {
        {PLAIN_ANSWER("403", "",
                      "{\"errors\":[\"2 errors occurred:\\n\\t* permission denied\\n\\t* invalid "
                      "token\\n\\n\"]}"),
         "Vault says 403, permission denied * invalid token", ERR_ACCESS_DENIED},
        {PLAIN_ANSWER("400", "", "{\"errors\":[\"one\",\"\\u001b[31mtwo\"]}"),
         "Vault says 400, one; [31mtwo", ERR_INVALID_REQUEST},
        {PLAIN_ANSWER("400", "", "{\"errors\":[\"bad token " TOKEN "\"]}"),
         "Vault says 400, refused", ERR_INVALID_REQUEST},
        {PLAIN_ANSWER("404", "", "{\"errors\":[]}"), "does not exist", ERR_RESOURCE_NOT_FOUND},
        {PLAIN_ANSWER("472", "", ""), "the primary's address", ERR_UNAVAILABLE},
        {PLAIN_ANSWER("307", "Location: http://127.0.0.1:1/\r\n", ""), "active node",
         ERR_UNAVAILABLE},
        {PLAIN_ANSWER("200", "", "<html>Welcome</html>"), "not Vault", ERR_UNAVAILABLE},
        {PLAIN_ANSWER("200", "", "{\"data\":"), "not Vault", ERR_UNAVAILABLE},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        assert_int_equal(answer_with(rows[i].answer, true), rows[i].code);
        assert_non_null(strstr(err.message, rows[i].words));
        assert_null(strstr(err.message, TOKEN));
    }
    free(plain_request(server, ARRAY_LEN(rows))); /* one each */
}

static void test_too_long(void **state) {
    char text[8192], path[2 * HTTP_PATH];

    memset(text, ' ', sizeof(text));
    text[sizeof(text) - 1] = '\0';
    memcpy(text, GOOD, sizeof(GOOD) - 1);
    assert_int_equal(answer_with(text, true), ERR_LIMIT_EXCEEDED);
    memset(path, 'a', sizeof(path));
    path[sizeof(path) - 1] = '\0';
    assert_int_equal(read_path(path, true), ERR_LIMIT_EXCEEDED);
}

static void *cancel_soon(void *arg) {
    free(plain_request(server, 1));
    pause_for(500, NULL); /* the answer is there, too: a call under way ends otherwise */
    atomic_store(&is_cancelled, true);
    return NULL;
}

static void test_a_pause_ends_when_it_is_cancelled(void **state) {
    const uint64_t begun_ms = world_mono_ms(world_system());
    pthread_t thread;

    assert_int_equal(pthread_create(&thread, NULL, cancel_soon, NULL), 0);
    assert_int_equal(answer_with(PLAIN_ANSWER("429", "Retry-After: 50\r\n", ""), true),
                     ERR_THROTTLING);
    assert_int_equal(pthread_join(thread, NULL), 0);
    assert_duration(world_mono_ms(world_system()) - begun_ms, 0, 20 * 1000);
    atomic_store(&is_cancelled, false);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_read, setup, teardown),
        cmocka_unit_test_setup_teardown(test_what_passes_is_tried_again, setup, teardown),
        cmocka_unit_test_setup_teardown(test_trying_has_an_end, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_first_answer_is_told_at_once, setup, teardown),
        cmocka_unit_test_setup_teardown(test_words, setup, teardown),
        cmocka_unit_test_setup_teardown(test_too_long, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_pause_ends_when_it_is_cancelled, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
