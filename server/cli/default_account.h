/* Finds the account that a command works on. */
#ifndef SERVER_CLI_DEFAULT_ACCOUNT_H
#define SERVER_CLI_DEFAULT_ACCOUNT_H

#include "server/command/command.h"

#define OPT_DEFAULT_ACCOUNT                                                                        \
    OPT(ARG_ACCOUNT, "account", "ACCOUNT", "The account (default: the node's, or the signer's)",   \
        .exits_1 = true)

/* Returns --account if it was given. The default is the signer's account for an endpoint, and the
 * account of the credentials file for a local node. Fails with cli_usage if there is no default. */
MUSTCHECK enum errc default_account(struct cli *cli, char out[LIMIT_ACCOUNT + 1], struct err *err);

#endif
