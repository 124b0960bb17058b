/* Delays reads of secrets after a whole region has started, because it may have lost recent changes
 * (replication/PROTOCOL.md, "When a region goes back in time"). Until the peer regions learn of the
 * start, they still report their replicas in this region as InSync. Reads therefore wait until this
 * region has contacted every peer, but for at most LIMIT_CONFIRMATION_MS.
 *
 * A region that shares its identities delays its writes too. It may have lost a failover group, of
 * which it learns in the same exchange (replication/groups/group_discovery.h). A witness cannot
 * always hand a lost group back, because the region may have lost its key too. If a witness probes
 * a region that has no group with a witness, that region therefore waits for its peers without a
 * limit. When that group has returned, the region waits a moment longer for the group of the
 * identities.
 *
 * Each node checks its own state, so followers wait too. Thread-safe. */
#ifndef API_REQUEST_REGIONS_H
#define API_REQUEST_REGIONS_H

#include "base/world.h"
#include "net/peer_regions.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* Must be zeroed when the server starts. */
struct confirmation {
    atomic_bool is_over;
    atomic_uint_fast64_t begun_ms; /* monotonic; the time of the first check, or 0 */
    atomic_bool is_witnessed;      /* a witness has probed this region as a member of a group */
    atomic_uint_fast64_t heard_ms; /* the first check that has found all peers but no such group */
    atomic_bool has_lacked_group;
    atomic_uint_fast64_t returned_ms; /* the first check that has found the lacking group */
    atomic_uint_fast64_t reached_ms;  /* the first check that has found all witnesses reachable */
};

/* Returns true if reads may proceed or `confirmation` is NULL. The local state must be current. */
bool confirmation_is_over(struct confirmation *confirmation, struct engine *engine,
                          struct peer_regions *regions, const struct world *world);
/* Returns true if the configuration file lists a witness under [peers], and no administrator has
 * removed or paused that witness. */
bool confirmation_expects_witness(struct peer_regions *regions);
/* Returns true if requests must wait for the witnesses in [peers]. A witness exists only for
 * failover groups, so a region that has a witness and no group has probably lost its group. The
 * wait ends LIMIT_CONFIRMATION_MS after all witnesses have answered. By then, a witness that has
 * such a group has probed this region, and confirmation_is_over continues the wait.
 * Call this function only while currency_is_unaware is true. */
bool confirmation_awaits_witness(struct confirmation *confirmation, struct peer_regions *regions,
                                 const struct world *world);

#endif
