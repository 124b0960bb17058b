/* Writes a request's audit events. The steps RECORD and AWAIT_RECORD hold the reply back until an
 * audit sink has the events. */
#include "api/request_audit.h"

#include "api/audit_identity.h"
#include "api/audit_resource.h"
#include "api/audit_shape.h"
#include "api/pipeline/request_watch.h"
#include "api/protocol/xml_reply.h"
#include "api/response.h"
#include "api/routing/request_groups.h"
#include "api/routing/request_majority.h"
#include "api/service_event.h"
#include "api/watched_reads.h"
#include "base/iso_time.h"
#include "base/metrics.h"
#include "base/shifted_world.h"
#include "model/json_text.h"
#include "model/secret_id.h"

#include <inttypes.h>
#include <string.h>

enum { KEY_ID_MAX = 32, EVENT_ROOM = 2048 };

/* ---- The caller ---- */

/* An access key id has only capitals and digits. This check keeps a secret key out of the trail if
 * a client sends it in place of the id. */
void request_audit_claim(struct request *request, const char *access_key_id) {
    size_t len = strspn(access_key_id, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789");

    if (access_key_id[len] == '\0' && len <= KEY_ID_MAX) {
        request->claimed_key = arena_strdup(&request->arena, access_key_id);
    }
}

/* ---- Events ---- */

/* One audited call. A request can produce several. */
struct act {
    enum aws_service_id service;
    const char *name;
    bool is_read;
    const char *by;        /* the service that called on the caller's behalf, or NULL */
    const char *recipient; /* the account that receives the event; NULL: the caller's */
    /* The JSON members that identify an administrative request and its caller, or NULL. */
    const char *caller;
    bool is_service_event; /* no AWS API was called */
};

static struct act act_of(const struct request *request) {
    return (struct act){.service = request->wire.service,
                        .name = request->op->name,
                        .is_read = request->op->class == OP_READ};
}

static void write_header(struct buf *out, const struct request *request, const char *member,
                         const char *header) {
    size_t len = 0;
    const char *text = http_header(request->http, header, &len);

    if (text != NULL) {
        buf_append_str(out, member);
        audit_text_write(out, text, len, LIMIT_AUDIT_AGENT);
    }
}

static void write_source(struct buf *out, const struct request *request, const struct act *act) {
    const char *from = act->by != NULL ? act->by : request->origin.client;

    buf_append_str(out, ",\"sourceIPAddress\":");
    audit_text_write(out, from, strlen(from), LIMIT_AUDIT_AGENT);
    if (act->by != NULL) {
        buf_printf(out, ",\"userAgent\":\"%s\"", act->by);
    } else {
        write_header(out, request, ",\"userAgent\":", "User-Agent");
    }
}

/* Returns NULL if the request was not authenticated. */
static const struct caller *audited_caller(const struct request *request) {
    return request->context.proven != NULL ? request->context.proven : request->caller;
}

static void write_identity(struct buf *out, const struct request *request, const struct act *act) {
    const struct audit_identity identity = {.caller = audited_caller(request),
                                            .claimed_key = request->claimed_key,
                                            .invoked_by = act->by,
                                            .vouched = request->context.vouched,
                                            .certificate = request->context.certificate,
                                            .certificate_account =
                                                request->context.certificate_account};

    buf_append_str(out, "\"userIdentity\":");
    audit_identity_write(out, &identity);
}

const char *request_audit_signer(struct request *request) {
    const struct act act = act_of(request);
    struct buf text;

    buf_init(&text, LIMIT_SIGNER);
    write_identity(&text, request, &act);
    write_source(&text, request, &act);
    buf_printf(&text, ",\"requestID\":\"%s\"", request->id);
    return task_keep_text(request->task, &text);
}

/* A request of the change feed may have arrived minutes before its answer. */
static int64_t event_time_ms(const struct request *request) {
    if (request_is_resumed(request)) {
        return world_wall_ms(request->service->world);
    }
    return request->origin.taken_ms + world_shift_ms(request->service->world);
}

static void write_head(struct buf *out, const struct request *request, const struct act *act) {
    char time[ISO_TIME];

    iso_time(event_time_ms(request), time);
    buf_append_str(out, "{\"eventVersion\":\"1.08\",");
    if (act->caller != NULL) {
        buf_append_str(out, act->caller);
    } else {
        write_identity(out, request, act);
    }
    buf_printf(out, ",\"eventTime\":\"%s\",\"eventSource\":\"", time);
    buf_append_str(out, act->is_service_event ? ADMIN_SOURCE : aws_services[act->service].name);
    buf_append_str(out, act->is_service_event ? "" : ".amazonaws.com");
    buf_printf(out, "\",\"eventName\":\"%s\",\"awsRegion\":\"%s\"", act->name,
               request->service->region);
    if (act->caller == NULL) {
        write_source(out, request, act);
    }
}

static void write_ids(struct buf *out, const struct request *request, const struct act *act) {
    const struct caller *caller = audited_caller(request);
    char id[UUID_TEXT];

    world_uuid(request->service->world, id);
    if (act->caller == NULL) {
        buf_append_str(out, ",\"requestID\":\"");
        buf_append_str(out, request->id);
        buf_append_u8(out, '"');
    }
    buf_printf(out,
               ",\"eventID\":\"%s\",\"readOnly\":%s,\"eventType\":\"%s\",\"managementEvent\":true,"
               "\"eventCategory\":\"Management\"",
               id, act->is_read ? "true" : "false",
               act->is_service_event ? "AwsServiceEvent" : "AwsApiCall");
    if (act->recipient != NULL) {
        audit_member_write(out, ",\"recipientAccountId\":", act->recipient);
    } else if (request->context.certificate_account != NULL) {
        audit_member_write(out, ",\"recipientAccountId\":", request->context.certificate_account);
    } else if (act->caller == NULL && caller != NULL && caller->kind != CALLER_NOBODY) {
        buf_printf(out, ",\"recipientAccountId\":\"%s\"", caller->account);
    }
    if (request->origin.is_encrypted && act->by == NULL && act->caller == NULL) {
        buf_append_str(out, ",\"tlsDetails\":{");
        write_header(out, request, "\"clientProvidedHostHeader\":", "Host");
        buf_append_u8(out, '}');
    }
}

static void write_parameters(struct buf *out, const struct request *request) {
    buf_append_str(out, ",\"requestParameters\":");
    if (request->is_decoded && request->op->in->n_fields > 0) {
        audit_shape_write(out, request->op->in, request->in);
    } else {
        buf_append_str(out, "null");
    }
}

/* Returns the member "ARN" of a reply or of a nested structure, or NULL. */
static const char *arn_of(const struct shape *shape, const void *in) {
    for (size_t i = 0; shape != NULL && i < shape->n_fields; i++) {
        const struct field *field = &shape->fields[i];
        if (field->kind == FIELD_STR && strcmp(field->wire, "ARN") == 0) {
            return *(const char *const *)(const void *)((const char *)in + field->offset);
        }
    }
    return NULL;
}

static void write_secret_read(struct buf *out, const struct request *request, const struct act *act,
                              const char *arn, const char *version_id) {
    write_head(out, request, act);
    write_ids(out, request, act);
    audit_resource_write(out, arn);
    buf_append_str(out, ",\"requestParameters\":{\"secretId\":");
    audit_text_write(out, arn != NULL ? arn : "", arn != NULL ? strlen(arn) : 0, LIMIT_SECRET_ID);
    audit_member_write(out, ",\"versionId\":", version_id);
    buf_append_str(out, "},\"responseElements\":null}\n");
}

/* A read of several secrets, or through another service, also gets one event of Secrets Manager for
 * each secret that it returns. */
static void write_each(struct buf *out, const struct request *request, const void *reply) {
    const struct field *field = request->op->out->fields;
    const struct shape *element = field->extra;
    const void *member = (const char *)reply + field->offset;
    const struct shape_list list =
        field->kind == FIELD_LIST ? *(const struct shape_list *)member
                                  : (struct shape_list){.items = *(void *const *)member, .n = 1};
    const struct act act = {.service = AWS_SECRETSMANAGER,
                            .name = request->op->each,
                            .is_read = true,
                            .by = request->wire.service == AWS_SSM ? "ssm.amazonaws.com" : NULL};

    CHECK(field->kind == FIELD_LIST || field->kind == FIELD_STRUCT);
    for (size_t i = 0; i < list.n; i++) {
        const char *arn = arn_of(element, (const char *)list.items + i * element->size);
        write_secret_read(out, request, &act, arn, NULL);
    }
}

/* Records the service's use of a KMS key as a call to KMS on the caller's behalf. */
static void write_key_use(struct buf *out, const struct request *request,
                          const struct op_key_use *use) {
    const struct act act = {.service = AWS_KMS,
                            .name = use->operation,
                            .is_read = true,
                            .by = "secretsmanager.amazonaws.com"};

    write_head(out, request, &act);
    write_ids(out, request, &act);
    audit_resource_write(out, use->key);
    buf_append_str(out, ",\"requestParameters\":{\"keyId\":");
    audit_text_write(out, use->key, strlen(use->key), LIMIT_SECRET_ID);
    buf_append_str(out, strcmp(use->operation, "Decrypt") == 0
                            ? ",\"encryptionAlgorithm\":\"SYMMETRIC_DEFAULT\""
                            : ",\"keySpec\":\"AES_256\"");
    buf_append_str(out, ",\"encryptionContext\":{\"SecretARN\":");
    audit_text_write(out, use->secret, strlen(use->secret), LIMIT_SECRET_ID);
    buf_append_str(out, ",\"SecretVersionId\":");
    audit_text_write(out, use->version_id, strlen(use->version_id), LIMIT_SECRET_ID);
    buf_append_str(out, "}},\"responseElements\":null}\n");
}

static void write_key_uses(struct buf *out, const struct request *request) {
    for (const struct op_key_use *use = request->context.key_uses; use != NULL; use = use->before) {
        write_key_use(out, request, use);
    }
}

enum errc request_audit_value_read(struct request *request, const char *arn,
                                   const char *version_id) {
    struct task_record *record = &request->task->record;
    const struct act act = {.service = AWS_SECRETSMANAGER,
                            .name = "GetSecretValue",
                            .is_read = true,
                            .recipient = record->account};

    write_secret_read(&record->events, request, &act, arn, version_id);
    write_key_uses(&record->events, request);
    return record->events.failed ? ERR_NO_MEMORY : OK;
}

/* Records, for the account that owns a cross-account copy, that the copy was associated. */
static void write_accepted(struct buf *out, const struct request *request, const char *primary) {
    const char *copy = request->context.accepted;
    UNZEROED struct secret_id id;
    struct act act = {.service = AWS_SECRETSMANAGER,
                      .name = "AcceptCrossAccountReplication",
                      .by = "secretsmanager.amazonaws.com",
                      .recipient = id.account};

    if (copy == NULL || secret_id_parse(copy, &id, NULL) != OK) {
        return;
    }
    write_head(out, request, &act);
    write_ids(out, request, &act);
    audit_resource_write(out, copy);
    buf_append_str(out, ",\"requestParameters\":{\"secretId\":");
    audit_text_write(out, copy, strlen(copy), LIMIT_SECRET_ID);
    audit_member_write(out, ",\"crossAccountPrimaryARN\":", primary);
    buf_append_str(out, "},\"responseElements\":null}\n");
}

static void write_event(struct buf *out, const struct request *request, const char *arn) {
    const struct service_event event = {.world = request->service->world,
                                        .service = request->wire.service,
                                        .name = request->op->event(request->in),
                                        .region = request->service->region,
                                        .account = request->context.account,
                                        .arn = arn,
                                        .rotation =
                                            request->wire.service == AWS_KMS ? "ON_DEMAND" : NULL,
                                        .request_id = request->id,
                                        .time_ms = event_time_ms(request)};

    service_event_write(out, &event);
}

/* Records that the request has started or ended a rotation. */
static void write_rotation(struct buf *out, const struct request *request, const char *arn,
                           struct rotation_event told) {
    told.account = request->context.account;
    told.arn = arn;
    told.time_ms = event_time_ms(request);
    service_event_rotation(out, request->service, &told);
}

static void write_rotations(struct buf *out, const struct request *request, const char *arn) {
    const Redoubt__RotationRun *ended = request->proposal->result->ended_rotation;

    if (ended != NULL) {
        struct rotation_event told = {.arn = NULL};
        rotation_event_end(ended, &told);
        write_rotation(out, request, arn, told);
    }
    if (request->begins != NULL) {
        write_rotation(out, request, arn, *request->begins);
    }
}

static void write_call(struct buf *out, const struct request *request, const void *reply,
                       const char *arn) {
    const struct op *op = request->op;
    const struct act act = act_of(request);

    buf_expect(out, EVENT_ROOM);
    write_head(out, request, &act);
    write_ids(out, request, &act);
    audit_resource_write(out, arn);
    write_parameters(out, request);
    buf_append_str(out, ",\"responseElements\":");
    if ((op->class == OP_WRITE || op->gives_credentials || op->is_watch) && op->out != NULL) {
        audit_shape_write(out, op->out, reply);
    } else {
        buf_append_str(out, "null");
    }
    buf_append_str(out, "}\n");
    if (op->each != NULL) {
        write_each(out, request, reply);
    }
    write_key_uses(out, request);
    write_accepted(out, request, arn);
    if (op->event != NULL && arn != NULL && !request->context.skips_event) {
        write_event(out, request, arn);
    }
}

/* Rotation events also go to the webhook, so they are written even without an audit trail. */
void request_audit_reply(struct request *request, const void *reply) {
    const struct op *op = request->op;
    const char *made = arn_of(op->out, reply); /* only the reply has the ARN of a new secret */
    const char *arn = made != NULL ? made : request->context.target;

    if (request->service->trail != NULL && !request_watch_is_silent(request)) {
        write_call(&request->waiter.record.events, request, reply, arn);
    }
    if (op->class == OP_WRITE && arn != NULL) {
        write_rotations(&request->waiter.record.events, request, arn);
    }
}

/* Returns the error name that the caller saw, except for denied access. */
static const char *error_name(const struct request *request, enum errc code) {
    if (code == ERR_ACCESS_DENIED) {
        return "AccessDenied"; /* CloudTrail uses this name for all services */
    }
    return aws_service_speaks_xml(request->wire.service) ? xml_error_name(code) : errc_name(code);
}

/* Returns the ARN of the secret that a committed write has changed. */
static const char *changed_arn(const struct request *request, char room[ARN_MAX]) {
    const Redoubt__Result *result = request->proposal->result;

    if (result->name == NULL || result->suffix == NULL) {
        return request->context.target;
    }
    secret_arn(room, ARN_MAX, request->service->region, request->context.account, result->name,
               result->suffix);
    return room;
}

/* Ends the event of a write that this region has applied, but that no majority of its failover
 * group has confirmed. The change is in effect in this region, and so are its consequences. */
static void write_unacknowledged(struct buf *out, const struct request *request) {
    char room[ARN_MAX];
    const char *arn = changed_arn(request, room);

    audit_resource_write(out, arn);
    write_parameters(out, request);
    buf_append_str(out, ",\"additionalEventData\":{\"mayHaveTakenEffect\":true");
    audit_member_write(out, ",\"versionId\":", request->proposal->result->version_id);
    buf_append_str(out, "},\"responseElements\":null}\n");
    write_key_uses(out, request);
    if (arn != NULL) {
        write_rotations(out, request, arn);
    }
}

static void write_failure(struct buf *out, const struct request *request) {
    const char *message;
    enum errc code = request_public_error(request, &message);
    const char *name = error_name(request, code);
    const struct act act = act_of(request);

    if (code == ERR_INCOMPLETE_SIGNATURE) {
        /* The original message quotes the malformed input, which may contain a secret key or a
         * valid signature. */
        message = errc_sentence(code);
    }
    write_head(out, request, &act);
    buf_printf(out, ",\"errorCode\":\"%s\",\"errorMessage\":", name);
    /* Keep only the first line. After it, a signature error quotes the request
     * (crypto/sigv4/sigv4_explain.h). */
    audit_text_write(out, message, strcspn(message, "\n"), ERR_MESSAGE_MAX);
    write_ids(out, request, &act);
    if (request_is_unacknowledged(request)) {
        write_unacknowledged(out, request);
        return;
    }
    if (request->op->resource != RESOURCE_NAME) { /* a secret that was not created has no ARN */
        audit_resource_write(out, request->context.target);
    }
    write_parameters(out, request);
    buf_append_str(out, ",\"responseElements\":null}\n");
}

/* Records a request that the primary of a failover group has answered. The primary's record has the
 * same request id, and the members of the reply. */
static void write_forwarded(struct buf *out, const struct request *request) {
    const struct act act = act_of(request);
    const char *secret_id = shape_text(request->op->in, request->in, F_SECRET_ID);
    size_t len = 0;
    const char *error = response_header(&request->call->response, "x-amzn-ErrorType", &len);
    const char *denied = errc_name(ERR_ACCESS_DENIED);

    write_head(out, request, &act);
    if (error != NULL && len == strlen(denied) && memcmp(error, denied, len) == 0) {
        audit_member_write(out, ",\"errorCode\":", error_name(request, ERR_ACCESS_DENIED));
    } else if (error != NULL) {
        buf_append_str(out, ",\"errorCode\":");
        audit_text_write(out, error, len, LIMIT_AUDIT_AGENT);
    }
    write_ids(out, request, &act);
    audit_resource_write(out, secret_id);
    write_parameters(out, request);
    audit_member_write(out,
                       ",\"additionalEventData\":{\"forwardedToRegion\":", request->route.region);
    buf_append_str(out, "},\"responseElements\":null}\n");
    if (error == NULL) { /* only the copy's region checks an association */
        write_accepted(out, request, request->context.target);
    }
}

/* ---- Administrative operations ---- */

static void write_unsigned_caller(struct buf *out, const struct request *request) {
    const struct task *task = request->task;
    const size_t address_len = strcspn(task->by, "/");
    const char *user = task->by + address_len + (task->by[address_len] != '\0' ? 1 : 0);

    buf_append_str(out, "\"userIdentity\":");
    if ((request->op->admin.via & VIA_SOCKET) != 0 && task->record.identity == NULL) {
        json_text_behind(out, "{\"type\":\"Administrator\",\"principalId\":", task->by,
                         address_len);
        audit_member_write(out, ",\"accountId\":", task->record.account);
        audit_member_write(out, ",\"userName\":", user[0] != '\0' ? user : NULL);
        buf_append_str(out, "},\"sourceIPAddress\":\"" ADMIN_SOURCE "\"");
    } else {
        buf_append_str(out, task->record.identity != NULL ? task->record.identity
                                                          : "{\"type\":\"Unknown\"}");
        json_text_behind(out, ",\"sourceIPAddress\":", task->by, address_len);
    }
    buf_printf(out, ",\"userAgent\":\"" ADMIN_SOURCE "\",\"requestID\":\"%s\"", request->id);
}

/* Returns JSON members that name the caller, and any region or node that forwarded the request. */
static const char *admin_caller(struct request *request) {
    const struct task *task = request->task;
    struct buf text;

    buf_init(&text, 2 * LIMIT_SIGNER);
    if (task->signer != NULL) {
        buf_append_str(&text, task->signer);
    } else {
        write_unsigned_caller(&text, request);
    }
    if (task->from_region != NULL || task->via == VIA_NODE) {
        buf_append_str(&text, ",\"additionalEventData\":{");
        audit_member_write(&text, "\"askedInRegion\":", task->from_region);
        if (task->via == VIA_NODE) {
            buf_printf(&text, "%s\"askedAtNode\":\"%016" PRIx64 "\"",
                       task->from_region != NULL ? "," : "", task->peer_node);
        }
        buf_append_u8(&text, '}');
    }
    return task_keep_text(request->task, &text);
}

static void write_admin_event(struct buf *out, const struct request *request, const struct act *act,
                              const char *result, size_t result_len) {
    const char *parameters = request->task->record.parameters;

    write_head(out, request, act);
    if (request->code != OK) {
        buf_printf(out, ",\"errorCode\":\"%s\"", admin_error_name(request->code));
        audit_member_write(out, ",\"errorMessage\":", request->err.message);
    }
    write_ids(out, request, act);
    buf_append_str(out, ",\"requestParameters\":");
    if (parameters != NULL) {
        buf_append_str(out, parameters);
    } else {
        buf_append_u8(out, '{');
        (void)admin_members_write(out, request->op->in, request->in, F_UNTOLD);
        buf_append_u8(out, '}');
    }
    buf_append_str(out, ",\"responseElements\":");
    buf_append(out, result, result_len);
    buf_append_str(out, "}\n");
}

static void write_admin_events(struct buf *out, struct request *request) {
    const struct task_record *record = &request->task->record;
    const struct op *op = record->as != NULL ? record->as : request->op;
    const bool is_service_event = record->as == NULL && request->task->signer == NULL;
    const struct act act = {.service = op->service,
                            .name = is_service_event && op->admin.event != NULL ? op->admin.event
                                                                                : op->name,
                            .is_read = op->class == OP_READ,
                            .recipient = record->account,
                            .caller = admin_caller(request),
                            .is_service_event = is_service_event};
    const char *results = (const char *)record->results.data;
    /* A change that no majority has confirmed is in effect in this region. */
    const bool has_results = request->code == OK || request_is_unacknowledged(request);
    size_t at = 0;

    if (act.caller == NULL) {
        out->failed = true;
        return;
    }
    /* Use the task's end time: a task can take a minute, and searches need times in order. */
    request->origin.taken_ms = world_real_ms(request->service->world);
    while (has_results && at < record->results.len) {
        const char *end = memchr(results + at, '\n', record->results.len - at);

        if (end == NULL) {
            break;
        }
        write_admin_event(out, request, &act, results + at, (size_t)(end - results) - at);
        at = (size_t)(end - results) + 1;
    }
    if (at == 0) {
        write_admin_event(out, request, &act, "null", strlen("null"));
    }
    if (has_results) {
        buf_append(out, record->events.data, record->events.len);
    }
}

/* Returns true if the same signer has sent the same request within the last minute. */
static bool is_repeated(const struct request *request) {
    const char *signer = request->task->signer;
    struct buf text;

    buf_init(&text, LIMIT_SIGNER + LIMIT_HTTP_BODY);
    buf_append(&text, signer, strcspn(signer, "}"));
    buf_append_str(&text, request->op->name);
    (void)admin_members_write(&text, request->op->in, request->in, F_NONE);
    const bool is_known =
        !text.failed && watched_reads_repeat(request->service->watched_reads, text.data, text.len,
                                             world_mono_ms(request->service->world));
    buf_fini(&text);
    return is_known;
}

/* Unsigned reads leave no record, and neither do requests that could not be decoded. */
static bool admin_leaves_record(const struct request *request) {
    const struct task *task = request->task;
    const bool is_read = request->op->class == OP_READ || task->record.is_skipped;

    if (!task->is_admitted || task->is_relayed) {
        return false;
    }
    /* A read that has events of its own has returned a value, so each repetition counts. */
    return !is_read || task->record.events.len > 0 ||
           (task->signer != NULL && (request->code != OK || !is_repeated(request)));
}

/* ---- RECORD, AWAIT_RECORD ---- */

bool request_needs_record(const struct request *request) {
    return !request_is_plain(request) || request->task->signer != NULL ||
           request->op->admin.needs_audit_sink;
}

/* Returns true if this node audits the request: it knows the operation and has not forwarded it. A
 * request that goes to the primary of a failover group is audited in both regions. */
static bool is_judged_here(const struct request *request) {
    bool is_passed_on =
        request->code == OK && request->call != NULL && request->route.kind != ROUTE_PRIMARY;
    bool is_misdirected = (request->code == ERR_NOT_LEADER && request->from == FROM_NODE) ||
                          request_missed_primary(request);

    return request->op != NULL && !is_passed_on && !is_misdirected &&
           (!request_is_administration(request) || admin_leaves_record(request));
}

/* No sink has accepted the record in time, so the reply is withheld. A write that is or may be
 * committed fails with ERR_OUTCOME_UNKNOWN, and any other request with ERR_UNRECORDED. */
static enum step_result not_recorded(struct request *request) {
    bool is_done = request->code == ERR_OUTCOME_UNKNOWN ||
                   (request->code == OK && request->op->class == OP_WRITE);

    request->code = is_done ? ERR_OUTCOME_UNKNOWN : ERR_UNRECORDED;
    (void)err_default(&request->err, request->code);
    if (is_done && request->task != NULL) {
        (void)err_set(&request->err, request->code,
                      "The change could not be written to the audit trail in time, so its result "
                      "is withheld. " TASK_CHECK_FIRST);
    }
    buf_reset(&request->body);
    metric_add(METRIC_AUDIT_UNRECORDED, 1);
    return request_next(request, AT_REPLY);
}

enum step_result step_record(struct request *request) {
    struct buf *events = &request->waiter.record.events;
    const bool is_unrecorded = request->code == ERR_UNRECORDED;
    enum step_result result;

    if (request->watch != NULL && request_watch_skips_record(request, &result)) {
        return result;
    }
    if (request_retries_home(request)) {
        return request_pause(request, request->task != NULL ? AT_ADMIT : AT_AUTHENTICATE);
    }
    if (request->code != OK && request_is_administration(request)) {
        request_settle_error(request);
    }
    if (request->service->trail == NULL || !is_judged_here(request)) {
        return request_next(request, AT_REPLY);
    }
    if (is_unrecorded) { /* the request was refused because no sink works */
        metric_add(METRIC_AUDIT_UNRECORDED, 1);
        return request_next(request, AT_REPLY);
    }
    if (request_is_administration(request)) {
        write_admin_events(events, request);
    } else if (request->code != OK) {
        buf_reset(events);
        write_failure(events, request);
    } else if (request->route.kind == ROUTE_PRIMARY) {
        write_forwarded(events, request);
    }
    waiter_record(&request->waiter);
    return request_wait(request, AT_AWAIT_RECORD);
}

enum step_result step_await_record(struct request *request) {
    const bool may_answer = waiter_is_recorded(&request->waiter) ||
                            !request_needs_record(request) ||
                            (request_is_plain(request) && request->code != OK);

    return may_answer ? request_next(request, AT_REPLY) : not_recorded(request);
}
