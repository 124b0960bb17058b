/* A witness gets requests, responses and opinions from the full members of its groups. The states
 * of this corpus are those of witnesses. */
#include "tests/fuzz/driver.h"
#include "tests/fuzz/support/member.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    member_play(FROM_FULL_MEMBER, data, size);
    return 0;
}
