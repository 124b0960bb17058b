#include "server/command/age_text.h"

#include "base/check.h"

#include <inttypes.h>
#include <stdio.h>

const char *age_text(char out[AGE_TEXT], int64_t ms) {
    if (ms < 0) {
        (void)snprintf(out, AGE_TEXT, "-");
    } else if (ms < 1000) {
        (void)snprintf(out, AGE_TEXT, "%" PRId64 " ms", ms);
    } else if (ms < 60 * 1000) {
        (void)snprintf(out, AGE_TEXT, "%" PRId64 ".%" PRId64 " s", ms / 1000, ms % 1000 / 100);
    } else if (ms < 60 * 60 * 1000) {
        (void)snprintf(out, AGE_TEXT, "%" PRId64 " min", ms / (60 * 1000));
    } else if (ms < 48 * 60 * 60 * 1000) {
        (void)snprintf(out, AGE_TEXT, "%" PRId64 " h", ms / (60 * 60 * 1000));
    } else {
        (void)snprintf(out, AGE_TEXT, "%" PRId64 " d", ms / (24 * 60 * 60 * 1000));
    }
    return out;
}

const char *size_text(char out[SIZE_TEXT], uint64_t bytes) {
    static const char *const units[] = {"bytes", "KiB", "MiB", "GiB", "TiB"};
    double size = (double)bytes;
    size_t unit = 0;

    while (size >= 1024 && unit + 1 < ARRAY_LEN(units)) {
        size /= 1024;
        unit++;
    }
    (void)snprintf(out, SIZE_TEXT, "%.*f %s", unit == 0 ? 0 : 1, size,
                   bytes == 1 ? "byte" : units[unit]);
    return out;
}
