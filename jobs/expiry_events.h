/* Writes audit events for the commands of jobs/expiry.c. Only the node that proposed a command
 * writes its event, so a replay of the log writes none. */
#ifndef JOBS_EXPIRY_EVENTS_H
#define JOBS_EXPIRY_EVENTS_H

#include "audit/trail.h"
#include "base/world.h"
#include "state/commands/command.h"

/* All pointers are borrowed. */
struct job_event {
    const struct world *world;
    const char *region;
    const char *account; /* the owner of the secret or key */
    enum command_type type;
    bool is_repair;                /* the command has repaired a schedule (future_dates.h) */
    const Redoubt__Result *result; /* the command must have succeeded */
};

/* Writes nothing if the command has changed nothing, or if its type has no event. */
void job_event_tell(struct trail *trail, const struct job_event *event);

/* A failover group's key is rotated in two commands, and only the second one is an event. A caller
 * may have requested that rotation. */
bool job_begins_rotation(const Redoubt__Result *result);
bool job_ends_requested_rotation(const Redoubt__Result *result);

#endif
