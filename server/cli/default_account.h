/* Finds the account that a command works on. */
#ifndef SERVER_CLI_DEFAULT_ACCOUNT_H
#define SERVER_CLI_DEFAULT_ACCOUNT_H

#include "server/command/command.h"

#define OPT_DEFAULT_ACCOUNT                                                                        \
    OPT(ARG_ACCOUNT, "account", "ACCOUNT",                                                         \
        "The account (default: the node's, or with --endpoint your own)", .exits_1 = true)

/* Writes the value of --account to `out`. With --endpoint, the default is the account of the
 * caller's access key. For a local node, the default is the account in the node's credentials file.
 * Fails with cli_usage if there is no default. */
MUSTCHECK enum errc default_account(struct cli *cli, char out[LIMIT_ACCOUNT + 1], struct err *err);

#endif
