/* A thread that hastens the start of a node of `redoubt dev --test`: its first election, and its
 * first contact with each peer. It tells the dev process when the node serves, and then ends. */
#ifndef SERVER_TEST_START_H
#define SERVER_TEST_START_H

#include "base/ticker.h"

struct service;
struct test_node;

/* The owner sets the first two members, which are borrowed until ticker_join(&start->ticker). */
struct test_start {
    const struct service *service;
    struct test_node *test;
    struct ticker ticker;
    uint64_t began_ms;
};

void test_start_begin(struct test_start *start);

#endif
