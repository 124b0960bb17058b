/* Reads and writes the rows of failover groups. FORMAT.md has their layout, and
 * replication/GROUPS.md their meaning. The rules of view.h and txn.h apply. */
#ifndef STORAGE_GROUPS_GROUPS_H
#define STORAGE_GROUPS_GROUPS_H

#include "base/limits.h"
#include "model/levels.h"
#include "storage/group.pb-c.h"
#include "storage/txn.h"
#include "storage/view.h"

#include <stdbool.h>
#include <stdint.h>

/* A change of any group is announced as a change of the outbox for one of these names, which no
 * region can have. GROUPS_WRITTEN means that only secrets have changed, and no group's record or
 * GroupLog. */
#define GROUPS_CHANGED "*"
#define GROUPS_WRITTEN "+"

/* The name of the built-in group of the identities, and of its only item. No other group or secret
 * of that group's account, which is "", can have this name. */
#define IDENTITY_GROUP "@identities"

enum { ALL_GROUPS_MAX = LIMIT_GROUPS + 1 }; /* for view_all_groups */

static inline bool config_is_of_identities(const Redoubt__GroupConfig *config) {
    return config->has_model;
}

/* Returns true if `config` is a witness's copy, which has most fields only in encrypted form. */
static inline bool config_is_sealed(const Redoubt__GroupConfig *config) {
    return config->has_sealed;
}

/* Sets an optional scalar field of a record. */
#define FIELD_SET(record, field, value) ((record)->has_##field = true, (record)->field = (value))

/* These functions free a record for AUTO(). They accept NULL. */
void groups_release(Redoubt__Groups **groups);
void group_release(Redoubt__Group **group);
void group_log_release(Redoubt__GroupLog **log);
void group_pending_release(Redoubt__GroupPending **pending);
void group_change_release(Redoubt__GroupChange **change);

/* Reads the groups of secrets. Sets *ret to NULL if this region is a member of none. */
MUSTCHECK enum errc view_groups(const struct view *view, Redoubt__Groups **ret);
/* Reads the group of the identities as a list with one item. *ret is NULL if this region is not a
 * member. The group is stored apart from the others, so requests for secrets do not decode it. */
MUSTCHECK enum errc view_identity_group(const struct view *view, Redoubt__Groups **ret);
/* Reads both lists as one, which must not be stored. The caller frees it also after an error. */
MUSTCHECK enum errc view_all_groups(const struct view *view, Redoubt__Groups **ret);
/* Reads the last record of a group that this region has left. */
MUSTCHECK enum errc view_left_group(const struct view *view, uint64_t id, Redoubt__Group **ret);
MUSTCHECK enum errc view_group_log(const struct view *view, uint64_t id, Redoubt__GroupLog **ret);
/* Reads the highest stamp that this region has given or received. */
MUSTCHECK enum errc view_group_head(const struct view *view, uint64_t id, uint64_t *ret);
MUSTCHECK enum errc view_group_change(const struct view *view, uint64_t id, uint64_t stamp,
                                      Redoubt__GroupChange **ret);
/* Reads the stamp of a name's deletion, which is 0 unless its latest change is a deletion. */
MUSTCHECK enum errc view_group_tombstone(const struct view *view, uint64_t id, const char *name,
                                         uint64_t *ret);
MUSTCHECK enum errc view_group_pending(const struct view *view, uint64_t id, const char *name,
                                       Redoubt__GroupPending **ret);

/* These functions visit the rows after `after` in order, until the callback returns false. The
 * callback borrows its arguments. Pass 0 or "" to begin at the first row. */
MUSTCHECK enum errc view_each_group_change(const struct view *view, uint64_t id, uint64_t after,
                                           bool (*each)(void *arg, uint64_t stamp,
                                                        const Redoubt__GroupChange *change),
                                           void *arg);
MUSTCHECK enum errc
view_each_group_pending(const struct view *view, uint64_t id, const char *after,
                        bool (*each)(void *arg, const Redoubt__GroupPending *pending), void *arg);
/* Visits the secrets of an account whose names begin with `prefix`. */
MUSTCHECK enum errc view_each_prefixed(const struct view *view, const char *account,
                                       const char *prefix, const char *after,
                                       bool (*each)(void *arg, const Redoubt__Secret *secret),
                                       void *arg);

/* Returns GROUPS_CHANGED or GROUPS_WRITTEN, or NULL if no group has changed since the last
 * txn_commit. */
const char *txn_group_changes(const struct txn *txn);

/* Deletes the row if `groups` is empty. */
void txn_put_groups(struct txn *txn, const Redoubt__Groups *groups);
void txn_put_left_group(struct txn *txn, const Redoubt__Group *group);
void txn_put_group_log(struct txn *txn, uint64_t id, const Redoubt__GroupLog *log);
void txn_put_group_head(struct txn *txn, uint64_t id, uint64_t head);
void txn_put_group_change(struct txn *txn, uint64_t id, uint64_t stamp,
                          const Redoubt__GroupChange *change);
void txn_delete_group_change(struct txn *txn, uint64_t id, uint64_t stamp);
/* A stamp of 0 deletes the tombstone. */
void txn_put_group_tombstone(struct txn *txn, uint64_t id, const char *name, uint64_t stamp);
void txn_put_group_pending(struct txn *txn, uint64_t id, const Redoubt__GroupPending *pending);
void txn_delete_group_pending(struct txn *txn, uint64_t id, const char *name);

/* Visits the staged entries in order of name. The callback takes ownership of `entry`. */
MUSTCHECK enum errc view_each_staged_entry(const struct view *view,
                                           void (*take)(void *arg, const char *name,
                                                        Redoubt__DirectoryEntry *entry),
                                           void *arg);
/* An `entry` of NULL deletes the row. */
void txn_put_staged_entry(struct txn *txn, const char *name, const Redoubt__DirectoryEntry *entry);

void lost_changes_release(Redoubt__LostChanges **lost);
/* Sets *ret to NULL if there are none. */
MUSTCHECK enum errc view_lost_changes(const struct view *view, Redoubt__LostChanges **ret);
/* A `lost` of NULL deletes the row. */
void txn_put_lost_changes(struct txn *txn, const Redoubt__LostChanges *lost);

#endif
