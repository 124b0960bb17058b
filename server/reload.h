/* Handles SIGHUP in a running server. Both functions report to the log. Main thread. */
#ifndef SERVER_RELOAD_H
#define SERVER_RELOAD_H

#include "server/subsystems.h"

/* Rereads the configuration file and the credentials file. Applies all changed settings that
 * conf.def marks as reloadable, or none of them if there is an error. The other settings keep their
 * values until the process restarts, even if the subsystems restart on a new store. New certificate
 * paths take effect at the next reload_certificates. */
void reload_configuration(struct parts *parts);
/* Rereads the certificates and reopens the audit file. The Raft thread and the peer client switch
 * to the new certificates asynchronously. */
void reload_certificates(struct parts *parts);

#endif
