/* Rows of administrators about the whole deployment, the trail and the console, for tests that have
 * none of what is below them. For one program only: it defines functions. */
#ifndef TESTS_UNIT_SUPPORT_ADMINISTRATION_FAKE_H
#define TESTS_UNIT_SUPPORT_ADMINISTRATION_FAKE_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/admin/admin_effects.h"
#include "api/admin/console_endpoint.h"
#include "api/admin/dev_endpoint.h"
#include "api/admin/emergency_endpoint.h"
#include "api/admin/events_endpoint.h"
#include "api/admin/explain_endpoint.h"
#include "api/admin/overview_endpoint.h"
#include "api/admin/resource_policy_endpoint.h"
#include "api/peer/primaries_endpoint.h"
#include "tests/unit/support/overwritten_endpoint_fake.h"

const struct json_struct console_link_json, dev_answer_json, events_page_json, explanation_json;

enum errc admin_effects_check(struct op_context *context, const struct service *service, void *in) {
    fail();
    return ERR_ACCESS_DENIED;
}
void overview_read(struct admin_request *admin) {
    fail();
}
void overview_region_read(struct admin_request *admin) {
    fail();
}
void overview_node_read(struct admin_request *admin) {
    fail();
}
void overview_region_handle(struct exchange *exchange, const struct service *service) {
    fail();
}
void emergency_key_look(struct admin_request *admin) {
    fail();
}
void primaries_handle(struct exchange *exchange, const struct service *service) {
    fail();
}
void console_link_read(struct admin_request *admin) {
    fail();
}
void console_session_read(struct admin_request *admin) {
    fail();
}
void dev_fault_read(struct admin_request *admin) {
    fail();
}
void explain_read(struct admin_request *admin) {
    fail();
}
void events_read(struct admin_request *admin) {
    fail();
}

void lockout_list_run(struct admin_request *admin) {
    fail();
}
void policy_remove_run(struct admin_request *admin) {
    fail();
}

#endif
