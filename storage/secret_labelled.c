#include "storage/secret_labelled.h"

#include "storage/records.h"

#include <stdlib.h>
#include <string.h>

/* The field numbers of Secret.versions and Version.stages in record.proto. */
enum { FIELD_VERSIONS = 11, FIELD_STAGES = 2 };
enum { WIRE_VARINT = 0, WIRE_BYTES = 2, WIRE_BITS = 3, VARINT_BITS = 7, VARINT_MORE = 0x80 };

struct packed {
    const uint8_t *at, *end;
};

static bool take_varint(struct packed *packed, uint64_t *ret) {
    *ret = 0;
    for (unsigned shift = 0; shift < 64 && packed->at < packed->end; shift += VARINT_BITS) {
        const uint8_t byte = *packed->at++;
        *ret |= (uint64_t)(byte & (VARINT_MORE - 1)) << shift;
        if ((byte & VARINT_MORE) == 0) {
            return true;
        }
    }
    return false;
}

/* Consumes the next protobuf field. *ret_inside is the content of a length-delimited field, and
 * empty for a varint. Returns false, consuming nothing, at the end or at any other wire type. */
static bool take_field(struct packed *packed, uint64_t *ret_number, struct packed *ret_inside) {
    struct packed rest = *packed;
    uint64_t tag, len;

    if (!take_varint(&rest, &tag) || !take_varint(&rest, &len)) {
        return false;
    }
    *ret_number = tag >> WIRE_BITS;
    if (tag == (*ret_number << WIRE_BITS | WIRE_VARINT)) {
        len = 0;
    } else if (tag != (*ret_number << WIRE_BITS | WIRE_BYTES) ||
               len > (size_t)(rest.end - rest.at)) {
        return false;
    }
    *ret_inside = (struct packed){rest.at, rest.at + len};
    packed->at = ret_inside->end;
    return true;
}

/* Returns whether the packed version has no staging label. Returns false for a malformed version,
 * so that the caller keeps the version and protobuf-c reports the error. */
static bool lacks_label(struct packed version) {
    struct packed inside;
    uint64_t number;

    while (take_field(&version, &number, &inside)) {
        if (number == FIELD_STAGES) {
            return false;
        }
    }
    return version.at == version.end;
}

enum errc secret_unpack_labelled(const uint8_t *data, size_t len, Redoubt__Secret **ret) {
    struct packed rest = {data + (len < RECORD_HEAD ? len : RECORD_HEAD), data + len}, inside;
    const uint8_t *from = data; /* start of the bytes that are still to be copied */
    uint8_t *kept = malloc(len + 1), *end = kept;
    ProtobufCMessage *message = NULL;
    uint64_t number;
    enum errc code;

    if (kept == NULL) {
        return ERR_NO_MEMORY;
    }
    for (const uint8_t *field = rest.at; take_field(&rest, &number, &inside); field = rest.at) {
        if (number == FIELD_VERSIONS && lacks_label(inside)) {
            end = mempcpy(end, from, (size_t)(field - from));
            from = rest.at;
        }
    }
    end = mempcpy(end, from, (size_t)(rest.end - from));
    code = record_unpack(RECORD_SECRET, kept, (size_t)(end - kept), &message);
    free(kept);
    *ret = (Redoubt__Secret *)message;
    return code;
}
