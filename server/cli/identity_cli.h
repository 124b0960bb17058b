/* `redoubt apply`, `export`, `account`, `user`, `role`, `policy`, `access-key`: who there is, for
 * an administrator without a client of AWS. All of it is asked of the node's own socket
 * (api/admin/identity_endpoint.h). */
#ifndef SERVER_CLI_IDENTITY_CLI_H
#define SERVER_CLI_IDENTITY_CLI_H

#include "server/cli/options.h"

/* Of `apply --dry-run`: something would change. */
enum { EXIT_WOULD_CHANGE = 3 };

cli_fn identity_cli_apply, identity_cli_export;
/* Of one word in front each. */
cli_fn identity_cli_account, identity_cli_user, identity_cli_group, identity_cli_role,
    identity_cli_policy, identity_cli_key;

#endif
