/* Admin endpoints for users, roles and policies. Callers are not subject to IAM: they own the
 * machine, and act as the root of every account.
 *
 *   POST /v1/identities/apply   {"document", "how"}   identity_plan.h; `how`: none or more of the
 *       words dry-run, prune, exact, new. Answered with {"changes": [...], "done": false for a dry
 *       run}.
 *   POST /v1/identities/export  {"account", "secret", "after"}   identity_export.h; `secret`: the
 *       name of one entry
 *   POST /v1/identities/call    {"how", "account", "document"}   an operation of IAM, its request,
 *       and its reply. Without an account it is that of the access key that the request names.
 *   POST /v1/identities/end-sessions  {}   all temporary credentials end (session_keys.h)
 *
 * Changes happen where the identities' home is: another region's nodes pass them on
 * (identity_regions.h). */
#ifndef API_ADMIN_IDENTITY_ENDPOINT_H
#define API_ADMIN_IDENTITY_ENDPOINT_H

#include "api/admin/admin_request.h"

#define IDENTITY_APPLY_PATH    "/v1/identities/apply"
#define IDENTITY_CALL_PATH     "/v1/identities/call"
#define IDENTITY_SESSIONS_PATH "/v1/identities/end-sessions"
/* Between regions alone: {"document": accounts, a line each}; {"account"}, the first of them that
 * has secrets there, or "". */
#define IDENTITY_SECRETS_PATH  "/v1/identities/secrets"

admin_fn identity_apply_run;
admin_fn identity_export_run;
admin_fn identity_call_run;
admin_fn identity_end_sessions_run;

#endif
