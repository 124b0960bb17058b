#include "backup/heartbeats.h"

#include "state/commands/command.h"
#include "state/commands/envelope.h"

enum { HEARTBEAT_BYTES_MAX = 16 * 1024 }; /* a larger command is not worth decoding */

static bool is_plain_report(const Redoubt__GroupReport *report) {
    return report != NULL && report->config == NULL && report->offer == NULL;
}

static bool is_heartbeat(const struct envelope *envelope) {
    const uint16_t type = envelope->type;

    if (envelope->payload_len > HEARTBEAT_BYTES_MAX ||
        (type != COMMAND_INBOUND_BATCH && type != COMMAND_GROUP_RECEIVE &&
         type != COMMAND_GROUP_ANSWERED)) {
        return false;
    }
    ProtobufCMessage *message = protobuf_c_message_unpack(command_kind_find(type)->descriptor, NULL,
                                                          envelope->payload_len, envelope->payload);
    const Redoubt__InboundBatch *batch = (const Redoubt__InboundBatch *)message;
    const Redoubt__GroupReceive *receive = (const Redoubt__GroupReceive *)message;
    const Redoubt__GroupAnswered *answered = (const Redoubt__GroupAnswered *)message;

    if (message == NULL) {
        return false;
    }
    const bool is_plain =
        type == COMMAND_INBOUND_BATCH
            ? batch->n_items == 0 && (batch->standing == NULL || batch->standing->lost == NULL)
        : type == COMMAND_GROUP_RECEIVE ? receive->n_items == 0 && is_plain_report(receive->report)
                                        : is_plain_report(answered->report);

    protobuf_c_message_free_unpacked(message, NULL);
    return is_plain;
}

bool entry_has_only_heartbeats(const uint8_t *data, size_t len) {
    struct envelope envelope;
    size_t used = 0;

    for (size_t at = 0; at < len; at += used) {
        if (envelope_next(data + at, len - at, &envelope, &used) != OK ||
            !is_heartbeat(&envelope)) {
            return false;
        }
    }
    return true;
}
