/* A full member of a failover group gets requests, responses and opinions from a witness. The
 * witness replays and changes what was sealed for it. With `is_plain` it also has the key. */
#include "tests/fuzz/driver.h"
#include "tests/fuzz/support/member.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    member_play(FROM_WITNESS, data, size);
    return 0;
}
