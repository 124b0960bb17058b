/* Rows of the listeners that compare regions, for tests that have none of what is below them; the
 * test of the rows themselves defines COMPARE_DOOR_IS_REAL. For one program only: it defines
 * functions.
 */
#ifndef TESTS_UNIT_SUPPORT_COMPARE_ENDPOINT_FAKE_H
#define TESTS_UNIT_SUPPORT_COMPARE_ENDPOINT_FAKE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/admin/compare_endpoints.h"
#include "replication/compare_report.h"

#ifndef COMPARE_DOOR_IS_REAL
const struct json_struct compare_page_json;

void compare_handle(struct exchange *exchange, const struct service *at) {
    fail();
}
void compare_page_handle(struct exchange *exchange, const struct service *at) {
    fail();
}
void compare_run(struct admin_request *admin) {
    fail();
}
void compared_check(struct admin_request *admin) {
    fail();
}
#endif

#endif
