/* A machine's invitation is the line that an operator pastes on the machine:
 *
 *   redoubt-machine1-BASE64URL(TICKET FLAGS ARN NUL ENDPOINTS NUL AUTHORITIES CHECKSUM)
 *
 * The servers store only the digest of the ticket. The line has the authorities themselves, in DER,
 * instead of a fingerprint as a node's invitation has: a machine reaches only the API, which may be
 * behind a proxy whose authority no node knows. The checksum detects a line that was cut off. */
#ifndef SERVER_SETUP_MACHINE_INVITATION_H
#define SERVER_SETUP_MACHINE_INVITATION_H

#include "model/machine_name.h"
#include "net/aws/endpoints.h"

#define MACHINE_INVITATION_PREFIX "redoubt-machine1-"

enum { MACHINE_INVITATION_LINE = 16 * 1024 };

struct machine_invitation {
    uint8_t ticket[MACHINE_TICKET];
    char arn[MACHINE_ARN_MAX + 1];
    struct endpoints endpoints;
    bool follows_nodes;     /* the endpoints are those of the nodes, and renewals update them */
    struct buf authorities; /* PEM text; empty selects the system's authorities */
};

/* Returns an empty invitation that the caller owns, or NULL if memory runs out. */
struct machine_invitation *machine_invitation_new(void);
/* Wipes and frees *invitation, which may be NULL. */
void machine_invitation_release(struct machine_invitation **invitation);

/* Appends the line and a terminating zero. Returns ERR_LIMIT_EXCEEDED if the line would be longer
 * than MACHINE_INVITATION_LINE, and ERR_VALIDATION if the authorities are not certificates. */
MUSTCHECK enum errc machine_invitation_write(const struct machine_invitation *invitation,
                                             struct buf *out, struct err *err);
/* Finds an invitation anywhere in `text`, and fills the empty *ret. White space may interrupt the
 * invitation. The message of ERR_INVALID_PARAMETER never quotes the text, which is secret. */
MUSTCHECK enum errc machine_invitation_read(const char *text, struct machine_invitation *ret,
                                            struct err *err);

#endif
