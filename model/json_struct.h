/* A plain C struct as a JSON object and back, both by one table of its members: what the
 * administrator's API says and is asked. (Requests of the AWS API have their own tables, with the
 * service's sentences: api/protocol/shape.h.)
 *
 * A reader skips members that it does not know. One that is missing is as the kind says; one of
 * another type, or that does not fit, makes the whole object ERR_MALFORMED. Any thread. */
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
    MEMBER_WORD,   /* an enum, by `word`; always there */
    MEMBER_STATIC, /* const char *: one of `word`, the last of which stands for any other */
    MEMBER_HEX,    /* uint8_t[] */
    MEMBER_ID,     /* uint64_t: 16 hexadecimal digits; 0 is left out */
    MEMBER_BOOL,   /* true or false; missing is false */
    MEMBER_FLAG,   /* bool, there when it is true; anything else is false */
    /* Unsigned integers of 2, 4 or 8 bytes, or int64_t; from 0 to `max` where that is given. */
    MEMBER_COUNT,    /* missing is 0 */
    MEMBER_POSITIVE, /* 0 is none, and left out */
    MEMBER_KNOWN,    /* of 8 bytes: -1 (UINT64_MAX) is not known, and left out */
    MEMBER_STRUCT,   /* by `of`; left out when its first member is empty */
    MEMBER_LIST,     /* an array of structs by `of`, `count` of them */
    MEMBER_ITEMS,    /* the same behind a pointer: owned (free), at most `max` */
};

struct json_struct;

struct json_member {
    const char *name; /* NULL, of an only member: its value stands for the whole struct */
    enum json_kind kind;
    size_t offset, size;
    bool is_needed; /* always written; missing is ERR_MALFORMED */
    size_t has;     /* offset of a bool that says whether it is there; 0: see the kind */
    size_t count;   /* offset of a size_t */
    int64_t max;
    const struct json_struct *of;
    const char *(*word)(unsigned value); /* NULL behind the last */
    const char *hint;                    /* what is expected, for whoever asked */
};

struct json_struct {
    size_t size;
    const struct json_member *members;
    size_t n;
};

/* `#define SELF struct x` stands before a table. A row is {"name", KIND, AT(member)}, with what
 * else the kind asks for; NEEDED in the place of AT for what is_needed. */
#define AT(member)     .offset = offsetof(SELF, member), .size = sizeof(((SELF *)0)->member)
#define NEEDED(member) AT(member), .is_needed = true
#define HAS(member)    .has = offsetof(SELF, member)
#define COUNT(member)  .count = offsetof(SELF, member)
#define JSON_STRUCT(members)                                                                       \
    { sizeof(SELF), members, sizeof(members) / sizeof((members)[0]) }

/* Appends an object (look at out->failed). */
void json_struct_write(struct buf *out, const struct json_struct *table, const void *in);
/* The same without its braces, to put others beside them. */
void json_struct_write_members(struct buf *out, const struct json_struct *table, const void *in);
/* Everything in *ret is set. ERR_NO_MEMORY; ERR_MALFORMED, with the member and its hint in *err;
 * what is owned in *ret is the caller's in any case. */
MUSTCHECK enum errc json_struct_read(const struct json_struct *table, const uint8_t *data,
                                     size_t len, void *ret, struct err *err);

#endif
