/* Other regions of a test, by their names alone. */
#ifndef TESTS_PEER_NAMES_H
#define TESTS_PEER_NAMES_H

#include "net/peer_regions.h"

#include "base/check.h"

/* The table that was made by the first call; it stays as long as the program. */
static inline struct peer_regions *peer_names(const char *const *names, size_t n) {
    static struct peer_regions *regions;
    struct peer peers[LIMIT_PEERS];
    struct err err;

    if (regions == NULL) {
        CHECK(n <= LIMIT_PEERS);
        for (size_t i = 0; i < n; i++) {
            peers[i] = (struct peer){.region = names[i], .address = "127.0.0.1:1"};
        }
        CHECK(peer_regions_new(peers, n, &regions, &err) == OK);
    }
    return regions;
}

#endif
