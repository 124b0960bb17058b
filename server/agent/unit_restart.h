/* Checks whether a unit's secrets have changed, and restarts the unit if they have.
 *
 * A unit is restarted only after all of its credentials have been read, so a failure to read never
 * stops a running service. Calls block. */
#ifndef SERVER_AGENT_UNIT_RESTART_H
#define SERVER_AGENT_UNIT_RESTART_H

#include "server/agent/deliveries.h"

/* One thread at a time may use this struct. */
struct unit_restarter {
    const struct agent_options *options;
    struct deliveries *deliveries;
    const atomic_bool *is_cancelled;
    struct app_client *client; /* owned; is created when it is needed */
};

/* Creates the client unless it exists. Sends no request. */
MUSTCHECK enum errc unit_restarter_connect(struct unit_restarter *restarter, struct err *err);
/* Reports failures, and schedules the next attempt. */
void unit_restart_if_changed(struct unit_restarter *restarter, struct unit_check *check);

#endif
