#include "api/service_event.h"

#include "api/audit_resource.h"
#include "api/audit_shape.h"
#include "api/request.h"
#include "base/iso_time.h"
#include "base/limits.h"
#include "base/metrics.h"
#include "model/secret_id.h"
#include "rotation/event_hook.h"

#include <stdio.h>
#include <string.h>

enum {
    ROTATION_ID = sizeof("Rotation--") + LIMIT_SECRET_ID + LIMIT_TOKEN,
    ROTATION_ERROR = LIMIT_FUNCTION_ARN + 64,
};

/* What the services call themselves where a caller would stand. */
static const char *actor_of(enum aws_service_id service) {
    return service == AWS_KMS ? "AWS Internal" : "secretsmanager.amazonaws.com";
}

static void write_key(struct buf *out, const struct service_event *event) {
    const char *id = strrchr(event->arn, '/');

    audit_resource_write(out, event->arn);
    buf_append_str(out, ",\"serviceEventDetails\":{");
    if (event->rotation != NULL) {
        buf_printf(out, "\"rotationType\":\"%s\",", event->rotation);
    }
    audit_member_write(out, "\"keyId\":", id + 1);
    audit_member_write(out, ",\"requestedBy\":", event->reason);
    buf_append_u8(out, '}');
}

static void write_secret(struct buf *out, const struct service_event *event) {
    audit_member_write(out, ",\"additionalEventData\":{\"SecretId\":", event->arn);
    audit_member_write(out, ",\"MasterSecretId\":", event->master);
    audit_member_write(out, ",\"Reason\":", event->reason);
    buf_append_u8(out, '}');
}

void service_event_write(struct buf *out, const struct service_event *event) {
    const char *actor = actor_of(event->service);
    char id[UUID_TEXT];
    char time[ISO_TIME];
    const char *request_id = event->request_id != NULL ? event->request_id : id;

    world_uuid(event->world, id);
    iso_time(event->time_ms, time);
    buf_printf(out,
               "{\"eventVersion\":\"1.08\",\"userIdentity\":{\"accountId\":\"%s\","
               "\"invokedBy\":\"%s\"},\"eventTime\":\"%s\","
               "\"eventSource\":\"%s.amazonaws.com\",\"eventName\":\"%s\",\"awsRegion\":\"%s\","
               "\"sourceIPAddress\":\"%s\",\"userAgent\":\"%s\"",
               event->account, actor, time, aws_services[event->service].name, event->name,
               event->region, actor, actor);
    audit_member_write(out, ",\"errorMessage\":", event->error);
    buf_append_str(out, ",\"requestParameters\":null,\"responseElements\":null");
    if (event->service == AWS_KMS) {
        write_key(out, event);
    } else {
        write_secret(out, event);
    }
    audit_member_write(out,
                       ",\"requestID\":", request_id); /* the caller chose a rotation's token */
    buf_printf(out, ",\"eventID\":\"%s\",\"readOnly\":false,", id);
    buf_printf(out,
               "\"eventType\":\"AwsServiceEvent\",\"managementEvent\":true,"
               "\"recipientAccountId\":\"%s\",\"eventCategory\":\"Management\"}\n",
               event->account);
}

static enum metric_value place_of(const struct rotation_event *told) {
    static const enum metric_value places[][2] = {
        [ROTATION_NEWS_STARTED] = {METRIC_ROTATION_STARTED, METRIC_ROTATION_TEST_STARTED},
        [ROTATION_NEWS_SUCCEEDED] = {METRIC_ROTATION_SUCCEEDED, METRIC_ROTATION_TEST_SUCCEEDED},
        [ROTATION_NEWS_FAILED] = {METRIC_ROTATION_FAILED, METRIC_ROTATION_TEST_FAILED},
        [ROTATION_NEWS_ABANDONED] = {METRIC_ROTATION_ABANDONED, METRIC_ROTATION_TEST_FAILED},
    };

    return places[told->news][told->is_test ? 1 : 0];
}

void service_event_rotation(struct buf *out, const struct service *service,
                            const struct rotation_event *told) {
    const size_t from = out->len;
    char id[ROTATION_ID];
    char error[ROTATION_ERROR];
    const struct service_event event = {.world = service->world,
                                        .service = AWS_SECRETSMANAGER,
                                        .name = rotation_event_name(told),
                                        .region = service->region,
                                        .account = told->account,
                                        .arn = told->arn,
                                        .request_id = id,
                                        .error = told->function != NULL ? error : NULL,
                                        .master = told->master,
                                        .reason = told->reason,
                                        .time_ms = told->time_ms};

    (void)snprintf(id, sizeof(id), "Rotation-%s-%s", told->arn, told->token);
    if (told->function != NULL) {
        (void)snprintf(error, sizeof(error), "Error when executing lambda %s during %s step",
                       told->function, rotation_step_name(told->step));
    }
    service_event_write(out, &event);
    metric_add_at(METRIC_ROTATION_EVENTS, place_of(told), 1);
    if (!out->failed) {
        event_hook_tell(service->rotation_events, out->data + from, out->len - from - 1);
    }
}

