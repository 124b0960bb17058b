/* After a start of the whole region its state may be an older one (PROTOCOL.md, "When a region goes
 * back in time"). The other regions notice when they hear of it, and until then they say that the
 * replicas here are InSync. So secrets are read here only when every peer has heard, which takes
 * one exchange; who cannot be reached is waited for no longer than LIMIT_CONFIRMATION_MS.
 *
 * Each node asks its own state, so this holds for followers too. Any thread. */
#ifndef API_REQUEST_REGIONS_H
#define API_REQUEST_REGIONS_H

#include "base/world.h"
#include "net/peer_regions.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* All zero when the server starts. */
struct confirmation {
    atomic_bool is_over;
    atomic_uint_fast64_t
        begun_ms; /* monotonic: when secrets could first have been read; 0: not yet */
};

/* To be asked when the local state is current. NULL: nobody waits. */
bool confirmation_is_over(struct confirmation *confirmation, struct engine *engine,
                          struct peer_regions *regions, const struct world *world);

#endif
