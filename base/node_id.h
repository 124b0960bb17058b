/* Formats and parses node ids as 16 hexadecimal digits, for logs, messages, metrics and files. */
#ifndef BASE_NODE_ID_H
#define BASE_NODE_ID_H

#include "base/bytes.h"
#include "base/log.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

enum { NODE_ID_TEXT = 16 };

/* Writes "none" for the id 0. Returns `out`. */
static inline const char *node_id_text(uint64_t id, char out[NODE_ID_TEXT + 1]) {
    (void)snprintf(out, NODE_ID_TEXT + 1, id != 0 ? "%016" PRIx64 : "none", id);
    return out;
}

/* Returns false if `text` is not a node id. The id 0 is invalid. */
MUSTCHECK static inline bool node_id_read(const char *text, uint64_t *ret) {
    uint8_t bytes[NODE_ID_TEXT / 2];
    const bool is_id = hex_decode(text, strlen(text), bytes, sizeof(bytes)) && get_be64(bytes) != 0;

    *ret = is_id ? get_be64(bytes) : *ret;
    return is_id;
}

/* Builds a log field for a node id. Its text is valid until the end of the enclosing block. */
#define F_NODE(k, v) F_STR((k), node_id_text((v), (char[NODE_ID_TEXT + 1]){0}))

#endif
