/* Secrets of a Vault that is played here: many versions, a token that ends, failures half-way. The
 * real one is in tests/process/test_import_vault.py. */
#include "tests/unit/support/plain_server.h"

#include "base/buf.h"
#include "transfer/vault/vault_source.h"

#define TOKEN "hvs.of-the-test"

enum { ANSWER = 64 * 1024 };

/* "secret/" with `folder/1` to `folder/9`; each has the versions 1 to `n_versions`, whose value is
 * {"n":1.0}, {"n":2.0} and so on. */
struct played {
    unsigned n_versions;
    unsigned n_left; /* reads of secrets until `later` is what it answers to everything */
    const char *later;
    char text[ANSWER];
};

static struct plain_server *server;
static struct played played;
static struct err err;

static void say(struct buf *out, const char *request) {
    const char *const version = strstr(request, "?version=");

    if (strstr(request, "/v1/sys/internal/ui/mounts/secret") != NULL) {
        buf_append_str(out,
                       "{\"path\":\"secret/\",\"type\":\"kv\",\"options\":{\"version\":\"2\"}}");
    } else if (strstr(request, "/secret/metadata/?list=true") != NULL) {
        buf_append_str(out, "{\"keys\":[\"folder/\"]}");
    } else if (strstr(request, "/secret/metadata/folder/?list=true") != NULL) {
        buf_append_str(out, "{\"keys\":[\"1\",\"2\",\"3\",\"4\",\"5\",\"6\",\"7\",\"8\",\"9\"]}");
    } else if (version != NULL) {
        buf_printf(out, "{\"data\":{\"n\":%lu.0}}", strtoul(version + 9, NULL, 10));
    } else {
        buf_append_str(out, "{\"versions\":{");
        for (unsigned i = 1; i <= played.n_versions; i++) {
            buf_printf(out, "%s\"%u\":{\"created_time\":\"2026-01-02T03:04:05.%03uZ\"}",
                       i > 1 ? "," : "", i, i);
        }
        buf_append_str(out, "}}");
    }
}

static const char *play(void *arg, const char *request) {
    const bool is_secret =
        strstr(request, "/metadata/folder/") != NULL && strstr(request, "?list=true") == NULL;
    struct buf out;

    if (played.later != NULL && is_secret && played.n_left > 0) {
        played.n_left--;
    }
    if (played.later != NULL && played.n_left == 0) {
        return played.later;
    }
    buf_init(&out, ANSWER - 1);
    buf_append_str(&out, PLAIN_ANSWER("200", "", "{\"data\":"));
    say(&out, request);
    buf_append_str(&out, "}");
    assert_false(out.failed);
    memcpy(played.text, out.data, out.len);
    played.text[out.len] = '\0';
    buf_fini(&out);
    return played.text;
}

static int setup(void **state) {
    played = (struct played){.n_versions = 1};
    server = plain_start();
    plain_choose(server, play, NULL);
    return 0;
}

static int teardown(void **state) {
    plain_stop(server);
    return 0;
}

static enum errc open_source(const char *path, const atomic_bool *is_cancelled,
                             struct source **ret) {
    char text[] = TOKEN;
    struct secret token = {(uint8_t *)text, strlen(text)};
    char address[64];
    const struct vault_source_options options = {.address = address,
                                                 .token = &token,
                                                 .path = path,
                                                 .prefix = "from/",
                                                 .is_cancelled = is_cancelled};

    (void)snprintf(address, sizeof(address), "http://127.0.0.1:%u", server->port);
    return vault_source_open(&options, ret, &err);
}

static struct moved_secret *read_one(const char *path) {
    struct source *source;
    struct moved_secret *secret, *more;

    assert_int_equal(open_source(path, NULL, &source), OK);
    assert_int_equal(source->next(source, &secret, &err), OK);
    assert_non_null(secret);
    assert_int_equal(source->next(source, &more, &err), OK);
    assert_null(more);
    assert_int_equal(source->n_expected, 1);
    source_free(source);
    return secret;
}

static void expect_labels(const Redoubt__Version *version, const char *first, const char *second) {
    assert_int_equal(version->n_stages, (first != NULL) + (second != NULL));
    if (first != NULL) {
        assert_string_equal(version->stages[0], first);
    }
    if (second != NULL) {
        assert_string_equal(version->stages[1], second);
    }
}

