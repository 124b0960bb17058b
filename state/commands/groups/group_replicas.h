/* The replicas and the KMS key that API calls have requested for a group's secret.
 *
 * Every member has the secret whatever callers request. A request for a member therefore changes
 * only what ReplicationStatus lists, and that member's key. A region outside the group gets an
 * ordinary link, which each new primary takes over (group_adoption.h). The functions that take a
 * context do nothing, and return false, without context->group. They change the record in memory,
 * which the caller then stores. Raft thread. */
#ifndef STATE_COMMANDS_GROUPS_GROUP_REPLICAS_H
#define STATE_COMMANDS_GROUPS_GROUP_REPLICAS_H

#include "state/commands/command.h"

#include <stdbool.h>

/* Notes the key that a caller has chosen. `signed_key` is its name in context->signed_region, or
 * NULL if the caller has named secret->kms_key_id. */
void group_note_key(struct txn *txn, const struct apply_context *context, Redoubt__Secret *secret,
                    const char *signed_key);
/* These two functions call group_note_key for a secret that may have versions under other keys, and
 * mark those versions (storage/former_keys.h). The first is for a secret that joins the group. */
void group_note_adopted_keys(struct txn *txn, const struct apply_context *context,
                             Redoubt__Secret *secret);
void group_change_key(struct txn *txn, const struct apply_context *context, Redoubt__Secret *secret,
                      const char *signed_key);
/* Marks the versions that have joined the group without their mark (see view_unmarked_key).
 * Returns true if the secret has changed, and the caller must then store it. */
bool group_restore_former_keys(struct txn *txn, const struct apply_context *context,
                               Redoubt__Secret *secret);
/* Makes all members use the secret's key if the group has come to own that key. Returns true if the
 * secret has changed. */
bool group_review_key(struct txn *txn, const struct apply_context *context,
                      Redoubt__Secret *secret);
/* Notes the regions that a caller has added. */
bool group_add_replicas(const struct apply_context *context, Redoubt__Secret *secret,
                        Redoubt__ReplicaTarget *const *targets, size_t n);
/* Notes the regions that a caller has removed. */
bool group_remove_replicas(const struct apply_context *context, Redoubt__Secret *secret,
                           char *const *regions, size_t n);
/* Returns true if a replica in `region` needs no link from this region. */
bool group_serves_region(const struct apply_context *context, const char *region);
/* Gives a link its epoch and the list of members. Returns true if the link has changed. */
bool group_describe_link(const struct apply_context *context, const Redoubt__Secret *secret,
                         Redoubt__Link *link);
/* Returns true if the targets would give the secret, which may be NULL, too many replicas. */
bool group_replicas_overflow(const struct apply_context *context, const Redoubt__Secret *secret,
                             Redoubt__ReplicaTarget *const *targets, size_t n);

/* Returns the secret's entry for `region`, and adds one if there is none. */
Redoubt__GroupReplica *grouped_replica_put(Redoubt__Secret *secret, const char *region);
/* Removes a promoted replica from the secret and stores the secret, if this region is the primary
 * of its group. Otherwise the next primary would try to feed the promoted secret. */
void group_forget_replica(struct txn *txn, const struct apply_context *context, const char *account,
                          Redoubt__Secret *secret, const char *region);
/* Makes this region's links match the secret, which has arrived from another member and was
 * stored. `former` is the group state that the secret had before, or NULL. */
void group_follow_links(struct txn *txn, const struct apply_context *context,
                        const Redoubt__Group *group, const Redoubt__Secret *secret,
                        const Redoubt__Grouped *former);
/* Deletes the link and returns true if another member has taken its replica over. */
bool group_drop_superseded_link(struct txn *txn, const struct apply_context *context,
                                const char *account, const Redoubt__Secret *secret,
                                const Redoubt__Link *link);
/* Ends all links of a secret that stops being a primary in this region. */
void group_end_links(struct txn *txn, const struct apply_context *context,
                     const Redoubt__Group *group, const Redoubt__Secret *secret);
/* Deletes a link without a delete notice, because the group takes its replica over. */
void group_drop_link(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                     const Redoubt__Link *link);
/* Creates a link that asks for the key `kms_key_id`, which may be NULL. */
void group_create_link(struct txn *txn, const struct apply_context *context, const char *account,
                       const Redoubt__Secret *secret, const char *region, const char *kms_key_id);

#endif
