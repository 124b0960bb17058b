/* The plain protocol of administration, which the socket and the peer listener speak. A request is
 * a JSON object at the operation's path. An error is {"error": WORD, "reason": SENTENCE}. Pure. */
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

/* Returns the closest code that has a word in this protocol, or ERR_INTERNAL_SERVICE. */
enum errc admin_error_of(enum errc code);
int admin_status_of(enum errc code);
const char *admin_error_name(enum errc code);
/* Returns the HTTP status of a word, or `usual` if the word is unknown or has several. */
int admin_error_status(const char *name, int usual);

void admin_error_write(struct buf *out, enum errc code, const char *reason);
/* Returns the error that another node has sent, and puts its reason into *err. */
enum errc admin_error_read(int status, const struct buf *body, struct err *err);

/* Appends the members of a request without braces, and leaves out empty texts and false switches.
 * It also leaves out the members that have one of the `hidden` flags. Returns their separator from
 * a further member, which is "" or ",". */
const char *admin_members_write(struct buf *out, const struct shape *shape, const void *in,
                                unsigned hidden);

/* Copies a text member of a JSON object. Returns false if it is missing or does not fit. */
MUSTCHECK bool admin_text_read(const struct buf *body, const char *member, char *out, size_t size);

#endif
