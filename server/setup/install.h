/* Installs a setup on this machine: writes the files and the configuration, initializes the store,
 * and starts the node. Used by `redoubt init` and `redoubt join`. One thread. */
#ifndef SERVER_SETUP_INSTALL_H
#define SERVER_SETUP_INSTALL_H

#include "server/setup/site.h"

/* The options of both commands; NULL: not given. */
struct install_options {
    const char *dir, *data, *bind, *start;
    bool starts; /* the service: set by install_options_read */
};
/* Prints the reason and returns false if an option is wrong. */
bool install_options_read(struct install_options *options);

/* If the setup has a join token, the node joins its region. Otherwise the node founds a new region
 * and creates the region's root key. */
MUSTCHECK enum errc install_node(struct site *site, const struct setup *setup,
                                 const struct install_options *options, struct err *err);
/* Starts the service and waits for it, or prints the command that starts the node. */
MUSTCHECK enum errc install_start(const struct site *site, const struct setup *setup,
                                  const struct install_options *options, struct err *err);

#endif
