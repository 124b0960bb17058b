/* The lists of Secrets Manager, KMS, IAM and Roles Anywhere get any NextToken or Marker, and sealed
 * tokens with any content. */
#include "tests/fuzz/driver.h"
#include "tests/fuzz/support/reader.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    reader_play(READS_LISTS, data, size);
    return 0;
}
