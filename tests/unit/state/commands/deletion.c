/* Which entries of the log make room. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/limits.h"
#include "state/commands/command.h"
#include "state/commands/deletion.h"

static void append_delete(struct buf *entry) {
    const Redoubt__SecretDelete message = REDOUBT__SECRET_DELETE__INIT;

    command_encode(entry, COMMAND_SECRET_DELETE, &message.base);
}

static void test_entries(void **state) {
    const Redoubt__SecretPut put = REDOUBT__SECRET_PUT__INIT;
    struct buf entry;

    buf_init(&entry, LIMIT_COMMAND);
    append_delete(&entry);
    append_delete(&entry);
    assert_true(entry_makes_room((struct core_bytes){entry.data, entry.len}));
    assert_false(entry_makes_room((struct core_bytes){entry.data, entry.len - 1}));
    command_encode(&entry, COMMAND_SECRET_PUT, &put.base); /* a rider */
    assert_false(entry_makes_room((struct core_bytes){entry.data, entry.len}));
    buf_fini(&entry);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_entries)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
