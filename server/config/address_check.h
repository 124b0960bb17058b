/* Checks the addresses of a configuration without listening on them. Looks up host names. */
#ifndef SERVER_CONFIG_ADDRESS_CHECK_H
#define SERVER_CONFIG_ADDRESS_CHECK_H

#include "server/config/config.h"
#include "server/config/findings.h"

/* Checks the four listeners, the advertised addresses, and [raft] members. */
void address_check(const struct config *config, struct findings *findings);

#endif
