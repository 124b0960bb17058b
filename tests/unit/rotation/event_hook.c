/* Events on their way to a webhook that the test plays: in their order, again where one was not
 * taken, and nobody ever waits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/limits.h"
#include "base/log.h"
#include "base/world.h"
#include "rotation/event_hook.h"
#include "tests/unit/support/metric_value.h"
#include "tests/unit/support/timing.h"

#include <poll.h>
#include <string.h>

enum { WAIT_MS = 20000, TEXT = 256 };

static struct {
    char taken[TEXT]; /* read when `n_taken` says so */
    atomic_uint n_taken;
    atomic_uint refused; /* so many more are */
    atomic_bool hangs;   /* no answer, until it is cancelled */
    atomic_uint asked;
    atomic_bool is_free;
} fake;

/* ---- What the hook is linked against here ---- */

enum errc webhook_post(const struct webhook *webhook, const struct webhook_message *letter,
                       struct err *err) {
    size_t len = strlen(fake.taken);

    atomic_fetch_add(&fake.asked, 1);
    while (atomic_load(&fake.hangs) && !atomic_load(letter->is_cancelled)) {
        (void)poll(NULL, 0, 1);
    }
    if (atomic_load(letter->is_cancelled)) {
        return err_set(err, ERR_UNAVAILABLE, "cancelled");
    }
    if (atomic_load(&fake.refused) > 0) {
        atomic_fetch_sub(&fake.refused, 1);
        return err_set(err, ERR_UNAVAILABLE, "status 503");
    }
    if (len + letter->len < sizeof(fake.taken)) {
        memcpy(fake.taken + len, letter->body, letter->len);
    }
    atomic_fetch_add(&fake.n_taken, 1);
    return OK;
}

void webhook_free(struct webhook *webhook) {
    atomic_store(&fake.is_free, true);
}

/* ---- The test's hand ---- */

static struct event_hook *new_hook(void) {
    struct event_hook *hook;

    memset(&fake, 0, sizeof(fake));
    hook = event_hook_new(NULL);
    assert_non_null(hook);
    return hook;
}

static void tell(struct event_hook *hook, const char *event) {
    event_hook_tell(hook, event, strlen(event));
}

static void wait_for(const atomic_uint *number, unsigned n) {
    for (int i = 0; atomic_load(number) < n; i++) {
        assert_true(i < WAIT_MS);
        (void)poll(NULL, 0, 1);
    }
}

static void test_in_order_and_again(void **state) {
    struct event_hook *hook = new_hook();

    fake.refused = 1;
    tell(hook, "{1}");
    tell(hook, "{2}");
    tell(hook, "{3}");
    wait_for(&fake.n_taken, 3);
    assert_string_equal(fake.taken, "{1}{2}{3}");
    assert_int_equal(fake.asked, 4);
    event_hook_free(hook);
    assert_true(fake.is_free);
    tell(NULL, "{}"); /* without a webhook nobody wants to know */
}

#define DROPPED "redoubt_rotation_webhook_events_total{outcome=\"failed\"}"

/* More than there is room for while it hangs; who tells does not wait, and neither does the end. */
static void test_one_that_hangs(void **state) {
    struct event_hook *hook = new_hook();
    uint64_t began_ms = world_mono_ms(world_system());

    fake.hangs = true;
    tell(hook, "{1}");
    wait_for(&fake.asked, 1);
    for (int i = 0; i < LIMIT_EVENT_HOOK_WAITING + 10; i++) {
        tell(hook, "{}");
    }
    assert_int_equal(metric_value(DROPPED), 10);
    event_hook_free(hook);
    assert_int_equal(metric_value(DROPPED), LIMIT_EVENT_HOOK_WAITING + 11);
    assert_int_equal(fake.asked, 1);
    assert_int_equal(fake.n_taken, 0);
    assert_duration(world_mono_ms(world_system()) - began_ms, 0, LIMIT_EVENT_HOOK_MS / 2);
}

/* What was refused is waited for no longer than that. */
static void test_the_end_while_it_rests(void **state) {
    struct event_hook *hook = new_hook();

    fake.refused = UINT32_MAX;
    tell(hook, "{1}");
    wait_for(&fake.asked, 2);
    event_hook_free(hook);
    assert_int_equal(fake.n_taken, 0);
    assert_in_range(fake.asked, 2, 4);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_in_order_and_again),
        cmocka_unit_test(test_one_that_hangs),
        cmocka_unit_test(test_the_end_while_it_rests),
    };

    log_setup(LOG_LEVEL_ERROR, "-");
    return cmocka_run_group_tests(tests, NULL, NULL);
}
