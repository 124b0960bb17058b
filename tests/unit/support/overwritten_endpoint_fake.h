/* Replaces the endpoints for overwritten secrets in tests that have no store. Every other region
 * counts as one that keeps what is overwritten. For one program only: it defines functions. */
#ifndef TESTS_UNIT_SUPPORT_OVERWRITTEN_ENDPOINT_FAKE_H
#define TESTS_UNIT_SUPPORT_OVERWRITTEN_ENDPOINT_FAKE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/admin/overwrite_guard.h"
#include "api/admin/overwritten_endpoint.h"

void overwrite_guard(struct admin_request *admin, admin_fn *then) {
    then(admin);
}
char *overwrite_guard_key(const struct admin_request *admin, const struct failover_row *row) {
    return NULL;
}
void overwrite_check_handle(struct exchange *exchange, const struct service *service) {
    fail();
}
void overwrite_check_read(struct admin_request *admin) {
    fail();
}
void overwritten_list_run(struct admin_request *admin) {
    fail();
}
void overwritten_restore_run(struct admin_request *admin) {
    fail();
}
void overwritten_discard_run(struct admin_request *admin) {
    fail();
}

#endif
