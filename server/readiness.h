/* A thread that decides when a starting node has the identities, without which it is not ready
 * (api/serving/health.h).
 *
 * A new region needs a key for session tokens and a first copy of the identities. The responsible
 * workers would each wait for a timer of up to a second, so this thread wakes them. When the region
 * has both, the thread clears service->awaits_identities and ends.
 *
 * In a node of `redoubt dev --test`, the thread also hastens the first election and the first
 * contact with each peer, and tells the dev process when the node serves. */
#ifndef SERVER_READINESS_H
#define SERVER_READINESS_H

#include "base/ticker.h"

struct parts;
struct test_node;

struct readiness {
    struct ticker ticker;
    struct parts *parts;
    struct test_node *test;
    uint64_t began_ms;
};

/* `readiness` must be zeroed. Borrows the other arguments until ticker_join(&readiness->ticker).
 * `test` is NULL except in test mode. */
void readiness_start(struct readiness *readiness, struct parts *parts, struct test_node *test);

#endif
