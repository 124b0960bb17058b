/* Events of the service itself (docs/reference/aws.md 7.2), for the audit trail. Any thread. */
#ifndef API_SERVICE_EVENT_H
#define API_SERVICE_EVENT_H

#include "api/protocol/aws_service.h"
#include "base/buf.h"
#include "base/world.h"
#include "replication/region_event.h"
#include "rotation/rotation_event.h"
#include "state/commands/command.h"

#include <stdint.h>

/* The event source of the records that have no counterpart in AWS. */
#define ADMIN_SOURCE "admin.redoubt"

/* All borrowed. */
struct service_event {
    const struct world *world;
    enum aws_service_id service; /* AWS_SECRETSMANAGER, AWS_KMS */
    const char *name;
    const char *region;
    const char *account;
    const char *arn;        /* of the secret or the key that it is about */
    const char *request_id; /* of the call that it came of; NULL: of none */
    const char *rotation;   /* of a key: AUTOMATIC, ON_DEMAND; NULL: it is none */
    const char *error;      /* text of what failed; NULL: nothing did */
    const char *master;     /* of a secret: ARN of another one that was read for it; NULL: none */
    const char *reason;     /* details for a secret, the requester's ARN for a key, or NULL */
    int64_t time_ms;
};

/* Appends the event and a newline (look at out->failed). */
void service_event_write(struct buf *out, const struct service_event *event);

struct service; /* api/request.h */
/* The same for what became of a rotation: by requests for what they did (RotateSecret, and whatever
 * has a Result.ended_rotation), by the runner for the rest. Also counts it, and tells the webhook
 * for such events. */
void service_event_rotation(struct buf *out, const struct service *service,
                            const struct rotation_event *told);
/* Sends the event to the audit trail, the metrics and the webhook, outside any request. */
void service_event_report_rotation(const struct service *service,
                                   const struct rotation_event *event);
/* For Result.ended_rotations, of commands that are about many secrets. */
void service_event_rotations(struct buf *out, const struct service *service,
                             const Redoubt__Result *result);
/* Appends a ReplicaPromoted event for each secret in Result.promoted. */
void service_event_promotions(struct buf *out, const struct service *service, const char *region,
                              const Redoubt__Result *result);

/* Returns an auditor that writes to the service's trail. It borrows `service`. */
struct region_auditor service_event_auditor(struct service *service);

#endif
