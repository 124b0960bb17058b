/* The "plain" protocol: unsigned administrative requests at the socket and the peer listener. A
 * request is a JSON object at the operation's path. An error is {"error": NAME, "reason": MESSAGE}.
 * An error with advice also has "kind" and "cure". These functions are pure. */
#ifndef API_PROTOCOL_ADMIN_WIRE_H
#define API_PROTOCOL_ADMIN_WIRE_H

#include "api/protocol/shape.h"
#include "base/buf.h"
#include "base/errc.h"

/* The command line reports its user's name in this header, for the audit trail. */
#define ADMIN_USER_HEADER  "X-Redoubt-User"
/* A node passes a whole request to another node of its region at this path of the peer listener. */
#define ADMIN_FORWARD_PATH "/v1/admin"

enum {
    ADMIN_TOKEN_TEXT = 64,
    ADMIN_USER_TEXT = 64,
    ADMIN_BY_TEXT = 64 + ADMIN_USER_TEXT,
    ADMIN_ANSWER_MAX = 2 * 1024 * 1024,
    ADMIN_ERROR_WORD = 32,
};

/* Maps `code` to the closest error that this protocol can name, or to ERR_INTERNAL_SERVICE. */
enum errc admin_error_of(enum errc code);
int admin_status_of(enum errc code);
const char *admin_error_name(enum errc code);
/* Returns the HTTP status for an error name, or `usual` if the name is unknown or ambiguous. */
int admin_error_status(const char *name, int usual);

/* `advice` may be NULL. */
void admin_error_write(struct buf *out, enum errc code, const char *reason,
                       const struct advice *advice);
/* Returns the error that another node has sent, and puts its reason and advice into *err. */
enum errc admin_error_read(int status, const struct buf *body, struct err *err);

/* Appends the members of a request as JSON, without braces. Omits empty strings, false booleans
 * without F_KEEPS_FALSE, and members with one of the `hidden` flags. Returns the separator that a
 * further member needs: "," if anything was written, and otherwise "". */
const char *admin_members_write(struct buf *out, const struct shape *shape, const void *in,
                                unsigned hidden);

/* Copies a text member of a JSON object. Returns false if it is missing or does not fit. */
MUSTCHECK bool admin_text_read(const struct buf *body, const char *member, char *out, size_t size);

#endif
