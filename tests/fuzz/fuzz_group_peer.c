/* A full member of a failover group gets requests, responses and opinions from a trusted peer. */
#include "tests/fuzz/driver.h"
#include "tests/fuzz/support/member.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    member_play(FROM_FULL_MEMBER, data, size);
    return 0;
}
