/* Replaces the administrative operations by empty rows, for tests of the pipeline and the peer
 * listener that run none of them. Include it in one file of a program only: it defines data. */
#ifndef TESTS_UNIT_SUPPORT_ADMIN_OPS_FAKE_H
#define TESTS_UNIT_SUPPORT_ADMIN_OPS_FAKE_H

#include "api/admin/admin.h"

#define X(name) const struct op op_admin_##name = {.admin.run = NULL};
#include "api/admin/admin_ops.def"
#undef X

#endif
