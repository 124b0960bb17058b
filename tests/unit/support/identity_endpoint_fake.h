/* The rows of the administrator's listener about who there is, for tests that have none of what is
 * below them. For one program only: it defines functions. */
#ifndef TESTS_UNIT_SUPPORT_IDENTITY_ENDPOINT_FAKE_H
#define TESTS_UNIT_SUPPORT_IDENTITY_ENDPOINT_FAKE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/admin/identity_endpoint.h"
#include "api/admin/identity_regions.h"

void identity_apply_run(struct admin_request *admin) {
    fail();
}
void identity_export_run(struct admin_request *admin) {
    fail();
}
void identity_call_run(struct admin_request *admin) {
    fail();
}
void identity_end_sessions_run(struct admin_request *admin) {
    fail();
}
void identity_change_check(struct admin_request *admin) {
    admin_lead(admin); /* they are at home */
}
void identity_call_check(struct admin_request *admin) {
    admin_lead(admin);
}
void identity_apply_check(struct admin_request *admin) {
    admin_lead(admin);
}
bool identity_op_goes_home(const struct op *op) {
    return false;
}
void identity_secrets_check(struct admin_request *admin) {
    fail();
}
void identity_handle(struct exchange *exchange, const struct service *at) {
    fail();
}

#endif
