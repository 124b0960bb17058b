/* A link signs in once, in its time; too many push out the oldest. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/console_links.h"
#include "api/watched_reads.h"

#include <string.h>

static uint64_t now_ms = 1000;
static uint8_t next_random;

static uint64_t mono_ms(void *ctx) {
    return now_ms;
}

static void fill(void *ctx, void *out, size_t len) {
    memset(out, ++next_random, len);
}

static const struct world world = {.mono_ms = mono_ms, .random = fill};

static void make(struct console_links *links, const char *grant, char link[CONSOLE_LINK_TEXT + 1]) {
    struct buf text;

    buf_init(&text, 64);
    buf_append_str(&text, grant);
    assert_int_equal(console_links_add(links, "us-east-1", 7, &text, link), OK);
    buf_fini(&text);
}

/* "": it gives nothing. */
static void assert_gives(struct console_links *links, const char *link, const char *grant) {
    struct buf text;

    buf_init(&text, 64);
    assert_int_equal(console_links_take(links, link, &text), grant[0] != '\0');
    assert_int_equal(text.len, strlen(grant));
    assert_memory_equal(text.len > 0 ? (const char *)text.data : "", grant, text.len);
    buf_fini(&text);
}

static void test_once_and_in_time(void **state) {
    struct console_links *links = console_links_new(&world);
    char first[CONSOLE_LINK_TEXT + 1], second[CONSOLE_LINK_TEXT + 1];

    make(links, "ann", first);
    make(links, "bob", second);
    assert_gives(links, "", "");
    assert_gives(links, first, "ann");
    assert_gives(links, first, "");
    now_ms += CONSOLE_LINK_MS - 1;
    make(links, "eve", first);
    now_ms++;
    assert_gives(links, second, "");
    assert_gives(links, first, "eve");
    console_links_free(links);
}

static void test_of_too_many_the_oldest_goes(void **state) {
    struct console_links *links = console_links_new(&world);
    char first[CONSOLE_LINK_TEXT + 1], second[CONSOLE_LINK_TEXT + 1], last[CONSOLE_LINK_TEXT + 1];

    make(links, "1", first);
    now_ms++;
    make(links, "2", second);
    for (size_t i = 2; i <= CONSOLE_LINKS; i++) {
        now_ms++;
        make(links, "more", last);
    }
    assert_gives(links, first, "");
    assert_gives(links, second, "2");
    assert_gives(links, last, "more");
    console_links_free(links);
}

static void test_a_read_that_is_repeated_is_told_once_a_minute(void **state) {
    struct watched_reads *reads = watched_reads_new();

    assert_false(watched_reads_repeat(reads, "ann status", 10, now_ms));
    assert_false(watched_reads_repeat(reads, "bob status", 10, now_ms));
    assert_true(watched_reads_repeat(reads, "ann status", 10, now_ms + WATCHED_MS - 1));
    assert_false(watched_reads_repeat(reads, "ann status", 10, now_ms + WATCHED_MS));
    assert_true(watched_reads_repeat(reads, "ann status", 10, now_ms + WATCHED_MS + 1));
    for (uint32_t i = 0; i < WATCHED_READS; i++) {
        assert_false(watched_reads_repeat(reads, &i, sizeof(i), now_ms + WATCHED_MS + 2));
    }
    assert_false(watched_reads_repeat(reads, "ann status", 10, now_ms + WATCHED_MS + 3));
    assert_false(watched_reads_repeat(NULL, "ann status", 10, now_ms));
    watched_reads_free(reads);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_once_and_in_time), cmocka_unit_test(test_of_too_many_the_oldest_goes),
        cmocka_unit_test(test_a_read_that_is_repeated_is_told_once_a_minute)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
