/* The change feed gets any text as its cursor, and sealed cursors with any content. */
#include "tests/fuzz/driver.h"
#include "tests/fuzz/support/reader.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    reader_play(READS_FEED, data, size);
    return 0;
}
