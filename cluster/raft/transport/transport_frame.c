#include "cluster/raft/transport/transport_frame.h"

#include "base/bytes.h"

#include <string.h>

static const char magic[8] = {'R', 'D', 'B', 'T', 'N', 'O', 'D', 'E'};

enum {
    HELLO_VERSIONS = sizeof(magic),
    HELLO_LEVELS = HELLO_VERSIONS + 4,
    HELLO_NODE = HELLO_LEVELS + 4,
    HELLO_TARGET = HELLO_NODE + 8,
    HELLO_TEXTS = HELLO_TARGET + 8,
    HELLO_MEMORY = 8 + PROMISE_RUNS * 3 * 8 + 2 * 8 + 3 * 8, /* run, promises, past */
    HELLO_MOST =
        HELLO_TEXTS + 1 + LIMIT_REGION_NAME + 2 + LIMIT_ADDRESS + HELLO_MEMORY + 2 + LIMIT_ADDRESS
};
_Static_assert(PROMISE_RUNS == 2, "PROMISE_RUNS is part of the wire format and must not change");
_Static_assert((int)HELLO_MOST <= (int)FRAME_HELLO_MAX, "the largest hello must fit in a frame");
_Static_assert(LIMIT_REGION_NAME <= 255, "a region name's length must fit in one byte");

void frame_header_encode(enum frame_kind kind, size_t payload_len, uint8_t out[FRAME_HEADER]) {
    put_le32(out, (uint32_t)payload_len);
    put_le32(out + 4, (uint32_t)kind);
}

enum frame_kind frame_kind_of(const uint8_t header[FRAME_HEADER]) {
    return (enum frame_kind)header[4];
}

/* 0: there is no such kind. */
static uint32_t payload_most(uint32_t kind) {
    switch (kind) {
    case FRAME_HELLO:
        return FRAME_HELLO_MAX;
    case FRAME_MESSAGE:
        return CORE_MESSAGE_MAX;
    case FRAME_PLACE:
        return FRAME_PLACE_MAX;
    case FRAME_REPORT:
        return FRAME_REPORT_MAX;
    case FRAME_HEARTBEAT:
        return FRAME_HEARTBEAT_MAX;
    default:
        return 0;
    }
}

enum errc frame_peek(const uint8_t *data, size_t len, enum frame_kind expected, size_t *ret_size) {
    uint32_t payload_len, kind;

    if (len < FRAME_HEADER) {
        *ret_size = FRAME_HEADER;
        return OK;
    }
    payload_len = get_le32(data);
    kind = get_le32(data + 4); /* and the three bytes behind it, that are zero */
    if ((kind == FRAME_HELLO) != (expected == FRAME_HELLO) || payload_len == 0 ||
        payload_len > payload_most(kind)) {
        return ERR_MALFORMED;
    }
    *ret_size = FRAME_HEADER + (size_t)payload_len;
    return OK;
}

static uint8_t *put_number(uint8_t *at, uint64_t number) {
    put_le64(at, number);
    return at + 8;
}

static uint8_t *put_text(uint8_t *at, const char *text) {
    size_t len = strlen(text);

    put_le16(at, (uint16_t)len);
    memcpy(at + 2, text, len);
    return at + 2 + len;
}

static uint8_t *put_memory(uint8_t *at, const struct frame_hello *hello) {
    at = put_number(at, hello->run);
    for (size_t i = 0; i < PROMISE_RUNS; i++) {
        at = put_number(at, hello->promises.runs[i].run);
        at = put_number(at, hello->promises.runs[i].made.term);
        at = put_number(at, hello->promises.runs[i].made.index);
    }
    at = put_number(at, hello->promises.older.term);
    at = put_number(at, hello->promises.older.index);
    at = put_number(at, hello->past.term);
    at = put_number(at, hello->past.index);
    at = put_number(at, hello->past.index_term);
    return put_text(at, hello->twin);
}

size_t frame_hello_encode(const struct frame_hello *hello,
                          uint8_t out[FRAME_HEADER + FRAME_HELLO_MAX]) {
    uint8_t *payload = out + FRAME_HEADER;
    uint8_t *at = payload + HELLO_TEXTS;
    size_t region_len = strlen(hello->region);

    memcpy(payload, magic, sizeof(magic));
    put_le16(payload + HELLO_VERSIONS, hello->version_min);
    put_le16(payload + HELLO_VERSIONS + 2, hello->version_max);
    put_le16(payload + HELLO_LEVELS, hello->level_min);
    put_le16(payload + HELLO_LEVELS + 2, hello->level_max);
    put_le64(payload + HELLO_NODE, hello->node);
    put_le64(payload + HELLO_TARGET, hello->target);
    *at++ = (uint8_t)region_len;
    memcpy(at, hello->region, region_len);
    at = put_text(at + region_len, hello->address);
    if (hello->version_max >= FRAME_VERSION_REPORTS) {
        at = put_memory(at, hello);
    }
    frame_header_encode(FRAME_HELLO, (size_t)(at - payload), out);
    return (size_t)(at - out);
}

/* Takes a text of `len` bytes off `*rest`. */
static bool take_text(struct core_bytes *rest, size_t len, size_t most, char *out) {
    if (len > most || len > rest->len) {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        if (rest->data[i] <= ' ' || rest->data[i] > '~') {
            return false;
        }
    }
    memcpy(out, rest->data, len);
    out[len] = '\0';
    rest->data += len;
    rest->len -= len;
    return true;
}

