/* The settings of `redoubt agent`. They do not change, and outlive all of the agent's threads. */
#ifndef SERVER_AGENT_AGENT_OPTIONS_H
#define SERVER_AGENT_AGENT_OPTIONS_H

#include "server/agent/credential_request.h"
#include "server/app/change_delay.h"

struct agent_options {
    struct app_options client; /* `timeout_ms` is how long a starting unit waits for a server */
    struct credential_aliases aliases;
    const char *socket; /* is used unless systemd passes the sockets */
    const char *state_folder;
    const char *systemctl;
    uint64_t restart_interval_ms; /* the least time between a unit's start and its restart */
    struct change_delay delay;
};

#endif
