/* Gives access to secrets for `redoubt access grant` and `redoubt user create --secret`. */
#ifndef SERVER_CLI_GRANT_CLI_H
#define SERVER_CLI_GRANT_CLI_H

#include "server/command/command.h"

#define OPT_GRANT_WRITE                                                                            \
    OPT_SWITCH("write", "Also allow writing, and creating secrets under a prefix")

/* Checks the arguments "secret" and "write". Both may be absent. */
command_fn grant_check;
/* Gives the grant that these arguments describe, and prints what it allows. `holder` is "User",
 * "Role" or "Group". */
MUSTCHECK enum errc grant_give(struct cli *cli, const char *account, const char *holder,
                               const char *name, struct err *err);

#endif
