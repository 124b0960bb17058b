/* The functions that a fuzz target defines. */
#ifndef TESTS_FUZZ_DRIVER_H
#define TESTS_FUZZ_DRIVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* A target that has to get past authentication defines this function too. It returns true if some
 * input has done so. A corpus whose keys or formats have gone stale then fails its test. */
bool fuzz_has_reached_parser(void);

#endif
