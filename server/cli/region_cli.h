/* The check that `redoubt region add` shares with `redoubt invite`. */
#ifndef SERVER_CLI_REGION_CLI_H
#define SERVER_CLI_REGION_CLI_H

#include "server/command/client.h"

/* Returns ERR_LEVEL unless the server's region can mark a peer as isolated. The leader checks this
 * too, but a leader of an older release would ignore the mark. */
MUSTCHECK enum errc region_check_isolation(struct server *server, struct err *err);

#endif
