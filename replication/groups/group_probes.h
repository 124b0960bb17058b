/* Probes the regions that share a failover group with this one, and keeps the latest
 * response of each. Everything runs on the peer client's thread. All times are monotonic. */
#ifndef REPLICATION_GROUPS_GROUP_PROBES_H
#define REPLICATION_GROUPS_GROUP_PROBES_H

#include "replication/groups/group_currency.h"
#include "replication/shipper.h"

struct probed_region;

/* The owner sets the first three members, and zeroes the others. */
struct group_probes {
    const struct shipper_options *options; /* borrowed */
    void (*on_vote)(void *arg); /* a response has arrived that a pre-vote is waiting for */
    void *arg;
    struct probed_region *regions[LIMIT_PEERS];
    size_t n_regions;
};

/* All calls must be back. */
void group_probes_fini(struct group_probes *probes);

/* Returns what is known about a member, and includes it in the next group_probes_send. The result
 * borrows `region`, and is valid until the tick ends. */
struct group_sighting group_probes_sighting(struct group_probes *probes, uint64_t id,
                                            const char *region, uint64_t now_ms);
/* Probes the region at the full rate in this round. A region for which no group calls this function
 * is *calm*, and is probed less often while all regions answer. */
void group_probes_attend(struct group_probes *probes, const char *region);
/* Asks the region often for a while, because a suspicion that began at `since_ms` needs votes. */
void group_probes_hurry(struct group_probes *probes, const char *region, uint64_t since_ms);
/* Returns true while a failover may be about to begin, so that a late round would delay it. */
bool group_probes_are_hurried(const struct group_probes *probes, uint64_t now_ms);
/* Adds the included regions whose probes time out to the verdict. */
void group_probes_list_silent(const struct group_probes *probes, uint64_t now_ms,
                              struct region_verdict *verdict);
/* Sends the probes that are due, and forgets the regions that were not included since the last
 * call. */
void group_probes_send(struct group_probes *probes, uint64_t now_ms);
/* Discards all observations, and so gives every region a new grace period. */
void group_probes_restart(struct group_probes *probes, uint64_t now_ms);

#endif
