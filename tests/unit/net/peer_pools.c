/* The calls that raise the limit of connections to one address. */
#include "net/peer_pools.h"

#include "base/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { CALLS = 3 };

/* Returns the limit while CALLS such calls are under way, which were sent a second ago. */
static size_t limit_with(struct peer_call call) {
    struct transfer transfer = {
        .call = &call, .is_begun = true, .begun_ms = world_mono_ms(world_system()) - 1000};
    struct transfer *const active[CALLS] = {&transfer, &transfer, &transfer};
    struct peer_pools pools = {.multi = NULL};
    CURLM *multi = curl_multi_init();

    assert_true(peer_pools_init(&pools, multi, NULL));
    pools.growth_max = CALLS; /* it would depend on this machine's limit of open files */
    peer_pools_adjust(&pools, active, CALLS);
    const size_t limit = pools.limit;

    peer_pools_adjust(&pools, active, 0);
    assert_int_equal(pools.limit, LIMIT_PEER_CONNECTIONS);
    peer_pools_fini(&pools);
    assert_int_equal(curl_multi_cleanup(multi), CURLM_OK);
    return limit;
}

static void test_only_slow_forwards_that_a_client_needs_raise_the_limit(void **state) {
    assert_int_equal(limit_with((struct peer_call){.is_forward = true}),
                     LIMIT_PEER_CONNECTIONS + CALLS);
    assert_int_equal(limit_with((struct peer_call){.is_forward = true, .is_optional = true}),
                     LIMIT_PEER_CONNECTIONS);
    assert_int_equal(limit_with((struct peer_call){.is_forward = false}), LIMIT_PEER_CONNECTIONS);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_slow_forwards_that_a_client_needs_raise_the_limit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
