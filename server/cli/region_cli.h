/* The functions that `redoubt region` shares with the commands that set up and replace sites. */
#ifndef SERVER_CLI_REGION_CLI_H
#define SERVER_CLI_REGION_CLI_H

#include "server/command/client.h"

/* Returns ERR_LEVEL if the region's feature level is too low for isolated peers. The client must
 * check this, because a leader that runs an older release would silently ignore --isolated. */
MUSTCHECK enum errc region_check_isolation(struct server *server, struct err *err);

/* Returns the row of `region` in a reply of ListRegions, or NULL. */
const json_t *region_row_find(const json_t *reply, const char *region);
/* Returns true if a row of ListRegions is a current peer that is neither isolated nor AWS. */
bool region_row_is_trusted(const json_t *row);

#endif
