/* `redoubt overwritten list`, `restore` and `discard`. */
#ifndef SERVER_CLI_OVERWRITTEN_CLI_H
#define SERVER_CLI_OVERWRITTEN_CLI_H

#include "server/cli/options.h"

cli_fn overwritten_cli_list, overwritten_cli_change;

#endif
