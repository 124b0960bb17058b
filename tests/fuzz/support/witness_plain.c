#include "tests/fuzz/support/witness_plain.h"

#include "api/operations/op.h"

struct conversion {
    struct witness_seal *seal;
    enum witness_form to;
};

/* Returns true if the last call with the seal has succeeded, and lets the next one begin afresh. */
static bool has_succeeded(const struct conversion *conversion) {
    const bool is_ok = conversion->seal->code == OK;

    conversion->seal->code = OK;
    return is_ok;
}

static void convert_name(const struct conversion *conversion, char **name) {
    char *converted = conversion->to == WITNESS_SEALED
                          ? witness_hide_name(conversion->seal, *name)
                          : witness_reveal_name(conversion->seal, *name);

    *name = has_succeeded(conversion) ? converted : *name;
}

static void convert_bytes(const struct conversion *conversion, enum seal_purpose purpose,
                          const uint8_t *tag, const ProtobufCMessageDescriptor *type,
                          ProtobufCBinaryData *bytes) {
    struct witness_seal *seal = conversion->seal;
    ProtobufCAllocator allocator = op_allocator(&seal->arena);
    ProtobufCBinaryData converted = *bytes;

    if (conversion->to == WITNESS_SEALED) {
        const ProtobufCMessage *plain =
            protobuf_c_message_unpack(type, &allocator, bytes->len, bytes->data);

        converted = plain != NULL ? witness_seal_message(seal, purpose, tag, plain) : converted;
    } else {
        const ProtobufCMessage *plain = witness_open_message(seal, purpose, tag, type, *bytes);
        uint8_t *room = plain != NULL ? witness_alloc(seal, bytes->len) : NULL;

        if (room != NULL) {
            converted = (ProtobufCBinaryData){protobuf_c_message_pack(plain, room), room};
        }
    }
    *bytes = has_succeeded(conversion) ? converted : *bytes;
}

static void convert_proof(const struct conversion *conversion, enum seal_purpose purpose,
                          Redoubt__GroupEpoch *epoch) {
    if (epoch == NULL || !epoch->has_proof) {
        return;
    }
    epoch->has_proof = false;
    epoch->proof = conversion->to == WITNESS_SEALED
                       ? witness_digest(conversion->seal, purpose, &epoch->base)
                       : (ProtobufCBinaryData){.len = 0};
    epoch->has_proof = has_succeeded(conversion);
}

static void convert_item(const struct conversion *conversion, Redoubt__WireItem *item) {
    static const uint8_t no_tag[SEALED_TAG];
    const ProtobufCMessageDescriptor *type = &redoubt__wire_item__descriptor;

    convert_name(conversion, &item->name);
    if (item->sealed == NULL) {
        return;
    }
    convert_bytes(conversion, SEAL_BODY, NULL, type, &item->sealed->body);
    for (size_t i = 0; i < item->sealed->n_parts; i++) {
        Redoubt__SealedPart *part = item->sealed->parts[i];
        const bool has_tag = item->identities == NULL && part->tag.len == SEALED_TAG;

        convert_bytes(conversion, SEAL_PART, has_tag ? part->tag.data : no_tag, type, &part->data);
    }
}

void witness_convert(struct witness_seal *seal, enum witness_form to, Redoubt__GroupReport *report,
                     Redoubt__WireItem *const *items, size_t n_items) {
    const struct conversion conversion = {.seal = seal, .to = to};
    Redoubt__GroupPeer *self = report->self;

    if (seal->code != OK || self == NULL) {
        return;
    }
    convert_proof(&conversion, SEAL_PROMISE, self->promised);
    convert_proof(&conversion, SEAL_DECLINED, report->declined);
    for (size_t i = 0; i < self->n_names; i++) {
        convert_name(&conversion, &self->names[i]->name);
    }
    if (self->staged != NULL) {
        convert_name(&conversion, &self->staged->after);
    }
    if (report->config != NULL) {
        convert_bytes(&conversion, SEAL_CONFIG, NULL, &redoubt__group_report__descriptor,
                      &report->config->sealed);
    }
    for (size_t i = 0; i < n_items; i++) {
        convert_item(&conversion, items[i]);
    }
}
