#include "api/admin/admin_record.h"

#include "api/admin/admin_request.h"
#include "api/operations/op.h"
#include "base/iso_time.h"
#include "base/wipe.h"
#include "model/json_text.h"

#include <inttypes.h>
#include <string.h>

#define SOURCE "admin.redoubt"

enum { ASKED_MAX = 2 * LIMIT_ADMIN_BODY };

/* Of one admin request, whatever number of events it is. */
struct common {
    const struct admin_request *admin;
    char time[ISO_TIME];
    char request_id[UUID_TEXT];
};

void admin_event_fini(struct admin_event *event) {
    buf_fini(&event->who);
    buf_fini(&event->asked);
    buf_fini(&event->done);
    buf_fini(&event->events);
}

/* ---- Who ---- */

static size_t remote_len(const struct admin_request *admin) {
    return strcspn(admin->ask.by, "/");
}

/* Whoever reaches the socket owns the machine. The kernel gives the number of the user; the name is
 * what the command says of itself. */
static void write_administrator(struct buf *out, const struct admin_request *admin) {
    const char *by = admin->ask.by;
    const char *name = by + remote_len(admin);

    json_text_behind(out, "{\"type\":\"Administrator\",\"principalId\":", by, remote_len(admin));
    if (admin->event.account != NULL) {
        json_text_behind(out, ",\"accountId\":", admin->event.account,
                         strlen(admin->event.account));
    }
    if (name[0] != '\0' && name[1] != '\0') {
        json_text_behind(out, ",\"userName\":", name + 1, strlen(name + 1));
    }
    buf_append_u8(out, '}');
}

/* A node that joins is at the peer listener, and has shown its token or its certificate. */
static void write_node(struct buf *out, const struct admin_request *admin) {
    buf_printf(out, "{\"type\":\"Node\",\"principalId\":\"%016" PRIx64 "\"}", admin->ask.id);
}

/* Names the region and the node that passed the request on. */
static void write_route(struct buf *out, const struct admin_request *admin) {
    const char *region = admin->event.from_region;

    if (region == NULL && admin->from_node == 0) {
        return;
    }
    buf_append_str(out, ",\"additionalEventData\":{");
    if (region != NULL) {
        json_text_behind(out, "\"askedInRegion\":", region, strlen(region));
    }
    if (admin->from_node != 0) {
        buf_printf(out, "%s\"askedAtNode\":\"%016" PRIx64 "\"", region != NULL ? "," : "",
                   admin->from_node);
    }
    buf_append_u8(out, '}');
}

static void write_who(struct buf *out, const struct admin_request *admin) {
    if (admin->ask.signer != NULL) {
        buf_append_str(out, admin->ask.signer);
    } else if (admin->row->is_local) {
        buf_append_str(out, "\"userIdentity\":");
        write_administrator(out, admin);
        buf_append_str(out, ",\"sourceIPAddress\":\"" SOURCE "\"");
    } else {
        buf_append_str(out, "\"userIdentity\":");
        if (admin->event.who.len > 0) {
            buf_append(out, admin->event.who.data, admin->event.who.len);
        } else {
            write_node(out, admin);
        }
        json_text_behind(out, ",\"sourceIPAddress\":", admin->ask.by, remote_len(admin));
    }
    write_route(out, admin);
}

/* ---- What ---- */

/* What was asked, without tokens, what was typed, and whole documents. */
static void write_asked(struct buf *out, const struct admin_request *admin) {
    struct admin_ask ask = admin->ask;
    struct buf text;

    wipe(ask.token, sizeof(ask.token));
    ask.by[0] = '\0';
    ask.typed = ask.document = ask.request = ask.signer = NULL;
    buf_init(&text, ASKED_MAX);
    admin_ask_write(&text, &ask);
    if (text.failed) {
        buf_append_str(out, "\"(too long for a record)\"");
    } else {
        buf_append(out, text.data, text.len);
    }
    buf_fini(&text);
}

/* As which operation of a service it is told; NULL: as an event of this listener. */
static const struct op *told_as(const struct admin_request *admin) {
    return admin->event.op == NULL && admin->ask.signer != NULL ? admin->row->op : admin->event.op;
}

static void write_event(struct buf *out, const struct common *common, enum errc code,
                        const char *reason, const uint8_t *done, size_t done_len) {
    const struct admin_request *admin = common->admin;
    const struct admin_event *event = &admin->event;
    const struct op *op = told_as(admin);
    char id[UUID_TEXT];

    world_uuid(admin->service->world, id);
    buf_append_str(out, "{\"eventVersion\":\"1.08\",");
    write_who(out, admin);
    buf_printf(out, ",\"eventTime\":\"%s\",\"eventSource\":\"%s%s\",\"eventName\":\"%s\"",
               common->time, op != NULL ? aws_services[op->service].name : SOURCE,
               op != NULL ? ".amazonaws.com" : "", op != NULL ? op->name : admin->row->event);
    buf_printf(out, ",\"awsRegion\":\"%s\"", admin->service->region);
    if (admin->ask.signer == NULL) {
        buf_printf(out, ",\"userAgent\":\"" SOURCE "\",\"requestID\":\"%s\"", common->request_id);
    }
    if (code != OK) {
        buf_printf(out, ",\"errorCode\":\"%s\"", admin_error_name(code));
        json_text_behind(out, ",\"errorMessage\":", reason, strlen(reason));
    }
    buf_append_str(out, ",\"requestParameters\":");
    if (event->asked.len > 0) {
        buf_append(out, event->asked.data, event->asked.len);
    } else {
        write_asked(out, admin);
    }
    buf_append_str(out, ",\"responseElements\":");
    buf_append(out, done_len > 0 ? done : (const uint8_t *)"null", done_len > 0 ? done_len : 4);
    buf_printf(out,
               ",\"eventID\":\"%s\",\"readOnly\":%s,\"eventType\":\"%s\",\"managementEvent\":true",
               id, op != NULL && op->class == OP_READ ? "true" : "false",
               op != NULL ? "AwsApiCall" : "AwsServiceEvent");
    if (event->account != NULL) {
        json_text_behind(out, ",\"recipientAccountId\":", event->account, strlen(event->account));
    }
    buf_append_str(out, ",\"eventCategory\":\"Management\"}\n");
}

void admin_record_write(struct buf *out, const struct admin_request *admin, enum errc code,
                        const char *reason) {
    const struct buf *done = &admin->event.done;
    struct common common = {.admin = admin};
    size_t at = 0;

    iso_time(world_wall_ms(admin->service->world), common.time);
    world_uuid(admin->service->world, common.request_id);
    do {
        const uint8_t *begin = code == OK && at < done->len ? done->data + at : NULL;
        const uint8_t *end = begin != NULL ? memchr(begin, '\n', done->len - at) : NULL;
        size_t len = end != NULL ? (size_t)(end - begin) : 0;
        write_event(out, &common, code, reason, begin, len);
        at = end != NULL ? at + len + 1 : done->len;
    } while (at < done->len);
    if (code == OK && admin->event.events.len > 0) {
        buf_append(out, admin->event.events.data, admin->event.events.len);
    }
}
