/* Checks the addresses of a configuration without listening on them. Looks up host names. */
#ifndef SERVER_CONFIG_ADDRESS_CHECK_H
#define SERVER_CONFIG_ADDRESS_CHECK_H

#include "server/config/config.h"
#include "server/config/findings.h"

/* Checks all listen addresses, the addresses advertised to other nodes, and [raft] members. */
void address_check(const struct config *config, struct findings *findings);

#endif
