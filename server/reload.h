/* Brings a running server in line with its settings. They change by SIGHUP, by `redoubt config
 * set`, and when the node has renewed a certificate. All functions report to the log. Main thread.
 *
 * `parts->wanted` has the last file that was accepted, with the stored settings. `parts->config`
 * has the values in use. They differ in settings that need a restart, and in settings that a part
 * of the server has refused (live_parts.h). Refused settings are tried again. */
#ifndef SERVER_RELOAD_H
#define SERVER_RELOAD_H

#include "server/subsystems.h"

/* Rereads the configuration file and the credentials file, and changes nothing if they have an
 * error. Settings that conf.def marks with RESTART keep their values until the process restarts,
 * even if the subsystems restart on a new store. New certificate paths take effect at the next
 * reload_certificates. */
void reload_configuration(struct parts *parts);
/* Rereads the certificates and reopens the audit file. The Raft thread and the peer client switch
 * to the new certificates asynchronously. */
void reload_certificates(struct parts *parts);

/* Call this every second. It applies the stored settings and renewed certificates. With
 * `reads_files` it also looks at the certificates' files, and renews those that are due. */
void reload_follow(struct parts *parts, bool reads_files);

#endif
