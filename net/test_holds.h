/* The table of held secrets and failed links in `redoubt dev --test` (docs/reference/test-mode.md).
 *
 * The table is part of the memory that the dev process shares with its nodes (test_controls.h).
 * Only the main thread of the dev process changes it. Any thread of a node may read it without a
 * lock, so a paused or killed node blocks nobody. The writer changes a text only while the text is
 * unpublished, and a reader starts again if `version` has changed meanwhile. */
#ifndef NET_TEST_HOLDS_H
#define NET_TEST_HOLDS_H

#include "base/check.h"
#include "base/limits.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    TEST_HOLDS_MAX = 100,
    TEST_HOLDS_REGIONS = 16,
    TEST_FAILURE_TEXT = 1024, /* the longest StatusMessage that AWS's model allows */
};

struct test_hold {
    _Atomic uint32_t regions; /* bit i: changes for region i are held; 0: the slot is free */
    char name[LIMIT_NAME + 1];
};

struct test_failure {
    _Atomic unsigned current; /* 0: the link works; otherwise 1 + the index of its message */
    char messages[2][TEST_FAILURE_TEXT + 1];
};

/* Regions are numbered by their position in `names`. */
struct test_holds {
    _Atomic unsigned version;
    char names[TEST_HOLDS_REGIONS][LIMIT_REGION_NAME + 1]; /* set before any hold or failure */
    struct test_hold holds[TEST_HOLDS_MAX];
    struct test_failure failures[TEST_HOLDS_REGIONS][TEST_HOLDS_REGIONS]; /* [from][to] */
};

/* ---- reading; `table` may be NULL ---- */

/* Returns true if the changes of secrets with this name must not be sent to the region `to`. */
bool test_holds_has(const struct test_holds *table, const char *name, const char *to);
/* Returns true if the link was failed, and then copies its message. `message` may be NULL. */
bool test_holds_failure(const struct test_holds *table, const char *from, const char *to,
                        char message[TEST_FAILURE_TEXT + 1]);
/* Returns true if the secret is held, or the link was failed. */
static inline bool test_holds_block(const struct test_holds *table, const char *name,
                                    const char *from, const char *to) {
    return table != NULL &&
           (test_holds_has(table, name, to) || test_holds_failure(table, from, to, NULL));
}

/* ---- for the dev process ---- */

/* Returns the regions for which the secret is held, as bits. */
uint32_t test_holds_get(const struct test_holds *table, const char *name);
/* Replaces these regions; 0 ends the hold. Returns false if the table is full. */
MUSTCHECK bool test_holds_set(struct test_holds *table, const char *name, uint32_t regions);
/* Fails a link with `message`, or ends its failure if `message` is NULL. */
void test_holds_fail(struct test_holds *table, size_t from, size_t to, const char *message);
/* Ends all holds and failures. */
void test_holds_clear(struct test_holds *table);

#endif
