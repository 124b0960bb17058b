/* Tells what a failover group that needs a majority can still do, given the state of its members.
 * The status, `failover-group show` and `failover` see the members from different places, and share
 * these rules. Any thread may call these functions. */
#ifndef API_STATUS_GROUP_VOTES_H
#define API_STATUS_GROUP_VOTES_H

#include <stdbool.h>
#include <stdint.h>

/* Each count is a subset of the one before it. */
struct group_votes {
    uint64_t voters; /* the members that have joined */
    uint64_t answering;
    uint64_t acknowledging; /* these count for the majority of a write */
    uint64_t counting;      /* these count for the majority of a takeover too */
    uint64_t complete;      /* these can store every secret too */
};

/* A voter that answers. The zero value describes a healthy one. */
struct group_voter {
    bool awaits_answers; /* some member has not answered it since it restarted */
    bool is_recovering;
    bool has_failures;
};

/* The caller sets votes->voters. */
void group_votes_add(struct group_votes *votes, struct group_voter voter);

/* Returns the smallest number of voters that is a majority. */
uint64_t group_votes_needed(const struct group_votes *votes);
/* `has_primary` says that a working primary is among the votes. Returns true if that primary gets
 * its writes acknowledged, or else if a member can take over without --accept-data-loss. */
bool group_votes_suffice(const struct group_votes *votes, bool has_primary);
/* Returns true if the members other than the primary are a majority that has every secret. */
bool group_votes_allow_failover(const struct group_votes *votes, bool has_primary);
/* Returns true if every acknowledged write is in a member that counts. This holds for a majority,
 * and also for exactly half of the voters. */
bool group_votes_cover_writes(const struct group_votes *votes);
/* Returns how many more regions can be lost before some secret is without a majority. */
uint64_t group_votes_spare(const struct group_votes *votes);

#endif
