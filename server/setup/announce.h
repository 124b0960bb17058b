/* Announces a new region to the existing regions of a deployment. */
#ifndef SERVER_SETUP_ANNOUNCE_H
#define SERVER_SETUP_ANNOUNCE_H

#include "api/admin/region_wire.h"
#include "server/config/config.h"

/* Whether this is a peer that can have the new region as a peer too. */
bool announce_is_for(const struct region_row *row);

/* All borrowed. */
struct announcement {
    const char *region, *address;
    const char *fingerprint; /* of the authority */
    bool is_isolated;
};

/* Makes the new region a peer of the region of `config`, at its node. */
MUSTCHECK enum errc announce_here(const struct config *config, const struct announcement *news,
                                  struct err *err);
/* Introduces the new region to each of `others`, with the node's certificate. Where a region does
 * not accept that, the command that adds the peer there is printed. */
void announce_to_others(const struct config *config, const struct region_rows *others,
                        const struct announcement *news);

#endif
