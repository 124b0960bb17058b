/* Counts the members of a failover group that have stored a change (replication/GROUPS.md,
 * "Majority acknowledgements"). Any thread may call these functions. */
#ifndef STORAGE_GROUPS_GROUP_QUORUM_H
#define STORAGE_GROUPS_GROUP_QUORUM_H

#include "storage/groups/group_role.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Returns the number of members that have joined. Only they count for a majority. */
size_t group_count_voters(const Redoubt__GroupConfig *config);
/* Returns the smallest number of voters that is a majority. */
size_t group_majority(const Redoubt__GroupConfig *config);
/* Returns true if `region` is a member that has finished joining. */
bool group_has_voter(const Redoubt__GroupConfig *config, const char *region);
/* Returns true if the peer has joined, and has not left. */
bool group_peer_is_voter(const Redoubt__Group *group, const Redoubt__GroupPeer *peer);
/* Returns true if the peer is a voter that cannot have forgotten a promise. It then counts for the
 * majority of a write. */
bool group_peer_acknowledges(const Redoubt__Group *group, const Redoubt__GroupPeer *peer);
/* Returns true if the peer is a voter that cannot have forgotten a promise or a change. It then
 * counts for the majority of a takeover. */
bool group_peer_counts(const Redoubt__Group *group, const Redoubt__GroupPeer *peer);
/* Returns true if this region may have forgotten a promise or a change in a restore. */
bool group_is_recovering(const Redoubt__Group *group, const Redoubt__GroupLog *log);

/* Returns true if every other member has answered this region since it restarted. */
bool group_is_answered_by_all(const Redoubt__GroupLog *log);
/* Returns true if this region cannot have forgotten a promise, so that its receipts count. */
bool group_knows_promises(const Redoubt__Group *group, const Redoubt__GroupLog *log);

/* Returns the epoch to which a stamp belongs in a history, or NULL if the history is empty. */
Redoubt__GroupEpoch *epoch_of_stamp(Redoubt__GroupBranch *const *history, size_t n, uint64_t stamp);
/* Compares like strcmp. NULL is lower than every ballot. */
int group_ballot_compare(const Redoubt__GroupBallot *a, const Redoubt__GroupBallot *b);

/* Returns the hash by which tickets and receipts refer to a secret's name. */
uint64_t group_name_hash(const char *name);
/* Returns the hash that a page sends in place of an older version that the member already has. */
uint64_t group_version_hash(const Redoubt__Version *version);

enum group_ack {
    GROUP_ACK_WAITING,
    GROUP_ACK_STORED,     /* a majority has the change, so the request may be answered */
    GROUP_ACK_UNSTORABLE, /* so many members cannot store the secret that no majority is left */
    GROUP_ACK_UNKNOWN, /* this region no longer collects receipts; the change may still survive */
};

/* `group` and `log` are the present records of ticket->id, and are NULL if the region has left the
 * group. If the result is GROUP_ACK_UNSTORABLE and `ret_region` is not NULL, *ret_region borrows
 * the name of a member that cannot store the secret. */
enum group_ack group_ticket_check(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                                  const Redoubt__GroupTicket *ticket, const char **ret_region);
/* Returns true if a majority has reported all changes up to `stamp` to this primary. The members
 * may lack secrets that they cannot store. */
bool group_majority_has(const Redoubt__Group *group, const Redoubt__GroupLog *log, uint64_t stamp);
/* Returns true if the primary has to log the state with this stamp again before a read shows it. */
bool group_needs_new_stamp(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                           uint64_t stamp);

/* Returns true if the peer counts for the majority of a write, and has reported the same epoch and
 * the same version of the configuration as `group`. */
bool group_peer_confirms_config(const Redoubt__Group *group, const Redoubt__GroupPeer *peer);
/* Returns true if the region `primary` may add or remove one voter now. `group` and `log` must be
 * the records of that region. */
bool group_may_change_voters(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                             const char *primary);
/* Returns the region of a voter that a change from `config` to `wanted` would remove, or NULL. The
 * result borrows from `config`. */
const char *group_removed_voter(const Redoubt__GroupConfig *config,
                                const Redoubt__GroupConfig *wanted);

#endif
