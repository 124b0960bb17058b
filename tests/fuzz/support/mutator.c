#include "tests/fuzz/support/mutator.h"

#include "api/operations/op.h"
#include "replication/batch.pb-c.h"
#include "replication/directory_page.pb-c.h"

#include <stdlib.h>
#include <string.h>

size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t max_size);
size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed);
size_t LLVMFuzzerCustomCrossOver(const uint8_t *first, size_t first_size, const uint8_t *second,
                                 size_t second_size, uint8_t *out, size_t max_size, unsigned seed);

enum { SITES_MAX = 8192, GROWTH = 64, REPEATS_MAX = 300, TEXT_MAX = 1100, NESTED_WEIGHT = 12 };

/* A field of one message. */
struct site {
    ProtobufCMessage *message;
    const ProtobufCFieldDescriptor *field;
};

struct sites {
    struct site present[SITES_MAX], absent[SITES_MAX];
    size_t n_present, n_absent;
};

static struct arena arena;
static unsigned random_state;

static size_t below(size_t n) {
    return (size_t)rand_r(&random_state) % n;
}

static void *allocate(size_t size) {
    void *memory = arena_alloc(&arena, size + 1);

    CHECK(memory != NULL);
    return memory;
}

static ProtobufCMessage *decode(const ProtobufCMessageDescriptor *type, ProtobufCBinaryData bytes) {
    ProtobufCAllocator allocator = op_allocator(&arena);

    return protobuf_c_message_unpack(type, &allocator, bytes.len, bytes.data);
}

static ProtobufCBinaryData encode(const ProtobufCMessage *message) {
    uint8_t *data = allocate(protobuf_c_message_get_packed_size(message));

    return (ProtobufCBinaryData){protobuf_c_message_pack(message, data), data};
}

/* --- Fields --- */

/* Returns the type of the message that a field of bytes holds, or NULL. */
static const ProtobufCMessageDescriptor *nested_type(struct site site) {
    const ProtobufCMessageDescriptor *owner = site.message->descriptor;
    const char *name = site.field->name;

    if (owner == &redoubt__group_config__descriptor && strcmp(name, "sealed") == 0) {
        return &redoubt__group_report__descriptor;
    }
    if ((owner == &redoubt__sealed_item__descriptor && strcmp(name, "body") == 0) ||
        (owner == &redoubt__sealed_part__descriptor && strcmp(name, "data") == 0)) {
        return &redoubt__wire_item__descriptor;
    }
    return strcmp(name, "directory_page") == 0 ? &redoubt__directory_page__descriptor : NULL;
}

static bool is_pointer(struct site site) {
    return site.field->type == PROTOBUF_C_TYPE_STRING ||
           site.field->type == PROTOBUF_C_TYPE_MESSAGE;
}

static size_t width_of(struct site site) {
    const ProtobufCType type = site.field->type;

    if (type == PROTOBUF_C_TYPE_BYTES) {
        return sizeof(ProtobufCBinaryData);
    }
    if (is_pointer(site)) {
        return sizeof(void *);
    }
    return type == PROTOBUF_C_TYPE_INT64 || type == PROTOBUF_C_TYPE_UINT64 ||
                   type == PROTOBUF_C_TYPE_FIXED64 || type == PROTOBUF_C_TYPE_SINT64
               ? sizeof(uint64_t)
               : sizeof(uint32_t);
}

static bool is_repeated(struct site site) {
    return site.field->label == PROTOBUF_C_LABEL_REPEATED;
}

static void *member_of(struct site site) {
    return (char *)site.message + site.field->offset;
}

static void *quantifier_of(struct site site) {
    return (char *)site.message + site.field->quantifier_offset;
}

static size_t count_of(struct site site) {
    if (is_repeated(site)) {
        return *(size_t *)quantifier_of(site);
    }
    return is_pointer(site) ? *(void **)member_of(site) != NULL
                            : *(protobuf_c_boolean *)quantifier_of(site) != 0;
}

static void *value_at(struct site site, size_t index) {
    return is_repeated(site) ? *(char **)member_of(site) + index * width_of(site) : member_of(site);
}