void service_event_report_rotation(const struct service *service,
                                   const struct rotation_event *event) {
    struct buf events;

    buf_init(&events, LIMIT_AUDIT_MEMBER);
    service_event_rotation(&events, service, event);
    if (service->trail != NULL) {
        trail_tell(service->trail, &events);
    } else {
        buf_fini(&events);
    }
}

void service_event_rotations(struct buf *out, const struct service *service,
                             const Redoubt__Result *result) {
    for (size_t i = 0; i < result->n_ended_rotations; i++) {
        const Redoubt__EndedRotation *ended = result->ended_rotations[i];
        struct rotation_event told = {.account = ended->account, .time_ms = ended->run->ended_ms};
        char arn[ARN_MAX];
        secret_arn(arn, sizeof(arn), service->region, ended->account, ended->name, ended->suffix);
        told.arn = arn;
        rotation_event_end(ended->run, &told);
        service_event_rotation(out, service, &told);
    }
}

void service_event_promotions(struct buf *out, const struct service *service, const char *region,
                              const Redoubt__Result *result) {
    char reason[LIMIT_REGION_NAME + 32];
    char arn[ARN_MAX];

    (void)snprintf(reason, sizeof(reason), "%s has promoted its replica", region);
    for (size_t i = 0; i < result->n_promoted; i++) {
        const Redoubt__SecretRef *ref = result->promoted[i];

        secret_arn(arn, sizeof(arn), service->region, ref->account, ref->name, ref->suffix);
        service_event_write(out, &(struct service_event){.world = service->world,
                                                         .service = AWS_SECRETSMANAGER,
                                                         .name = "ReplicaPromoted",
                                                         .region = service->region,
                                                         .account = ref->account,
                                                         .arn = arn,
                                                         .reason = reason,
                                                         .time_ms = world_wall_ms(service->world)});
    }
}

static void write_region_event(struct buf *out, const struct service *service,
                               const struct region_event *event) {
    const char *separator = "";
    char id[UUID_TEXT];
    char time[ISO_TIME];

    world_uuid(service->world, id);
    iso_time(event->time_ms, time);
    buf_append_str(out, "{\"eventVersion\":\"1.08\",\"userIdentity\":{\"type\":\"AWSService\"");
    audit_member_write(out, ",\"accountId\":", event->account);
    buf_printf(out,
               ",\"invokedBy\":\"" ADMIN_SOURCE "\"},\"eventTime\":\"%s\","
               "\"eventSource\":\"" ADMIN_SOURCE "\",\"eventName\":\"%s\",\"awsRegion\":\"%s\","
               "\"sourceIPAddress\":\"" ADMIN_SOURCE "\",\"userAgent\":\"" ADMIN_SOURCE "\","
               "\"requestParameters\":null,\"responseElements\":null,\"additionalEventData\":{",
               time, event->name, service->region);
    for (size_t i = 0; i < event->n_details; i++) {
        if (event->details[i].value != NULL) {
            buf_printf(out, "%s\"%s\"", separator, event->details[i].name);
            audit_member_write(out, ":", event->details[i].value);
            separator = ",";
        }
    }
    audit_member_write(out, "},\"requestID\":", event->request_id != NULL ? event->request_id : id);
    buf_printf(out,
               ",\"eventID\":\"%s\",\"readOnly\":false,\"eventType\":\"AwsServiceEvent\","
               "\"managementEvent\":true",
               id);
    audit_member_write(out, ",\"recipientAccountId\":", event->account);
    buf_append_str(out, ",\"eventCategory\":\"Management\"}\n");
}

static void auditor_write(void *arg, const struct region_event *event) {
    const struct service *service = arg;
    struct buf events;

    if (service->trail != NULL) {
        buf_init(&events, LIMIT_AUDIT_EVENTS);
        write_region_event(&events, service, event);
        trail_tell(service->trail, &events);
    }
}

static bool auditor_is_working(void *arg) {
    const struct service *service = arg;

    return service->trail == NULL || trail_is_working(service->trail);
}

struct region_auditor service_event_auditor(struct service *service) {
    return (struct region_auditor){
        .is_working = auditor_is_working, .write = auditor_write, .arg = service};
}
