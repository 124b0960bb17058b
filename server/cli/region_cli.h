/* `redoubt region add | remove | list | pause | resume`: the other regions of the deployment, for
 * the operators of one of its nodes. */
#ifndef SERVER_CLI_REGION_CLI_H
#define SERVER_CLI_REGION_CLI_H

#include "server/cli/options.h"
#include "server/config/config.h"

cli_fn region_cli;

/* Checks that the region of this node can mark a peer as isolated. The leader checks this too, but
 * a leader of an earlier release would ignore the mark. ERR_LEVEL. */
MUSTCHECK enum errc region_check_isolation(const struct config *config, struct err *err);

#endif