static uint64_t take_number(struct core_bytes *rest) {
    uint64_t number = get_le64(rest->data);

    rest->data += 8;
    rest->len -= 8;
    return number;
}

static bool take_address(struct core_bytes *rest, char out[LIMIT_ADDRESS + 1]) {
    size_t len;

    if (rest->len < 2) {
        return false;
    }
    len = get_le16(rest->data);
    rest->data += 2;
    rest->len -= 2;
    return take_text(rest, len, LIMIT_ADDRESS, out);
}

static bool take_memory(struct core_bytes rest, struct frame_hello *hello) {
    struct promises *promises = &hello->promises;

    if (rest.len < HELLO_MEMORY) {
        return false;
    }
    hello->run = take_number(&rest);
    for (size_t i = 0; i < PROMISE_RUNS; i++) {
        promises->runs[i].run = take_number(&rest);
        promises->runs[i].made.term = take_number(&rest);
        promises->runs[i].made.index = take_number(&rest);
    }
    promises->older.term = take_number(&rest);
    promises->older.index = take_number(&rest);
    hello->past.term = take_number(&rest);
    hello->past.index = take_number(&rest);
    hello->past.index_term = take_number(&rest);
    return take_address(&rest, hello->twin);
}

static bool take_texts(struct core_bytes rest, struct frame_hello *hello) {
    size_t len;

    if (rest.len < 1) {
        return false;
    }
    len = rest.data[0];
    rest = (struct core_bytes){rest.data + 1, rest.len - 1};
    return take_text(&rest, len, LIMIT_REGION_NAME, hello->region) && len > 0 &&
           take_address(&rest, hello->address) &&
           (hello->version_max < FRAME_VERSION_REPORTS || take_memory(rest, hello));
}

enum errc frame_hello_decode(struct core_bytes payload, struct frame_hello *ret) {
    const uint8_t *data = payload.data;
    struct frame_hello hello = {.run = 0};

    if (payload.len < HELLO_TEXTS || payload.len > FRAME_HELLO_MAX ||
        memcmp(data, magic, sizeof(magic)) != 0) {
        return ERR_MALFORMED;
    }
    hello.version_min = get_le16(data + HELLO_VERSIONS);
    hello.version_max = get_le16(data + HELLO_VERSIONS + 2);
    hello.level_min = get_le16(data + HELLO_LEVELS);
    hello.level_max = get_le16(data + HELLO_LEVELS + 2);
    hello.node = get_le64(data + HELLO_NODE);
    hello.target = get_le64(data + HELLO_TARGET);
    if (hello.version_min == 0 || hello.version_min > hello.version_max ||
        hello.level_min > hello.level_max || hello.node == 0 || hello.target == 0 ||
        !take_texts((struct core_bytes){data + HELLO_TEXTS, payload.len - HELLO_TEXTS}, &hello)) {
        return ERR_MALFORMED;
    }
    *ret = hello;
    return OK;
}

size_t frame_place_encode(const struct frame_place *place,
                          uint8_t out[FRAME_HEADER + FRAME_PLACE_MAX]) {
    const size_t len = strlen(place->address);

    frame_header_encode(FRAME_PLACE, 8 + len, out);
    put_le64(out + FRAME_HEADER, place->node);
    memcpy(out + FRAME_HEADER + 8, place->address, len);
    return FRAME_HEADER + 8 + len;
}

enum errc frame_place_decode(struct core_bytes payload, struct frame_place *ret) {
    struct frame_place place;
    struct core_bytes rest;

    if (payload.len <= 8) {
        return ERR_MALFORMED;
    }
    place.node = get_le64(payload.data);
    rest = (struct core_bytes){payload.data + 8, payload.len - 8};
    if (place.node == 0 || !take_text(&rest, rest.len, LIMIT_ADDRESS, place.address)) {
        return ERR_MALFORMED;
    }
    *ret = place;
    return OK;
}

size_t frame_report_encode(const struct frame_report *report,
                           uint8_t out[FRAME_HEADER + FRAME_REPORT_MAX]) {
    uint8_t *at = out + FRAME_HEADER;

    *at++ = report->flags;
    at = put_number(at, report->leader);
    for (size_t i = 0; i < report->n_members; i++) {
        at = put_number(at, report->members[i].node);
        at = put_number(at, report->members[i].run);
        at = put_number(at, report->members[i].made.term);
        at = put_number(at, report->members[i].made.index);
    }
    frame_header_encode(FRAME_REPORT, (size_t)(at - out) - FRAME_HEADER, out);
    return (size_t)(at - out);
}

enum errc frame_report_decode(struct core_bytes payload, struct frame_report *ret) {
    if (payload.len < FRAME_REPORT_HEAD || payload.len > FRAME_REPORT_MAX ||
        (payload.len - FRAME_REPORT_HEAD) % FRAME_REPORT_ROW != 0) {
        return ERR_MALFORMED;
    }
    ret->flags = payload.data[0];
    payload = (struct core_bytes){payload.data + 1, payload.len - 1};
    ret->leader = take_number(&payload);
    ret->n_members = payload.len / FRAME_REPORT_ROW;
    for (size_t i = 0; i < ret->n_members; i++) {
        ret->members[i].node = take_number(&payload);
        ret->members[i].run = take_number(&payload);
        ret->members[i].made.term = take_number(&payload);
        ret->members[i].made.index = take_number(&payload);
    }
    return OK;
}
