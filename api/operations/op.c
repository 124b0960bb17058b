#include "api/operations/op.h"
#include "base/bytes.h"
#include "model/partition.h"

#include <string.h>
#include <strings.h>

/* A linear search is cheap compared with the rest of a request. */
const struct op *op_find(enum aws_service_id service, const char *name) {
    for (size_t i = 0; i < op_table_len; i++) {
        const struct op *op = op_table[i];
        if (op->service == service && op->name[0] == name[0] && strcmp(op->name, name) == 0) {
            return op;
        }
    }
    return NULL;
}

enum errc op_no_memory(struct op_context *context) {
    return err_default(context->err, ERR_NO_MEMORY);
}

enum errc op_done(struct op_context *context) {
    return context->arena->failed ? op_no_memory(context) : OK;
}

static void record_free(void *record) {
    protobuf_c_message_free_unpacked(record, NULL);
}

bool op_keep(struct arena *arena, void *record) {
    return arena_at_end(arena, record_free, record);
}

static void *record_alloc(void *arena, size_t size) {
    return arena_alloc(arena, size);
}

static void record_leave(void *arena, void *at) {
    (void)arena; /* the arena frees everything at once */
    (void)at;
}

ProtobufCAllocator op_allocator(struct arena *arena) {
    return (ProtobufCAllocator){
        .alloc = record_alloc, .free = record_leave, .allocator_data = arena};
}

static void secret_at_end(void *secret) {
    secret_fini(secret);
}

const char *op_pack(struct arena *arena, const ProtobufCMessage *message) {
    const size_t len = protobuf_c_message_get_packed_size(message);
    uint8_t *bytes = arena_alloc(arena, len + 1);
    char *text = arena_alloc(arena, 2 * len + 1);

    if (bytes == NULL || text == NULL) {
        return NULL;
    }
    hex_encode(bytes, protobuf_c_message_pack(message, bytes), text);
    return text;
}

void *op_unpack(struct arena *arena, const ProtobufCMessageDescriptor *type, const char *text) {
    ProtobufCAllocator allocator = op_allocator(arena);
    const size_t len = text != NULL ? strlen(text) : 0;
    uint8_t *bytes = arena_alloc(arena, len / 2 + 1);

    return text != NULL && bytes != NULL && hex_decode(text, len, bytes, len / 2)
               ? protobuf_c_message_unpack(type, &allocator, len / 2, bytes)
               : NULL;
}

struct secret *op_new_secret(struct arena *arena, size_t len) {
    struct secret *secret = arena_alloc(arena, sizeof(*secret));

    return secret != NULL && arena_at_end(arena, secret_at_end, secret) &&
                   (len == 0 || secret_init(secret, len))
               ? secret
               : NULL;
}

bool op_is_made_of(const char *text, const char *set) {
    return text[0] != '\0' && text[strspn(text, set)] == '\0';
}

char *op_new_id(struct op_context *context, const char *prefix, size_t len) {
    static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
    size_t from = strlen(prefix);
    char *id = arena_alloc(context->arena, from + len + 1);

    if (id != NULL) {
        memcpy(id, prefix, from + 1);
        world_random(context->world, id + from, len);
        for (size_t i = from; i < from + len; i++) {
            id[i] = alphabet[(unsigned char)id[i] % 32];
        }
    }
    return id;
}

Redoubt__Tag *op_new_tag(struct arena *arena, const char *key, const char *value) {
    Redoubt__Tag *tag = arena_alloc(arena, sizeof(*tag));

    if (tag != NULL) {
        redoubt__tag__init(tag);
        tag->key = op_lend(key);
        tag->value = op_lend(value);
    }
    return tag;
}

enum errc op_propose(struct op_context *context, enum command_type type,
                     const ProtobufCMessage *message, struct op_command *ret) {
    *ret = (struct op_command){.type = type, .message = message};
    return op_done(context);
}

const char *op_partition(const struct op_context *context) {
    return context->caller->partition != NULL ? context->caller->partition
                                              : partition_of_region(context->region);
}

struct opt_int op_time(bool present, int64_t ms) {
    return (struct opt_int){.present = present, .value = present ? ms : 0};
}

const struct shape op_nothing_shape = {1, NULL, 0};

#define SHAPE_SELF struct op_tag
DEFINE_SHAPE(op_tag, OP_TAG)
#undef SHAPE_SELF

const struct op *op_find_signed(const struct op *const *ops, const char *name, bool ignores_case) {
    for (; ops != NULL && *ops != NULL; ops++) {
        if (((*ops)->admin.via & VIA_SIGNATURE) != 0 &&
            (ignores_case ? strcasecmp : strcmp)((*ops)->name, name) == 0) {
            return *ops;
        }
    }
    return NULL;
}

const char *op_admin_path(const struct op *op) {
    return strchr(op->admin.route, '/');
}
