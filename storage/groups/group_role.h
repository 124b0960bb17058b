/* Derives a region's role, and the status of a secret in each member, from the records of a
 * failover group. Pointers that these functions return are borrowed from their arguments. Any
 * thread may call them. */
#ifndef STORAGE_GROUPS_GROUP_ROLE_H
#define STORAGE_GROUPS_GROUP_ROLE_H

#include "model/replication_status.h"
#include "storage/groups/groups.h"

#include <stdbool.h>
#include <stdint.h>

/* Compares like strcmp. NULL is lower than every epoch. */
int group_epoch_compare(const Redoubt__GroupEpoch *a, const Redoubt__GroupEpoch *b);
/* Returns true if the epochs differ at most in `term`. A reign lasts from a takeover until the
 * primary's region restarts or is replaced. */
bool group_epochs_share_reign(const Redoubt__GroupEpoch *a, const Redoubt__GroupEpoch *b);
/* Returns a hash that is equal for the epochs of one reign. */
uint64_t group_reign_digest(const Redoubt__GroupEpoch *epoch);
/* Returns true if a record with this epoch and configuration version supersedes `group`. */
bool group_is_older(const Redoubt__Group *group, const Redoubt__GroupEpoch *epoch,
                    uint64_t version);

/* Returns true if one prefix begins with the other. */
bool prefixes_overlap(const char *a, const char *b);

/* The `members` of a configuration are the full members, which have the secrets. The participants
 * of the protocol are these members, followed by the witnesses. */
size_t group_count_participants(const Redoubt__GroupConfig *config);
Redoubt__GroupMember *group_participant(const Redoubt__GroupConfig *config, size_t index);

/* These functions return NULL if there is no match. `groups` may be NULL. */
Redoubt__Group *groups_find_secret(const Redoubt__Groups *groups, const char *account,
                                   const char *name);
Redoubt__Group *groups_find_id(const Redoubt__Groups *groups, uint64_t id);
Redoubt__Group *groups_find_name(const Redoubt__Groups *groups, const char *name);
/* Finds a group that has the name of `config`, or could have one of its secrets or keys. The group
 * `own_id` is found only by its name, and only if no other group is in the way. */
Redoubt__Group *groups_find_overlap(const Redoubt__Groups *groups,
                                    const Redoubt__GroupConfig *config, uint64_t own_id);
Redoubt__GroupMember *group_find_member(const Redoubt__GroupConfig *config, const char *region);
Redoubt__GroupMember *group_find_witness(const Redoubt__GroupConfig *config, const char *region);
Redoubt__GroupMember *group_find_participant(const Redoubt__GroupConfig *config,
                                             const char *region);
Redoubt__GroupPeer *group_peer(const Redoubt__GroupLog *log, const char *region);
/* `grouped` may be NULL. */
Redoubt__GroupReplica *grouped_replica(const Redoubt__Grouped *grouped, const char *region);

/* Returns true if `region` is a former member whose name the group has kept for its clients. */
bool group_keeps_name(const Redoubt__GroupConfig *config, const char *region);
/* Returns true if `region` is a member, or a former member whose name the group has kept. Clients
 * may sign requests for such a region and use it in the ARNs of the group's secrets. */
bool group_has_name(const Redoubt__GroupConfig *config, const char *region);
/* The names are the full members, followed by the kept names. */
size_t group_count_names(const Redoubt__GroupConfig *config);
const char *group_name_at(const Redoubt__GroupConfig *config, size_t index);
/* Returns true if `region` is no longer a member, and is listed in `former_members` or
 * `kept_names`. */
bool group_had_member(const Redoubt__GroupConfig *config, const char *region);

/* Returns true if `region` is the primary and knows of no higher epoch. It may still be fenced. */
bool group_is_led_by(const Redoubt__Group *group, const char *region);
/* Returns true if `region` is collecting promises in order to take over. */
bool group_is_sought_by(const Redoubt__Group *group, const char *region);
/* Returns true if the peer last reported this region's epoch and promise. */
bool group_peer_agrees(const Redoubt__Group *group, const Redoubt__GroupPeer *peer);
/* Returns the stamp up to which this region has every change, and no name is pending. */
uint64_t group_whole(const Redoubt__GroupLog *log);
/* Returns the newest mark whose stamp is at most `stamp`, or NULL. `identities` may be NULL. */
const Redoubt__IdentityMark *identity_mark_at(const Redoubt__IdentityLog *identities,
                                              uint64_t stamp);

/* Returns true if `since_ms` is set and at least `wait_ms` away, also if the clock was set back. */
bool group_has_waited(int64_t since_ms, int64_t now_ms, int64_t wait_ms);

enum group_role {
    GROUP_OUTSIDE,  /* the secret behaves as if there were no group */
    GROUP_PRIMARY,  /* this region may change the secret */
    GROUP_FOLLOWER, /* changes belong to the region that group->promised names */
    GROUP_WAITING,  /* no region can be asked to change the secret at the moment */
};

/* Returns the role of `region`, the own one, for a name under the group's prefix. `secret` has that
 * name, or is NULL. `group` may be NULL. */
enum group_role group_role(const Redoubt__Group *group, const char *region,
                           const Redoubt__Secret *secret);
/* Returns true if the secret's state is from a lost history, and must not be served. */
bool group_suspects(const Redoubt__Group *group, const Redoubt__Secret *secret);

/* A name's group and this region's role for it. */
struct group_lookup {
    Redoubt__Groups *groups; /* owned; NULL if this region has no groups */
    Redoubt__Group *group;   /* NULL if the role is GROUP_OUTSIDE */
    enum group_role role;
};

/* The caller ends *ret with group_lookup_fini, also after an error. */
MUSTCHECK enum errc view_group_of(const struct view *view, const char *account, const char *name,
                                  struct group_lookup *ret);
void group_lookup_fini(struct group_lookup *lookup);
/* Looks the name up in `groups`, which may be NULL. *ret borrows from `groups`, and needs no
 * group_lookup_fini. */
MUSTCHECK enum errc view_group_in(const struct view *view, const Redoubt__Groups *groups,
                                  const char *account, const char *name, struct group_lookup *ret);

/* Returns the status of a group's secret in the member `region`, as far as the region `self` knows
 * it. InSync means that the member has the state of `secret`. *ret_failure is a Verdict or 0. */
enum link_status group_secret_status(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                                     const char *self, const Redoubt__Secret *secret,
                                     const char *region, int64_t now_ms, uint32_t *ret_failure);

#endif
