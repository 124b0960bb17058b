/* Converts between a C struct and a JSON object, using one table of members for both directions.
 * The tables describe replies and files that C code also reads back. Requests are described by
 * api/protocol/shape.h instead.
 *
 * The reader skips unknown members. A missing member gets the default of its kind. A member that
 * has the wrong type or is too large fails the read with ERR_MALFORMED. Any thread may call these
 * functions. */
#ifndef MODEL_JSON_STRUCT_H
#define MODEL_JSON_STRUCT_H

#include "base/buf.h"
#include "base/errc.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum json_kind {
    MEMBER_TEXT,   /* char[]; "" is left out */
    MEMBER_LONG,   /* char *, owned (wipe_free), at most `max` bytes; NULL and "" are left out */
    MEMBER_WORD,   /* an enum, written as the name that `word` returns */
    MEMBER_STATIC, /* const char *, a name from `word`; unknown names map to the last one */
    MEMBER_HEX,    /* uint8_t[] */
    MEMBER_ID,     /* uint64_t: 16 hexadecimal digits; 0 is left out */
    MEMBER_BOOL,   /* true or false; missing is false */
    MEMBER_FLAG,   /* bool; false is left out, and any value but true reads as false */
    /* The next three kinds are unsigned integers of 2, 4 or 8 bytes, or int64_t. The reader accepts
     * values from 0 to `max`, if `max` is set. */
    MEMBER_COUNT,    /* reads as 0 if missing */
    MEMBER_POSITIVE, /* 0 is left out */
    MEMBER_KNOWN,    /* 8 bytes; -1 (UINT64_MAX) means unknown, and is left out */
    MEMBER_STRUCT,   /* a struct that `of` describes; left out if its first member is empty */
    MEMBER_LIST,     /* an array of structs that `of` describes; its length is at offset `count` */
    MEMBER_ITEMS,    /* like MEMBER_LIST, but an owned pointer (free) to at most `max` structs */
};

struct json_struct;

struct json_member {
    const char *name; /* NULL if the table has only this member and its JSON is the bare value */
    enum json_kind kind;
    size_t offset, size;
    bool is_needed; /* always written; reading fails with ERR_MALFORMED if it is missing */
    size_t has;     /* the offset of a bool that marks the member as present, or 0 */
    size_t count;   /* the offset of a list's length, a size_t */
    int64_t max;
    const struct json_struct *of;
    const char *(*word)(unsigned value); /* names an enum value; NULL past the last value */
    const char *hint;                    /* describes a valid value, for error messages */
};

struct json_struct {
    size_t size;
    const struct json_member *members;
    size_t n;
};

/* Write `#define SELF struct x` before a table. A row is {"name", KIND, AT(member)}, followed by
 * any fields that the kind needs. Use NEEDED in place of AT for a required member. */
#define AT(member)     .offset = offsetof(SELF, member), .size = sizeof(((SELF *)0)->member)
#define NEEDED(member) AT(member), .is_needed = true
#define HAS(member)    .has = offsetof(SELF, member)
#define COUNT(member)  .count = offsetof(SELF, member)
#define JSON_STRUCT(members)                                                                       \
    { sizeof(SELF), members, sizeof(members) / sizeof((members)[0]) }

/* Appends the struct as JSON. The caller checks out->failed. */
void json_struct_write(struct buf *out, const struct json_struct *table, const void *in);
/* Appends the members without the braces, so that the caller can add more members. */
void json_struct_write_members(struct buf *out, const struct json_struct *table, const void *in);
/* Overwrites all of *ret. Returns ERR_NO_MEMORY, or ERR_MALFORMED with the member's name and hint
 * in *err. The caller must free the owned members of *ret, even after a failure. */
MUSTCHECK enum errc json_struct_read(const struct json_struct *table, const uint8_t *data,
                                     size_t len, void *ret, struct err *err);

#endif
