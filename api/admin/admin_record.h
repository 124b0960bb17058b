/* What an admin request leaves in the audit trail: an event of the node that did it, or refused it.
 * For admin_request.c and the rows. Pure. */
#ifndef API_ADMIN_ADMIN_RECORD_H
#define API_ADMIN_ADMIN_RECORD_H

#include "base/buf.h"
#include "base/errc.h"

#include <stdbool.h>

struct admin_request;
struct op;

/* What a row knows better than the request tells it; all zero: nothing. */
struct admin_event {
    bool is_nothing;         /* it changes nothing, and is not told */
    const struct op *op;     /* that it is, of another service; static */
    const char *account;     /* whose things it is about; borrowed for the admin request's life */
    const char *from_region; /* where the administrator asked, if in another region; borrowed */
    struct buf who;          /* owned: userIdentity, a JSON object */
    struct buf asked;        /* owned: a JSON object */
    struct buf done;         /* owned: JSON objects, each with a newline; an event for each */
    struct buf events;       /* owned: whole events of the service that came of it, likewise */
};
void admin_event_fini(struct admin_event *event);

/* Appends the events (look at out->failed). `reason` is of a failure. */
void admin_record_write(struct buf *out, const struct admin_request *admin, enum errc code,
                        const char *reason);

#endif
