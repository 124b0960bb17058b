/* Announces a new region to the existing regions of a deployment. */
#ifndef SERVER_SETUP_ANNOUNCE_H
#define SERVER_SETUP_ANNOUNCE_H

#include "model/json_text.h"
#include "server/config/config.h"

/* Sends `request`, the AddRegion request for the new region, to each of `peers` that
 * region_row_is_trusted selects. The calls authenticate with this node's certificate. If a peer
 * does not accept the request, prints the command that adds the new region by hand. With
 * `is_passed_on`, the server tells a peer that is down later (api/peer/introductions.h). */
void announce_to_peers(const struct config *config, const json_t *peers, const json_t *request,
                       const char *ca_sha256, bool is_passed_on);

#endif
