/* The commands that set machines up: `redoubt init` the first, `redoubt invite` and `redoubt join`
 * all others. */
#ifndef SERVER_SETUP_SETUP_CLI_H
#define SERVER_SETUP_SETUP_CLI_H

#include "server/cli/options.h"

cli_fn init_cli;
cli_fn invite_cli;
cli_fn join_cli;
/* `redoubt invitation list` and `revoke`. */
cli_fn invitation_cli;

#endif
