/* The seed of a random test that explores other cases in every run of `tests/run all`. */
#ifndef TESTS_UNIT_SUPPORT_SEED_H
#define TESTS_UNIT_SUPPORT_SEED_H

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* Returns the seed and prints it. REDOUBT_SEED repeats a run. REDOUBT_FRESH_SEED is set by
 * `tests/run all`; unlike REDOUBT_SEED, it leaves the tests that have their own fixed seeds alone.
 * tests/process/seed.py has the same rule. */
static inline uint64_t fresh_seed(void) {
    const char *given = getenv("REDOUBT_SEED");
    uint64_t seed;

    if (given == NULL) {
        given = getenv("REDOUBT_FRESH_SEED");
    }
    seed = given != NULL ? strtoull(given, NULL, 0) : 20261226;
    (void)printf("REDOUBT_SEED=%" PRIu64 "\n", seed);
    (void)fflush(stdout);
    return seed;
}

#endif
