#include "state/commands/command.h"

#include "base/buf.h"
#include "base/check.h"
#include "base/limits.h"
#include "state/commands/apply.h"
#include "state/commands/directory_level.h"
#include "state/commands/envelope.h"
#include "state/commands/groups/group_gate.h"
#include "state/commands/groups/group_valid.h"
#include "state/commands/refuse.h"
#include "storage/kms_regions.h"

#include <stdlib.h>
#include <string.h>

/* Only tests are built with another number: of releases that do not exist yet, to upgrade to them.
 * Each is a level newer and has one command of that level; the second takes no region of ours. */
#ifndef REDOUBT_RELEASES_AHEAD
#define REDOUBT_RELEASES_AHEAD 0
#endif

enum { OLDEST = 6, NEWEST = 14, AHEAD = REDOUBT_RELEASES_AHEAD };

/* `raised_by` goes with OLDEST: no release behind it has the commands of lower levels. */
const struct command_levels command_levels = {
    .oldest = AHEAD > 1 ? NEWEST + AHEAD - 1 : OLDEST,
    .newest = NEWEST + AHEAD,
    .raised_by = "2492df2",
};

#define LEVEL_OF(number, required)                                                                 \
    (AHEAD > 0 && (number) == COMMAND_JOIN_TOKEN_SET ? NEWEST + 1 : (required))

/* Each apply function takes its own message type, so the table holds adapters that cast to it. */
#define X(number, symbol, message, required, message_type)                                         \
    static void message##_dispatch(struct txn *txn, const struct apply_context *context,           \
                                   const ProtobufCMessage *command, Redoubt__Result *result) {     \
        message##_apply(txn, context, (const Redoubt__##message_type *)command, result);           \
    }
#include "state/commands/command.def"
#undef X

