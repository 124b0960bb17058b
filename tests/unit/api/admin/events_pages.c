/* The pages of LookupEvents have every record of every node exactly once, and they end, however
 * little time a page gets. Otherwise they name the node. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "audit/events_merge.h"
#include "audit/events_scan.h"
#include "audit/files.h"
#include "tests/unit/storage/scratch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { NODES = 3, FILES = 4, PER_FILE = 2500, RECORDS = 2 * PER_FILE, PAGES_MAX = 1000 };

static char folder[SCRATCH_PATH];

struct client {
    const char *event; /* the search term; NULL for all records */
    bool is_former[NODES];
    bool is_down[NODES];
    struct events_page page;
    unsigned pages;
    unsigned seen[NODES][RECORDS];
    char last_time[ISO_TIME];
    bool is_unordered;
};

static const char *path_of(unsigned node, unsigned file) {
    static char name[AUDIT_PATH];
    char path[SCRATCH_PATH + 16];

    (void)snprintf(path, sizeof(path), "%s/%u.log", folder, node);
    audit_file_name(path, file, name);
    return name;
}

/* The ids are in no order. With `step_back` the clock jumps back in the middle of the trail. */
static void write_trail(unsigned node, unsigned per_second, bool step_back) {
    for (unsigned file = 0; file < 2; file++) {
        FILE *out = fopen(path_of(node, 1 - file), "w");
        assert_non_null(out);
        for (unsigned i = file * PER_FILE; i < (file + 1) * PER_FILE; i++) {
            const unsigned second = i / per_second + (step_back && i < 3000 ? 1000 : 0);
            assert_true(fprintf(out,
                                "{\"eventTime\":\"2026-01-31T10:%02u:%02uZ\",\"eventName\":\"%s\","
                                "\"eventID\":\"%04u-%u-%u\"}\n",
                                second / 60, second % 60, i % 2400 == 7 ? "Rare" : "Usual",
                                i * 7919 % 9973, node, i) > 0);
        }
        assert_int_equal(fclose(out), 0);
    }
}

static int setup(void **state) {
    scratch_make(folder);
    for (unsigned node = 0; node < NODES; node++) {
        write_trail(node, 5 + 10 * node, false);
    }
    *state = calloc(1, sizeof(struct client));
    return *state == NULL;
}

static int teardown(void **state) {
    free(*state);
    scratch_remove(folder);
    return 0;
}

/* The node's time is over from the start. */
static void read_part(const struct client *client, struct events_source *source) {
    const unsigned node = (unsigned)source->node - 1;
    const struct events_scan_options options = {.path = path_of(node, 0),
                                                .files = FILES,
                                                .terms.event = client->event,
                                                .cursor = source->cursor,
                                                .by_time = client->is_former[node]};
    struct events_scan *scan;

    if (client->is_down[node]) {
        (void)snprintf(source->missing, sizeof(source->missing), "down");
        return;
    }
    scan = events_scan_new(&options);
    assert_non_null(scan);
    while (!events_scan_turn(scan, true)) {
    }
    events_scan_take(scan, &source->part);
    events_scan_free(scan);
}

/* Returns whether there is another page. */
static bool read_page(struct client *client) {
    static const uint64_t nodes[NODES] = {1, 2, 3};
    static struct events_source sources[LIMIT_PEERS];
    size_t n;

    assert_true(client->pages++ < PAGES_MAX);
    assert_true(events_sources_read(client->page.next, nodes, NODES, sources, &n));
    for (size_t i = 0; i < n; i++) {
        if (sources[i].is_asked) {
            read_part(client, &sources[i]);
        }
    }
    assert_int_equal(events_merge(sources, n, &client->page), OK);
    for (size_t i = 0; i < client->page.n; i++) {
        const struct event *event = &client->page.events[i];
        client->seen[event->id[5] - '0'][strtoul(event->id + 7, NULL, 10)]++;
        client->is_unordered |=
            client->last_time[0] != '\0' && strcmp(event->time, client->last_time) > 0;
        memcpy(client->last_time, event->time, sizeof(event->time));
    }
    events_free(client->page.events, client->page.n);
    for (size_t i = 0; i < n; i++) {
        events_free(sources[i].part.events, sources[i].part.n);
    }
    return client->page.next[0] != '\0';
}

static void read_rest(struct client *client) {
    while (read_page(client)) {
    }
}

