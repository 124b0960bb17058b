/* Property tests for the cursors of the change feed: only an issued cursor opens, only in its
 * scope, and its text shows nothing of its contents. */
#include "tests/unit/api/secretsmanager/ops_bench.h"

#include "api/feed/feed_cursor.h"
#include "tests/unit/support/rng.h"

enum { ROUNDS = 2000 };

static const struct feed_scope scope = {BENCH_REGION, BENCH_ACCOUNT, "selection"};

static void seal(const struct bench *bench, const struct feed_cursor *cursor, char *out) {
    assert_int_equal(feed_cursor_seal(bench->keyring, world_system(), &scope, cursor, out), OK);
}

static void assert_refused(const struct bench *bench, const struct feed_scope *in,
                           const char *text) {
    struct feed_cursor cursor;

    assert_int_equal(feed_cursor_open(bench->keyring, in, text, &cursor), ERR_INVALID_NEXT_TOKEN);
}

static void a_cursor_comes_back_and_never_repeats(void **state) {
    struct rng rng = {seed_of(41)};

    for (int i = 0; i < ROUNDS; i++) {
        const struct feed_cursor in = {rng_next(&rng), rng_next(&rng) >> i % 64, rng_next(&rng)};
        char first[FEED_CURSOR_TEXT], second[FEED_CURSOR_TEXT];
        struct feed_cursor out;
        size_t n_equal = 0;

        seal(*state, &in, first);
        seal(*state, &in, second);
        assert_int_equal(strspn(first, LETTERS_AND_DIGITS "-_"), FEED_CURSOR_TEXT - 1);
        for (size_t k = 0; k < FEED_CURSOR_TEXT - 1; k++) {
            n_equal += first[k] == second[k];
        }
        assert_in_range(n_equal, 1, 24);
        assert_int_equal(feed_cursor_open(((struct bench *)*state)->keyring, &scope, first, &out),
                         OK);
        assert_memory_equal(&in, &out, sizeof(in));
    }
}

static void any_other_text_is_refused(void **state) {
    struct rng rng = {seed_of(41)};
    char good[FEED_CURSOR_TEXT];

    seal(*state, &(struct feed_cursor){.index = 7}, good);
    for (int i = 0; i < 10 * ROUNDS; i++) {
        char bad[2 * FEED_CURSOR_TEXT] = "";

        memcpy(bad, good, sizeof(good));
        for (uint64_t n = 1 + rng_next(&rng) % 3; n > 0; n--) {
            bad[rng_next(&rng) % FEED_CURSOR_TEXT] = (char)rng_next(&rng);
        }
        if (strcmp(bad, good) != 0) {
            assert_refused(*state, &scope, bad);
        }
    }
}

static void another_scope_is_refused(void **state) {
    char text[FEED_CURSOR_TEXT];

    seal(*state, &(struct feed_cursor){.index = 7}, text);
    assert_refused(*state, &(struct feed_scope){"xx-other-1", BENCH_ACCOUNT, "selection"}, text);
    assert_refused(*state, &(struct feed_scope){BENCH_REGION, "999999999999", "selection"}, text);
    assert_refused(*state, &(struct feed_scope){BENCH_REGION, BENCH_ACCOUNT, "other"}, text);
}

#define BENCH_TEST(name) cmocka_unit_test_setup_teardown(name, bench_setup, bench_teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        BENCH_TEST(a_cursor_comes_back_and_never_repeats),
        BENCH_TEST(any_other_text_is_refused),
        BENCH_TEST(another_scope_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
