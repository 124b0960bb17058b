/* What the leader's jobs did, as events of the service in the audit trail. By the node that
 * proposed it, when it was done: what is applied again after a start tells nobody. The jobs'
 * thread. */
#ifndef JOBS_EXPIRY_EVENTS_H
#define JOBS_EXPIRY_EVENTS_H

#include "audit/trail.h"
#include "base/world.h"
#include "state/commands/command.h"

/* All borrowed. */
struct job_event {
    const struct world *world;
    const char *region;
    const char *account; /* whose secret or key it is */
    enum command_type type;
    const Redoubt__Result *result; /* of a command that was not refused */
};

/* Nothing for what the command did not do, and for commands that are nobody's business. */
void job_event_tell(struct trail *trail, const struct job_event *event);

#endif