static void collect(struct sites *sites, ProtobufCMessage *message) {
    for (unsigned i = 0; i < message->descriptor->n_fields; i++) {
        const struct site site = {message, &message->descriptor->fields[i]};
        const size_t n = count_of(site);

        if (n == 0 && sites->n_absent < SITES_MAX) {
            sites->absent[sites->n_absent++] = site;
        }
        for (size_t weight = nested_type(site) != NULL ? NESTED_WEIGHT : 1;
             n > 0 && weight > 0 && sites->n_present < SITES_MAX; weight--) {
            sites->present[sites->n_present++] = site;
        }
        for (size_t k = 0; site.field->type == PROTOBUF_C_TYPE_MESSAGE && k < n; k++) {
            collect(sites, *(ProtobufCMessage **)value_at(site, k));
        }
    }
}

/* Returns owned (free). */
static struct sites *sites_of(ProtobufCMessage *message) {
    struct sites *sites = malloc(sizeof(*sites));

    CHECK(sites != NULL);
    sites->n_present = sites->n_absent = 0;
    collect(sites, message);
    return sites;
}

/* --- Values --- */

/* Copies the value of another field of the same type, because names, stamps and epochs matter
 * mostly when they are equal to others. */
static bool borrow(const struct sites *donors, struct site site, void *value) {
    const size_t first = below(donors->n_present + 1);

    for (size_t i = 0; i < donors->n_present; i++) {
        const struct site donor = donors->present[(first + i) % donors->n_present];

        if (donor.field->type != site.field->type ||
            donor.field->descriptor != site.field->descriptor) {
            continue;
        }
        void *source = value_at(donor, below(count_of(donor)));

        if (site.field->type != PROTOBUF_C_TYPE_MESSAGE) {
            memmove(value, source, width_of(site));
            return true;
        }
        /* The copy fails if the donor has an unknown field with the number 0. */
        ProtobufCMessage *copy = decode(site.field->descriptor, encode(*(void **)source));

        *(void **)value = copy != NULL ? copy : *(void **)value;
        return copy != NULL;
    }
    return false;
}

static void mutate_number(void *value, size_t width) {
    static const uint64_t edges[] = {0,         1,          2,          INT32_MAX,     UINT32_MAX,
                                     INT64_MAX, UINT64_MAX, 1ULL << 63, INT64_MAX - 1, 1ULL << 62};
    uint64_t number = width == sizeof(uint64_t) ? *(uint64_t *)value : *(uint32_t *)value;
    const size_t how = below(4);

    if (how == 0) {
        number = edges[below(ARRAY_LEN(edges))];
    } else if (how == 1) {
        (void)LLVMFuzzerMutate((uint8_t *)&number, sizeof(number), sizeof(number));
    } else {
        number += below(9) - 4;
    }
    if (width == sizeof(uint64_t)) {
        *(uint64_t *)value = number;
    } else {
        *(uint32_t *)value = (uint32_t)number;
    }
}

/* The result is followed by a zero byte. */
static ProtobufCBinaryData mutate_bytes(const void *data, size_t len) {
    const size_t room = len + TEXT_MAX;
    uint8_t *copy = allocate(room);
    const size_t how = below(16);

    if (len > 0) {
        memcpy(copy, data, len);
    }
    if (how == 0) {
        len = 0;
    } else if (how == 1) {
        const size_t more = below(TEXT_MAX);

        memset(copy + len, 'a', more);
        len += more;
    } else {
        len = LLVMFuzzerMutate(copy, len, len + GROWTH);
    }
    copy[len] = '\0';
    return (ProtobufCBinaryData){len, copy};
}

static void mutate_message(ProtobufCMessage *message, ProtobufCMessage *donor);

static void mutate_value(const struct sites *donors, struct site site, void *value) {
    const ProtobufCType type = site.field->type;
    ProtobufCBinaryData *bytes = value;
    ProtobufCMessage *nested = nested_type(site) != NULL ? decode(nested_type(site), *bytes) : NULL;

    if (nested != NULL && below(16) != 0) {
        mutate_message(nested, nested);
        *bytes = encode(nested);
    } else if (type == PROTOBUF_C_TYPE_BOOL) {
        *(protobuf_c_boolean *)value = !*(protobuf_c_boolean *)value;
    } else if (below(type == PROTOBUF_C_TYPE_MESSAGE ? 8 : 2) >= 1 && borrow(donors, site, value)) {
        return;
    } else if (type == PROTOBUF_C_TYPE_MESSAGE) {
        const ProtobufCMessageDescriptor *descriptor = site.field->descriptor;

        *(void **)value = allocate(descriptor->sizeof_message);
        protobuf_c_message_init(descriptor, *(void **)value);
        mutate_message(*(void **)value, donors->n_present > 0 ? donors->present[0].message : NULL);
    } else if (type == PROTOBUF_C_TYPE_STRING) {
        char **text = value;

        *text = (char *)mutate_bytes(*text, *text != NULL ? strlen(*text) : 0).data;
    } else if (type == PROTOBUF_C_TYPE_BYTES) {
        *bytes = mutate_bytes(bytes->data, bytes->len);
    } else {
        mutate_number(value, width_of(site));
    }
}