const struct command_kind command_kinds[] = {
#define X(number, symbol, message, required, message_type)                                         \
    {.type = (number),                                                                             \
     .level = LEVEL_OF(number, required),                                                          \
     .name = #symbol,                                                                              \
     .descriptor = &redoubt__##message##__descriptor,                                              \
     .apply = message##_dispatch},
#include "state/commands/command.def"
#undef X
};
const size_t command_kinds_len = ARRAY_LEN(command_kinds);

const struct command_kind *command_kind_find(uint16_t type) {
    for (size_t i = 0; i < command_kinds_len; i++) {
        if (command_kinds[i].type == type) {
            return &command_kinds[i];
        }
    }
    return NULL;
}

void command_quotas(const struct quotas *quotas, Redoubt__Quotas *ret) {
    redoubt__quotas__init(ret);
    ret->has_secrets = true;
    ret->secrets = (uint64_t)quotas->secrets;
    ret->has_versions_kept = true;
    ret->versions_kept = (uint32_t)quotas->versions_kept;
    ret->has_labels = true;
    ret->labels = (uint32_t)quotas->labels;
    ret->has_tags = true;
    ret->tags = (uint32_t)quotas->tags;
}

/* What a newer release would refuse to be without must stop an older one: it would go on with a
 * state that lacks it. */
static uint16_t level_at_least(uint16_t least, protobuf_c_boolean has, uint32_t level) {
    if (!has || level <= least) {
        return least;
    }
    return level > UINT16_MAX ? UINT16_MAX : (uint16_t)level;
}

static bool is_of_this_release(const struct envelope *envelope) {
    return command_kind_find(envelope->type) != NULL &&
           envelope->level_required <= command_levels.newest;
}

bool entry_is_of_this_release(const uint8_t *data, size_t len) {
    struct envelope envelope;
    size_t used;

    for (size_t at = 0; at < len; at += used) {
        if (envelope_next(data + at, len - at, &envelope, &used) != OK ||
            !is_of_this_release(&envelope)) {
            return false;
        }
    }
    return true;
}

uint16_t command_level(enum command_type type, const ProtobufCMessage *message) {
    const struct command_kind *kind = command_kind_find((uint16_t)type);

    CHECK(kind != NULL && message->descriptor == kind->descriptor);
    if (type == COMMAND_REGION_INIT) {
        const Redoubt__RegionInit *init = (const Redoubt__RegionInit *)message;
        return level_at_least(kind->level, init->has_level, init->level);
    }
    if (type == COMMAND_SET_LEVEL) {
        const Redoubt__SetLevel *set = (const Redoubt__SetLevel *)message;
        return level_at_least(kind->level, set->has_level, set->level);
    }
    if (type == COMMAND_DIRECTORY_CHANGE) {
        return level_at_least(kind->level, true,
                              directory_change_level((const Redoubt__DirectoryChange *)message));
    }
    if (type == COMMAND_DIRECTORY_COPY) {
        return level_at_least(kind->level, true,
                              directory_copy_level((const Redoubt__DirectoryCopy *)message));
    }
    if (type == COMMAND_KEY_PUT) {
        const Redoubt__KeyPut *put = (const Redoubt__KeyPut *)message;
        const Redoubt__Key *key = put->key;

        if (key != NULL && key->region != NULL) {
            return LEVEL_OF_FIXED_REGIONS;
        }
        if ((key != NULL && key->group != NULL) || put->n_aliases + put->n_grants > 0) {
            return LEVEL_OF_GROUP_KEYS;
        }
        return key != NULL && key->multi_region != NULL ? LEVEL_OF_MULTI_REGION_KEYS : kind->level;
    }
    if (type == COMMAND_GROUP_ORDER) {
        return group_order_level((const Redoubt__GroupOrder *)message);
    }
    return kind->level;
}

void command_encode(struct buf *out, enum command_type type, const ProtobufCMessage *message) {
    const struct command_kind *kind = command_kind_find((uint16_t)type);
    size_t size = protobuf_c_message_get_packed_size(message);
    struct buf payload;
    uint8_t *room;

    CHECK(kind != NULL && message->descriptor == kind->descriptor);
    buf_init(&payload, LIMIT_COMMAND);
    room = buf_reserve(&payload, size);
    if (room == NULL && size > 0) {
        out->failed = true;
    } else {
        payload.len = size > 0 ? protobuf_c_message_pack(message, room) : 0;
        CHECK(payload.len == size);
        envelope_append(out, kind->type, command_level(type, message), payload.data, payload.len);
    }
    buf_fini(&payload);
}

/* A raise whose envelope lets nodes apply it that do not know the level: every node refuses it, or
 * they would part here. No release makes one. */
static bool raises_past_envelope(const struct envelope *envelope, const ProtobufCMessage *message) {
    bool raises = envelope->type == COMMAND_REGION_INIT || envelope->type == COMMAND_SET_LEVEL;

    return raises &&
           command_level((enum command_type)envelope->type, message) > envelope->level_required;
}

/* The log of a region that began at a level of which this release has no commands. */
static bool begins_too_low(const struct envelope *envelope, const ProtobufCMessage *message) {
    return envelope->type == COMMAND_REGION_INIT && message != NULL &&
           ((const Redoubt__RegionInit *)message)->level < OLDEST;
}

/* Out of memory must not look like a malformed message: the other nodes would go on with another
 * state. */
static void *apply_alloc(void *data, size_t size) {
    void *ptr = malloc(size);

    CHECK(ptr != NULL);
    return ptr;
}

static void apply_free(void *data, void *ptr) {
    free(ptr);
}

static ProtobufCAllocator apply_allocator = {.alloc = apply_alloc, .free = apply_free};

/* Every command that has a time calls it alike. */
static int64_t command_time(const ProtobufCMessage *message) {
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(message->descriptor, "now_ms");
    int64_t now_ms = 0;

    if (field != NULL) {
        CHECK(field->type == PROTOBUF_C_TYPE_INT64);
        memcpy(&now_ms, (const uint8_t *)message + field->offset, sizeof(now_ms));
    }
    return now_ms;
}

/* As above. Most have none. */
static const Redoubt__CopyLeave *command_copy_leave(const ProtobufCMessage *message) {
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(message->descriptor, "copy_leave");
    const Redoubt__CopyLeave *leave = NULL;

    if (field != NULL) {
        CHECK(field->descriptor == &redoubt__copy_leave__descriptor);
        memcpy(&leave, (const uint8_t *)message + field->offset, sizeof(leave));
    }
    return leave;
}

enum errc command_apply(struct txn *txn, const struct apply_context *context, const uint8_t *data,
                        size_t len, size_t *ret_used, Redoubt__Result **ret) {
    const struct command_kind *kind;
    struct envelope envelope;
    ProtobufCMessage *message;
    Redoubt__Result *result;
    size_t used;
    enum errc code = envelope_next(data, len, &envelope, &used);

    if (code != OK) {
        return code;
    }
    if (!is_of_this_release(&envelope)) {
        return ERR_LEVEL;
    }
    kind = command_kind_find(envelope.type);
    /* The checksum held, so every node sees these same bytes: a payload that does not follow its
     * schema is refused by all alike. */
    message = protobuf_c_message_unpack(kind->descriptor, &apply_allocator, envelope.payload_len,
                                        envelope.payload);
    if (begins_too_low(&envelope, message)) {
        protobuf_c_message_free_unpacked(message, &apply_allocator);
        return ERR_LEVEL;
    }
    result = malloc(sizeof(*result));
    CHECK(result != NULL);
    redoubt__result__init(result);
    if (message == NULL || raises_past_envelope(&envelope, message)) {
        refuse_malformed(result);
    } else if (context->region[0] == '\0' && kind->type != COMMAND_REGION_INIT) {
        refuse(result, ERR_UNAVAILABLE, "The region is not initialized yet. Try again.");
    } else {
        struct apply_context dated = *context;
        dated.now_ms = command_time(message);
        dated.copy_leave = command_copy_leave(message);
        group_gate_apply(txn, &dated, kind, message, result);
    }
    protobuf_c_message_free_unpacked(message, &apply_allocator);
    *ret_used = used;
    *ret = result;
    return OK;
}

void command_result_free(Redoubt__Result *result) {
    redoubt__result__free_unpacked(result, NULL);
}
