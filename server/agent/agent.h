/* `redoubt agent` (docs/systemd.md): accepts the connections of systemd's LoadCredential=, and
 * answers each on a thread of its own. */
#ifndef SERVER_AGENT_AGENT_H
#define SERVER_AGENT_AGENT_H

#include "server/agent/agent_options.h"

/* Runs until SIGTERM, SIGINT or SIGHUP arrives. Call it before any thread has started. */
MUSTCHECK enum errc agent_run(const struct agent_options *options, struct err *err);

#endif
