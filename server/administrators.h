/* Sets up the administrative API: the accounts that may call it, and the state of its handlers. */
#ifndef SERVER_ADMINISTRATORS_H
#define SERVER_ADMINISTRATORS_H

#include "api/request.h"
#include "base/errc.h"
#include "server/config/config.h"

/* Returns the comma-separated ids of the accounts that may call the administrative API. Both "-"
 * and "" mean that no account may. The string is borrowed from `config` or `credentials`. */
const char *administrators_of(const struct config *config, const struct credentials *credentials);
/* May be called while the service runs. Borrows `accounts` until the service ends. */
void administrators_appoint(struct service *service, const char *accounts);

MUSTCHECK enum errc administrators_open(struct service *service, struct err *err);
/* Call this after the listeners have stopped. It is safe even if administrators_open never ran. */
void administrators_close(struct service *service);

#endif
