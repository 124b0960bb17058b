/* Limits on wall-clock time. tests/README.md, "Time limits", explains when they are enforced. */
#ifndef TESTS_UNIT_SUPPORT_TIMING_H
#define TESTS_UNIT_SUPPORT_TIMING_H

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

/* Both limits are inclusive. Load cannot make a step too fast, so the minimum always holds. */
#define assert_duration(took_ms, min_ms, max_ms)                                                   \
    check_duration((uint64_t)(took_ms), (uint64_t)(min_ms), (uint64_t)(max_ms), __FILE__, __LINE__)

static inline void check_duration(uint64_t took_ms, uint64_t min_ms, uint64_t max_ms,
                                  const char *file, int line) {
    if (took_ms > max_ms && getenv("REDOUBT_CROWDED") != NULL) {
        print_message("LATE: %s:%d took %" PRIu64 " ms, and its limit is %" PRIu64 " ms\n", file,
                      line, took_ms, max_ms);
        return;
    }
    _assert_in_range(took_ms, min_ms, max_ms, file, line);
}

#endif