/* More than a secret keeps, and more than it has labels for. */
static void test_many_versions(void **state) {
    struct moved_secret *secret, *again;
    size_t n_labels = 0;

    played.n_versions = LIMIT_VERSIONS_KEPT + 20;
    secret = read_one("folder/7");
    assert_string_equal(secret->record->name, "from/folder/7");
    assert_string_equal(secret->problem, "");
    assert_non_null(strstr(secret->note, "versions 20, 19, "));
    assert_int_equal(secret->n_values, LIMIT_VERSIONS_KEPT);
    assert_int_equal(secret->record->n_versions, LIMIT_VERSIONS_KEPT);
    for (size_t i = 0; i < secret->n_values; i++) {
        const struct moved_value *const value = &secret->values[i];
        char wanted[32];
        const int len = snprintf(wanted, sizeof(wanted), "{\"n\":%zu.0}", i + 21);
        assert_int_equal(value->plain.len, len);
        assert_memory_equal(value->plain.data, wanted, (size_t)len);
        assert_int_equal(strlen(value->version_id), 32);
        n_labels += secret->record->versions[i]->n_stages;
    }
    assert_int_equal(n_labels, LIMIT_STAGES_PER_SECRET);
    expect_labels(secret->record->versions[99], "AWSCURRENT", "vault-120");
    expect_labels(secret->record->versions[98], "AWSPREVIOUS", "vault-119");
    expect_labels(secret->record->versions[82], "vault-103", NULL);
    expect_labels(secret->record->versions[81], NULL, NULL);
    assert_int_equal(secret->record->versions[99]->created_ms % 1000, 120);
    again = read_one("folder/7");
    assert_int_equal(again->n_values, secret->n_values);
    for (size_t i = 0; i < secret->n_values; i++) {
        assert_string_equal(again->values[i].version_id, secret->values[i].version_id);
        assert_true(i == 0 ||
                    strcmp(secret->values[i].version_id, secret->values[i - 1].version_id) != 0);
    }
    moved_secret_free(secret);
    moved_secret_free(again);
}

/* Until the end, or the error, which *ret_code is. */
static size_t read_all(struct source *source, enum errc *ret_code) {
    struct moved_secret *secret;
    size_t n = 0;

    while ((*ret_code = source->next(source, &secret, &err)) == OK && secret != NULL) {
        assert_string_equal(secret->problem, "");
        moved_secret_free(secret);
        n++;
    }
    return n;
}

static void test_a_folder(void **state) {
    struct source *source;
    enum errc code;

    assert_int_equal(open_source(NULL, NULL, &source), OK);
    assert_int_equal(read_all(source, &code), 9);
    assert_int_equal(code, OK);
    assert_int_equal(source->n_expected, 9);
    source_free(source);
}

/* Vault says no more than that the permission is denied, to both. */
static void test_a_token_that_ends(void **state) {
    struct source *source;
    enum errc code;

    played.later = PLAIN_ANSWER("403", "", "{\"errors\":[\"permission denied\"]}");
    played.n_left = 4;
    assert_int_equal(open_source(NULL, NULL, &source), OK);
    assert_in_range(read_all(source, &code), 0, 4);
    assert_int_equal(code, ERR_EXPIRED_TOKEN);
    assert_non_null(strstr(err.message, "the token"));
    source_free(source);
}

/* Threads that wait for Vault, or for room, do not hold up the end. */
static void test_an_early_end(void **state) {
    atomic_bool is_cancelled = false;
    struct source *source;

    assert_int_equal(open_source(NULL, &is_cancelled, &source), OK);
    source_free(source);
}

/* This case needs a server of its own, because a late request of another source would use up the
 * one good answer. */
static void test_a_cancelled_wait(void **state) {
    atomic_bool is_cancelled = false;
    struct moved_secret *secret;
    struct source *source;

    played.later = PLAIN_ANSWER("503", "Retry-After: 60\r\n", "");
    played.n_left = 1;
    assert_int_equal(open_source(NULL, &is_cancelled, &source), OK);
    atomic_store(&is_cancelled, true);
    assert_int_equal(source->next(source, &secret, &err), ERR_UNAVAILABLE);
    assert_string_equal(err.message, "cancelled");
    source_free(source);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_many_versions, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_folder, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_token_that_ends, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_early_end, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_cancelled_wait, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