/* --- Messages --- */

/* Appends `more` copies of `value` to a repeated field. */
static void append(struct site site, const void *value, size_t more) {
    const size_t n = count_of(site), width = width_of(site);
    char *values = allocate((n + more) * width);

    for (size_t i = 0; i < n + more; i++) {
        memcpy(values + i * width, i < n ? value_at(site, i) : value, width);
    }
    *(void **)member_of(site) = values;
    *(size_t *)quantifier_of(site) = n + more;
}

static void add_value(const struct sites *donors, struct site site) {
    void *value = allocate(width_of(site));

    mutate_value(donors, site, value);
    if (is_repeated(site)) {
        append(site, value, 1);
        return;
    }
    memcpy(member_of(site), value, width_of(site));
    if (!is_pointer(site)) {
        *(protobuf_c_boolean *)quantifier_of(site) = true;
    }
}

/* The last value of a repeated field takes the place of the removed one. */
static void remove_value(struct site site, void *value) {
    if (is_repeated(site)) {
        memmove(value, value_at(site, --*(size_t *)quantifier_of(site)), width_of(site));
    } else if (is_pointer(site)) {
        *(void **)value = NULL;
    } else {
        *(protobuf_c_boolean *)quantifier_of(site) = false;
    }
}

static void change_field(const struct sites *donors, struct site site) {
    void *value = value_at(site, below(count_of(site)));
    const size_t how = below(8);

    if (how == 0) {
        remove_value(site, value);
    } else if (how <= 2 && is_repeated(site)) {
        append(site, value, below(8) == 0 ? below(REPEATS_MAX) : 1);
    } else if (how == 3 && is_repeated(site)) {
        add_value(donors, site);
    } else {
        mutate_value(donors, site, value);
    }
}

/* `donor` may be NULL. */
static void mutate_message(ProtobufCMessage *message, ProtobufCMessage *donor) {
    struct sites *sites = sites_of(message);
    struct sites *donors = donor != NULL && donor != message ? sites_of(donor) : sites;

    if (sites->n_absent > 0 && (sites->n_present == 0 || below(3) == 0)) {
        add_value(donors, sites->absent[below(sites->n_absent)]);
    } else if (sites->n_present > 0) {
        change_field(donors, sites->present[below(sites->n_present)]);
    }
    if (donors != sites) {
        free(donors);
    }
    free(sites);
}

static ProtobufCMessage *decode_input(const uint8_t *data, size_t size) {
    ProtobufCMessage *message =
        decode(fuzz_input_type, (ProtobufCBinaryData){size, (uint8_t *)(uintptr_t)data});

    return message != NULL ? message : decode(fuzz_input_type, (ProtobufCBinaryData){0, NULL});
}

/* Returns the size of the output, or 0 if the message does not fit. */
static size_t finish(const ProtobufCMessage *message, uint8_t *out, size_t max_size) {
    const size_t size = protobuf_c_message_get_packed_size(message) <= max_size
                            ? protobuf_c_message_pack(message, out)
                            : 0;

    arena_fini(&arena);
    return size;
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed) {
    random_state = seed;
    arena_init(&arena, SIZE_MAX / 2);
    ProtobufCMessage *message = decode_input(data, size);

    mutate_message(message, NULL);
    const size_t new_size = finish(message, data, max_size);

    return new_size > 0 ? new_size : size;
}

/* The concatenation of two encoded messages has the repeated fields of both, and so plays the steps
 * of one input after those of the other. */
size_t LLVMFuzzerCustomCrossOver(const uint8_t *first, size_t first_size, const uint8_t *second,
                                 size_t second_size, uint8_t *out, size_t max_size, unsigned seed) {
    random_state = seed;
    arena_init(&arena, SIZE_MAX / 2);
    if (below(8) == 0) {
        uint8_t *both = allocate(first_size + second_size);

        memcpy(both, second, second_size);
        memcpy(both + second_size, first, first_size);
        return finish(decode_input(both, first_size + second_size), out, max_size);
    }
    ProtobufCMessage *message = decode_input(first, first_size);

    mutate_message(message, decode_input(second, second_size));
    return finish(message, out, max_size);
}
