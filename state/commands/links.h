/* A primary's links: made, marked dirty, ended, and worded for an answer.
 *
 * What holds between commands: a link that has not failed and has not acknowledged its secret's
 * revision has an outbox entry towards its region; one that has failed has one that is not sent. An
 * entry is keyed by region and ARN, so there is one at most; while it is the notice of a promotion
 * (the other region must forget its own link first) or the delete notice of a former link, the link
 * waits behind it and becomes the entry when that is acknowledged. A notice of another secret that
 * had the name is an entry of its own, and goes first. Raft thread. */
#ifndef STATE_COMMANDS_LINKS_H
#define STATE_COMMANDS_LINKS_H

#include "base/limits.h"
#include "state/commands/command.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Places of a generation behind the command's number: one a link that one command makes. */
enum { LINK_PLACE_BITS = 6 };
_Static_assert(LIMIT_REPLICAS <= 1 << LINK_PLACE_BITS, "a command makes that many links at most");

/* The targets of a call are malformed, name the own region or a region twice, or are too many: then
 * the refusal is in `result`. */
bool targets_are_refused(const struct apply_context *context,
                         Redoubt__ReplicaTarget *const *targets, size_t n, Redoubt__Result *result);

/* More regions than LIMIT_REPLICAS. */
void refuse_too_many_regions(Redoubt__Result *result);

/* A new link to `target`, dirty. `place` is its place among the links of this command. */
void link_create(struct txn *txn, const struct apply_context *context, const char *account,
                 const Redoubt__Secret *secret, const Redoubt__ReplicaTarget *target, size_t place,
                 bool force);
/* What another region is to be told about the link `generation`. Pure. */
Redoubt__Outbox outbox_entry(Redoubt__OutboxKind kind, uint64_t generation);
/* Pure. */
void link_clear_failure(Redoubt__Link *link);
/* The replica was read on that day; it never moves back. True when it moved. Pure. */
bool link_raise_day(Redoubt__Link *link, int64_t day);
/* Makes a READ due, which tells a replica's primary the day of the last read and the replica's key.
 */
void replica_tell_primary(struct txn *txn, const char *account, const Redoubt__Secret *replica);
/* Gives the replica another key. The shipper sends every value again from `revision` on, because
 * the items that are still under way were sealed under the former key. */
void link_change_key(Redoubt__Link *link, const char *kms_key_id, uint64_t revision);
/* The link's failure is forgotten, it is written, and due to be shipped. */
void link_put_dirty(struct txn *txn, const struct apply_context *context, const char *account,
                    const Redoubt__Secret *secret, Redoubt__Link *link);
/* The entry (NULL: none) is a delete notice or the notice of a promotion, which a link waits
 * behind. Pure. */
bool outbox_goes_first(const Redoubt__Outbox *entry);
/* Since when does what the entry stands for wait: since `since_ms`, unless it takes the place of
 * one by which its link was due already. Pure. */
void outbox_date(Redoubt__Outbox *entry, const Redoubt__Outbox *present, int64_t since_ms);
/* Make the outbox say that the link is due since `since_ms`, or since it was already, unless
 * something goes first. */
void link_enqueue(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                  const Redoubt__Link *link, int64_t since_ms);
/* The outbox entry of a link, due or failed, goes. */
void link_settle(struct txn *txn, const char *account, const char *name, const char *suffix,
                 const Redoubt__Link *link);
/* The link is not due any more: it has failed. The outbox keeps an entry that says so. */
void link_settle_failed(struct txn *txn, const struct apply_context *context, const char *account,
                        const char *name, const char *suffix, const Redoubt__Link *link);
/* It has become known that `region` promoted the replica of a former link. A force that was asked
 * for before was not meant for the promoted secret: it has to be asked for again. */
void link_lose_force(struct txn *txn, const char *region, const char *account, const char *name);
/* The notice has been heard. What waited behind it goes (again) into the outbox, which wakes the
 * shipper: the delete notice whose place a promotion's took, else the link of the secret that has
 * the name now, if it is due, and then since it has waited behind this. */
void outbox_end(struct txn *txn, const struct apply_context *context, const char *region,
                const char *account, const char *name, const char *suffix);
/* The link goes, and leaves a delete notice unless nothing of it was ever shipped. In
 * links_remove.c. */
void link_bury(struct txn *txn, const struct apply_context *context, const char *account,
               const Redoubt__Secret *secret, const Redoubt__Link *link);
/* The replica is not what the link says: nothing counts as acknowledged any more, and the secret
 * gets a new revision, because the replica calls one stale that it believes to have. */
void link_renew(struct txn *txn, const struct apply_context *context, const char *account,
                Redoubt__Secret *secret, Redoubt__Link *link);
/* The replica came to this generation and revision in a time that was lost here. */
bool replica_is_of_lost_time(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                             const Redoubt__Link *link, uint64_t generation, uint64_t revision);
/* It did. Where the link was removed and made again in that time, it becomes the one that the
 * replica knows. It fails if the replica has a change that was lost; else the secret is sent again.
 */
void link_meet_replica(struct txn *txn, const struct apply_context *context, const char *account,
                       Redoubt__Secret *secret, Redoubt__Link *link, uint64_t generation,
                       uint64_t revision);
/* Links of a secret, each named once; owned memory is freed. */
bool secret_has_links(struct txn *txn, const char *account, const char *name);
/* All links of a secret that is in the state. A search for links costs as much as several reads, so
 * the index is asked first whether there are any. Returns owned. */
struct view_links secret_links(struct txn *txn, const char *account, const Redoubt__Secret *secret);

/* The one way a primary's replicated content changes: revision + 1, the record is written, every
 * link is dirty and judged anew. */
void secret_put_changed(struct txn *txn, const struct apply_context *context, const char *account,
                        Redoubt__Secret *secret, int64_t changed_ms);
/* The same for a caller that has read all links. They are changed as the stored ones are. */
void secret_put_changed_with(struct txn *txn, const struct apply_context *context,
                             const char *account, Redoubt__Secret *secret, int64_t changed_ms,
                             struct view_links *links);

/* The statuses of all links, in the order in which the regions were added. */
void result_set_links(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                      Redoubt__Result *result);
/* The same for a caller that has read all links. */
void result_set_links_of(struct txn *txn, const Redoubt__Secret *secret,
                         const struct view_links *links, Redoubt__Result *result);

#endif
