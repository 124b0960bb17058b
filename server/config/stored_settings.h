/* Combines a node's file with the settings that `redoubt config set` has stored. The file wins over
 * a value for the region, and that wins over a value for all regions.
 *
 * The server keeps the stored values that it uses in a file of its data folder. It therefore starts
 * with them, and commands that read the configuration see them. That file is only a cache. */
#ifndef SERVER_CONFIG_STORED_SETTINGS_H
#define SERVER_CONFIG_STORED_SETTINGS_H

#include "api/shared_settings.h"
#include "server/config/config.h"

/* Replaces the stored values that `config` has by those in `stored`. */
void stored_settings_merge(struct config *config, const struct shared_settings *stored);
bool stored_settings_are_used(const struct config *config);
/* Returns true if [backup] credentials comes from `redoubt config set`, and not from the node's
 * file. The credentials file may then not use credential_process or a web identity token. */
bool stored_settings_name_credentials(const struct config *config);
/* Gives the defaults back to the settings that have stored values. */
void stored_settings_drop(struct config *config);

/* Merges the cache. A cache that is missing or cannot be read counts as empty. */
void stored_settings_load(struct config *config);
/* Writes the cache if its content would change. */
MUSTCHECK enum errc stored_settings_save(const struct config *config, struct err *err);

/* Prepares the data folder for a restored store. If the store's settings were written under another
 * certificate authority than the node's, the node is a copy, and must not use the real backup
 * target or audit sinks. [node] shared_settings then defaults to false, and *ret_is_copy is set. */
MUSTCHECK enum errc stored_settings_restore(const struct config *config, struct engine *engine,
                                            bool *ret_is_copy, struct err *err);

/* Checks that the setting exists and can be stored, and that `value` is valid unless it is NULL. */
setting_check_fn stored_setting_check;
/* A node with [api] allow_plain uses this check, which also accepts a public URL without TLS. */
setting_check_fn stored_setting_check_allowing_plain;

#endif
