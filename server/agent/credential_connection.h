/* Answers one connection of systemd's LoadCredential=.
 *
 * The protocol has no way to report an error: systemd takes whatever it reads until the connection
 * ends, even nothing. It does fail the unit's start if a credential is longer than 1 MiB. A refusal
 * is therefore more than 1 MiB of zeros. Calls block until systemd has read or has gone. */
#ifndef SERVER_AGENT_CREDENTIAL_CONNECTION_H
#define SERVER_AGENT_CREDENTIAL_CONNECTION_H

#include "server/agent/follower.h"

#include <time.h>

/* One thread at a time may use this struct. Any thread may set the flag. */
struct credential_responder {
    const struct agent_options *options;
    struct deliveries *deliveries;
    struct follower *follower;
    struct app_client *client; /* owned; is created when it is needed */
    struct timespec settings;  /* the time of the machine's settings that the client has read */
    atomic_bool is_cancelled;
};

/* Sends the credential or a refusal, and shuts the connection down. Borrows `fd`. */
void credential_connection_answer(struct credential_responder *responder, int fd, bool is_followed);
/* Refuses a connection that a former agent left behind, possibly with part of a value sent. */
void credential_connection_abandon(int fd);

#endif
