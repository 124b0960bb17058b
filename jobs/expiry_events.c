#include "jobs/expiry_events.h"

#include "api/service_event.h"
#include "base/limits.h"
#include "model/partition.h"
#include "model/secret_id.h"

#include <stdio.h>

/* The id of the KMS key that is gone, or has new material; NULL: it is none. */
static const char *key_of(const struct job_event *event) {
    if (event->type == COMMAND_KEY_PURGE) {
        return event->result->name;
    }
    return event->type == COMMAND_KEY_PUT && event->result->key != NULL ? event->result->key->id
                                                                        : NULL;
}

/* NULL: it is told by nobody. */
static const char *name_of(enum command_type type) {
    static const char *const names[] = {
        [COMMAND_SECRET_PURGE] = "EndSecretVersionDelete",
        [COMMAND_VERSIONS_PRUNE] = "SecretVersionDeletion",
        [COMMAND_OVERWRITTEN_PURGE] = "DeleteOverwrittenSecret",
        [COMMAND_KEY_PURGE] = "DeleteKey",
        [COMMAND_KEY_PUT] = "RotateKey",
    };

    return (size_t)type < ARRAY_LEN(names) ? names[type] : NULL;
}

bool job_begins_rotation(const Redoubt__Result *result) {
    return result->key != NULL && result->key->group != NULL &&
           result->key->group->has_pending_version;
}

bool job_ends_requested_rotation(const Redoubt__Result *result) {
    return result->key != NULL && result->key->n_rotations > 0 &&
           result->key->rotations[0]->on_demand;
}

static const char *rotation_of(const struct job_event *event) {
    if (event->type != COMMAND_KEY_PUT || event->is_repair) {
        return NULL;
    }
    return job_ends_requested_rotation(event->result) ? "ON_DEMAND" : "AUTOMATIC";
}

void job_event_tell(struct trail *trail, const struct job_event *event) {
    const Redoubt__Result *result = event->result;
    const char *key_id = key_of(event);
    char arn[LIMIT_SECRET_ID + 1];
    const struct service_event told = {.world = event->world,
                                       .service = key_id != NULL ? AWS_KMS : AWS_SECRETSMANAGER,
                                       .name = event->is_repair ? "RepairRotationSchedule"
                                                                : name_of(event->type),
                                       .region = event->region,
                                       .account = event->account,
                                       .arn = arn,
                                       .rotation = rotation_of(event),
                                       .time_ms = world_wall_ms(event->world)};
    struct buf events;

    if (told.name == NULL || (key_id == NULL && result->name == NULL)) {
        return;
    }
    if (key_id != NULL) {
        (void)snprintf(arn, sizeof(arn), "arn:%s:kms:%s:%s:key/%s",
                       partition_of_region(event->region), event->region, event->account, key_id);
    } else {
        secret_arn(arn, sizeof(arn), event->region, event->account, result->name, result->suffix);
    }
    buf_init(&events, LIMIT_AUDIT_MEMBER);
    service_event_write(&events, &told);
    trail_tell(trail, &events);
}
