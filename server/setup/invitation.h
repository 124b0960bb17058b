/* An invitation is the line that an operator pastes on a new machine:
 *
 *   redoubt1-SECRET-FINGERPRINT-REGION@HOST:PEERPORT
 *
 * An encryption key and a ticket are derived from SECRET. The node at HOST stores the new machine's
 * setup, encrypted with the key (api/invitations.h). No server learns the key. The new
 * machine sends the ticket only to a node of REGION whose CA has this FINGERPRINT. */
#ifndef SERVER_SETUP_INVITATION_H
#define SERVER_SETUP_INVITATION_H

#include "crypto/digest.h"
#include "server/setup/setup.h"

#define INVITATION_PREFIX "redoubt1-"

enum { INVITATION_SECRET = 16, INVITATION_LINE = 1024 };

/* The caller wipes this struct after use. */
struct invitation {
    uint8_t secret[INVITATION_SECRET];
    char fingerprint[2 * DIGEST_SIZE + 1];
    char region[LIMIT_REGION_NAME + 1];
    char address[LIMIT_ADDRESS + 1];
};

/* Appends the line and a terminating zero. */
void invitation_write(const struct invitation *invitation, struct buf *out);
/* Finds an invitation anywhere in `line`. The message of ERR_INVALID_PARAMETER never quotes the
 * line, because the line is secret. */
MUSTCHECK enum errc invitation_read(const char *line, struct invitation *ret, struct err *err);

void invitation_ticket(const struct invitation *invitation, uint8_t out[DIGEST_SIZE]);
/* Encrypts the setup. Returns ERR_LIMIT_EXCEEDED if the result would exceed LIMIT_INVITATION. */
MUSTCHECK enum errc invitation_seal(const struct invitation *invitation, const struct setup *setup,
                                    struct buf *out, struct err *err);
/* Decrypts `sealed` into an empty setup. Returns false if it was sealed for another invitation. */
MUSTCHECK bool invitation_open(const struct invitation *invitation, const uint8_t *sealed,
                               size_t len, struct setup *ret);

#endif