static void assert_whole(const struct client *client, unsigned node) {
    for (unsigned i = 0; i < RECORDS; i++) {
        assert_int_equal(client->seen[node][i], client->event == NULL || i % 2400 == 7);
    }
}

static void assert_complete(const struct client *client) {
    for (unsigned node = 0; node < NODES; node++) {
        assert_whole(client, node);
    }
    assert_int_equal(client->page.n_missing, 0);
}

static void assert_missing(const struct client *client, unsigned node) {
    assert_int_equal(client->page.n_missing, 1);
    assert_int_equal(client->page.missing[0].node, node + 1);
}

static void test_all_records_come_once_and_in_order(void **state) {
    struct client *client = *state;

    write_trail(0, 3000, false);
    read_rest(client);
    assert_complete(client);
    assert_false(client->is_unordered);
}

static void test_pages_without_matches_make_progress(void **state) {
    struct client *client = *state;

    client->event = "Rare";
    read_rest(client);
    assert_complete(client);
    assert_false(client->is_unordered);
    assert_true(client->pages > 2);
}

static void test_a_clock_that_went_back_hides_nothing(void **state) {
    write_trail(1, 5, true);
    read_rest(*state);
    assert_complete(*state);
}

static void test_a_part_by_time_is_merged_with_the_others(void **state) {
    struct client *client = *state;

    write_trail(0, 1200, false);
    client->is_former[0] = client->is_former[1] = true;
    read_rest(client);
    assert_complete(client);
    assert_false(client->is_unordered);
}

static void test_files_are_put_aside_between_pages(void **state) {
    assert_true(read_page(*state));
    for (unsigned file = 2; file-- > 0;) {
        char from[AUDIT_PATH];
        (void)snprintf(from, sizeof(from), "%s", path_of(0, file));
        assert_int_equal(rename(from, path_of(0, file + 1)), 0);
    }
    read_rest(*state);
    assert_complete(*state);
}

static void test_a_deleted_file_is_reported(void **state) {
    assert_true(read_page(*state));
    assert_int_equal(unlink(path_of(0, 0)), 0);
    read_rest(*state);
    assert_missing(*state, 0);
    assert_whole(*state, 1);
}

static void test_an_unreadable_file_is_reported(void **state) {
    assert_int_equal(mkdir(path_of(0, 2), 0700), 0);
    read_rest(*state);
    assert_missing(*state, 0);
    assert_whole(*state, 0);
}

static void test_a_node_that_was_down_is_named_until_the_last_page(void **state) {
    struct client *client = *state;

    client->is_down[2] = true;
    while (read_page(client)) {
        assert_missing(client, 2);
        client->is_down[2] = false;
    }
    assert_missing(client, 2);
    assert_whole(client, 0);
}

static void test_a_former_release_that_goes_in_circles_is_named(void **state) {
    struct client *client = *state;
    struct events_source source = {
        .node = 1, .cursor = "2026-01-31T10:00:00Z a", .part.next = "2026-01-31T10:00:05Z b"};

    assert_int_equal(events_merge(&source, 1, &client->page), OK);
    assert_string_equal(client->page.next, "");
    assert_missing(client, 0);
    events_free(client->page.events, client->page.n);
}

static void test_malformed_cursors(void **state) {
    static const char *const bad[] = {"nonsense",
                                      "~",
                                      "~1=p0",
                                      "~0000000000000001=p0,",
                                      "~0000000000000000=",
                                      "~0000000000000001=,0000000000000001="};
    static struct events_source sources[LIMIT_PEERS];
    const uint64_t node = 1;
    size_t n;

    for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
        assert_false(events_sources_read(bad[i], &node, 1, sources, &n));
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {TEST(test_all_records_come_once_and_in_order),
                                       TEST(test_pages_without_matches_make_progress),
                                       TEST(test_a_clock_that_went_back_hides_nothing),
                                       TEST(test_a_part_by_time_is_merged_with_the_others),
                                       TEST(test_files_are_put_aside_between_pages),
                                       TEST(test_a_deleted_file_is_reported),
                                       TEST(test_an_unreadable_file_is_reported),
                                       TEST(test_a_node_that_was_down_is_named_until_the_last_page),
                                       TEST(test_a_former_release_that_goes_in_circles_is_named),
                                       cmocka_unit_test(test_malformed_cursors)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
