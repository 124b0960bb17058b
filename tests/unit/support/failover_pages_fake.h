/* The lists of replication/failover_pages.h for tests that put a fake in the place of the store.
 * For one program only: it defines functions. */
#ifndef TESTS_UNIT_SUPPORT_FAILOVER_PAGES_FAKE_H
#define TESTS_UNIT_SUPPORT_FAILOVER_PAGES_FAKE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>

#include "replication/failover_pages.h"

static bool failover_is_listed = true;               /* what is named */
static const char *failover_successor = "eu-west-1"; /* where it lives on */
static int64_t failover_heard_ms = 2000;

/* One replica of a lost region, in the first page of two. */
enum errc failover_page_load(const struct view *view, enum failover_list list, const char *region,
                             const char *after, struct failover_page *ret) {
    assert_string_equal(region, list == FAILOVER_STALE ? "" : "eu-west-1");
    if (after[0] == '\0') {
        ret->rows[0].ref = (struct failover_ref){"123456789012", "a/b-c", "AbCdEf"};
        ret->rows[0].revision = 7;
        ret->n = 1;
        (void)snprintf(ret->next, sizeof(ret->next), "123456789012:42");
    }
    return OK;
}
enum errc lost_changes_load(const struct view *view, const char *after, struct failover_page *ret) {
    return failover_page_load(view, FAILOVER_REPLICAS, "eu-west-1", after, ret);
}
enum errc failover_row_find(const struct view *view, enum failover_list list, const char *region,
                            struct failover_row *row, bool *ret) {
    assert_string_equal(row->ref.name, "a/b-c");
    assert_string_equal(row->ref.suffix, "AbCdEf");
    (void)snprintf(row->region, sizeof(row->region), "%s",
                   list == FAILOVER_STALE && failover_is_listed ? failover_successor : "");
    *ret = failover_is_listed;
    return OK;
}
enum errc failover_heard_load(const struct view *view, const char *region,
                              struct failover_page *ret) {
    ret->was_heard = true;
    ret->heard_ms = failover_heard_ms;
    ret->complete_ms = 1000;
    ret->waiting = 17;
    return OK;
}

#endif
