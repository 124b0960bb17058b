#include "state/commands/entry_date.h"

#include "state/commands/command.h"
#include "state/commands/envelope.h"

#include <stdbool.h>

enum { WIRE_VARINT = 0, WIRE_FIXED64 = 1, WIRE_BYTES = 2, WIRE_FIXED32 = 5 };

struct wire {
    const uint8_t *at, *end;
};

static bool read_varint(struct wire *wire, uint64_t *ret) {
    *ret = 0;
    for (unsigned shift = 0; shift < 64 && wire->at < wire->end; shift += 7) {
        const uint8_t byte = *wire->at++;
        *ret |= (uint64_t)(byte & 0x7f) << shift;
        if ((byte & 0x80) == 0) {
            return true;
        }
    }
    return false;
}

static bool skip(struct wire *wire, uint64_t len) {
    if (len > (size_t)(wire->end - wire->at)) {
        return false;
    }
    wire->at += len;
    return true;
}

/* Returns the top-level varint field `id`, or 0. Other fields are skipped without decoding. */
static int64_t find_int64(const uint8_t *data, size_t len, uint32_t id) {
    struct wire wire = {data, data + len};
    uint64_t tag, number;
    int64_t found = 0;
    bool goes_on = true;

    while (goes_on && read_varint(&wire, &tag)) {
        switch (tag & 7) {
        case WIRE_VARINT:
            goes_on = read_varint(&wire, &number);
            if (goes_on && tag >> 3 == id) {
                found = (int64_t)number;
            }
            break;
        case WIRE_BYTES:
            goes_on = read_varint(&wire, &number) && skip(&wire, number);
            break;
        case WIRE_FIXED64:
            goes_on = skip(&wire, 8);
            break;
        case WIRE_FIXED32:
            goes_on = skip(&wire, 4);
            break;
        default:
            goes_on = false;
        }
    }
    return found;
}

static int64_t own_date(const struct envelope *envelope) {
    const struct command_kind *kind = command_kind_find(envelope->type);
    const ProtobufCFieldDescriptor *field =
        kind == NULL ? NULL
                     : protobuf_c_message_descriptor_get_field_by_name(kind->descriptor, "now_ms");

    return field == NULL ? 0 : find_int64(envelope->payload, envelope->payload_len, field->id);
}

static int64_t merged_date(const struct envelope *envelope) {
    Redoubt__Deactivations *merge =
        envelope->type == COMMAND_DIRECTORY_MERGE
            ? redoubt__deactivations__unpack(NULL, envelope->payload_len, envelope->payload)
            : NULL;
    uint64_t latest = 0;

    for (size_t i = 0; merge != NULL && i < merge->n_items; i++) {
        latest = merge->items[i]->stamp > latest ? merge->items[i]->stamp : latest;
        latest = merge->items[i]->deletion > latest ? merge->items[i]->deletion : latest;
    }
    redoubt__deactivations__free_unpacked(merge, NULL);
    return latest < INT64_MAX ? (int64_t)latest : INT64_MAX;
}

static int64_t latest_date(const uint8_t *data, size_t len,
                           int64_t (*date_of)(const struct envelope *)) {
    struct envelope envelope;
    int64_t latest = 0;
    size_t used = 0;

    for (size_t at = 0; at < len && envelope_next(data + at, len - at, &envelope, &used) == OK;
         at += used) {
        const int64_t date = date_of(&envelope);

        latest = date > latest ? date : latest;
    }
    return latest;
}

int64_t entry_date_ms(const uint8_t *data, size_t len) {
    return latest_date(data, len, own_date);
}

int64_t entry_merged_ms(const uint8_t *data, size_t len) {
    return latest_date(data, len, merged_date);
}
