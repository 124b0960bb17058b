/* Creates the subsystems that talk to other regions: the peer client, the replication sender
 * (`shipper`), and the workers for regions of AWS Secrets Manager. Main thread. */
#ifndef SERVER_OTHER_REGIONS_H
#define SERVER_OTHER_REGIONS_H

#include "api/request.h"
#include "base/errc.h"
#include "rotation/runner.h"
#include "server/config/config.h"
#include "transfer/region/cloud_regions.h"

struct other_regions {
    /* Counts client requests. The replication sender reads it to estimate the load. */
    _Atomic uint64_t client_calls;
    struct shipper *shipper; /* owned */
    struct cloud_regions *clouds;
    /* The region's only node has moved, and has reached no peer since (server/duplicates.h). */
    atomic_bool may_be_clone;
};

/* Creates the subsystems without starting any thread. Sets the fields `peers`, `regions`, `board`
 * and `calls` of `service`. The caller must free the created objects, even after an error.
 * `runner` is borrowed, and *runner must be set before the peer client starts. A switchover waits
 * for that runner's attempts. */
MUSTCHECK enum errc other_regions_open(struct service *service, const struct config *config,
                                       struct runner **runner, struct other_regions *ret,
                                       struct err *err);
/* Call after peer_client_close. */
void other_regions_free(struct other_regions *regions);

#endif
