/* Changes stored settings for `redoubt config` and `redoubt apply`. */
#ifndef SERVER_CLI_SETTINGS_CLI_H
#define SERVER_CLI_SETTINGS_CLI_H

#include "net/public_urls.h"
#include "server/command/command.h"

/* Calls ChangeSettings. `values` has a string or null for each name. Appends the changes to the
 * array `changes`, in the form that identities_print_changes takes. */
MUSTCHECK enum errc settings_send(struct cli *cli, const char *scope, const json_t *values,
                                  const char *how, json_t *changes, struct err *err);

#define OPT_ACCEPT_LOCKOUT                                                                         \
    OPT_SWITCH(HOW_ACCEPT_LOCKOUT, "Go on although a machine may be locked out")

#endif
