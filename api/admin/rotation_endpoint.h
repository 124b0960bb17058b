/* Rows of the administrator's listener about the rotation of secrets. The first is answered by the
 * node that is asked, with api/status/rotation_report.h: what lies behind it is one read of the
 * index of what is due, so a page costs the same whatever number of secrets there is.
 *
 *   POST /v1/rotation/status  {"account", "after", "how"}  whose rotation is on, in the order in
 *                                                          which the service goes on with them; how
 *                                                          "failing": those that fail or are late.
 *                                                          May be empty and have a "next"
 *                             {"secret", "account"}        one, and its last rotations
 *   POST /v1/rotation/run     {"secret", "account"}        begins one as RotateSecret does that is
 *                                                          told nothing else; {"arn", "token"} */
#ifndef API_ADMIN_ROTATION_ENDPOINT_H
#define API_ADMIN_ROTATION_ENDPOINT_H

#include "api/admin/admin_request.h"

#define ROTATION_STATUS_PATH "/v1/rotation/status"
#define ROTATION_RUN_PATH    "/v1/rotation/run"
#define ROTATION_HOW_FAILING "failing"

admin_fn rotation_status_read, rotation_run_run;

#endif
