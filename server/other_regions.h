/* Creates the subsystems that talk to other regions: the peer client, the replication sender
 * (`shipper`), and the workers for regions of AWS Secrets Manager. Main thread. */
#ifndef SERVER_OTHER_REGIONS_H
#define SERVER_OTHER_REGIONS_H

#include "api/request.h"
#include "base/errc.h"
#include "server/config/config.h"
#include "transfer/region/cloud_regions.h"

struct other_regions {
    /* Counts client requests. The shipper reads it to gauge the load. */
    _Atomic uint64_t client_calls;
    struct shipper *shipper; /* owned */
    struct cloud_regions *clouds;
};

/* Does not start any thread. Sets `peers`, `regions`, `board` and `calls` in the service. The
 * caller must free the objects that were created, even after an error. */
MUSTCHECK enum errc other_regions_open(struct service *service, const struct config *config,
                                       struct other_regions *ret, struct err *err);
/* Call after peer_client_close. */
void other_regions_free(struct other_regions *regions);

#endif
