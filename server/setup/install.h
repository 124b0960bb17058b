/* Installs a setup on this machine: writes the files and the configuration, initializes the store,
 * and starts the node. Used by `redoubt init` and `redoubt join`. One thread. */
#ifndef SERVER_SETUP_INSTALL_H
#define SERVER_SETUP_INSTALL_H

#include "server/command/command.h"
#include "server/setup/site.h"

/* The options that `init` and `join` share. install_check validates them. */
#define INSTALL_OPTIONS                                                                            \
    OPT(ARG_FOLDER, "dir", "FOLDER",                                                               \
        "Set the node up in this folder, and not as the systemd service"),                         \
        OPT(ARG_FOLDER, "data", "FOLDER",                                                          \
            "With --dir: the data folder (default: `data` inside --dir)"),                         \
        OPT(ARG_TEXT, "bind", "ADDRESS", "Listen only on this local address"),                     \
        OPT_SWITCH("start",                                                                        \
                   "Start the service (the default without --dir); `--start no` skips that"),      \
        OPT_IF_MISSING("Succeed if the machine has its node already"), OPT_JSON
command_fn install_check;

/* If the setup has a join token, the node joins its region. Otherwise the node founds a new region
 * and creates the region's root key. */
MUSTCHECK enum errc install_node(struct site *site, const struct setup *setup,
                                 const struct cli *cli, struct err *err);
/* Starts the service and waits for it, or prints the command that starts the node. */
MUSTCHECK enum errc install_start(const struct site *site, const struct setup *setup,
                                  struct cli *cli, struct err *err);

/* Returns true if the command has --if-missing, and the site has a configuration and data. */
bool install_is_done(const struct site *site, const struct cli *cli);
/* Ends such a command: checks the node's region unless `region` is NULL, and starts the service. */
MUSTCHECK enum errc install_confirm(const struct site *site, const char *region, struct cli *cli,
                                    struct err *err);

#endif
