/* Copies the inviting node's settings, and the files that they name, into the setup of a new node.
 * Settings that are specific to a machine are left out. */
#ifndef SERVER_SETUP_INHERIT_H
#define SERVER_SETUP_INHERIT_H

#include "server/config/config.h"
#include "server/setup/setup.h"

MUSTCHECK enum errc inherit_settings(struct setup *setup, const struct config *config,
                                     struct err *err);

#endif
