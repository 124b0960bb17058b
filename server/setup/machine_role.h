/* Creates and extends the role of `redoubt machine invite --secret`. The calls are IAM's own, sent
 * with ChangeIdentities, so the caller needs the permission for that operation. */
#ifndef SERVER_SETUP_MACHINE_ROLE_H
#define SERVER_SETUP_MACHINE_ROLE_H

#include "server/command/command.h"

/* Returns true for a secret's name, in which `*` may stand for any characters. */
bool machine_role_secret_is_valid(const char *secret);

/* Creates the role, which trusts only the account's enrolled machines, unless it exists. */
MUSTCHECK enum errc machine_role_create(struct cli *cli, const char *account, const char *role,
                                        struct err *err);
/* Gives the role an inline policy that allows reading the secrets, of which there must be at least
 * one. Each list gets its own policy, so that concurrent commands cannot undo each other. */
MUSTCHECK enum errc machine_role_allow(struct cli *cli, const char *account, const char *role,
                                       char *const *secrets, size_t n, struct err *err);

#endif
