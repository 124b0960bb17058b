/* The form of every API response: its headers, and its two ways out (an HTTP response of ours, or
 * the same as bytes inside the answer to a region that forwarded the request). */
#ifndef API_RESPONSE_H
#define API_RESPONSE_H

#include "api/http/http_server.h"
#include "base/buf.h"
#include "base/world.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The primary of a failover group reports the outcome of a forwarded write in this header. */
#define RESPONSE_GROUP_HEADER "x-redoubt-group-stamp"

struct response {
    int status;
    const char *request_id;    /* x-amzn-RequestId */
    const char *error_type;    /* x-amzn-ErrorType; NULL: a success */
    bool is_stale;             /* of a state that may be old; the next two say how old */
    uint64_t applied;          /* log index */
    uint64_t age_ms;           /* UINT64_MAX: not known */
    const char *region;        /* x-redoubt-region, or NULL */
    const char *group_outcome; /* RESPONSE_GROUP_HEADER, or NULL */
    const char *consistency;   /* x-redoubt-consistency unless `is_stale`, or NULL */
    bool is_behind;            /* the region is not current, and may lag by `behind_ms` */
    uint64_t behind_ms;        /* UINT64_MAX: not known */
    bool delays_retry;         /* SDKs should wait until a balancer has noticed this node's state */
    const char *position;      /* MEMBER_POSITION_HEADER, or NULL */
    const char *same_as;       /* MEMBER_SAME_HEADER, or NULL */
    bool is_xml;
    bool is_plain_json;  /* instead of XML */
    const uint8_t *body; /* JSON, or XML */
    size_t body_len;
};

/* Answers the exchange. Borrows the response. `raw`: as the body of a 200, a whole HTTP response.
 */
void response_send(struct exchange *exchange, bool raw, const struct world *world,
                   const struct response *response);
/* A whole HTTP/1.1 response, with a Date; appended (look at out->failed). */
void response_write(struct buf *out, int64_t now_ms, const struct response *response);
/* Answers another node with no header but the length. */
void response_send_terse(struct exchange *exchange, int status, const void *data, size_t len);
/* Calls response_send_terse with the status 200. */
void response_send_raw(struct exchange *exchange, const uint8_t *data, size_t len);
/* Finds a header in a whole response that another node has written. The value is followed by a line
 * end. Returns NULL if the header is missing. */
const char *response_header(const struct buf *response, const char *name, size_t *ret_len);
/* Replaces a header's line in such a response with `line`, which must not be longer. */
void response_replace_header(struct buf *response, const char *name, const char *line);
/* Any other body. */
void response_send_bytes(struct exchange *exchange, int status, const char *content_type,
                         const void *data, size_t len);
/* A short plain text, for the peer listener. */
void response_send_text(struct exchange *exchange, int status, const char *text);
/* Answers with a 503, which clients retry. */
void response_send_no_memory(struct exchange *exchange);

#endif
