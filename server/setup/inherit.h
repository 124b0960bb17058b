/* Copies the inviting node's settings, and the files that they name, into the setup of a new node.
 * Settings that are specific to a machine are left out. */
#ifndef SERVER_SETUP_INHERIT_H
#define SERVER_SETUP_INHERIT_H

#include "server/config/config.h"
#include "server/setup/setup.h"

MUSTCHECK enum errc inherit_settings(struct setup *setup, const struct config *config,
                                     struct err *err);
/* Copies only the settings that regions can share, for the replacement of a lost site. */
MUSTCHECK enum errc inherit_shared_settings(struct setup *setup, const struct config *config,
                                            struct err *err);
/* Copies the files that stored settings name, such as the recovery key, if they lie beside the
 * configuration. The new machine then has them under the same path. Call this last. */
MUSTCHECK enum errc inherit_stored_files(struct setup *setup, const struct config *config,
                                         struct err *err);

#endif
